//! Elections in the story: vote requests, new leaders with their votes, leaders that step down, and overwritten
//! entries.
//!
//! A vote counts when a message arrives at the candidate that the voter sent after its vote was durable. A node hears
//! its leader when a message arrives intact that the other node sent as leader.

use super::sentence::{OutlineRole, Sentence, Story, Topic};
use crate::marks::Tone;
use crate::phrases::{describe_members, installs, node_names, steps_down};
use crate::refusals::{Family, family, refusal};
use crate::turning_point::TurningPoint;
use raftbox_abi::note::{Body, Refusal, Role};
use raftbox_event::sorted::{Map, Set};
use raftbox_event::units::seconds;
use raftbox_event::{Cause, Effect, Endpoint, Event, MessageName, Micros, NodeId};
use raftbox_observe::nodes::{Node, Nodes};
use raftbox_observe::{EventRef, Observed};
use std::collections::VecDeque;

/// A durable vote for another node.
#[derive(Clone, Copy, Debug)]
struct Vote {
    term: u64,
    candidate: NodeId,
    /// The number of the next message from voter to candidate when the vote became durable.
    from: u64,
}

/// The current campaign of a candidate.
#[derive(Clone, Debug, Default)]
struct Campaign {
    term: u64,
    since: Micros,
    votes: Set<NodeId>,
}

/// A snapshot that a node installed.
#[derive(Clone, Copy, Debug)]
struct Installed {
    node: NodeId,
    /// The index and the term of its last entry.
    index: u64,
    term: u64,
    moment: EventRef,
}

/// The messages on a link from number `first` on. Their sender led this term; 0 if it did not lead.
#[derive(Clone, Copy, Debug)]
struct Tenure {
    first: u64,
    term: u64,
}

/// The number of leader changes that are kept for a link. An older message does not count as one of a leader.
const CHANGES: usize = 8;

#[derive(Clone, Debug, Default)]
pub(super) struct Elections {
    /// The time when a node last heard a leader: (receiver, leader).
    heard: Map<(NodeId, NodeId), Micros>,
    /// For a link, the last tenures of its sender.
    tenures: Map<(NodeId, NodeId), VecDeque<Tenure>>,
    /// The snapshots that nodes installed in this turn.
    installed: Vec<Installed>,
    /// The receiver and the sender of the message in this turn.
    delivery: Option<(NodeId, NodeId)>,
    /// The number of the next message on a link.
    next: Map<(NodeId, NodeId), u64>,
    votes: Map<NodeId, Vote>,
    campaigns: Map<NodeId, Campaign>,
    /// The number of pre-votes of a node since it lost its leader.
    pre_votes: Map<NodeId, u32>,
    /// The rejections in the story since the last election: the rejected node, and the kind.
    mentioned: Set<(NodeId, u8)>,
    /// Whether the story has a sentence about a snapshot, and the leases that it mentions.
    snapshot: bool,
    leases: Set<(NodeId, u64)>,
    denied_votes: u64,
    rejected_appends: u64,
    rejected_requests: u64,
}

impl Elections {
    pub(super) fn observe(&mut self, observed: &Observed<'_>, nodes: &Nodes, story: &mut Story) {
        if let Event::Cause(cause) = observed.event {
            self.delivery = None;
            if !matches!(cause, Cause::Decide { .. }) {
                self.add_installed(story);
            }
        }
        match observed.event {
            Event::Effect(Effect::Sent {
                message: MessageName { from: Endpoint::Node(from), to: Endpoint::Node(to), n },
                ..
            }) => {
                self.next.insert((*from, *to), n.saturating_add(1));
                let leader = nodes.get(*from).filter(|node| node.role == Some(Role::Leader));
                self.leaves(*from, *to, *n, leader.map_or(0, |node| node.term));
            }
            Event::Cause(Cause::Deliver {
                message: MessageName { from: Endpoint::Node(from), to: Endpoint::Node(to), n },
                alterations,
                ..
            }) if alterations.is_empty() => {
                if let Some(hearer) = nodes.get(*to).filter(|node| node.state.is_up()) {
                    self.arrives(*from, *to, *n, hearer.term, observed.at);
                }
            }
            Event::Effect(Effect::Note { node, .. }) => {
                if let (Some(note), Some(before)) = (observed.note, nodes.get(*node)) {
                    self.note(*node, &note.body, before, story);
                }
            }
            _ => {}
        }
    }

    /// A node sends a message. `term` is the term that it leads, or 0.
    fn leaves(&mut self, from: NodeId, to: NodeId, n: u64, term: u64) {
        let tenures = self.tenures.or_default((from, to));
        if tenures.back().is_none_or(|last| last.term != term) {
            tenures.push_back(Tenure { first: n, term });
            if tenures.len() > CHANGES {
                tenures.pop_front();
            }
        }
    }

    /// A message arrives intact at a node in this term.
    fn arrives(&mut self, from: NodeId, to: NodeId, n: u64, term: u64, at: Micros) {
        let sent_as =
            self.tenures.get(&(from, to)).and_then(|tenures| tenures.iter().rev().find(|tenure| tenure.first <= n));
        if sent_as.is_some_and(|tenure| tenure.term > 0 && tenure.term >= term) {
            self.heard.insert((to, from), at);
        }
        self.delivery = Some((to, from));
        if let (Some(vote), Some(campaign)) = (self.votes.get(&from), self.campaigns.get_mut(&to))
            && vote.candidate == to
            && vote.term == campaign.term
            && n >= vote.from
        {
            campaign.votes.insert(from);
        }
    }

    fn note(&mut self, node: NodeId, body: &Body, before: &Node, story: &mut Story) {
        match *body {
            Body::HardState { term, vote } if vote == node => {
                if let Some(campaign) = self.campaigns.get_mut(&node).filter(|campaign| campaign.term == term) {
                    campaign.votes.insert(node);
                }
            }
            Body::HardState { term, vote } if vote != 0 => {
                let from = self.next.get(&(node, vote)).copied().unwrap_or(0);
                self.votes.insert(node, Vote { term, candidate: vote, from });
            }
            // The story mentions only the first snapshot.
            Body::Snapshot { index, term, .. } if !self.snapshot => {
                self.snapshot = true;
                let text = format!("S{node} takes the first snapshot, which replaces its log up to {index}@{term}");
                story.add('·', Tone::Plain, text).about(node, Topic::State);
            }
            Body::Lease { until } if until > 0 && self.leases.insert((node, before.term)) => {
                let text = format!("S{node} has a lease as leader of term {}: it answers reads by itself", before.term);
                add_leadership(story, node, before.term, text);
            }
            _ => {}
        }
    }

    /// Adds the sentence for a turning point of a node.
    pub(super) fn add_turning_point(
        &mut self,
        node: NodeId,
        point: &TurningPoint<'_>,
        nodes: &Nodes,
        story: &mut Story,
    ) {
        let Some(before) = nodes.get(node) else { return };
        match *point {
            TurningPoint::Boots { .. } | TurningPoint::Stops(_) => {
                self.campaigns.remove(&node);
                self.pre_votes.remove(&node);
                // A node that stops in the turn in which it installs a snapshot loses it.
                self.installed.retain(|installed| installed.node != node);
            }
            TurningPoint::Asks { term, is_pre_vote } => self.add_attempt(node, term, is_pre_vote, before, story),
            TurningPoint::Stands { term } => self.begin_campaign(node, term, story.at),
            TurningPoint::Leads { term } => {
                let campaign = self.campaigns.remove(&node).unwrap_or_default();
                let mut text = point.clause(format_args!("S{node}"));
                if !campaign.votes.is_empty() {
                    text += &format!(", elected by {}", node_names(campaign.votes.iter()));
                }
                let outline = text.clone();
                if !campaign.votes.is_empty() {
                    text += &format!(" in {}", seconds(story.at - campaign.since));
                }
                add_leadership(story, node, term, text).outlined(OutlineRole::Reaction, outline);
                self.pre_votes.clear();
                self.mentioned.clear();
            }
            TurningPoint::StepsDown { role, term, leader } => {
                let text = match (before.term == term, role, leader) {
                    (true, Role::Learner, _) => steps_down(node, term, "is no longer a member", 0),
                    // The rejection that it noted before is in the story already.
                    (true, _, 0) => return,
                    _ => steps_down(node, before.term, &format!("discovers term {term}"), leader),
                };
                add_leadership(story, node, term, text).outlined(OutlineRole::Reaction, format!("S{node} steps down"));
            }
            TurningPoint::Follows { term, leader } => {
                let failed = if leader == 0 { None } else { self.pre_votes.remove(&node) };
                if before.role == Some(Role::Candidate) {
                    self.add_defeat(node, story);
                } else if let Some(failed @ 2..) = failed {
                    let text = format!("S{node} follows S{leader} in term {term}, after {failed} failed pre-votes");
                    add_leadership(story, node, term, text);
                }
            }
            TurningPoint::Refuses { peer, refusal } => self.add_refusal(node, peer, refusal, nodes, story),
            TurningPoint::Drops { first, last } => {
                let text = dropped(node, first, before).unwrap_or_default();
                let outline = format!("S{node} deletes {} from its log", entries(first, last));
                story
                    .add('✗', Tone::Term(before.term), text)
                    .about(node, Topic::State)
                    .outlined(OutlineRole::Reaction, outline);
            }
            TurningPoint::Installs { index, term } => {
                self.installed.push(Installed { node, index, term, moment: story.now() });
            }
            TurningPoint::Members { index, voters, outgoing, learners } => {
                let now = describe_members(voters, outgoing, learners);
                let text = format!("S{node} changes the members in entry {index}: {now}");
                story
                    .add('◆', Tone::Term(before.term), text)
                    .about(node, Topic::Leadership { term: None })
                    .outlined_as(OutlineRole::Reaction);
            }
            TurningPoint::Pauses | TurningPoint::Resumes | TurningPoint::Signal(_) => {}
        }
    }

    /// A node starts an attempt to lead a term.
    fn add_attempt(&mut self, node: NodeId, term: u64, is_pre_vote: bool, before: &Node, story: &mut Story) {
        if before.role == Some(Role::Candidate) {
            self.add_defeat(node, story);
        }
        // The story does not repeat a candidate whose pre-vote it has.
        if !self.pre_votes.contains_key(&node) && before.role != Some(Role::PreCandidate) {
            let how = if is_pre_vote { "starts a pre-vote for" } else { "asks for votes in" };
            // A campaign right after a message of the leader is a leadership transfer (thesis, 3.10).
            let why = match before.leader {
                leader if leader != 0 && self.delivery == Some((node, leader)) => {
                    format!("gets a leadership transfer from S{leader}")
                }
                leader => self.why(node, leader, story.at),
            };
            add_leadership(story, node, term, format!("S{node} {why} and {how} term {term}"));
        }
        if is_pre_vote {
            *self.pre_votes.or_default(node) += 1;
        } else {
            self.begin_campaign(node, term, story.at);
        }
    }

    fn begin_campaign(&mut self, node: NodeId, term: u64, since: Micros) {
        self.campaigns.insert(node, Campaign { term, since, votes: Set::default() });
    }

    /// The turn is over, so its snapshots are installed.
    fn add_installed(&mut self, story: &mut Story) {
        for Installed { node, index, term, moment } in std::mem::take(&mut self.installed) {
            let text = format!("S{node} {}", installs(index, term));
            story.add_at(moment, '▲', Tone::Term(term), text);
        }
    }

    /// The reason why a node asks for votes.
    fn why(&self, node: NodeId, leader: NodeId, at: Micros) -> String {
        match self.heard.get(&(node, leader)) {
            _ if leader == 0 => "knows no leader".into(),
            Some(heard) if *heard <= at => format!("has not heard from leader S{leader} for {}", seconds(at - heard)),
            _ => format!("does not hear from leader S{leader}"),
        }
    }

    /// A candidate lost its election.
    fn add_defeat(&mut self, node: NodeId, story: &mut Story) {
        if let Some(Campaign { term, votes, .. }) = self.campaigns.remove(&node) {
            let text = format!("S{node} is not elected in term {term}, with votes from {}", node_names(votes.iter()));
            story.add('✗', Tone::Term(term), text).about(node, Topic::State);
        }
    }

    fn add_refusal(&mut self, node: NodeId, peer: NodeId, why: &Refusal, nodes: &Nodes, story: &mut Story) {
        let (family, kind) = family(why);
        let role = nodes.get(peer).and_then(|peer| peer.role);
        // A peer that has changed its role since has sent a late duplicate, which is not worth a sentence.
        let (count, is_current) = match family {
            Family::Vote => (&mut self.denied_votes, matches!(role, Some(Role::PreCandidate | Role::Candidate))),
            Family::Append => (&mut self.rejected_appends, role == Some(Role::Leader)),
            Family::Request => (&mut self.rejected_requests, true),
            // The reason why a leader steps down always has a sentence.
            Family::Leadership => {
                let sentence = story.add('✗', Tone::Plain, refusal(node, peer, why));
                sentence.about(node, Topic::State).outlined(OutlineRole::Reaction, format!("S{node} steps down"));
                return;
            }
        };
        *count += 1;
        if is_current
            && let Some(kind) = kind
            && self.mentioned.insert((peer, kind))
        {
            story.add('✗', Tone::Plain, refusal(node, peer, why)).about(node, Topic::State);
        }
    }

    /// Returns a sentence with the total numbers of rejections, if there were any.
    pub(super) fn refusals(&self) -> Option<String> {
        let Self { denied_votes: votes, rejected_appends: appends, rejected_requests: requests, .. } = *self;
        if votes + appends + requests == 0 {
            return None;
        }
        Some(format!(
            "in all, nodes denied {votes} votes or pre-votes, and rejected {appends} appends and {requests} requests"
        ))
    }
}

/// Adds a sentence about the leadership of a term.
fn add_leadership(story: &mut Story, node: NodeId, term: u64, text: String) -> &mut Sentence {
    story.add('◆', Tone::Term(term), text).about(node, Topic::Leadership { term: Some(term) })
}

/// Names a range of entries.
fn entries(first: u64, last: u64) -> String {
    if first == last { format!("entry {first}") } else { format!("entries {first} to {last}") }
}

/// The entries that a node deletes from `from` on, as a sentence; `None` if it has none there.
#[must_use]
pub fn dropped(node: NodeId, from: u64, before: &Node) -> Option<String> {
    let last = before.log.last();
    if from > last {
        return None;
    }
    let entries = entries(from, last);
    let (first, newest) = (before.log.term(from), before.log.term(last));
    let terms = if first == newest { format!("term {first}") } else { format!("terms {first} to {newest}") };
    let deletes = format!("S{node} deletes {entries} of {terms}");
    // A candidate has no leader. Only a broken one deletes entries.
    if before.role == Some(Role::Candidate) {
        return Some(deletes);
    }
    Some(format!("{deletes}: the leader of term {} has other entries there (paper, 5.3)", before.term))
}
