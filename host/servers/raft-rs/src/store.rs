//! Keeps the vote and the log in one file, and the values in memory. After a restart, the server applies the log again.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Seek, SeekFrom, Write};
use std::path::Path;

use raft::eraftpb::{Entry, HardState};
use raft::storage::MemStorage;
use serde::{Deserialize, Serialize};

use crate::NODES;

/// A client's request. Reads also go through the log, which makes them linearizable.
#[derive(Serialize, Deserialize)]
pub enum Command {
    Get { key: String },
    Put { key: String, value: String, from: Option<String> },
}

/// The result of a command.
pub enum Reply {
    Value(String),
    NotFound,
    Written,
    Conflict,
}

impl Command {
    pub fn apply(self, values: &mut BTreeMap<String, String>) -> Reply {
        match self {
            Self::Get { key } => values.get(&key).cloned().map_or(Reply::NotFound, Reply::Value),
            Self::Put { key, from: Some(old), .. } if values.get(&key) != Some(&old) => Reply::Conflict,
            Self::Put { key, value, .. } => {
                values.insert(key, value);
                Reply::Written
            }
        }
    }
}

/// The current vote and the new entries. The commit index is not saved: a restarted node learns it again.
#[derive(Serialize, Deserialize)]
struct Record {
    term: u64,
    vote: u64,
    /// The index, term and command of each entry. An entry replaces the log from its index on.
    entries: Vec<(u64, u64, String)>,
}

pub struct Log {
    file: File,
    /// raft-rs reads this copy of the file's content.
    pub memory: MemStorage,
}

impl Log {
    pub fn open(folder: &Path) -> raft::Result<Self> {
        let (file, records) = recover(folder)?;
        let log = Self { file, memory: MemStorage::new_with_conf_state((NODES, [])) };
        records.into_iter().try_for_each(|record| log.update(record))?;
        Ok(log)
    }

    /// Blocks until the vote and the entries are durable.
    pub fn save(&mut self, term: u64, vote: u64, entries: &[Entry]) -> raft::Result<()> {
        let entries =
            entries.iter().map(|entry| (entry.index, entry.term, String::from_utf8_lossy(&entry.data).into()));
        let record = Record { term, vote, entries: entries.collect() };
        self.file.write_all(encode(&record)?.as_bytes())?;
        self.file.sync_all()?;
        self.update(record)
    }

    fn update(&self, Record { term, vote, entries }: Record) -> raft::Result<()> {
        let mut memory = self.memory.wl();
        memory.set_hardstate(HardState { term, vote, ..HardState::default() });
        for (index, term, command) in entries {
            memory.append(&[Entry { index, term, data: command.into(), ..Entry::default() }])?;
        }
        Ok(())
    }
}

/// Opens the log file and returns its records. Cuts off the last record if a crash tore it.
fn recover(folder: &Path) -> io::Result<(File, Vec<Record>)> {
    fs::create_dir_all(folder)?;
    let path = folder.join("log");
    let mut file = File::options().write(true).create(true).truncate(false).open(&path)?;
    let (mut records, mut length) = (Vec::new(), 0);
    for line in fs::read(&path)?.split_inclusive(|&byte| byte == b'\n') {
        let Some(record) = decode(line) else { break };
        records.push(record);
        length += line.len() as u64;
    }
    file.set_len(length)?;
    file.seek(SeekFrom::Start(length))?;
    file.sync_all()?;
    // The names of the file and of its folder must be durable too.
    for parent in folder.ancestors().take(2) {
        File::open(parent)?.sync_all()?;
    }
    Ok((file, records))
}

/// Each record is one line: a checksum, a space and JSON.
fn encode(record: &Record) -> io::Result<String> {
    let json = serde_json::to_string(record)?;
    Ok(format!("{} {json}\n", crc32fast::hash(json.as_bytes())))
}

fn decode(line: &[u8]) -> Option<Record> {
    let (checksum, json) = std::str::from_utf8(line).ok()?.strip_suffix('\n')?.split_once(' ')?;
    serde_json::from_str(json).ok().filter(|_| checksum.parse() == Ok(crc32fast::hash(json.as_bytes())))
}
