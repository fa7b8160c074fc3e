//! Writes the sentences about Raft itself for the *story*, the list of a run's important events. They cover elections,
//! leaders that step down, deleted entries and snapshots.
//!
//! ```text
//! S2 has not heard from leader S1 for 0.312 s and starts a pre-vote for term 3
//! S2 leads term 3, elected by S2 and S3 in 0.004 s
//! ```
//!
//! Most of them put an [`Incident`] into words. In all methods, `nodes` has the state before the event.

mod heartbeats;
mod refusals;

use super::sentence::{OutlineRole, Sentence, Story, Topic};
use crate::decision::Decision;
use crate::incident::{CampaignReason, Incident, IncidentKind, Lifecycle, StepDownReason};
use crate::marks::Tone;
use crate::phrases::{describe_members, installs, leads, node_names, steps_down};
use heartbeats::Heartbeats;
use raftbox_abi::note::{Body, Role};
use raftbox_event::sorted::{Map, Set};
use raftbox_event::units::seconds;
use raftbox_event::{Cause, Effect, Event, Micros, NodeId};
use raftbox_observe::members::NodeSet;
use raftbox_observe::nodes::{Node, Nodes};
use raftbox_observe::{EventRef, Observed};
use refusals::Refusals;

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
    heartbeats: Heartbeats,
    refusals: Refusals,
    /// The number of pre-votes of a node since it lost its leader, or since the last election.
    pre_votes: Map<NodeId, u32>,
    /// The snapshots of the current *turn*: one input of a node, with all its reactions. They get their sentences if
    /// the node survives the turn.
    installed: Vec<Installed>,

    has_mentioned_snapshot: bool,
    /// The leaders whose lease is in the story, each with its term.
    mentioned_leases: Set<(NodeId, u64)>,
}

impl Elections {
    /// Processes an event with its incidents.
    pub(super) fn observe(
        &mut self,
        observed: &Observed<'_>,
        incidents: &[Incident],
        nodes: &Nodes,
        story: &mut Story,
    ) {
        self.heartbeats.observe(observed, nodes);
        match observed.event {
            // `Decide` injects a fault in the middle of a turn. Each other cause ends the turn.
            Event::Cause(Cause::Decide { .. }) => {}
            Event::Cause(_) => self.add_installed(story),
            Event::Effect(Effect::Note { node, .. }) => {
                if let (Some(note), Some(before)) = (observed.note, nodes.get(*node)) {
                    self.on_note(*node, &note.body, before, story);
                }
            }
            Event::Effect(_) => {}
        }

        for incident in incidents {
            if let Some(before) = nodes.get(incident.node) {
                self.add_incident(incident, before, story);
            }
        }
    }

    /// Adds the sentence for a decision, if it is a refusal that is worth one.
    pub(super) fn add_decision(&mut self, decision: &Decision, nodes: &Nodes, story: &mut Story) {
        if let Some(refused) = decision.refused() {
            self.refusals.add(decision.node, refused.peer, &refused.refusal, nodes, story);
        }
    }

    /// Mentions the first snapshot of the run, and the first lease of each leader.
    fn on_note(&mut self, node: NodeId, body: &Body, before: &Node, story: &mut Story) {
        match *body {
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

    fn add_incident(&mut self, incident: &Incident, before: &Node, story: &mut Story) {
        let node = incident.node;
        match incident.kind {
            IncidentKind::Lifecycle(Lifecycle::Stops(_)) => {
                self.pre_votes.remove(&node);
                // A node that stops in the turn in which it installs a snapshot loses it.
                self.installed.retain(|installed| installed.node != node);
            }
            IncidentKind::Campaigns { campaign, is_pre_vote, reason, .. } => {
                // A node that is cut off tries again and again. The story has only its first pre-vote.
                if !self.pre_votes.contains_key(&node) && before.role != Some(Role::PreCandidate) {
                    let term = campaign.term;
                    let reason = self.describe_campaign_reason(node, reason, story.at);
                    let action = if is_pre_vote { "starts a pre-vote for" } else { "asks for votes in" };
                    add_leadership(story, node, term, format!("S{node} {reason} and {action} term {term}"));
                }
                if is_pre_vote {
                    *self.pre_votes.or_default(node) += 1;
                }
            }
            IncidentKind::Loses { term, votes } => {
                let text = format!("S{node} is not elected in term {term}, with votes from {}", name_voters(votes));
                story.add('✗', Tone::Term(term), text).about(node, Topic::State);
            }
            IncidentKind::Leads { term, candidate_since, votes, .. } => {
                self.add_victory(node, term, candidate_since, votes, story);
            }
            IncidentKind::StepsDown { reason, loses_vote, term, leader } => {
                let text = match reason {
                    _ if loses_vote => steps_down(node, term, "is no longer a member", 0),
                    StepDownReason::NewerTerm | StepDownReason::Irregular => {
                        steps_down(node, before.term, &format!("discovers term {term}"), leader)
                    }
                    // If the node has a reason, it has just reported that as a refusal, which has a sentence.
                    _ => return,
                };
                add_leadership(story, node, term, text).outlined(OutlineRole::Reaction, format!("S{node} steps down"));
            }
            IncidentKind::Follows { term, leader: leader @ 1.. } => {
                // A candidate has the sentence about its defeat.
                let failed = self.pre_votes.remove(&node).unwrap_or(0);
                if failed > 1 && before.role != Some(Role::Candidate) {
                    let text = format!("S{node} follows S{leader} in term {term}, after {failed} failed pre-votes");
                    add_leadership(story, node, term, text);
                }
            }
            IncidentKind::Deletes { first, last, .. } => {
                let text = dropped(node, first, before).unwrap_or_default();
                let outline = format!("S{node} deletes {} from its log", name_entries(first, last));
                story
                    .add('✗', Tone::Term(before.term), text)
                    .about(node, Topic::State)
                    .outlined(OutlineRole::Reaction, outline);
            }
            IncidentKind::Installs { index, term } => {
                self.installed.push(Installed { node, index, term, moment: incident.moment });
            }
            IncidentKind::ChangesMembers { index, ref voters, ref outgoing, ref learners } => {
                let members = describe_members(voters, outgoing, learners);
                let text = format!("S{node} changes the members in entry {index}: {members}");
                story
                    .add('◆', Tone::Term(before.term), text)
                    .about(node, Topic::Leadership { term: None })
                    .outlined_as(OutlineRole::Reaction);
            }
            _ => {}
        }
    }

    /// The turn is over, so its snapshots are installed.
    fn add_installed(&mut self, story: &mut Story) {
        for Installed { node, index, term, moment } in std::mem::take(&mut self.installed) {
            let text = format!("S{node} {}", installs(index, term));
            story.add_at(moment, '▲', Tone::Term(term), text);
        }
    }

    /// Says why a node asks for votes.
    fn describe_campaign_reason(&self, node: NodeId, reason: CampaignReason, now: Micros) -> String {
        match reason {
            CampaignReason::NoLeader => "knows no leader".into(),
            CampaignReason::Transfer(leader) => format!("gets a leadership transfer from S{leader}"),
            CampaignReason::Timeout(leader) => match self.heartbeats.last_heard(node, leader) {
                Some(heard) if heard <= now => {
                    format!("has not heard from leader S{leader} for {}", seconds(now - heard))
                }
                _ => format!("does not hear from leader S{leader}"),
            },
        }
    }

    fn add_victory(&mut self, node: NodeId, term: u64, candidate_since: Micros, votes: NodeSet, story: &mut Story) {
        let mut outline = leads(node, term);
        let mut duration = String::new();
        if !votes.is_empty() {
            outline += &format!(", elected by {}", name_voters(votes));
            duration = format!(" in {}", seconds(story.at - candidate_since));
        }
        add_leadership(story, node, term, format!("{outline}{duration}")).outlined(OutlineRole::Reaction, outline);

        self.pre_votes.clear();
        self.refusals.on_new_leader();
    }

    /// Returns a sentence with the total numbers of denied votes and rejected messages, if there were any.
    pub(super) fn describe_refusal_totals(&self) -> Option<String> {
        self.refusals.describe_totals()
    }
}

fn name_voters(votes: NodeSet) -> String {
    node_names(&Vec::from_iter(votes.iter()))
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
