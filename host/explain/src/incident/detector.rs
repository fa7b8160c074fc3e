//! Finds the incidents of a run, event by event. This file alone decides which events those are.
//!
//! An event is a *cause*, an input such as a crash, or an *effect* of a node. A *note* is an effect in which a node
//! reports a step of Raft.
//!
//! The simulator ignores a cause that cannot apply, such as the crash of a node that is down, and says so only in the
//! next event. A recording can look ahead, but the story of a running cluster cannot. So the detector also rules out
//! the causes that contradict the state of their node.

use super::elections::Elections;
use super::links::Links;
use super::stalls::{DiskStalls, Stall};
use super::{Campaign, Incident, IncidentKind, Lifecycle, Network};
use raftbox_abi::note::{Body, Role};
use raftbox_event::{Cause, Decision, DiskFault, Event, NodeId};
use raftbox_observe::nodes::Node;
use raftbox_observe::{EventRef, Observed};
use raftbox_scenario::Disk;

/// The number of deleted entries whose terms an incident has.
const DELETED_TERMS_MAX: usize = 3;

/// Returns the state of a server, from S1 on, as it has reported it.
pub(crate) type NodeStates<'a> = &'a dyn Fn(NodeId) -> Option<&'a Node>;

/// A fold over the events of a run that finds its incidents.
#[derive(Clone, Debug, Default)]
pub(crate) struct Detector {
    elections: Elections,
    links: Links,
    stalls: DiskStalls,
}

impl Detector {
    /// Returns the detector for a run with these disks.
    pub(crate) fn new(disk: &Disk) -> Self {
        Self { stalls: DiskStalls::new(disk), ..Self::default() }
    }

    /// Processes the next event. Returns the earlier incidents that it completes, and then its own.
    ///
    /// `before` has the state before the event. `is_ignored` says that the simulator is known to have ignored it.
    pub(crate) fn observe(
        &mut self,
        observed: &Observed<'_>,
        is_ignored: bool,
        before: NodeStates<'_>,
    ) -> Vec<Incident> {
        let moment = observed.moment();
        let mut incidents = Vec::new();
        if let Event::Cause(cause) = observed.event {
            incidents.extend(self.links.observe(cause, moment));
        }
        self.find_stalls(observed, &mut incidents);
        if is_ignored {
            return incidents;
        }

        let node = observed.event.node().unwrap_or(0);
        let found = &mut |kind| incidents.push(Incident { moment, node, kind });
        match observed.event {
            Event::Cause(cause) => {
                self.elections.on_cause(cause, moment.at, before);
                if let Some(fault) = find_fault(cause, before) {
                    found(fault);
                }
            }
            Event::Effect(effect) => self.elections.on_effect(effect, moment.at),
        }

        if let Some(change) = Lifecycle::find(observed.event, before(node)) {
            self.elections.on_lifecycle(node, change, moment.at, before);
            found(IncidentKind::Lifecycle(change));
        } else if let Some(note) = observed.note {
            self.elections.on_note(node, &note.body, moment.at, before, found);
            if let Some(change) = before(node).and_then(|old| find_log_change(&note.body, old)) {
                found(change);
            }
        }
        incidents
    }

    /// Adds the stalls that have begun before an event, and the one that it ends.
    fn find_stalls(&mut self, observed: &Observed<'_>, incidents: &mut Vec<Incident>) {
        let moment = observed.moment();
        let limit = self.stalls.limit();
        for Stall { node, since } in self.stalls.advance(moment.at) {
            incidents.push(Incident { moment, node, kind: IncidentKind::DiskStalls { since, limit } });
        }

        if let Some(Stall { node, since }) = self.stalls.observe(observed) {
            let is_answered = matches!(observed.event, Event::Cause(Cause::Synced { .. }));
            incidents.push(Incident { moment, node, kind: IncidentKind::StallEnds { since, is_answered } });
        }
    }

    /// Returns the incident that the end of the run completes.
    pub(crate) fn finish(&mut self) -> Option<Incident> {
        self.links.complete()
    }

    /// Returns the first event of the link changes that are no incident yet, and the network after them.
    pub(crate) fn incomplete_link_changes(&self) -> Option<(EventRef, Network)> {
        self.links.incomplete()
    }

    /// Returns the disks that stall now.
    pub(crate) fn stalls(&self) -> impl Iterator<Item = Stall> {
        self.stalls.current()
    }

    /// Returns the last campaign of a node, if it has known no leader since.
    pub(crate) fn campaign(&self, node: NodeId) -> Option<Campaign> {
        self.elections.campaign(node)
    }
}

/// Returns the fault of a disk, a clock or a message that a cause injects or ends.
fn find_fault(cause: &Cause, before: NodeStates<'_>) -> Option<IncidentKind> {
    let is_up = |node| before(node).is_some_and(|node| node.state.is_up());
    Some(match *cause {
        // The simulator ignores a fault that would replace the disk of a running node.
        Cause::Disk { node, fault: DiskFault::Wiped | DiskFault::Restored { .. } } if is_up(node) => return None,
        Cause::Disk { node, fault: DiskFault::Swapped { with } } if is_up(node) || is_up(with) => return None,
        Cause::Disk { fault, .. } => IncidentKind::Disk(fault),
        Cause::Synced { boot, sync, status, .. } if status != 0 => IncidentKind::SyncFails { boot, sync, status },
        Cause::Decide { decision, .. } if decision != Decision::Crash => IncidentKind::FaultInTurn(decision),
        Cause::Clock { jump, ppm, .. } => IncidentKind::Clock { jump, ppm },
        Cause::Deliver { ref alterations, .. } if !alterations.is_empty() => IncidentKind::MessageAltered,
        _ => return None,
    })
}

/// Returns the major change of its log that a node reports in a note.
fn find_log_change(note: &Body, before: &Node) -> Option<IncidentKind> {
    Some(match *note {
        Body::Truncate { from } if from <= before.log.last() => {
            let first = from.max(1);
            let last = before.log.last();
            let first_terms = (first..=last).take(DELETED_TERMS_MAX).map(|index| before.log.term(index)).collect();
            IncidentKind::Deletes { first, last, first_terms, was_committed: first <= before.commit }
        }
        Body::Install { index, term, .. } => IncidentKind::Installs { index, term },
        // Other nodes note a configuration too, for example when they boot.
        Body::Config { index, ref voters, ref outgoing, ref learners }
            if before.role == Some(Role::Leader) && index > 0 =>
        {
            IncidentKind::ChangesMembers {
                index,
                voters: voters.clone(),
                outgoing: outgoing.clone(),
                learners: learners.clone(),
            }
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::incident::CampaignReason;
    use raftbox_abi::Note;
    use raftbox_event::{Effect, Endpoint, MessageName, Micros};
    use raftbox_observe::members::NodeSet;
    use raftbox_observe::nodes::Nodes;

    /// A run of three nodes. Each event is 10 µs after the last one, unless a test turns the time back.
    struct Run {
        detector: Detector,
        nodes: Nodes,
        at: Micros,
    }

    impl Run {
        fn booted() -> Self {
            let mut run = Self { detector: Detector::default(), nodes: Nodes::new(3), at: 0 };
            for node in 1..=3 {
                run.cause(Cause::Boot { node, survivors: Vec::new() });
            }
            run
        }

        fn observe(&mut self, event: &Event<'_>, note: Option<&Note>) -> Vec<IncidentKind> {
            self.at += 10;
            let observed = Observed { index: 0, at: self.at, event, note };
            let incidents = self.detector.observe(&observed, false, &|node| self.nodes.get(node));
            self.nodes.observe(&observed);
            incidents.into_iter().map(|incident| incident.kind).collect()
        }

        fn cause(&mut self, cause: Cause) -> Vec<IncidentKind> {
            self.observe(&Event::Cause(cause), None)
        }

        fn note(&mut self, node: NodeId, body: Body) -> Vec<IncidentKind> {
            let note = Note { group: 0, body };
            let mut bytes = Vec::new();
            let kind = note.encode(&mut bytes);
            self.observe(&Event::Effect(Effect::Note { node, kind, body: &bytes }), Some(&note))
        }

        fn role(&mut self, node: NodeId, role: Role, term: u64, leader: NodeId) -> Vec<IncidentKind> {
            self.note(node, Body::Role { role, term, leader })
        }

        fn send_and_deliver(&mut self, from: NodeId, to: NodeId) {
            let message = MessageName { from: Endpoint::Node(from), to: Endpoint::Node(to), n: 0 };
            self.observe(&Event::Effect(Effect::Sent { message, operation: 0, bytes: &[] }), None);
            self.cause(Cause::Deliver { message, copy: 0, keep: false, alterations: Vec::new() });
        }
    }

    #[test]
    fn a_campaign_lasts_from_its_pre_vote_to_its_victory() {
        let mut run = Run::booted();
        let campaign = Campaign { term: 5, started_at: 40, attempt: 1 };
        let reason = CampaignReason::NoLeader;
        assert_eq!(
            run.role(1, Role::PreCandidate, 4, 0),
            [IncidentKind::Campaigns { campaign, is_pre_vote: true, reason, timer_set_at: 40, is_forced: false }]
        );
        assert_eq!(run.role(1, Role::Candidate, 5, 0), []);

        // All three vote, but the vote of S3 has not arrived.
        for voter in 1..=3 {
            run.note(voter, Body::HardState { term: 5, vote: 1 });
        }
        run.send_and_deliver(2, 1);
        let votes = NodeSet::first(2);
        assert_eq!(
            run.role(1, Role::Leader, 5, 1),
            [IncidentKind::Leads {
                term: 5,
                started_at: 40,
                candidate_since: 50,
                votes,
                rival: None,
                leaderless_for: None
            }]
        );
        assert_eq!(run.role(1, Role::Leader, 5, 1), []);
    }

    #[test]
    fn a_candidate_loses_before_its_next_attempt() {
        let mut run = Run::booted();
        run.role(1, Role::Candidate, 1, 0);
        let incidents = run.role(1, Role::Candidate, 2, 0);
        assert!(matches!(
            incidents[..],
            [
                IncidentKind::Loses { term: 1, .. },
                IncidentKind::Campaigns { campaign: Campaign { attempt: 2, .. }, .. }
            ]
        ));
    }

    #[test]
    fn only_a_message_of_the_leader_makes_a_campaign_a_transfer() {
        let reason_after = |input: &dyn Fn(&mut Run)| {
            let mut run = Run::booted();
            run.role(2, Role::Follower, 1, 1);
            input(&mut run);
            // A fault in the middle of the turn hides nothing.
            run.cause(Cause::Decide { node: 2, boot: 1, call: 0, n: 0, decision: Decision::Chance { site: 0 } });
            match run.role(2, Role::Candidate, 2, 0)[..] {
                [IncidentKind::Campaigns { reason, .. }] => reason,
                ref other => panic!("{other:?}"),
            }
        };
        assert_eq!(reason_after(&|run| run.send_and_deliver(1, 2)), CampaignReason::Transfer(1));
        assert_eq!(reason_after(&|run| run.send_and_deliver(3, 2)), CampaignReason::Timeout(1));
        assert_eq!(
            reason_after(&|run| _ = run.cause(Cause::Wake { node: 2, boot: 1, alarm: 0 })),
            CampaignReason::Timeout(1)
        );
    }

    #[test]
    fn links_that_change_at_one_time_are_one_incident() {
        let mut run = Run::booted();
        for (from, to) in [(1, 2), (2, 1), (1, 3), (3, 1)] {
            run.at = 100;
            assert_eq!(run.cause(Cause::Link { from: Endpoint::Node(from), to: Endpoint::Node(to), up: false }), []);
        }
        let incidents = run.cause(Cause::Pause { node: 1 });
        let [IncidentKind::Links(changes), IncidentKind::Lifecycle(Lifecycle::Pauses)] = &incidents[..] else {
            panic!("{incidents:?}");
        };
        assert_eq!(changes.cut.len(), 4);
        assert!(matches!(&changes.network, Network::Split { label, .. } if label == "S1 | S2 S3"));
    }
}
