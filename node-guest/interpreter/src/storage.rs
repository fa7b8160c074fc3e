//! A copy of the script's log, and the state of its disk. It writes the notes about both.

use crate::command::Command;
use crate::journal::Journal;
use crate::location::Location;
use raftbox_abi::codec::{Reader, Write};
use raftbox_abi::note::{Body, EntryKind, note};
use raftbox_abi::{Imports, chain, hash};
use std::collections::VecDeque;

/// The vote of a node that has not voted.
pub(crate) const NOBODY: u32 = 0;
/// The journal removes entries only by replacing one. So an entry with this term ends a log that has become shorter.
const END_MARKER_TERM: u64 = 0;

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct HardState {
    pub(crate) term: u64,
    pub(crate) vote: u32,
}

#[derive(PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) term: u64,
    /// The two texts of [`Entry::new`].
    pub(crate) command: Vec<u8>,
}

impl Entry {
    /// Creates an entry. `json` has the script's whole object, and is empty if that has only a term and a text.
    pub(crate) fn new(term: u64, command_text: &str, json: &str) -> Self {
        let mut command = Vec::with_capacity(size_of::<u32>() + command_text.len() + json.len());
        command.put_bytes(command_text.as_bytes());
        command.extend_from_slice(json.as_bytes());
        Self { term, command }
    }

    /// Returns the text of the command, and the JSON.
    pub(crate) fn texts(&self) -> (&[u8], &[u8]) {
        let mut reader = Reader(&self.command);
        let command_text = reader.bytes().unwrap_or_default();
        (command_text, reader.0)
    }

    pub(crate) fn client_command(&self) -> Option<Command> {
        let (command_text, _) = self.texts();
        Command::decode(command_text)
    }

    fn kind_and_hash(&self) -> (EntryKind, u64) {
        match self.client_command() {
            Some(command) => (EntryKind::Command, hash(&command.request)),
            None => (EntryKind::Noop, hash(b"")),
        }
    }
}

/// The state that a running sync makes durable.
struct Sync {
    /// A new term or vote, and the line that assigned it.
    hard_state: Option<(HardState, Location)>,
    last_index: usize,
    journal_len: u64,
    /// The call of `persist()`.
    location: Location,
}

pub(crate) struct Storage {
    journal: Journal,
    /// The entry with index 1 comes first.
    pub(crate) log: Vec<Entry>,
    /// The line that appended each of the last entries, which are not in the journal yet.
    unwritten: Vec<Location>,
    durable_index: usize,
    syncs: VecDeque<Sync>,
}

impl Storage {
    pub(crate) fn recover<I: Imports>(imports: &mut I) -> Self {
        let (mut journal, mut log) = Journal::open(imports);
        log.pop_if(|entry| entry.term == END_MARKER_TERM);
        journal.last_index = log.len() as u64;

        let mut prefix = 0;
        for entry in &log {
            let (kind, hash) = entry.kind_and_hash();
            prefix = chain(prefix, entry.term, kind, hash);
        }
        let HardState { term, vote } = journal.hard_state;
        let last = (journal.last_index, log.last().map_or(0, |entry| entry.term));
        note(imports, Body::Recovered { term, vote, snapshot: (0, 0), last, prefix });

        Self { journal, durable_index: log.len(), log, unwritten: Vec::new(), syncs: VecDeque::new() }
    }

    pub(crate) fn hard_state(&self) -> HardState {
        self.journal.hard_state
    }

    pub(crate) fn append<I: Imports>(&mut self, imports: &mut I, entry: Entry, location: Location) {
        let (kind, hash) = entry.kind_and_hash();
        location.note();
        note(imports, Body::Append { index: self.log.len() as u64 + 1, term: entry.term, kind, hash });

        self.log.push(entry);
        self.unwritten.push(location);
    }

    /// Removes the entries after an index, if there are any.
    pub(crate) fn truncate<I: Imports>(&mut self, imports: &mut I, last_index: usize, location: Location) {
        let removed_count = self.log.len().saturating_sub(last_index);
        if removed_count == 0 {
            return;
        }
        self.log.truncate(last_index);
        self.unwritten.truncate(self.unwritten.len().saturating_sub(removed_count));

        // The disk still has the removed entries, but they must not count for those that replace them.
        self.durable_index = self.durable_index.min(last_index);
        for sync in &mut self.syncs {
            sync.last_index = sync.last_index.min(last_index);
        }

        location.note();
        note(imports, Body::Truncate { from: last_index as u64 + 1 });
    }

    /// Writes all changes, and starts a sync. Returns `false` if nothing has changed, so that no sync is needed.
    pub(crate) fn persist<I: Imports>(
        &mut self,
        imports: &mut I,
        hard_state: HardState,
        changed_at: Location,
        location: Location,
    ) -> bool {
        let old_journal_len = self.journal.len;
        let last_index = self.log.len();

        let is_new_hard_state = hard_state != self.journal.hard_state;
        if is_new_hard_state {
            changed_at.note();
            self.journal.write_hard_state(imports, hard_state);
        }

        let first_unwritten = last_index - self.unwritten.len() + 1;
        for (index, appended_at) in (first_unwritten..).zip(self.unwritten.drain(..)) {
            appended_at.note();
            self.journal.write_entry(imports, index as u64, &self.log[index - 1]);
        }
        if self.journal.last_index > last_index as u64 {
            location.note();
            self.journal.write_entry(imports, last_index as u64 + 1, &Entry::new(END_MARKER_TERM, "", ""));
            self.journal.last_index = last_index as u64;
        }

        if self.journal.len == old_journal_len {
            return false;
        }
        location.note();
        imports.disk_sync(0);
        let hard_state = is_new_hard_state.then_some((hard_state, changed_at));
        self.syncs.push_back(Sync { hard_state, last_index, journal_len: self.journal.len, location });
        true
    }

    /// Notes the state that the oldest sync has made durable.
    pub(crate) fn finish_sync<I: Imports>(&mut self, imports: &mut I) {
        let sync = self.syncs.pop_front().expect("the host answers only syncs that were started");
        self.journal.synced_len = sync.journal_len;

        if let Some((HardState { term, vote }, changed_at)) = sync.hard_state {
            changed_at.note();
            note(imports, Body::HardState { term, vote });
        }
        if sync.last_index != self.durable_index {
            self.durable_index = sync.last_index;
            sync.location.note();
            note(imports, Body::Durable { last: sync.last_index as u64 });
        }
    }
}
