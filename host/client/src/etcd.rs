//! The checks that only etcd gets: revisions, watches and transactions.
//!
//! | file | contents |
//! |---|---|
//! | `revisions` | the change that each revision has made |
//! | `watch` | a watch of all keys of the client |
//! | `transactions` | transactions on a pair of keys |

mod revision_log;
mod transactions;
mod watch;

use crate::operation::{Action, Operation};
use crate::{Config, Plan, http, report};
use raftbox_observe::client_line::ClientLine;
use raftbox_observe::client_line::etcd::{REVISIONS, TRANSACTIONS, WATCH, WATCH_REQUEST};
use raftbox_programs::native::{Nanos, NativeProcess, Purpose, RandomStream, SyscallResult};
use revision_log::{Change, RevisionLog};
use serde_json::Value;
use transactions::Transactions;
use watch::Watch;

pub(crate) struct Etcd {
    revisions: RevisionLog,
    /// The first watch follows all changes. The second one restarts near the newest revision each time that it connects.
    watches: [Watch; 2],
    transactions: Transactions,
    rng: RandomStream,
    /// The properties whose result is printed.
    printed: Vec<&'static str>,
}

impl Etcd {
    pub(crate) fn new(config: &Config, plan: &Plan, seed: u64) -> Self {
        Self {
            revisions: RevisionLog::new(config.dialect.quirks),
            watches: [false, true].map(Watch::new),
            transactions: Transactions::new(plan.client),
            rng: RandomStream::new(seed, Purpose::Etcd),
            printed: Vec::new(),
        }
    }

    pub(crate) fn reseed(&mut self, seed: u64) {
        self.rng = RandomStream::new(seed, Purpose::Etcd);
    }

    /// Returns the highest revision in a reply.
    pub(crate) fn revision(&self) -> u64 {
        self.revisions.highest
    }

    /// Returns the next time at which it has something to do.
    pub(crate) fn next_wakeup(&self) -> Nanos {
        self.watches.iter().map(Watch::next_wakeup).fold(self.transactions.next_wakeup(), Nanos::min)
    }

    /// Records the reply to an operation. `floor` is the highest revision that the client had seen when it sent the request.
    pub(crate) fn record_reply(
        &mut self,
        server: u32,
        operation: Operation,
        text: &dyn Fn(u64) -> String,
        floor: u64,
        bytes: &[u8],
    ) {
        let Ok(Some((200, body))) = http::response(bytes, true) else { return };
        let body: Value = serde_json::from_str(&body).unwrap_or_default();
        let written = match operation.action {
            Action::Write(new) => Some(text(new)),
            Action::Cas(_, new) if body["succeeded"] == true => Some(text(new)),
            Action::Delete if revision_log::parse_number(&body["deleted"]) == Some(1) => Some(String::new()),
            _ => None,
        };
        let written = written.map(|new| Change::new(operation.key(), &new));
        self.revisions.record_reply(server, operation.name(), floor, &body, &body["kvs"][0], written);
    }

    /// Does all that it can do without waiting. `is_idle` says whether the operations have ended.
    pub(crate) fn advance(
        &mut self,
        process: &mut NativeProcess,
        config: &Config,
        plan: &Plan,
        is_idle: bool,
    ) -> SyscallResult {
        let Self { revisions, watches, transactions, rng, .. } = self;
        transactions.advance(process, config, plan, revisions, rng, is_idle)?;
        watches.iter_mut().try_for_each(|watch| watch.advance(process, config, plan, revisions, rng))?;
        for (property, what) in std::mem::take(&mut self.revisions.violations) {
            self.print(process, property, false, &what)?;
        }
        Ok(())
    }

    fn print(&mut self, process: &mut NativeProcess, property: &'static str, holds: bool, text: &str) -> SyscallResult {
        if self.printed.contains(&property) {
            return Ok(());
        }
        self.printed.push(property);
        report(process, &ClientLine::Check { property, holds, text: text.into() })
    }

    /// Whether the first watch has delivered all known changes. A server without watches need not.
    pub(crate) fn is_done(&self) -> bool {
        let [watch, _] = &self.watches;
        let is_absent = !watch.has_worked && (watch.unsupported.is_some() || !self.revisions.is_strict());
        is_absent || !self.printed.is_empty() || self.revisions.last_change() < watch.next_revision
    }

    /// Returns the reason why the watches have shown too little.
    fn doubt_of_watches(&self, config: &Config, has_waited: bool) -> Option<String> {
        let [watch, other] = &self.watches;
        let compacts = config.admin.iter().any(|(request, _)| request.contains("compact"));
        Some(match (watch.unreadable.as_ref().or(other.unreadable.as_ref()), watch.compacted) {
            (Some(event), _) => format!("cannot read the event {event}; expected `kv` with `key` and `mod_revision`"),
            _ if !watch.has_worked && watch.unsupported.is_some() => return None,
            _ if !watch.has_worked => {
                "no server has created a watch; one without watches must answer 404 or 501".into()
            }
            // The watch had enough time, and still lacks changes. That is no doubt: `finish` reports it as a violation.
            _ if !self.is_done() && has_waited => return None,
            _ if !self.is_done() => "the run ended before the watch had all changes; set a longer `settle`".into(),
            (_, Some(revision)) if !compacts => format!(
                "the watch lost changes to a compaction at revision {revision}, which the client did not request; \
                 if the servers compact by themselves, also add a compaction to `admin`"
            ),
            _ if watch.events + other.events == 0 => "no watch has delivered an event; compact less often".into(),
            _ if !watch.is_live && !other.is_live && watch.stalls + other.stalls > 1 => {
                "the watches delivered only changes from before their requests; try it without faults".into()
            }
            _ => return None,
        })
    }

    /// Prints the checks that it could not make.
    fn report_doubts(&mut self, process: &mut NativeProcess, config: &Config, has_waited: bool) -> SyscallResult {
        if let [Watch { has_worked: false, unsupported: Some(server), .. }, _] = self.watches {
            let (name, reply) = (WATCH_REQUEST.into(), "the server has no watches".into());
            report(process, &ClientLine::Request { name, succeeds: false, server, reply })?;
        }
        let doubts = [
            (
                REVISIONS,
                (self.revisions.highest == 0 || self.revisions.lacks_revision)
                    .then(|| "replies lack `header.revision` or `mod_revision`".into()),
            ),
            (WATCH, self.doubt_of_watches(config, has_waited)),
            (TRANSACTIONS, (self.transactions.answered == 0).then(|| "no transaction got a `response_range`".into())),
        ];
        for (property, why) in doubts {
            let Some(why) = why else { continue };
            self.printed.push(property);
            report(process, &ClientLine::Undecided { property, why })?;
        }
        Ok(())
    }

    /// Prints the results. `has_waited` says whether the watch has had time for the last change.
    pub(crate) fn finish(
        &mut self,
        process: &mut NativeProcess,
        config: &Config,
        has_waited: bool,
        has_failed: bool,
    ) -> SyscallResult {
        let holds = self.is_done() || !has_waited;
        if self.revisions.is_strict() && !has_failed && self.printed.is_empty() {
            self.report_doubts(process, config, has_waited)?;
        }
        let [watch, _] = &self.watches;
        let watch = watch.has_worked.then(|| match holds {
            true => format!("{} events", watch.events),
            false => {
                format!("no watch delivers the changes from revision {} on, without any fault", watch.next_revision)
            }
        });
        let counted = |count: usize, noun: &str| (count > 0).then(|| format!("{count} {noun}"));
        let results = [
            (REVISIONS, true, counted(self.revisions.change_count(), "changes")),
            (WATCH, holds, watch),
            (TRANSACTIONS, true, counted(self.transactions.answered, "transactions")),
        ];
        for (property, holds, text) in results {
            text.map_or(Ok(()), |text| self.print(process, property, holds, &text))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn watches_that_have_shown_too_little_are_no_pass() {
        let doubt = |admin: &str, change: fn(&mut Watch)| {
            let config = Config { admin: vec![(admin.into(), 1)], ..crate::tests::config("register") };
            let mut etcd = Etcd::new(&config, &Plan::default(), 0);
            etcd.revisions.write(&[2]);
            let [watch, _] = &mut etcd.watches;
            (watch.has_worked, watch.events, watch.next_revision) = (true, 1, 3);
            change(watch);
            etcd.doubt_of_watches(&config, false).unwrap_or_default()
        };
        assert_eq!(doubt("", |_| {}), "");
        assert_eq!(doubt("", |watch| (watch.has_worked, watch.unsupported) = (false, Some(1))), "");
        assert_eq!(doubt("POST /v3/kv/compaction", |watch| watch.compacted = Some(2)), "");
        assert!(doubt("", |watch| watch.compacted = Some(2)).contains("did not request"));
        assert!(doubt("", |watch| watch.has_worked = false).contains("no server has created"));
        assert!(doubt("", |watch| watch.next_revision = 2).contains("`settle`"));
        assert!(doubt("", |watch| watch.events = 0).contains("no watch has delivered"));
        assert!(doubt("", |watch| watch.stalls = 2).contains("before their requests"));
    }
}
