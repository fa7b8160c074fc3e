//! The table of a run's *milestones*: the steps of elections, leaders that step down, deleted entries, installed
//! snapshots and new members.
//!
//! `turning_point.rs` recognises these events. This table adds the details that the browser's captions need, and that
//! no single event has. For example, the milestone of an election has the start of the campaign, and how long the
//! cluster was without a leader. Other tables have the [faults](super::band) and the [operations](super::client).
//!
//! A `Tally` is a set of voters with their configuration, for a caption such as "2 of 5 are left".

use super::tally::Tally;
use super::{EventRef, Seen, View};
use crate::situations::{CampaignReason, StepDown};
use crate::turning_point::TurningPoint;
use raftbox_abi::note::{Body, Refusal, Role};
use raftbox_event::sorted::Map;
use raftbox_event::{Cause, Event, Micros, NodeId};
use raftbox_observe::members::NodeSet;

/// A turning point of a node, with its details.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Milestone {
    /// The event.
    pub moment: EventRef,
    /// The node.
    pub node: NodeId,
    /// The kind of the milestone.
    pub what: What,
}

/// The kind of a milestone, with its details.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum What {
    /// The node asks for votes or pre-votes.
    Asks {
        /// The term that it wants to lead.
        term: u64,
        /// The start of the timer that ran out.
        since: Micros,
        /// The number of its attempts since it last knew a leader.
        tries: u32,
        /// Whether its clock was set ahead to end its timer, although it had a leader.
        forced: bool,
        /// The leader that transfers leadership to it, if there is one.
        told_by: Option<NodeId>,
        /// Whether it asks for pre-votes.
        first: bool,
        /// The number of voters that it reaches, itself included, and of all voters.
        reach: (usize, usize),
    },
    /// The node becomes leader.
    Leads {
        /// Its term.
        term: u64,
        /// The number of voters.
        voters: usize,
        /// The start of the campaign.
        since: Micros,
        /// An older leader that has not stepped down.
        rival: Option<NodeId>,
        /// The time without a leader, if the cluster lost one.
        after: Option<Micros>,
    },
    /// The node denies a vote.
    Denies {
        /// The candidate.
        candidate: NodeId,
        /// The start of the campaign.
        since: Micros,
        /// The number of its attempts since it last knew a leader.
        tries: u32,
        /// The reason.
        refusal: Refusal,
    },
    /// The leader steps down.
    StepsDown(Reason),
    /// The node deletes the end of its log.
    Drops {
        /// The first deleted entries, each with its term.
        entries: Vec<(u64, u64)>,
        /// The number of deleted entries.
        count: u64,
        /// Whether the node knew one of them to be committed.
        committed: bool,
    },
    /// The node installs the leader's snapshot.
    Installs {
        /// The last entry that it covers.
        index: u64,
    },
    /// The leader changes the members.
    Members {
        /// The new voters.
        voters: Vec<NodeId>,
        /// The new learners.
        learners: Vec<NodeId>,
        /// Whether the configuration is joint.
        joint: bool,
    },
}

/// The reason why a leader steps down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// It discovers a newer term.
    Newer,
    /// It hears no majority.
    Alone,
    /// Its disk does not answer.
    Disk,
    /// It is no longer a member.
    Removed,
}

/// The maximum time between a clock jump and the alarm that it causes, in microseconds.
const WAKES_WITHIN: Micros = 1_000;
/// The maximum number of deleted entries that a milestone lists.
const NAMED_ENTRIES_MAX: u64 = 3;

/// An attempt to be elected.
#[derive(Clone, Copy, Debug)]
struct Candidacy {
    since: Micros,
    /// The number of the node's attempts since it last knew a leader, with this one.
    tries: u32,
}

/// All milestones of a run, in order.
#[derive(Clone, Debug, Default)]
pub struct Milestones {
    all: Vec<Milestone>,
    /// The voters that a caption counts, by its event.
    tallies: Vec<(u64, Tally)>,
    /// The node whose alarm is the current input, and the time when it was set.
    last_alarm: Option<(NodeId, Micros)>,
    /// The last node whose clock was set ahead, and the time.
    last_clock_jump: Option<(NodeId, Micros)>,
    /// The last campaign of each node that has known no leader since.
    campaigns: Map<NodeId, Candidacy>,
    /// The reasons of leaders that step down by themselves.
    step_down_reasons: Map<NodeId, Reason>,
    /// The time when the cluster lost its leader.
    leaderless_since: Option<Micros>,
}

impl Milestones {
    /// Each milestone.
    #[must_use]
    pub fn all(&self) -> &[Milestone] {
        &self.all
    }

    /// The milestone of an event.
    #[must_use]
    pub fn of(&self, event: u64) -> Option<&Milestone> {
        self.all.get(self.all.binary_search_by_key(&event, |milestone| milestone.moment.event).ok()?)
    }

    /// The elections that were won: the milestone of each, and the start of the winner's campaign.
    pub fn elections(&self) -> impl Iterator<Item = (&Milestone, Micros)> {
        self.all.iter().filter_map(|milestone| match milestone.what {
            What::Leads { since, .. } => Some((milestone, since)),
            _ => None,
        })
    }

    /// Returns the voters that a caption about this event counts: those that are still up after a crash, or those that
    /// a node reaches when it asks for votes or wins.
    ///
    /// An append has a tally only if its leader is cut off from the majority.
    #[must_use]
    pub fn tally(&self, event: u64) -> Option<Tally> {
        let index = self.tallies.binary_search_by_key(&event, |(event, _)| *event).ok()?;
        let (_, tally) = self.tallies[index];
        Some(tally)
    }

    /// Takes the next event into account, with its turning point if it is one. `before` is the state before it.
    pub(super) fn observe(&mut self, seen: &Seen<'_>, point: Option<&(NodeId, TurningPoint<'_>)>, before: &View) {
        let moment = seen.moment();
        if let Event::Cause(cause) = seen.observed.event {
            self.last_alarm = None;
            match cause {
                Cause::Wake { node, .. } if seen.moot.is_none() => {
                    let alarm = before.node(*node).and_then(|node| node.alarm);
                    self.last_alarm = alarm.map(|alarm| (*node, alarm.set));
                }
                Cause::Clock { node, jump: 1.., .. } => self.last_clock_jump = Some((*node, moment.at)),
                _ => {}
            }
        }

        self.tallies.extend(tally(seen, point, before).map(|tally| (moment.event, tally)));
        if let Some((node, point)) = point
            && let Some(what) = self.details(*node, point, moment.at, before)
        {
            self.all.push(Milestone { moment, node: *node, what });
        }
    }

    /// Whether the clock of a node has just been set ahead, which ends its timer.
    fn is_forced(&self, node: NodeId, at: Micros) -> bool {
        self.last_clock_jump.is_some_and(|(owner, when)| owner == node && at - when <= WAKES_WITHIN)
    }

    /// Returns the details of a turning point; `None` if it is no milestone.
    fn details(&mut self, node: NodeId, point: &TurningPoint<'_>, at: Micros, before: &View) -> Option<What> {
        let old_state = &before.node(node)?.noted;

        // A node's series of attempts ends when it goes down, or learns of a leader.
        if let TurningPoint::Stops(_)
        | TurningPoint::Follows { leader: 1.., .. }
        | TurningPoint::StepsDown { leader: 1.., .. } = point
        {
            self.campaigns.remove(&node);
        }

        Some(match *point {
            TurningPoint::Stops(_) if before.leader() == Some(node) => {
                self.leaderless_since = Some(at);
                return None;
            }
            TurningPoint::Asks { term, is_pre_vote } => {
                let tries = self.campaigns.get(&node).map_or(0, |candidacy| candidacy.tries).saturating_add(1);
                self.campaigns.insert(node, Candidacy { since: at, tries });

                let alarm_set_at = self.last_alarm.filter(|(owner, _)| *owner == node).map(|(_, set)| set);
                // If no alarm has rung, the node's leader must have told it to campaign. This table infers that, and
                // does not look for the leader's message.
                let seems_requested = alarm_set_at.is_none() && old_state.leader != node;
                let told_by = match CampaignReason::find(old_state, seems_requested) {
                    CampaignReason::Transfer(leader) => Some(leader),
                    CampaignReason::NoLeader | CampaignReason::Timeout(_) => None,
                };

                let Tally { members, nodes } = Tally::reached(node, before);
                What::Asks {
                    term,
                    since: alarm_set_at.unwrap_or(at),
                    tries,
                    forced: self.is_forced(node, at) && old_state.leader != 0 && before.is_up(old_state.leader),
                    told_by,
                    first: is_pre_vote,
                    reach: (nodes.len() as usize, members.voting().len() as usize),
                }
            }
            TurningPoint::Leads { term } => What::Leads {
                term,
                voters: before.members_of(node).voting().len() as usize,
                since: self.campaigns.remove(&node).map_or(at, |candidacy| candidacy.since),
                rival: before.leader().filter(|rival| *rival != node),
                after: self.leaderless_since.take().map(|lost| at.saturating_sub(lost)),
            },
            TurningPoint::StepsDown { role, term, leader } => {
                // A node reports its reason only if it hears no majority, or if its disk stalls. Otherwise this table
                // infers the reason: a newer term if there is one, and else a removal from the cluster.
                let unnoted = match StepDown::classify(old_state.term, role, term, leader) {
                    StepDown::NewerTerm => Reason::Newer,
                    StepDown::LosesVote | StepDown::Resigns | StepDown::Irregular => Reason::Removed,
                };
                What::StepsDown(self.step_down_reasons.remove(&node).unwrap_or(unnoted))
            }
            TurningPoint::Refuses { peer, refusal } => return self.observe_refusal(node, peer, *refusal),
            TurningPoint::Drops { first, last } => {
                let entries = (first..=last.min(first + NAMED_ENTRIES_MAX - 1))
                    .map(|index| (index, old_state.log.term(index)))
                    .collect();
                What::Drops { entries, count: last + 1 - first, committed: first <= old_state.commit }
            }
            TurningPoint::Installs { index, .. } => What::Installs { index },
            TurningPoint::Members { voters, outgoing, learners, .. } => {
                What::Members { voters: voters.to_vec(), learners: learners.to_vec(), joint: !outgoing.is_empty() }
            }
            _ => return None,
        })
    }

    /// A denied vote is a milestone. A refusal to lead is the reason for the next one, in which the node steps down.
    fn observe_refusal(&mut self, node: NodeId, candidate: NodeId, refusal: Refusal) -> Option<What> {
        match refusal {
            Refusal::LeadQuorumSilent { .. } => {
                self.step_down_reasons.insert(node, Reason::Alone);
            }
            Refusal::LeadDiskStalled { .. } => {
                self.step_down_reasons.insert(node, Reason::Disk);
            }
            Refusal::VoteTaken { .. }
            | Refusal::VoteOlderLog { .. }
            | Refusal::VoteLeaderAlive { .. }
            | Refusal::VotePromised { .. } => {
                let Candidacy { since, tries } = *self.campaigns.get(&candidate)?;
                return Some(What::Denies { candidate, since, tries, refusal });
            }
            _ => {}
        }
        None
    }
}

/// The [tally](Milestones::tally) of an event, if it has one.
fn tally(seen: &Seen<'_>, point: Option<&(NodeId, TurningPoint<'_>)>, before: &View) -> Option<Tally> {
    match point {
        Some((node, TurningPoint::Stops(_))) => {
            let up = Tally::up(before);
            Some(Tally { nodes: up.nodes - NodeSet::only(*node), ..up })
        }
        Some((node, TurningPoint::Asks { .. } | TurningPoint::Leads { .. })) => Some(Tally::reached(*node, before)),
        // Only a cut link counts here, so most appends need no tally.
        _ if matches!(seen.body()?, Body::Append { .. }) && before.cuts.iter().next().is_some() => {
            let node = seen.observed.event.node()?;
            if before.node(node)?.noted.role != Some(Role::Leader) {
                return None;
            }
            let reached = Tally::reached(node, before);
            if reached.is_quorum() { None } else { Some(reached) }
        }
        _ => None,
    }
}
