//! Writes the sentences about Raft itself for the *story*, the list of a run's important events. They cover elections,
//! leaders that step down, deleted entries and snapshots.
//!
//! ```text
//! S2 has not heard from leader S1 for 0.312 s and starts a pre-vote for term 3
//! S2 leads term 3, elected by S2 and S3 in 0.004 s
//! ```
//!
//! The timeline passes each event to [`Elections::observe`]. If the event is a [`TurningPoint`], a major change of one
//! node, it also calls [`Elections::add_turning_point`]. In both calls, `nodes` has the state before the event.
//!
//! The *film*, the replay in the browser, describes the same turning points, with details from `view::milestone`. That
//! file counts campaigns by itself, because there a campaign begins with its pre-vote, and here with its vote requests.

mod messages;
mod refusals;

use super::sentence::{OutlineRole, Sentence, Story, Topic};
use crate::marks::Tone;
use crate::phrases::{describe_members, installs, node_names, steps_down};
use crate::situations::{CampaignReason, StepDown};
use crate::turning_point::TurningPoint;
use messages::{Message, Messages};
use raftbox_abi::note::{Body, Role};
use raftbox_event::sorted::{Map, Set};
use raftbox_event::units::seconds;
use raftbox_event::{Cause, Effect, Endpoint, Event, MessageName, Micros, NodeId};
use raftbox_observe::nodes::{Node, Nodes};
use raftbox_observe::{EventRef, Observed};
use refusals::Refusals;

/// The current campaign of a candidate.
#[derive(Clone, Debug, Default)]
struct Campaign {
    term: u64,
    since: Micros,
    votes: Set<NodeId>,
}

/// A snapshot that a node has installed.
#[derive(Clone, Copy, Debug)]
struct Installed {
    node: NodeId,
    /// The index and the term of its last entry.
    index: u64,
    term: u64,
    moment: EventRef,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Elections {
    messages: Messages,
    refusals: Refusals,
    campaigns: Map<NodeId, Campaign>,
    /// The number of pre-votes of a node since it lost its leader.
    pre_votes: Map<NodeId, u32>,

    /// The message that has begun the current *turn*: one input of a node, with all its reactions.
    turn_message: Option<Message>,
    /// The snapshots of the current turn. They get their sentences if the node survives the turn.
    installed: Vec<Installed>,

    has_mentioned_snapshot: bool,
    /// The leaders whose lease is in the story, each with its term.
    mentioned_leases: Set<(NodeId, u64)>,
}

impl Elections {
    pub(super) fn observe(&mut self, observed: &Observed<'_>, nodes: &Nodes, story: &mut Story) {
        if let Event::Cause(cause) = observed.event {
            self.turn_message = None;
            // `Decide` injects a fault in the middle of a turn. Each other cause ends the turn.
            if !matches!(cause, Cause::Decide { .. }) {
                self.add_installed(story);
            }
        }

        match observed.event {
            Event::Effect(Effect::Sent { message, .. }) if let Some(message) = between_nodes(*message) => {
                let leader = nodes.get(message.from).filter(|node| node.role == Some(Role::Leader));
                self.messages.on_sent(message, leader.map_or(0, |node| node.term));
            }
            Event::Cause(Cause::Deliver { message, alterations, .. }) if alterations.is_empty() => {
                if let Some(message) = between_nodes(*message)
                    && let Some(receiver) = nodes.get(message.to)
                    && receiver.state.is_up()
                {
                    self.on_arrival(message, receiver.term, observed.at);
                }
            }
            Event::Effect(Effect::Note { node, .. }) => {
                if let (Some(note), Some(before)) = (observed.note, nodes.get(*node)) {
                    self.on_note(*node, &note.body, before, story);
                }
            }
            _ => {}
        }
    }

    fn on_arrival(&mut self, message: Message, receiver_term: u64, now: Micros) {
        self.messages.on_arrival(message, receiver_term, now);
        self.turn_message = Some(message);
        if let Some(campaign) = self.campaigns.get_mut(&message.to)
            && self.messages.brings_vote(message, campaign.term)
        {
            campaign.votes.insert(message.from);
        }
    }

    /// Processes a step that a node reports, and that is no turning point.
    fn on_note(&mut self, node: NodeId, body: &Body, before: &Node, story: &mut Story) {
        match *body {
            // A candidate's own vote counts as soon as it is on disk.
            Body::HardState { term, vote } if vote == node => {
                if let Some(campaign) = self.campaigns.get_mut(&node).filter(|campaign| campaign.term == term) {
                    campaign.votes.insert(node);
                }
            }
            Body::HardState { term, vote } if vote != 0 => self.messages.on_vote_saved(node, vote, term),
            Body::Snapshot { index, term, .. } if !self.has_mentioned_snapshot => {
                self.has_mentioned_snapshot = true;
                let text = format!("S{node} takes the first snapshot, which replaces its log up to {index}@{term}");
                story.add('·', Tone::Plain, text).about(node, Topic::State);
            }
            Body::Lease { until } if until > 0 && self.mentioned_leases.insert((node, before.term)) => {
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
            TurningPoint::Leads { term } => self.add_victory(node, term, story),
            TurningPoint::StepsDown { role, term, leader } => {
                let text = match StepDown::classify(before.term, role, term, leader) {
                    StepDown::LosesVote => steps_down(node, term, "is no longer a member", 0),
                    // The node has just reported its reason as a refusal, which has a sentence.
                    StepDown::Resigns => return,
                    StepDown::NewerTerm | StepDown::Irregular => {
                        steps_down(node, before.term, &format!("discovers term {term}"), leader)
                    }
                };
                add_leadership(story, node, term, text).outlined(OutlineRole::Reaction, format!("S{node} steps down"));
            }
            TurningPoint::Follows { term, leader } => {
                let failed = if leader == 0 { 0 } else { self.pre_votes.remove(&node).unwrap_or(0) };
                if before.role == Some(Role::Candidate) {
                    self.add_defeat(node, story);
                } else if failed > 1 {
                    let text = format!("S{node} follows S{leader} in term {term}, after {failed} failed pre-votes");
                    add_leadership(story, node, term, text);
                }
            }
            TurningPoint::Refuses { peer, refusal } => self.refusals.add(node, peer, refusal, nodes, story),
            TurningPoint::Drops { first, last } => {
                let text = dropped(node, first, before).unwrap_or_default();
                let outline = format!("S{node} deletes {} from its log", name_entries(first, last));
                story
                    .add('✗', Tone::Term(before.term), text)
                    .about(node, Topic::State)
                    .outlined(OutlineRole::Reaction, outline);
            }
            TurningPoint::Installs { index, term } => {
                self.installed.push(Installed { node, index, term, moment: story.now() });
            }
            TurningPoint::Members { index, voters, outgoing, learners } => {
                let members = describe_members(voters, outgoing, learners);
                let text = format!("S{node} changes the members in entry {index}: {members}");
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

        // A node that is cut off tries again and again. The story has only its first pre-vote.
        if !self.pre_votes.contains_key(&node) && before.role != Some(Role::PreCandidate) {
            let reason = self.describe_campaign_reason(node, before, story.at);
            let action = if is_pre_vote { "starts a pre-vote for" } else { "asks for votes in" };
            add_leadership(story, node, term, format!("S{node} {reason} and {action} term {term}"));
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

    /// Says why a node asks for votes.
    fn describe_campaign_reason(&self, node: NodeId, before: &Node, now: Micros) -> String {
        // A campaign counts as a leadership transfer only if a message from the leader has begun this turn.
        let seems_requested =
            self.turn_message.is_some_and(|message| message.from == before.leader && message.to == node);
        match CampaignReason::find(before, seems_requested) {
            CampaignReason::NoLeader => "knows no leader".into(),
            CampaignReason::Transfer(leader) => format!("gets a leadership transfer from S{leader}"),
            CampaignReason::Timeout(leader) => match self.messages.last_heard(node, leader) {
                Some(heard) if heard <= now => {
                    format!("has not heard from leader S{leader} for {}", seconds(now - heard))
                }
                _ => format!("does not hear from leader S{leader}"),
            },
        }
    }

    fn add_victory(&mut self, node: NodeId, term: u64, story: &mut Story) {
        let campaign = self.campaigns.remove(&node).unwrap_or_default();
        let mut outline = TurningPoint::Leads { term }.clause(format_args!("S{node}"));
        let mut duration = String::new();
        if !campaign.votes.is_empty() {
            outline += &format!(", elected by {}", node_names(campaign.votes.iter()));
            duration = format!(" in {}", seconds(story.at - campaign.since));
        }
        add_leadership(story, node, term, format!("{outline}{duration}")).outlined(OutlineRole::Reaction, outline);

        self.pre_votes.clear();
        self.refusals.on_new_leader();
    }

    /// A candidate lost its election.
    fn add_defeat(&mut self, node: NodeId, story: &mut Story) {
        if let Some(Campaign { term, votes, .. }) = self.campaigns.remove(&node) {
            let text = format!("S{node} is not elected in term {term}, with votes from {}", node_names(votes.iter()));
            story.add('✗', Tone::Term(term), text).about(node, Topic::State);
        }
    }

    /// Returns a sentence with the total numbers of denied votes and rejected messages, if there were any.
    pub(super) fn describe_refusal_totals(&self) -> Option<String> {
        self.refusals.describe_totals()
    }
}

/// Returns `None` for a message from or to a client.
fn between_nodes(name: MessageName) -> Option<Message> {
    let (Endpoint::Node(from), Endpoint::Node(to)) = (name.from, name.to) else { return None };
    Some(Message { from, to, number: name.n })
}

/// Adds a sentence about the leadership of a term.
fn add_leadership(story: &mut Story, node: NodeId, term: u64, text: String) -> &mut Sentence {
    story.add('◆', Tone::Term(term), text).about(node, Topic::Leadership { term: Some(term) })
}

fn name_entries(first: u64, last: u64) -> String {
    if first == last { format!("entry {first}") } else { format!("entries {first} to {last}") }
}

/// The entries that a node deletes from `from` on, as a sentence; `None` if it has none there.
#[must_use]
pub fn dropped(node: NodeId, from: u64, before: &Node) -> Option<String> {
    let last = before.log.last();
    if from > last {
        return None;
    }
    let entries = name_entries(from, last);
    let first_term = before.log.term(from);
    let last_term = before.log.term(last);
    let terms = if first_term == last_term {
        format!("term {first_term}")
    } else {
        format!("terms {first_term} to {last_term}")
    };
    let deletes = format!("S{node} deletes {entries} of {terms}");
    // A candidate has no leader. Only a broken one deletes entries.
    if before.role == Some(Role::Candidate) {
        return Some(deletes);
    }
    Some(format!("{deletes}: the leader of term {} has other entries there (paper, 5.3)", before.term))
}
