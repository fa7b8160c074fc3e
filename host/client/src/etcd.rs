//! The extra checks for servers with the protocol of etcd.
//!
//! etcd numbers the changes of its store with *revisions*, and each reply has the current one. A watch streams the
//! changes from some revision on, unless a compaction has discarded them. The client checks three properties itself:
//!
//! - `REVISIONS`: revisions never go back, and all replies agree on the change of each revision.
//! - `WATCH`: a watch delivers each change once, in order.
//! - `TRANSACTIONS`: a transaction changes both of its keys, or none.
//!
//! The workers pass their replies to [`Etcd::record_reply`]. The client's loop calls [`Etcd::advance`], which drives
//! the watches and the transactions, and prints violations. [`Etcd::finish`] prints the remaining verdicts. A property
//! that the run has hardly tested is inconclusive, and does not pass.
//!
//! | file | contents |
//! |---|---|
//! | `revision_log` | the change that each revision has made |
//! | `watch` | a watch of all keys of the client |
//! | `transactions` | transactions on a pair of keys |

mod revision_log;
mod transactions;
mod watch;

use crate::operation::{Action, Operation};
use crate::{Config, RunInfo, http, report};
use raftbox_observe::client_line::ClientLine;
use raftbox_observe::client_line::etcd::{REVISIONS, TRANSACTIONS, WATCH, WATCH_REQUEST};
use raftbox_programs::native::{Nanos, NativeProcess, Purpose, RandomStream, SyscallResult};
use revision_log::{Change, RevisionLog, parse_number};
use serde_json::Value;
use transactions::Transactions;
use watch::{Resume, Watch};

/// The result for one property, with the text for the user.
enum CheckResult {
    Holds(String),
    Violated(String),
    Inconclusive(String),
}

pub(crate) struct Etcd {
    /// Compares all that replies and watches say about each revision, and collects the violations.
    revisions: RevisionLog,
    /// Follows all changes, from the first revision on.
    full_watch: Watch,
    /// Restarts near the newest revision each time that it connects.
    recent_watch: Watch,
    transactions: Transactions,
    rng: RandomStream,
    /// The properties whose verdict is printed. Until `finish`, these are the violated ones.
    reported_properties: Vec<&'static str>,
}

impl Etcd {
    pub(crate) fn new(config: &Config, run_info: &RunInfo, seed: u64) -> Self {
        Self {
            revisions: RevisionLog::new(config.dialect.quirks),
            full_watch: Watch::new(Resume::WhereItStopped),
            recent_watch: Watch::new(Resume::NearNewest),
            transactions: Transactions::new(run_info.client),
            rng: RandomStream::new(seed, Purpose::Etcd),
            reported_properties: Vec::new(),
        }
    }

    pub(crate) fn reseed(&mut self, seed: u64) {
        self.rng = RandomStream::new(seed, Purpose::Etcd);
    }

    /// Returns the highest revision in any reply so far.
    pub(crate) fn revision(&self) -> u64 {
        self.revisions.highest
    }

    /// Returns the next time at which a request starts or times out.
    pub(crate) fn next_wakeup(&self) -> Nanos {
        let watch_wakeup = self.full_watch.next_wakeup().min(self.recent_watch.next_wakeup());
        watch_wakeup.min(self.transactions.next_wakeup())
    }

    /// Records the HTTP response to an operation of the workload.
    ///
    /// `revision_at_start` is the highest revision that the client knew when it sent the request.
    pub(crate) fn record_reply(
        &mut self,
        server: u32,
        operation: Operation,
        value_text: &dyn Fn(u64) -> String,
        revision_at_start: u64,
        response: &[u8],
    ) {
        // The operation has ended, so no more bytes follow.
        let is_closed = true;
        let Ok(Some((200, body))) = http::response(response, is_closed) else { return };
        let body: Value = serde_json::from_str(&body).unwrap_or_default();

        // A deletion is a change to the empty value. A failed comparison or a delete of a missing key changes nothing.
        let new_value = match operation.action {
            Action::Write(new) => Some(value_text(new)),
            Action::Cas(_, new) if body["succeeded"] == true => Some(value_text(new)),
            Action::Delete if parse_number(&body["deleted"]) == Some(1) => Some(String::new()),
            _ => None,
        };
        let written = new_value.map(|value| Change::new(operation.key(), &value));
        let read = &body["kvs"][0];
        self.revisions.record_reply(server, operation.name(), revision_at_start, &body, read, written);
    }

    /// Sends and receives without waiting, and prints new violations. `is_idle` says whether the workload has ended.
    pub(crate) fn advance(
        &mut self,
        process: &mut NativeProcess,
        config: &Config,
        run_info: &RunInfo,
        is_idle: bool,
    ) -> SyscallResult {
        self.transactions.advance(process, config, run_info, &mut self.revisions, &mut self.rng, is_idle)?;
        self.full_watch.advance(process, config, run_info, &mut self.revisions, &mut self.rng)?;
        self.recent_watch.advance(process, config, run_info, &mut self.revisions, &mut self.rng)?;

        for (property, text) in std::mem::take(&mut self.revisions.violations) {
            self.report_once(process, property, CheckResult::Violated(text))?;
        }
        Ok(())
    }

    /// Whether the client need not wait for the full watch any longer.
    pub(crate) fn is_done(&self) -> bool {
        let watch = &self.full_watch;
        // The client gives up on watches only if a server has said that it has none. Saved runs of old releases give up
        // whenever no watch has worked.
        let lacks_watches = !watch.has_worked && (watch.unsupported_by.is_some() || !self.revisions.is_strict());
        let has_verdict = !self.reported_properties.is_empty();
        let has_caught_up = self.revisions.last_change() < watch.next_revision;
        lacks_watches || has_verdict || has_caught_up
    }

    /// Prints the verdicts of the properties that have none yet.
    ///
    /// `has_waited` says whether the watch has had time for the last change. `has_failed` says whether the workload's
    /// final operations have failed.
    pub(crate) fn finish(
        &mut self,
        process: &mut NativeProcess,
        config: &Config,
        has_waited: bool,
        has_failed: bool,
    ) -> SyscallResult {
        // This comes first, because any printed verdict makes `is_done` true.
        let is_watch_stuck = has_waited && !self.is_done();

        // Only a run that would otherwise pass needs to say what it has not tested.
        if self.revisions.is_strict() && !has_failed && self.reported_properties.is_empty() {
            self.report_untested_properties(process, config, has_waited)?;
        }

        let change_count = self.revisions.change_count();
        if change_count > 0 {
            self.report_once(process, REVISIONS, CheckResult::Holds(format!("{change_count} changes")))?;
        }

        if self.full_watch.has_worked {
            let verdict = if is_watch_stuck {
                let next = self.full_watch.next_revision;
                CheckResult::Violated(format!(
                    "no watch delivers the changes from revision {next} on, without any fault"
                ))
            } else {
                CheckResult::Holds(format!("{} events", self.full_watch.event_count))
            };
            self.report_once(process, WATCH, verdict)?;
        }

        let answered = self.transactions.answered;
        if answered > 0 {
            self.report_once(process, TRANSACTIONS, CheckResult::Holds(format!("{answered} transactions")))?;
        }
        Ok(())
    }

    fn report_untested_properties(
        &mut self,
        process: &mut NativeProcess,
        config: &Config,
        has_waited: bool,
    ) -> SyscallResult {
        // This uses `is_done`, so it must precede the first verdict.
        let watch_reason = self.inconclusive_watch_reason(config, has_waited);

        // Servers need not have watches. The user sees that as a failed request, and not as a verdict.
        if !self.full_watch.has_worked
            && let Some(server) = self.full_watch.unsupported_by
        {
            let reply = "the server has no watches".into();
            report(process, &ClientLine::Request { name: WATCH_REQUEST.into(), succeeds: false, server, reply })?;
        }

        if self.revisions.highest == 0 || self.revisions.lacks_revision {
            let reason = "replies lack `header.revision` or `mod_revision`".into();
            self.report_once(process, REVISIONS, CheckResult::Inconclusive(reason))?;
        }
        if let Some(reason) = watch_reason {
            self.report_once(process, WATCH, CheckResult::Inconclusive(reason))?;
        }
        if self.transactions.answered == 0 {
            let reason = "no transaction got a `response_range`".into();
            self.report_once(process, TRANSACTIONS, CheckResult::Inconclusive(reason))?;
        }
        Ok(())
    }

    /// Returns the reason why the watches have shown too little for a verdict.
    fn inconclusive_watch_reason(&self, config: &Config, has_waited: bool) -> Option<String> {
        let full = &self.full_watch;
        let recent = &self.recent_watch;
        if let Some(event) = full.unreadable_event.as_ref().or(recent.unreadable_event.as_ref()) {
            return Some(format!("cannot read the event {event}; expected `kv` with `key` and `mod_revision`"));
        }

        if !full.has_worked {
            if full.unsupported_by.is_some() {
                return None;
            }
            return Some("no server has created a watch; one without watches must answer 404 or 501".into());
        }

        if !self.is_done() {
            // If the watch had enough time, `finish` reports the missing changes as a violation.
            if has_waited {
                return None;
            }
            return Some("the run ended before the watch had all changes; set a longer `settle`".into());
        }

        // The watch has caught up. But it may have done so by skipping changes, or only by connecting again.
        let requests_compactions = config.admin.iter().any(|(request, _)| request.contains("compact"));
        if !requests_compactions && let Some(revision) = full.last_compaction {
            return Some(format!(
                "the watch lost changes to a compaction at revision {revision}, which the client did not request; \
                 if the servers compact by themselves, also add a compaction to `admin`"
            ));
        }
        if full.event_count + recent.event_count == 0 {
            return Some("no watch has delivered an event; compact less often".into());
        }
        if !full.has_live_event && !recent.has_live_event && full.stall_count + recent.stall_count > 1 {
            return Some("the watches delivered only changes from before their requests; try it without faults".into());
        }
        None
    }

    /// Prints the verdict of a property, unless it already has one.
    fn report_once(
        &mut self,
        process: &mut NativeProcess,
        property: &'static str,
        verdict: CheckResult,
    ) -> SyscallResult {
        if self.reported_properties.contains(&property) {
            return Ok(());
        }
        self.reported_properties.push(property);

        let line = match verdict {
            CheckResult::Holds(text) => ClientLine::Check { property, holds: true, text },
            CheckResult::Violated(text) => ClientLine::Check { property, holds: false, text },
            CheckResult::Inconclusive(why) => ClientLine::Undecided { property, why },
        };
        report(process, &line)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn watches_that_have_shown_too_little_are_no_pass() {
        // Start with a watch that has delivered the only write, at revision 2, and then `change` it. `admin` is the
        // configured request. The empty reason means that the run is conclusive.
        let reason_after = |admin: &str, change: fn(&mut Watch)| {
            let config = Config { admin: vec![(admin.into(), 1)], ..crate::tests::config("register") };
            let mut etcd = Etcd::new(&config, &RunInfo::default(), 0);
            etcd.revisions.write(&[2]);
            let watch = &mut etcd.full_watch;
            watch.has_worked = true;
            watch.event_count = 1;
            watch.next_revision = 3;
            change(watch);
            etcd.inconclusive_watch_reason(&config, false).unwrap_or_default()
        };
        assert_eq!(reason_after("", |_| {}), "");
        assert_eq!(reason_after("", |watch| (watch.has_worked, watch.unsupported_by) = (false, Some(1))), "");
        assert_eq!(reason_after("POST /v3/kv/compaction", |watch| watch.last_compaction = Some(2)), "");
        assert!(reason_after("", |watch| watch.last_compaction = Some(2)).contains("did not request"));
        assert!(reason_after("", |watch| watch.has_worked = false).contains("no server has created"));
        assert!(reason_after("", |watch| watch.next_revision = 2).contains("`settle`"));
        assert!(reason_after("", |watch| watch.event_count = 0).contains("no watch has delivered"));
        assert!(reason_after("", |watch| watch.stall_count = 2).contains("before their requests"));
    }
}
