//! The checks that only etcd gets: revisions, watches and transactions.
//!
//! | file | contents |
//! |---|---|
//! | `record` | the change that each revision has made |
//! | `watch` | a watch of all keys of the client |
//! | `transactions` | transactions on a pair of keys |

mod record;
mod transactions;
mod watch;

use super::protocol::{Action, Operation};
use super::{Config, Plan, http};
use crate::chance::{Chance, Purpose};
use crate::errno::Answer;
use crate::process::Process;
use raftbox_observe::client_line::ClientLine;
use raftbox_observe::client_line::etcd::{REVISIONS, TRANSACTIONS, WATCH};
use record::{Change, Record};
use serde_json::Value;
use transactions::Transactions;
use watch::Watch;

pub(super) struct Etcd {
    record: Record,
    /// The first watch follows all changes. The second one begins anew at each member, near the newest revision.
    watches: [Watch; 2],
    transactions: Transactions,
    chance: Chance,
    /// The properties whose result is printed.
    printed: Vec<&'static str>,
}

impl Etcd {
    pub(super) fn new(plan: &Plan, seed: u64) -> Self {
        Self {
            record: Record::default(),
            watches: [false, true].map(Watch::new),
            transactions: Transactions::new(plan.client),
            chance: Chance::new(seed, Purpose::Etcd),
            printed: Vec::new(),
        }
    }

    /// Draws the remaining requests with another seed.
    pub(super) fn reseed(&mut self, seed: u64) {
        self.chance = Chance::new(seed, Purpose::Etcd);
    }

    /// Returns the highest revision in a reply.
    pub(super) fn revision(&self) -> u64 {
        self.record.revision
    }

    /// Returns the next time at which it has something to do.
    pub(super) fn until(&self) -> u64 {
        self.watches.iter().map(Watch::until).fold(self.transactions.until(), u64::min)
    }

    /// Takes the bytes that answer an operation, which began when `floor` was the highest revision.
    pub(super) fn reply(&mut self, server: u32, operation: Operation, floor: u64, bytes: &[u8]) {
        let Ok(Some((200, body))) = http::response(bytes, true) else { return };
        let body: Value = serde_json::from_str(&body).unwrap_or_default();
        let written = match operation.action {
            Action::Write(new) => Some(new),
            Action::Cas(_, new) if body["succeeded"] == true => Some(new),
            _ => None,
        };
        let written = written.map(|new| Change { key: operation.key(), value: new.to_string() });
        self.record.reply(server, operation.name(), floor, &body, &body["kvs"][0], written);
    }

    /// Does all that it can do without waiting. `is_idle` says whether the operations have ended.
    pub(super) fn advance(&mut self, process: &mut Process, config: &Config, plan: &Plan, is_idle: bool) -> Answer {
        let Self { record, watches, transactions, chance, .. } = self;
        transactions.advance(process, config, plan, record, chance, is_idle)?;
        watches.iter_mut().try_for_each(|watch| watch.advance(process, config, plan, record, chance))?;
        for (property, what) in std::mem::take(&mut self.record.found) {
            self.print(process, property, false, &what)?;
        }
        Ok(())
    }

    fn print(&mut self, process: &mut Process, property: &'static str, holds: bool, text: &str) -> Answer {
        if self.printed.contains(&property) {
            return Ok(());
        }
        self.printed.push(property);
        process.print(format!("{}\n", ClientLine::Check { property, holds, text: text.into() }).as_bytes())
    }

    /// Whether the first watch has delivered all known changes. A server without watches need not.
    pub(super) fn is_done(&self) -> bool {
        let [watch, _] = &self.watches;
        !watch.has_worked || !self.printed.is_empty() || self.record.last_change() < watch.next
    }

    /// Prints the results. `has_waited` says whether the watch has had time for the last change.
    pub(super) fn finish(&mut self, process: &mut Process, has_waited: bool) -> Answer {
        let (holds, [watch, _]) = (self.is_done() || !has_waited, &self.watches);
        let watch = watch.has_worked.then(|| match holds {
            true => format!("{} events", watch.events),
            false => format!("no watch delivers the changes from revision {} on, without any fault", watch.next),
        });
        let counted = |count: usize, noun: &str| (count > 0).then(|| format!("{count} {noun}"));
        let results = [
            (REVISIONS, true, counted(self.record.changes(), "changes")),
            (WATCH, holds, watch),
            (TRANSACTIONS, true, counted(self.transactions.answered, "transactions")),
        ];
        for (property, holds, text) in results {
            text.map_or(Ok(()), |text| self.print(process, property, holds, &text))?;
        }
        Ok(())
    }
}
