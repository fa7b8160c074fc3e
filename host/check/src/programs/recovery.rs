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
    last_success: Option<Micros>,
    last_entry: Micros,
    /// The time at which the last client has ended.
    pub(super) clients_left: Option<Micros>,
}

impl Recovery {
    pub(super) fn add_entry(&mut self, at: Micros, kind: Option<EntryType>) {
        self.last_entry = at;
        match kind {
            Some(EntryType::Invoke) => self.last_request = Some(at),
            Some(EntryType::Ok) => self.last_success = Some(at),
            _ => {}
        }
    }

    /// Returns the result if the clients have tried in vain after the faults.
    pub(super) fn failure(&self, now: EventRef, calm: &Range<Micros>, all_members_run: bool) -> Option<Status> {
        // Without any success, the history itself has no result.
        let last_success = self.last_success?;
        if self.last_request? < calm.start || last_success >= calm.start {
            return None;
        }

        let tried = seconds(self.last_entry - calm.start);
        let what = format!(
            "no operation has succeeded in the {tried} after the faults; the last success was at {}",
            seconds(last_success)
        );
        Some(if !all_members_run {
            Status::Unobserved(Missing::any("successful operation after the faults"))
        } else if self.last_entry >= calm.end {
            Breach::new(LIVENESS, now, what).kind(BreachKind::Standstill).into()
        } else {
            Status::Unknown(format!("{what}. Let the client try until one succeeds, or until `settle` is nearly over"))
        })
    }

    /// Returns the reason, if no client has tested the cluster after the faults.
    pub(super) fn untested(&self, faults_end: Micros) -> Option<String> {
        let (action, at) = match (self.clients_left, self.last_request) {
            (Some(at), _) if at < faults_end => ("ended the run", at),
            (_, Some(at)) if self.last_success.max(Some(at)) < Some(faults_end) => ("sent its last operation", at),
            _ => return None,
        };
        Some(format!(
            "the client {action} at {}, but the faults last until {}; pass it {{faults_left}}, and let it go on beyond that time",
            seconds(at),
            seconds(faults_end)
        ))
    }
}
