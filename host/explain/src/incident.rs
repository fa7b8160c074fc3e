//! The *incidents* of a run: its faults, their ends, and the changes of leaders, members and logs.
//!
//! One detector finds them in the events, as data without words. Each description of a run selects some, and adds its
//! own words:
//!
//! ```text
//! incident   S2: Leads { term: 3, votes: {S2, S3}, .. }
//! story      S2 leads term 3, elected by S2 and S3 in 0.004 s
//! film       S2 leads. The vote of S3 was enough.
//! "Why?"     votes so far: S2, S3; votes needed: 2 of 3
//! ```
//!
//! The story describes each incident as soon as it is found. A recording keeps them all in [`Incidents`], for the film,
//! the figures, and the bands and markers of the page. The routine steps of Raft are [decisions](crate::decision).
//!
//! | file | finds |
//! |---|---|
//! | `detector` | all incidents of an event, with the help of the other files |
//! | `lifecycle` | nodes that boot, go down, pause or resume |
//! | `elections`, `votes` | campaigns with their reasons and their votes, new leaders, and leaders that step down |
//! | `links` | links that change together, and partitions |
//! | `stalls` | disks that do not answer |

mod detector;
mod elections;
mod lifecycle;
mod links;
mod stalls;
mod votes;

pub(crate) use detector::Detector;
pub use elections::{Campaign, CampaignReason, StepDownReason};
pub use lifecycle::{Lifecycle, Stop};
pub(crate) use links::may_continue_group;
pub use links::{LinkChanges, Network};
pub(crate) use stalls::Stall;

use raftbox_event::{DiskFault, Micros, NodeId};
use raftbox_observe::EventRef;
use raftbox_observe::members::NodeSet;
use std::ops::Range;

/// A fault, its end, or a major change of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incident {
    /// Its event, or the first one if it has several.
    pub moment: EventRef,
    /// Its node, or 0 for the network.
    pub node: NodeId,
    /// What happens.
    pub kind: IncidentKind,
}

/// The kind of an incident, with the details that no single event has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IncidentKind {
    /// The node boots, goes down, pauses, resumes or gets a signal.
    Lifecycle(Lifecycle),
    /// Its clock jumps, or changes its speed.
    Clock {
        /// The distance in microseconds, which is negative for a jump back.
        jump: i64,
        /// Its drift from now on, in parts per million.
        ppm: i32,
    },
    /// A fault hits its disk, or ends.
    Disk(DiskFault),
    /// A fault other than a crash hits the node while it handles an input, such as a write that fails.
    FaultInTurn(raftbox_event::Decision),
    /// One of its syncs fails.
    SyncFails {
        /// The boot in which the node has started the sync.
        boot: u32,
        /// The number of the sync in that boot.
        sync: u64,
        /// The error.
        status: i32,
    },
    /// One of its syncs has taken too long. The event of this incident is the first one after the limit.
    DiskStalls {
        /// The start of that sync.
        since: EventRef,
        /// The time that a sync may take.
        limit: Micros,
    },
    /// Its stalled disk answers, or the node goes down.
    StallEnds {
        /// The start of the sync that has stalled.
        since: EventRef,
        /// Whether the disk has answered.
        is_answered: bool,
    },
    /// Links are cut or heal at the same time.
    Links(LinkChanges),
    /// The network alters the bytes of a message.
    MessageAltered,

    /// The node asks for votes or pre-votes.
    Campaigns {
        /// Its new attempt.
        campaign: Campaign,
        /// Whether it begins with a pre-vote.
        is_pre_vote: bool,
        /// Why it asks.
        reason: CampaignReason,
        /// The start of the timer that has run out, or else that of the campaign.
        timer_set_at: Micros,
        /// Whether its clock was set ahead to end that timer, although its leader is up.
        is_forced: bool,
    },
    /// A candidate gives up its term. It follows a leader or campaigns again, in the next incident.
    Loses {
        /// The term of the election.
        term: u64,
        /// The votes that it has got, as in [`Leads`](Self::Leads).
        votes: NodeSet,
    },
    /// The node is elected.
    Leads {
        /// Its term.
        term: u64,
        /// The start of its campaign, which can be a pre-vote.
        started_at: Micros,
        /// The time at which it became a candidate.
        candidate_since: Micros,
        /// The votes that have arrived. Its own counts as soon as it is on disk.
        votes: NodeSet,
        /// An older leader that has not stepped down.
        rival: Option<NodeId>,
        /// The time since the last leader went down, if it did.
        leaderless_for: Option<Micros>,
    },
    /// The leader becomes a follower or a learner.
    StepsDown {
        /// Why it does so.
        reason: StepDownReason,
        /// Whether it stays in its term as a learner. It can have another reason too.
        loses_vote: bool,
        /// Its new term.
        term: u64,
        /// Its new leader, or 0 if it knows none.
        leader: NodeId,
    },
    /// A node that does not lead becomes a follower or a learner.
    Follows {
        /// Its new term.
        term: u64,
        /// Its leader, or 0 if it knows none.
        leader: NodeId,
    },

    /// The node deletes the end of its log.
    Deletes {
        /// The index of the first deleted entry.
        first: u64,
        /// The index of the last one.
        last: u64,
        /// The terms of the first few.
        first_terms: Vec<u64>,
        /// Whether the node knew one of them to be committed.
        was_committed: bool,
    },
    /// The node installs the leader's snapshot.
    Installs {
        /// The index of the last entry that it covers.
        index: u64,
        /// The term of that entry.
        term: u64,
    },
    /// The leader changes the members.
    ChangesMembers {
        /// The index of the entry with the change.
        index: u64,
        /// The new voters.
        voters: Vec<NodeId>,
        /// The old voters, if the configuration is joint.
        outgoing: Vec<NodeId>,
        /// The new learners.
        learners: Vec<NodeId>,
    },
}

impl IncidentKind {
    /// Whether a node, a disk, a clock or a link breaks. A stall does not count, because no event injects it.
    #[must_use]
    pub fn is_fault(&self) -> bool {
        match self {
            Self::Lifecycle(change) => !matches!(change, Lifecycle::Boots { .. } | Lifecycle::Resumes),
            Self::Clock { jump, ppm } => *jump != 0 || *ppm != 0,
            Self::Disk(fault) => !fault.mends(),
            Self::Links(changes) => !changes.cut.is_empty(),
            Self::FaultInTurn(_) | Self::SyncFails { .. } | Self::MessageAltered => true,
            _ => false,
        }
    }
}

/// The incidents of a run so far, in the order of their events.
#[derive(Clone, Debug, Default)]
pub struct Incidents(Vec<Incident>);

impl Incidents {
    /// Returns all incidents.
    #[must_use]
    pub fn all(&self) -> &[Incident] {
        &self.0
    }

    /// Returns the incidents of some events.
    #[must_use]
    pub fn during(&self, events: Range<u64>) -> &[Incident] {
        let start = self.count_before(events.start);
        &self.0[start..self.count_before(events.end).max(start)]
    }

    /// Returns the incident of an event. Of several it returns the last, which is about the event itself.
    #[must_use]
    pub fn at(&self, event: u64) -> Option<&Incident> {
        self.during(event..event.saturating_add(1)).last()
    }

    /// Returns each election that a node has won, with the start of its campaign.
    pub fn elections(&self) -> impl Iterator<Item = (&Incident, Micros)> {
        self.0.iter().filter_map(|incident| match incident.kind {
            IncidentKind::Leads { started_at, .. } => Some((incident, started_at)),
            _ => None,
        })
    }

    fn count_before(&self, event: u64) -> usize {
        self.0.partition_point(|incident| incident.moment.event < event)
    }

    /// Adds an incident. A change of links is found late, so it need not be the last.
    pub(crate) fn add(&mut self, incident: Incident) {
        self.0.insert(self.count_before(incident.moment.event + 1), incident);
    }
}
