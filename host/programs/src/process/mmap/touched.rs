//! Finds the pages of a large buffer that may not be zero. Databases map gigabytes, and use the first few pages.
//!
//! Linux knows which pages a process has never touched. Skipping them only saves time: it changes no result.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::ops::Range;

/// The size of a page, both in programs and on x86-64 Linux, the only host whose `pagemap` is read.
pub(super) const PAGE: usize = 4096;
/// The size from which reading `/proc/self/pagemap` is quicker than comparing all pages.
const LARGE: usize = 1 << 20;

/// Returns for each page of the machine that a buffer reaches into whether it is in memory or swapped out.
fn touched(bytes: &[u8]) -> Option<Vec<bool>> {
    const ENTRY: usize = 8;
    let (first, end) = (bytes.as_ptr().addr() / PAGE, (bytes.as_ptr().addr() + bytes.len()).div_ceil(PAGE));
    let (mut file, mut entries) = (File::open("/proc/self/pagemap").ok()?, vec![0; (end - first) * ENTRY]);
    // Some sandboxes have the file, but report no page as touched. Touch the first page, so that such a report can be rejected.
    std::hint::black_box(std::hint::black_box(bytes)[0]);
    file.seek(SeekFrom::Start((first * ENTRY) as u64)).and_then(|_| file.read_exact(&mut entries)).ok()?;
    Some(Vec::from_iter(entries.chunks_exact(ENTRY).map(|entry| entry[ENTRY - 1] >> 6 != 0))).filter(|all| all[0])
}

/// Returns pieces of a buffer, each of a page or the rest. All other bytes are zero, if the buffer has begun as fresh memory.
pub(super) fn pages(bytes: &[u8]) -> Vec<Range<usize>> {
    let can_ask = cfg!(all(target_os = "linux", target_arch = "x86_64")) && bytes.len() >= LARGE;
    let touched = can_ask.then(|| touched(bytes)).flatten();
    let is_touched = |page: &usize| touched.as_ref().is_none_or(|all| all[*page] || all.get(page + 1) == Some(&true));
    (0..bytes.len().div_ceil(PAGE))
        .filter(is_touched)
        .map(|page| page * PAGE..bytes.len().min((page + 1) * PAGE))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_byte_that_is_not_zero_is_in_a_page() {
        let (mut bytes, call_sites) = (vec![0; 256 << 20], [0, 5 * PAGE - 1, 100 << 20, (256 << 20) - 8]);
        call_sites.iter().for_each(|place| bytes[place + 7] = 1);
        let found = pages(&bytes[7..]);
        assert!(call_sites.iter().all(|place| found.iter().any(|page| page.contains(place))));
    }
}
