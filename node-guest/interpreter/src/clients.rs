//! The state machine, and the clients that wait for it. Reads go through the log too, as figure 2 has no other way.

use crate::command::Command;
use crate::storage::Entry;
use raftbox_abi::client::{Operation, Request};
use raftbox_abi::note::{Body, ReadMode, note};
use raftbox_abi::store::Store;
use raftbox_abi::{Imports, hash};
use std::collections::BTreeMap;

#[derive(Default)]
pub(crate) struct Clients {
    store: Store,
    /// The latest attempt of each client that this node has yet to answer.
    waiting: BTreeMap<u32, u64>,
}

impl Clients {
    /// Remembers to answer this command when it is applied.
    pub(crate) fn await_result(&mut self, command: &Command) {
        let latest = self.waiting.entry(command.client).or_default();
        *latest = command.attempt.max(*latest);
    }

    /// Applies an entry, and answers its client if that waits at this node.
    pub(crate) fn apply<I: Imports>(&mut self, imports: &mut I, index: u64, entry: &Entry) {
        let term = entry.term;
        let Some(Command { client, attempt, request }) = entry.client_command() else {
            return note(imports, Body::Apply { index, term, command: hash(b""), result: hash(b"") });
        };

        // A read belongs to no session, so the store would refuse it as a command.
        let read_key = match Request::decode(&request) {
            Some(Request { operation: Operation::Read(_, key), .. }) => Some(key),
            _ => None,
        };
        let answer = match read_key {
            Some(key) => self.store.read(key),
            None => self.store.apply(index, &request),
        };
        note(imports, Body::Apply { index, term, command: hash(&request), result: hash(&answer) });

        if self.waiting.get(&client) == Some(&attempt) {
            self.waiting.remove(&client);
            if read_key.is_some() {
                note(imports, Body::Read { client, operation: attempt, mode: ReadMode::Log, index });
            }
            imports.reply(client, attempt, &answer);
        }
    }
}
