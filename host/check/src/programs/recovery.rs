//! Judges whether an operation of the user's own client succeeds after the faults. The built-in client demands that by itself.

use super::LIVENESS;
use crate::history::entry::EntryType;
use crate::{Breach, BreachKind, Missing, Status};
use raftbox_event::Micros;
use raftbox_event::units::seconds;
use raftbox_observe::EventRef;
use std::ops::Range;

/// The clients of a cluster, as far as the checks of progress depend on them.
#[derive(Clone, Copy, Debug, Default)]
pub struct Clients {
    /// The time at which the faults end.
    pub faults_end: Micros,
    /// Whether the run has faults or steps, so that it has something to recover from.
    pub meet_faults: bool,
    /// Whether the built-in client sends operations.
    pub has_built_in: bool,
    /// Whether it tries each server. Only then does a time without a success show that no server works.
    pub tries_all_servers: bool,
}

/// The times of the last entries of the history.
#[derive(Clone, Debug, Default)]
pub(super) struct Recovery {
    last_request: Option<Micros>,
    /// The latest time at which the last successful operation can have begun. A late reply to an old request shows no recovery.
    last_success: Option<Micros>,
    /// The time of the last entry, unless that is a success.
    last_attempt: Option<Micros>,
    /// Whether the last entry is a request, so that the client has waited to the end.
    is_waiting: bool,
    /// The time at which the last client has ended.
    pub(super) clients_left: Option<Micros>,
}

impl Recovery {
    pub(super) fn add_entry(&mut self, at: Micros, kind: Option<EntryType>) {
        self.last_attempt = (kind != Some(EntryType::Ok)).then_some(at);
        self.is_waiting = kind == Some(EntryType::Invoke);
        match kind {
            Some(EntryType::Invoke) => self.last_request = Some(at),
            Some(EntryType::Ok) => self.last_success = self.last_request,
            _ => {}
        }
    }

    /// Returns the result if the clients have tried in vain after the faults.
    pub(super) fn failure(&self, now: EventRef, calm: &Range<Micros>, all_members_run: bool) -> Option<Status> {
        // Without any success, the history itself has no result.
        let last_success = self.last_success?;
        let tried_until = if self.is_waiting { self.clients_left.unwrap_or(now.at) } else { self.last_attempt? };
        // A client that stops at `for` can still have a request under way, which a fault has hit. That is no attempt.
        let has_asked = self.last_request >= Some(calm.start);
        let has_waited = tried_until >= calm.end;
        if !(has_asked || has_waited) || last_success >= calm.start {
            return None;
        }

        let tried = seconds(tried_until - calm.start);
        let what = format!(
            "no operation has succeeded in the {tried} after the faults; the last success began by {}",
            seconds(last_success)
        );
        Some(if !all_members_run {
            Status::Unobserved(Missing::any("successful operation after the faults"))
        } else if has_asked && has_waited {
            Breach::new(LIVENESS, now, what).kind(BreachKind::Standstill).into()
        } else {
            Status::Unknown(format!("{what}. Let the client try until one succeeds, or until `settle` is nearly over"))
        })
    }

    /// Returns the reason, if no client has tested the cluster after the faults.
    pub(super) fn untested(&self, faults_end: Micros) -> Option<String> {
        let (action, at) = match (self.clients_left, self.last_request) {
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
