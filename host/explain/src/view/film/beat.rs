//! The turning points of a run that only notes show: vote requests, new leaders, leaders that step down, deleted
//! entries.
//!
//! Other tables have the [faults](super::super::band) and the [operations of clients](super::super::client).

use crate::view::{EventRef, Seen, View};
use raftbox_abi::note::{Body, Refusal, Role};
use raftbox_event::sorted::Map;
use raftbox_event::{Cause, Decision, Effect, Event, Micros, NodeId};

/// A turning point.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Beat {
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
pub struct Beats {
    all: Vec<Beat>,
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

impl Beats {
    /// Each turning point.
    #[must_use]
    pub fn all(&self) -> &[Beat] {
        &self.all
    }

    /// The turning point of an event.
    #[must_use]
    pub fn of(&self, event: u64) -> Option<&Beat> {
        self.all.get(self.all.binary_search_by_key(&event, |beat| beat.moment.event).ok()?)
    }

    /// Takes the next event into account; `before` is the state before it.
    pub(in crate::view) fn observe(&mut self, seen: &Seen<'_>, before: &View) {
        let moment = seen.moment();
        match seen.observed.event {
            Event::Cause(cause) => {
                self.rang = None;
                match cause {
                    Cause::Wake { node, .. } if seen.moot.is_none() => {
                        let alarm = before.node(*node).and_then(|node| node.alarm);
                        self.rang = alarm.map(|alarm| (*node, alarm.set));
                    }
                    Cause::Clock { node, jump: 1.., .. } => self.set = Some((*node, moment.at)),
                    Cause::Crash { node } | Cause::Decide { node, decision: Decision::Crash, .. }
                        if seen.moot.is_none() =>
                    {
                        self.down(*node, moment.at, before);
                    }
                    _ => {}
                }
            }
            Event::Effect(Effect::Halted { node, .. } | Effect::Trapped { node }) => {
                self.down(*node, moment.at, before);
            }
            Event::Effect(Effect::Note { node, .. }) => {
                if let Some(note) = seen.observed.note {
                    self.note(*node, &note.body, moment, before);
                }
            }
            Event::Effect(_) => {}
        }
    }

    /// Whether the clock of a node has just been set ahead, which ends its timer.
    fn is_forced(&self, node: NodeId, at: Micros) -> bool {
        self.set.is_some_and(|(whose, when)| whose == node && at - when <= WAKES_WITHIN)
    }

    fn down(&mut self, node: NodeId, at: Micros, before: &View) {
        self.attempts.remove(&node);
        if before.leader() == Some(node) {
            self.lost = Some(at);
        }
    }

    fn note(&mut self, node: NodeId, body: &Body, moment: EventRef, before: &View) {
        let Some(was) = before.node(node).map(|node| &node.noted) else { return };
        let what = match body {
            Body::Role { role, term, leader } => return self.role(node, (*role, *term, *leader), moment, before),
            Body::Refused { refusal: Refusal::LeadQuorumSilent { .. }, .. } => {
                self.gives_up.insert(node, Reason::Alone);
                return;
            }
            Body::Refused { refusal: Refusal::LeadDiskStalled { .. }, .. } => {
                self.gives_up.insert(node, Reason::Disk);
                return;
            }
            Body::Refused {
                peer,
                refusal:
                    refusal @ (Refusal::VoteTaken { .. }
                    | Refusal::VoteOlderLog { .. }
                    | Refusal::VoteLeaderAlive { .. }
                    | Refusal::VotePromised { .. }),
            } => {
                let Some(attempt) = self.attempts.get(peer) else { return };
                What::Denies { candidate: *peer, since: attempt.since, tries: attempt.tries, refusal: *refusal }
            }
            Body::Truncate { from } if *from <= was.log.last() => {
                let (first, last) = ((*from).max(1), was.log.last());
                let entries = (first..=last.min(first + NAMED - 1)).map(|index| (index, was.log.term(index))).collect();
                What::Drops { entries, count: last - first + 1, committed: first <= was.commit }
            }
            Body::Install { index, .. } => What::Installs { index: *index },
            Body::Config { index, voters, outgoing, learners } if *index > 0 && was.role == Some(Role::Leader) => {
                What::Members { voters: voters.clone(), learners: learners.clone(), joint: !outgoing.is_empty() }
            }
            _ => return,
        };
        self.all.push(Beat { moment, node, what });
    }

    fn role(&mut self, node: NodeId, (role, term, leader): (Role, u64, NodeId), moment: EventRef, before: &View) {
        let Some(was) = before.node(node).map(|node| &node.noted) else { return };
        match role {
            // A candidate after a pre-vote continues the same attempt.
            Role::Candidate if was.role == Some(Role::PreCandidate) => {}
            Role::PreCandidate | Role::Candidate => {
                let tries = self.attempts.get(&node).map_or(0, |attempt| attempt.tries).saturating_add(1);
                self.attempts.insert(node, Attempt { since: moment.at, tries });
                let rang = self.rang.filter(|(whose, _)| *whose == node).map(|(_, set)| set);
                let what = What::Asks {
                    term: if role == Role::PreCandidate { term.saturating_add(1) } else { term },
                    since: rang.unwrap_or(moment.at),
                    tries,
                    forced: self.is_forced(node, moment.at) && was.leader != 0 && before.is_up(was.leader),
                    told_by: Some(was.leader).filter(|leader| rang.is_none() && *leader != 0 && *leader != node),
                    first: role == Role::PreCandidate,
                    reach: reach(node, before),
                };
                self.all.push(Beat { moment, node, what });
            }
            Role::Leader if was.role != Some(Role::Leader) => {
                let since = self.attempts.remove(&node).map_or(moment.at, |attempt| attempt.since);
                let rival = before.leader().filter(|rival| *rival != node);
                let after = self.lost.take().map(|lost| moment.at.saturating_sub(lost));
                let voters = before.voters(node).0.len();
                self.all.push(Beat { moment, node, what: What::Leads { term, voters, since, rival, after } });
            }
            Role::Leader => {}
            Role::Follower | Role::Learner => {
                if leader != 0 {
                    self.attempts.remove(&node);
                }
                if was.role == Some(Role::Leader) {
                    let by_itself = if term > was.term { Reason::Newer } else { Reason::Removed };
                    let reason = self.gives_up.remove(&node).unwrap_or(by_itself);
                    self.all.push(Beat { moment, node, what: What::StepsDown(reason) });
                }
            }
        }
    }
}

/// The number of voters that a node reaches, itself included, and of all voters.
fn reach(node: NodeId, view: &View) -> (usize, usize) {
    let (voters, _) = view.voters(node);
    let (here, there) = (raftbox_event::Endpoint::Node(node), raftbox_event::Endpoint::Node);
    let answers = |other: &&NodeId| {
        let (up, cuts) = (view.is_up(**other) && !view.is_paused(**other), &view.cuts);
        **other == node || up && !cuts.is_cut(here, there(**other)) && !cuts.is_cut(there(**other), here)
    };
    (voters.iter().filter(answers).count(), voters.len())
}
