//! Lists the parts of a run of real servers that no checker has judged, so that a pass does not promise too much.
//!
//! For example, a client that stops before the faults end has not tested whether the cluster recovers.

use super::Programs;
use super::majority::Majority;
use raftbox_event::names;
use raftbox_observe::client_line::UnsentOperations;

/// A part of a run that no checker has judged.
#[derive(Clone, Debug)]
pub struct UnjudgedPart {
    /// Its name in the result's list of unjudged parts, for example "old entries".
    pub name: &'static str,
    /// The number of such things in the run.
    pub count: u64,
    /// The reason.
    pub why: String,
}

impl Programs {
    /// Returns the parts of the run that no checker has judged.
    #[must_use]
    pub fn left_out(&self) -> Vec<UnjudgedPart> {
        let mut parts = Vec::new();
        if self.clients.meet_faults
            && !self.clients.has_built_in
            && self.exits.have_ended_well()
            && let Some(why) = self.recovery.untested(self.clients.faults_end)
        {
            parts.push(UnjudgedPart { name: "recovery", count: 1, why });
        }

        // With stale reads, the final reads usually demand that each server is current.
        let reason_to_lag = match self.history.final_reads_after.and(self.server_that_may_lag()) {
            Some(node) => Some(format!("S{node} had a disk fault or was no member")),
            None => self.has_late_leader().then(|| "a leader was elected late".to_owned()),
        };
        if let Some(reason) = reason_to_lag {
            let why = format!("{reason}, so one current server sufficed");
            parts.push(UnjudgedPart { name: "stale servers at the end", count: 1, why });
        }

        if let count @ 1.. = self.history.unjudged_leases() {
            let why = "a lease needs true clocks".into();
            parts.push(UnjudgedPart { name: "leases after a fault of clocks", count: count as u64, why });
        }

        let unseen = self.servers_without_follower();
        if let Some(node) = unseen.iter().next() {
            let why = format!(
                "the tap shows no voter on S{node}, so it did not have to catch up; `learners` declares learners"
            );
            parts.push(UnjudgedPart { name: "servers without a vote", count: unseen.len().into(), why });
        }

        if let Some(why) = self.majority.as_ref().and_then(Majority::standstill_without_voters) {
            parts.push(UnjudgedPart { name: "progress without a majority of the voters", count: 1, why: why.into() });
        }

        parts.extend(self.reached.unsent.map(unsent_operations));

        // A single entry only bootstraps the cluster.
        if let count @ 2.. = self.judged_facts().old_entries {
            let why = "a server started with them, so the rules of Raft apply only to later ones".into();
            parts.push(UnjudgedPart { name: "old entries", count, why });
        }

        // Another seed can judge the same rules, so a search would not list them as off.
        if let Some(rescue) = self.judged_facts().rescues.iter().find(|rescue| self.rescuers.contains(&rescue.machine))
        {
            parts.push(UnjudgedPart { name: "most rules of Raft after a rescue", count: 1, why: rescue.to_string() });
        }

        if !self.unsupported_calls.names.is_empty() {
            let why = format!("raftbox does not support {}", names(&self.unsupported_calls.names));
            parts.push(UnjudgedPart { name: "system calls", count: self.unsupported_calls.names.len() as u64, why });
        }
        parts
    }
}

/// Describes the kinds of operations that the built-in client could not send.
fn unsent_operations(unsent: UnsentOperations) -> UnjudgedPart {
    let name = match (unsent.cas, unsent.delete) {
        (true, true) => "compare-and-sets and deletes",
        (true, false) => "compare-and-sets",
        (false, _) => "deletes",
    };
    let why = if unsent.has_adapter {
        "the adapter has no such function".to_owned()
    } else {
        format!("[client] has no {}", Vec::from_iter(unsent.names().map(|key| format!("`{key}`"))).join(" or "))
    };
    UnjudgedPart { name, count: 1, why }
}
