//! The content of a disk after a crash.

use super::Disk;
use super::queue::{Operation, WriteBuffer};
use raftbox_abi::boundary::SECTOR;
use raftbox_event::Survivor;
use raftbox_event::sorted::SharedSort as _;
use raftbox_observe::unsynced::Fate;

impl Disk {
    /// Recovers from a crash. The surviving sectors of the unsynced operations become durable, in order of issue, and the rest is
    /// lost. The node then reads only the durable data.
    pub fn recover(&mut self, survivors: &[Survivor]) {
        let (mut operation, mut sorted) = (0, survivors.to_vec());
        sorted.shared_sort_by_key(|survivor| survivor.operation);
        let mut rest = &sorted[..];
        let mut fate = Fate { lost: std::mem::take(&mut self.lost), ..Fate::default() };
        while let Some(next) = self.operations.pop_front() {
            let mine;
            (mine, rest) = rest.split_at(rest.iter().take_while(|survivor| survivor.operation == operation).count());
            let (survives, mut saved) = (!mine.is_empty(), 0);
            let Operation { file, offset, truncates, len, .. } = next;
            if truncates && survives {
                self.durable.get_mut(file).truncate(offset);
            } else if !truncates {
                let bytes = self.write_buffer.bytes_of(next);
                for survivor in mine {
                    let (from, to) = sectors(offset, len as u64, survivor.sector, survivor.count);
                    if from < to {
                        self.durable.get_mut(file).write(offset + from as u64, &bytes[from..to]);
                        saved += to - from;
                    }
                }
            }
            match (survives, saved == len) {
                (false, _) => fate.lost += 1,
                (true, true) => fate.saved += 1,
                (true, false) => fate.torn += 1,
            }
            operation += 1;
        }
        self.fate = fate;
        self.view = None;
        self.has_failed_sync = false;
        self.has_misdirected = false;
        #[cfg(any(test, feature = "wasmtime"))]
        self.update_metadata();
        self.given_up.clear();
        self.retried.clear();
        self.syncs.clear();
        self.write_buffer = WriteBuffer::default();
        self.settled = 0;
        self.syncs_started = 0;
        self.assert_invariants();
    }

    /// Notes a crash in the metadata, and updates the holes of sparse files. A lost truncation brings back both data and holes.
    #[cfg(any(test, feature = "wasmtime"))]
    fn update_metadata(&mut self) {
        self.metadata.promises.has_crashed = true;
        for (number, about) in &mut self.metadata.files {
            let Some((file, size)) = self.durable.get(*number).zip(about.size) else { continue };
            about.holes.remove(&(size..u64::MAX));
            about.holes.push(size..file.len);
            about.size = Some(file.len);
            file.data().for_each(|block| about.holes.remove(&block));
        }
    }
}

/// The part of a write that lies in `count` of its sectors from `sector` on, as a range within its bytes.
fn sectors(offset: u64, len: u64, sector: u32, count: u32) -> (usize, usize) {
    let first = offset / SECTOR + u64::from(sector);
    let within = |sector: u64| (sector * SECTOR).clamp(offset, offset + len) - offset;
    let index = |offset: u64| usize::try_from(offset).expect("a write is at most 1 MiB");
    (index(within(first)), index(within(first + u64::from(count))))
}
