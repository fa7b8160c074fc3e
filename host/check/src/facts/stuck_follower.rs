//! Recognises a follower of hashicorp/raft that cannot accept the entries after its snapshot.
//!
//! A leader names the entry before those that it sends. If the follower's log reaches beyond its snapshot, the library
//! looks for that entry only in the log, even if the snapshot ends with it. The follower rejects the request, and the
//! leader sends one snapshot after the other. Two states of the log make that certain, whatever the store does:
//!
//! ```text
//! append index=7 term=2       append index=8 term=2      the new leader has entry 8 of term 3
//! install index=7 term=3      snapshot index=7 term=2
//!                             raftbox trims the log
//! entry 7 has a wrong term    entry 7 is gone, and the leader can name no later one
//! ```
//!
//! No *fact*, a line in which a node reports a step, says that the library has trimmed its log by its own settings.
//! So the second state is recognised only after raftbox's lever `compact`.

use super::RaftFacts;
use raftbox_abi::note::Role;
use raftbox_event::{EventNumber, NodeId};
use raftbox_observe::facts::{Change, Library, RaftFact};
use std::collections::BTreeMap;

/// The log of one node, as its facts show it.
#[derive(Default)]
struct Log {
    /// The term of each entry whose index is known. An entry stays here if a snapshot covers it.
    terms: BTreeMap<u64, u64>,
    /// The last index of its furthest snapshot.
    snapshot_index: u64,
    /// The event in which it first took that snapshot, or `None` if it came from a leader or from the disk.
    snapshot_taken: Option<EventNumber>,
    /// Whether it has installed a snapshot that conflicts with its entries, and has not changed them since.
    conflicts_with_snapshot: bool,
    /// The last term in which it has answered a leader.
    followed_term: u64,
}

impl Log {
    fn apply(&mut self, event: EventNumber, change: Change<'_>) {
        match change {
            Change::Start(start) => {
                let (index, term) = start.last;
                if self.terms.last_key_value() != Some((&index, &term)) {
                    self.append(index, term);
                }
                if start.snapshot != self.snapshot_index {
                    self.snapshot_index = start.snapshot;
                    self.snapshot_taken = None;
                }
            }
            Change::Append { index, term, .. } => self.append(index, term),
            Change::Truncate { from } => self.truncate(from),
            Change::Snapshot { index, .. } if index > self.snapshot_index => {
                self.snapshot_index = index;
                self.snapshot_taken = Some(event);
            }
            Change::Install { index, term, .. } if index >= self.snapshot_index => {
                // Terms never fall within a log, so a later entry of an earlier term proves a conflict too.
                self.conflicts_with_snapshot = match self.terms.range(index..).next() {
                    Some((&own_index, &own_term)) if own_index == index => own_term != term,
                    Some((_, &own_term)) => own_term < term,
                    None => false,
                };
                if index > self.snapshot_index {
                    self.snapshot_index = index;
                    self.snapshot_taken = None;
                }
            }
            Change::Role { role: Role::Follower, term, leader: Some(leader), .. } if !leader.is_empty() => {
                self.followed_term = term;
            }
            _ => {}
        }
    }

    fn append(&mut self, index: u64, term: u64) {
        self.truncate(index);
        self.terms.insert(index, term);
    }

    fn truncate(&mut self, from: u64) {
        self.terms.split_off(&from);
        self.conflicts_with_snapshot = false;
    }
}

/// Whether the library keeps the only node of a machine from catching up, at the event `until`.
pub(super) fn is_proven(facts: &RaftFacts, machine: NodeId, until: EventNumber) -> bool {
    let lines = facts.lines.iter().take_while(|line| line.moment.number() <= until);
    let lines = lines.filter(|line| facts.server_group(line.machine) == facts.server_group(machine));

    let mut log = Log::default();
    let mut newest_terms_of_peers = BTreeMap::new();
    let mut ids_by_process = BTreeMap::new();
    for line in lines {
        let Ok(fact) = RaftFact::read(&line.text) else { continue };
        if let Change::Start(start) = fact.change {
            // With several nodes in a process, a violation does not say which of them lags.
            let first_id = *ids_by_process.entry((line.machine, line.boot)).or_insert((fact.group, fact.node));
            if start.library != Some(Library::HashicorpRaft) || first_id != (fact.group, fact.node) {
                return false;
            }
        }

        if line.machine == machine {
            log.apply(line.moment.number(), fact.change);
        } else if let Change::Append { index, term, .. } = fact.change {
            newest_terms_of_peers.insert(index, term);
        }
    }

    let is_trimmed = log.snapshot_taken.is_some_and(|taken| facts.machines.history(machine).is_trimmed(taken..until));
    let first_index = log.snapshot_index + 1;
    let begins_with_conflict = match (log.terms.get(&first_index), newest_terms_of_peers.get(&first_index)) {
        (Some(&own_term), Some(&peer_term)) => own_term < peer_term && peer_term <= log.followed_term,
        _ => false,
    };
    log.conflicts_with_snapshot || (is_trimmed && begins_with_conflict)
}
