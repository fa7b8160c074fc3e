//! Finds the pages of a large buffer that can have other bytes than zero, so that `mmap` need not compare all of them.
//!
//! Databases map gigabytes, and use the first few pages. The real Linux below raftbox knows which pages of this process
//! were never touched, and those are still zero. Skipping them only saves time: it changes no result.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::ops::Range;

/// The size of a page, both in programs and on x86-64 Linux, the only host whose `pagemap` is read.
pub(super) const PAGE: usize = 4096;
/// The size from which reading `/proc/self/pagemap` is quicker than comparing all pages.
const LARGE_BYTES: usize = 1 << 20;

/// `pagemap` has an entry of 64 bits for each page. Its two highest bits say that the page is in memory, or in swap.
const ENTRY_BYTES: usize = 8;
const PRESENT_OR_SWAPPED: u64 = 0b11 << 62;

/// Returns whether each real page that a buffer reaches into was ever touched, if Linux says so.
fn read_pagemap(bytes: &[u8]) -> Option<Vec<bool>> {
    let first_page = bytes.as_ptr().addr() / PAGE;
    let end_page = (bytes.as_ptr().addr() + bytes.len()).div_ceil(PAGE);
    let mut pagemap = File::open("/proc/self/pagemap").ok()?;
    let mut entries = vec![[0; ENTRY_BYTES]; end_page - first_page];

    // Some sandboxes have the file, but report no page as touched. Touch the first page, to notice such a report.
    std::hint::black_box(std::hint::black_box(bytes)[0]);
    pagemap.seek(SeekFrom::Start((first_page * ENTRY_BYTES) as u64)).ok()?;
    pagemap.read_exact(entries.as_flattened_mut()).ok()?;

    let is_touched: Vec<bool> =
        entries.iter().map(|entry| u64::from_le_bytes(*entry) & PRESENT_OR_SWAPPED != 0).collect();
    if is_touched[0] { Some(is_touched) } else { None }
}

/// Cuts a buffer into pages, and returns the ranges of those that may have been touched. The last one can be shorter.
///
/// All other bytes are zero, if the buffer has begun as fresh memory.
pub(super) fn touched_pages(bytes: &[u8]) -> Vec<Range<usize>> {
    let has_pagemap = cfg!(all(target_os = "linux", target_arch = "x86_64"));
    let pagemap = if has_pagemap && bytes.len() >= LARGE_BYTES { read_pagemap(bytes) } else { None };

    // The buffer need not begin at a real page, so each of its pages can reach into two of those.
    let may_be_touched = |page: &usize| match &pagemap {
        Some(is_touched) => is_touched[*page] || is_touched.get(page + 1) == Some(&true),
        None => true,
    };
    let to_range = |page: usize| page * PAGE..bytes.len().min((page + 1) * PAGE);
    (0..bytes.len().div_ceil(PAGE)).filter(may_be_touched).map(to_range).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_byte_that_is_not_zero_is_in_a_page() {
        let mut bytes = vec![0; 256 << 20];
        let unaligned = &mut bytes[7..];
        let offsets = [0, 5 * PAGE - 1, 100 << 20, unaligned.len() - 1];
        for offset in offsets {
            unaligned[offset] = 1;
        }

        let pages = touched_pages(unaligned);
        assert!(offsets.iter().all(|offset| pages.iter().any(|page| page.contains(offset))));
    }
}
