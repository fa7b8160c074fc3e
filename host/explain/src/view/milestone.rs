//! The turning points of a run with the details that the film needs: vote requests, new leaders, leaders that step down,
//! deleted entries.
//!
//! Other tables have the [faults](super::band) and the [operations of clients](super::client).

use super::tally::Tally;
use crate::turning::Point;
use crate::view::{EventRef, Seen, View};
use raftbox_abi::note::{Body, Refusal, Role};
use raftbox_event::sorted::Map;
use raftbox_event::{Cause, Event, Micros, NodeId};
use raftbox_observe::members::NodeSet;

/// A turning point.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Milestone {
    /// The event.
    pub moment: EventRef,
    /// The node.
    pub node: NodeId,
    /// What happens.
    pub what: What,
}

/// What happens at a turning point.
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
/// The maximum number of deleted entries with a name.
const NAMED: u64 = 3;

/// An attempt to be elected.
#[derive(Clone, Copy, Debug)]
struct Attempt {
    since: Micros,
    tries: u32,
}

/// All turning points of a run, in order.
#[derive(Clone, Debug, Default)]
pub struct Milestones {
    all: Vec<Milestone>,
    /// The voters that a caption counts, by its event.
    tallies: Vec<(u64, Tally)>,
    /// The node whose alarm rang in this turn, and the time when it was set.
    rang: Option<(NodeId, Micros)>,
    /// The last node whose clock was set ahead, and the time.
    set: Option<(NodeId, Micros)>,
    attempts: Map<NodeId, Attempt>,
    /// The reasons of leaders that step down by themselves.
    gives_up: Map<NodeId, Reason>,
    /// The time when the cluster lost its leader.
    lost: Option<Micros>,
}

impl Milestones {
    /// Each turning point.
    #[must_use]
    pub fn all(&self) -> &[Milestone] {
        &self.all
    }

    /// The turning point of an event.
    #[must_use]
    pub fn of(&self, event: u64) -> Option<&Milestone> {
        self.all.get(self.all.binary_search_by_key(&event, |beat| beat.moment.event).ok()?)
    }

    /// The voters that are left after a crash, or those that a node reaches when it asks for votes or wins. An append has them only if
    /// its leader is cut off from the majority.
    pub(super) fn tally(&self, event: u64) -> Option<Tally> {
        Some(self.tallies[self.tallies.binary_search_by_key(&event, |(event, _)| *event).ok()?].1)
    }

    /// Takes the next event into account; `before` is the state before it.
    pub(super) fn observe(&mut self, seen: &Seen<'_>, turn: Option<&(NodeId, Point<'_>)>, before: &View) {
        let moment = seen.moment();
        if let Event::Cause(cause) = seen.observed.event {
            self.rang = None;
            match cause {
                Cause::Wake { node, .. } if seen.moot.is_none() => {
                    let alarm = before.node(*node).and_then(|node| node.alarm);
                    self.rang = alarm.map(|alarm| (*node, alarm.set));
                }
                Cause::Clock { node, jump: 1.., .. } => self.set = Some((*node, moment.at)),
                _ => {}
            }
        }
        self.tallies.extend(tally(seen, turn, before).map(|tally| (moment.event, tally)));
        if let Some((node, point)) = turn
            && let Some(what) = self.what(*node, point, moment.at, before)
        {
            self.all.push(Milestone { moment, node: *node, what });
        }
    }

    /// Whether the clock of a node has just been set ahead, which ends its timer.
    fn is_forced(&self, node: NodeId, at: Micros) -> bool {
        self.set.is_some_and(|(whose, when)| whose == node && at - when <= WAKES_WITHIN)
    }

    /// Returns a turning point with its details, if the film tells it.
    fn what(&mut self, node: NodeId, point: &Point<'_>, at: Micros, before: &View) -> Option<What> {
        let was = &before.node(node)?.noted;
        if let Point::Stops(_) | Point::Follows { leader: 1.., .. } | Point::StepsDown { leader: 1.., .. } = point {
            self.attempts.remove(&node);
        }
        Some(match *point {
            Point::Stops(_) if before.leader() == Some(node) => {
                self.lost = Some(at);
                return None;
            }
            Point::Asks { term, is_pre_vote } => {
                let tries = self.attempts.get(&node).map_or(0, |attempt| attempt.tries).saturating_add(1);
                self.attempts.insert(node, Attempt { since: at, tries });
                let rang = self.rang.filter(|(whose, _)| *whose == node).map(|(_, set)| set);
                let Tally { members, nodes } = Tally::reached(node, before);
                What::Asks {
                    term,
                    since: rang.unwrap_or(at),
                    tries,
                    forced: self.is_forced(node, at) && was.leader != 0 && before.is_up(was.leader),
                    told_by: Some(was.leader).filter(|leader| rang.is_none() && *leader != 0 && *leader != node),
                    first: is_pre_vote,
                    reach: (nodes.len() as usize, members.voting().len() as usize),
                }
            }
            Point::Leads { term } => What::Leads {
                term,
                voters: before.members_of(node).voting().len() as usize,
                since: self.attempts.remove(&node).map_or(at, |attempt| attempt.since),
                rival: before.leader().filter(|rival| *rival != node),
                after: self.lost.take().map(|lost| at.saturating_sub(lost)),
            },
            Point::StepsDown { term, .. } => {
                let by_itself = if term > was.term { Reason::Newer } else { Reason::Removed };
                What::StepsDown(self.gives_up.remove(&node).unwrap_or(by_itself))
            }
            Point::Refuses { peer, refusal } => return self.refuses(node, peer, *refusal),
            Point::Drops { first, last } => {
                let entries = (first..=last.min(first + NAMED - 1)).map(|index| (index, was.log.term(index))).collect();
                What::Drops { entries, count: last + 1 - first, committed: first <= was.commit }
            }
            Point::Installs { index, .. } => What::Installs { index },
            Point::Members { voters, outgoing, learners, .. } => {
                What::Members { voters: voters.to_vec(), learners: learners.to_vec(), joint: !outgoing.is_empty() }
            }
            _ => return None,
        })
    }

    fn refuses(&mut self, node: NodeId, candidate: NodeId, refusal: Refusal) -> Option<What> {
        match refusal {
            Refusal::LeadQuorumSilent { .. } => drop(self.gives_up.insert(node, Reason::Alone)),
            Refusal::LeadDiskStalled { .. } => drop(self.gives_up.insert(node, Reason::Disk)),
            Refusal::VoteTaken { .. }
            | Refusal::VoteOlderLog { .. }
            | Refusal::VoteLeaderAlive { .. }
            | Refusal::VotePromised { .. } => {
                let Attempt { since, tries } = *self.attempts.get(&candidate)?;
                return Some(What::Denies { candidate, since, tries, refusal });
            }
            _ => {}
        }
        None
    }
}

/// The [tally](Milestones::tally) of an event, if it has one.
fn tally(seen: &Seen<'_>, turn: Option<&(NodeId, Point<'_>)>, before: &View) -> Option<Tally> {
    match turn {
        Some((node, Point::Stops(_))) => {
            let up = Tally::up(before);
            Some(Tally { nodes: up.nodes - NodeSet::only(*node), ..up })
        }
        Some((node, Point::Asks { .. } | Point::Leads { .. })) => Some(Tally::reached(*node, before)),
        _ if matches!(seen.observed.note?.body, Body::Append { .. }) && before.cuts.iter().next().is_some() => {
            let node = seen.observed.event.node()?;
            let leads = before.node(node)?.noted.role == Some(Role::Leader);
            leads.then(|| Tally::reached(node, before)).filter(|reached| !reached.is_quorum())
        }
        _ => None,
    }
}
