//! Judges whether an operation of the user's own client succeeds after the faults. The built-in client demands that by
//! itself.
//!
//! The client prints a history, with an *entry* for each request and each reply. The *settle window* is the time after
//! the faults in which the cluster must recover.
//!
//! ```text
//! the settle window lasts from 10 s to 20 s
//! a request at 11 s succeeds                   the cluster has recovered
//! a request at 11 s hangs until 20 s           a violation
//! a request at 11 s fails, and none follows    no result: the client gave up too early
//! ```

use super::LIVENESS;
use crate::history::edn;
use crate::history::entry::{EntryType, Process};
use crate::{Breach, BreachKind, Missing, Status};
use raftbox_event::Micros;
use raftbox_event::units::seconds;
use raftbox_observe::EventRef;
use std::collections::BTreeMap;
use std::ops::Range;

/// The clients of a cluster, as far as the checks depend on them.
#[derive(Clone, Copy, Debug, Default)]
#[allow(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct Clients {
    /// The time at which the faults end.
    pub faults_end: Micros,
    /// Whether the run has random faults or scripted steps, so that it has something to recover from.
    pub meet_faults: bool,
    /// Whether the cluster has any client.
    pub exist: bool,
    /// Whether it has the built-in client, even without a workload.
    pub is_built_in: bool,
    /// Whether the built-in client sends operations.
    pub has_built_in: bool,
    /// Whether it sends them through an *adapter*, the user's own functions.
    pub has_adapter: bool,
    /// Whether it tries each server. Only then does a time without a success show that no server works.
    pub tries_all_servers: bool,
    /// Whether no value that the clients write can be in the servers from before the run.
    pub write_only_new_values: bool,
}

/// An operation of the history.
#[derive(Clone, Copy, Debug)]
struct Attempt {
    invoked_at: Micros,
    /// The time of its reply, or at which the clients have stopped waiting for one.
    ended_at: Option<Micros>,
    has_succeeded: bool,
}

/// The operations of the user's own clients.
#[derive(Clone, Debug, Default)]
pub(super) struct Recovery {
    /// In the order of their requests.
    attempts: Vec<Attempt>,
    /// For each process that waits for a reply, the index of its attempt.
    waiting: BTreeMap<Process<'static>, usize>,
    /// The time at which the last client has ended, unless a request has followed.
    clients_left: Option<Micros>,
}

impl Recovery {
    /// Adds an entry of the history. The judge of the history reports one that is unreadable, or that answers no
    /// request.
    pub(super) fn add_entry(&mut self, at: Micros, entry: &str) {
        for (process, kind) in edn::printed_entry_types(entry) {
            if kind == EntryType::Invoke {
                self.waiting.insert(process, self.attempts.len());
                self.attempts.push(Attempt { invoked_at: at, ended_at: None, has_succeeded: false });
                self.clients_left = None;
            } else if let Some(index) = self.waiting.remove(&process) {
                self.attempts[index].ended_at = Some(at);
                self.attempts[index].has_succeeded = kind == EntryType::Ok;
            }
        }
    }

    /// Records that no client runs any more.
    pub(super) fn end_clients(&mut self, at: Micros) {
        self.clients_left = Some(at);
        for index in self.waiting.values() {
            self.attempts[*index].ended_at.get_or_insert(at);
        }
    }

    /// Returns the result if the clients have tried in vain after the faults.
    pub(super) fn failure(
        &self,
        now: EventRef,
        settle_window: &Range<Micros>,
        all_members_run: bool,
    ) -> Option<Status> {
        // Without any success, the history itself has no result. A late reply to an old request shows no recovery.
        let last_success = self.attempts.iter().rfind(|attempt| attempt.has_succeeded)?.invoked_at;
        if last_success >= settle_window.start {
            return None;
        }

        let last_end = |attempts: &[Attempt]| {
            let in_vain = attempts.iter().filter(|attempt| !attempt.has_succeeded);
            in_vain.map(|attempt| attempt.ended_at.unwrap_or(now.at)).max()
        };
        let first_new = self.attempts.partition_point(|attempt| attempt.invoked_at < settle_window.start);
        let (old_attempts, new_attempts) = self.attempts.split_at(first_new);
        // A client that stops when the faults end can still have a request under way, which a fault has hit. That
        // counts only if it hangs to the end.
        let tried_until =
            last_end(new_attempts).or_else(|| last_end(old_attempts).filter(|end| *end >= settle_window.end))?;

        let tried = seconds(tried_until - settle_window.start);
        let what = format!(
            "no operation has succeeded in the {tried} after the faults; the last success began by {}",
            seconds(last_success)
        );
        Some(if !all_members_run {
            Status::Unobserved(Missing::any("successful operation after the faults"))
        } else if !new_attempts.is_empty() && tried_until >= settle_window.end {
            Breach::new(LIVENESS, now, what).kind(BreachKind::Standstill).into()
        } else {
            Status::Unknown(format!("{what}. Let the client try until one succeeds, or until `settle` is nearly over"))
        })
    }

    /// Returns the reason, if no client has tested the cluster after the faults.
    pub(super) fn untested(&self, faults_end: Micros) -> Option<String> {
        let last_request = self.attempts.last().map(|attempt| attempt.invoked_at);
        let (action, at) = match (self.clients_left, last_request) {
            (Some(at), _) if at < faults_end => ("ended the run", at),
            (_, Some(at)) if at < faults_end => ("sent its last operation", at),
            _ => return None,
        };
        Some(format!(
            "the client {action} at {}, but the faults last until {}; pass it {{faults_left}}, and let it go on beyond that time",
            seconds(at),
            seconds(faults_end)
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SETTLE_WINDOW: Range<Micros> = 10..20;

    /// Judges a history that begins with a success, and goes on with `entries`. Each is a time, a process and a type.
    /// The type "exit" means that the last client ends. The settle window lasts from 10 to 20.
    fn judged(entries: &[(Micros, &str, &str)]) -> &'static str {
        let mut recovery = Recovery::default();
        for &(at, process, kind) in [(1, "a", "invoke"), (2, "a", "ok")].iter().chain(entries) {
            if kind == "exit" {
                recovery.end_clients(at);
            } else {
                recovery.add_entry(at, &format!(r#"{{"process": "{process}", "type": "{kind}", "f": "read"}}"#));
            }
        }
        match recovery.failure(EventRef { event: 99, at: SETTLE_WINDOW.end }, &SETTLE_WINDOW, true) {
            Some(Status::Violated(_)) => "violated",
            Some(_) => "no result",
            None if recovery.untested(SETTLE_WINDOW.start).is_some() => "untested",
            None => "recovered",
        }
    }

    #[test]
    fn only_the_reply_to_a_new_request_shows_recovery() {
        assert_eq!(judged(&[(9, "a", "invoke"), (11, "b", "invoke"), (12, "a", "ok")]), "violated");
        assert_eq!(judged(&[(9, "a", "invoke"), (11, "b", "invoke"), (12, "b", "ok")]), "recovered");
        assert_eq!(judged(&[(9, "a", "invoke"), (11, "b", "invoke"), (12, "b", "ok"), (13, "a", "ok")]), "recovered");
        assert_eq!(judged(&[(9, "a", "invoke"), (12, "a", "ok")]), "untested");
        // A nemesis is a process that injects faults. Its entries are no operations.
        assert_eq!(judged(&[(11, "nemesis", "invoke"), (12, "nemesis", "ok")]), "untested");
    }

    #[test]
    fn only_a_new_request_that_lasts_to_the_end_accuses_the_servers() {
        assert_eq!(judged(&[(9, "a", "invoke"), (11, "b", "invoke"), (12, "b", "fail")]), "no result");
        assert_eq!(judged(&[(11, "a", "invoke"), (12, "b", "invoke"), (13, "b", "fail")]), "violated");
        assert_eq!(judged(&[(11, "a", "invoke"), (12, "a", "exit")]), "no result");
    }

    #[test]
    fn a_client_can_start_after_all_others_have_left() {
        assert_eq!(judged(&[(3, "a", "exit")]), "untested");
        assert_eq!(judged(&[(3, "a", "exit"), (11, "b", "invoke")]), "violated");
        assert_eq!(judged(&[(3, "a", "exit"), (11, "b", "invoke"), (12, "b", "ok")]), "recovered");
    }
}
