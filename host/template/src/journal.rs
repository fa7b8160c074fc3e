//! The node's storage: one file, to which each change of the term, the vote or the log appends a record.
//!
//! At boot, `open` replays the records. An entry replaces the earlier one with its index, and all entries after that.
//!
//! A crash can lose any part of the writes that were not synced. So each record has a checksum, and repeats that of the
//! record before it. The replay ends at the first record that breaks this chain.

use crate::message::Entry;
use crate::raft::{HardState, NOBODY};
use raftbox_abi::codec::{Reader, Write};
use raftbox_abi::{Imports, hash};

/// The number of the journal's file on the simulated disk.
const FILE: u32 = 0;
/// The size of one read at boot.
const READ_BYTES: usize = 1 << 20;
const CHECKSUM_BYTES: usize = 8;
/// Marks a record that holds the term and the vote. No entry has this index.
const HARD_STATE_INDEX: u64 = 0;

#[derive(Default)]
pub struct Journal {
    /// The length of the file.
    pub len: u64,
    /// The length of the part that is durable.
    pub synced_len: u64,
    /// The term and the vote that were written last.
    pub hard_state: HardState,
    /// The last index of the log in the file.
    pub last_index: u64,
    last_checksum: u64,
}

/// One record, with its fields in the order of the file.
struct Record<'a> {
    /// The hash of the rest of the record.
    checksum: u64,
    previous_checksum: u64,
    /// The durable length of the file at the time of this write.
    synced_len: u64,
    index: u64,
    term: u64,
    /// The command of an entry, or the vote.
    content: &'a [u8],
}

/// Returns the record at the start of `bytes` and its size, or `None` if it is incomplete or damaged.
fn decode_record(bytes: &[u8]) -> Option<(Record<'_>, usize)> {
    let mut reader = Reader(bytes);
    let record = Record {
        checksum: reader.u64()?,
        previous_checksum: reader.u64()?,
        synced_len: reader.u64()?,
        index: reader.u64()?,
        term: reader.u64()?,
        content: reader.bytes()?,
    };

    let size = bytes.len() - reader.0.len();
    if record.checksum != hash(&bytes[CHECKSUM_BYTES..size]) {
        return None;
    }
    Some((record, size))
}

fn read_file<I: Imports>(imports: &mut I) -> Vec<u8> {
    let mut bytes = vec![0; imports.disk_len(FILE) as usize];
    for (number, chunk) in bytes.chunks_mut(READ_BYTES).enumerate() {
        let offset = (number * READ_BYTES) as u64;
        if imports.disk_read(FILE, offset, chunk) != Ok(chunk.len() as u32) {
            imports.halt(1, "cannot read the journal");
        }
    }
    bytes
}

impl Journal {
    /// Recovers the journal and the log in it. Removes the records that a crash has torn, and halts if the disk is
    /// damaged.
    pub fn open<I: Imports>(imports: &mut I) -> (Self, Vec<Entry>) {
        let bytes = read_file(imports);

        let mut journal = Self::default();
        let mut log = Vec::new();
        let mut rest = &bytes[..];
        while let Some((record, size)) = decode_record(rest)
            && record.previous_checksum == journal.last_checksum
        {
            if record.index == HARD_STATE_INDEX {
                let vote = Reader(record.content).u32().unwrap_or(NOBODY);
                journal.hard_state = HardState { term: record.term, vote };
            } else {
                log.truncate(record.index as usize - 1);
                log.push(Entry { term: record.term, command: record.content.to_vec() });
            }
            journal.last_checksum = record.checksum;
            rest = &rest[size..];
        }
        journal.len = (bytes.len() - rest.len()) as u64;
        journal.synced_len = journal.len;
        journal.last_index = log.len() as u64;

        // A crash only tears writes that were not synced. If a later record shows that the broken one was synced, the
        // disk has lost data that other nodes may rely on.
        for offset in 1..rest.len() {
            if let Some((record, _)) = decode_record(&rest[offset..])
                && record.synced_len > journal.len
            {
                imports.halt(2, "the journal is damaged");
            }
        }

        if !rest.is_empty() && imports.disk_truncate(FILE, journal.len).is_err() {
            imports.halt(3, "cannot truncate the journal");
        }
        (journal, log)
    }

    pub fn write_hard_state<I: Imports>(&mut self, imports: &mut I, hard_state: HardState) {
        self.hard_state = hard_state;
        self.write(imports, HARD_STATE_INDEX, hard_state.term, &hard_state.vote.to_le_bytes());
    }

    pub fn write_entry<I: Imports>(&mut self, imports: &mut I, index: u64, entry: &Entry) {
        self.last_index = index;
        self.write(imports, index, entry.term, &entry.command);
    }

    /// Appends a `Record`. It is durable only after the caller has synced the disk.
    fn write<I: Imports>(&mut self, imports: &mut I, index: u64, term: u64, content: &[u8]) {
        let mut record = vec![0; CHECKSUM_BYTES];
        record.put_u64(self.last_checksum);
        record.put_u64(self.synced_len);
        record.put_u64(index);
        record.put_u64(term);
        record.put_bytes(content);

        self.last_checksum = hash(&record[CHECKSUM_BYTES..]);
        record[..CHECKSUM_BYTES].copy_from_slice(&self.last_checksum.to_le_bytes());

        if imports.disk_write(FILE, self.len, &record).is_err() {
            imports.halt(4, "cannot write the journal");
        }
        self.len += record.len() as u64;
    }
}
