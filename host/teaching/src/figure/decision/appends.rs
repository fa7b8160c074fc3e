//! Explains replication in a figure: how a follower checks an AppendEntries, and how a leader counts copies.
//!
//! A figure has a row for each server. This file writes the notes beside the rows, and adds an arrow for each message:
//!
//! ```text
//! S1  leader    ✓ 2 of 3 copies, own term: commits          from `add_copies`
//! S2  follower  ← S1: previous entry matches ✓              from `add_appends`
//! S3  follower  ← S1: previous entry: term 1, not 2 ✗ rejects
//! ```
//!
//! The servers may have bugs. So each note sets what Raft demands beside what the server has done.

use super::notes::{DecisionNotes, cannot_arrive, count_voters, describe_breach, text};
use crate::figure::exchange::Exchange;
use crate::figure::model::Token;
use crate::figure::scene::Scene;
use raftbox_abi::note::{Body, Role};
use raftbox_event::NodeId;
use raftbox_explain::situations::{CommitRule, EntryCopy};
use raftbox_explain::view::message::Shape;
use raftbox_explain::view::tally::Tally;
use raftbox_scenario::teaching::Detail;
use std::collections::BTreeMap;

/// The check that a follower makes when an append arrives.
struct Check {
    /// The paper's `prevLogIndex` and `prevLogTerm`.
    previous_index: u64,
    previous_term: u64,
    /// The term of the follower's entry at that index; 0 if it has none.
    own_term: u64,
    /// Whether the sender's term is over.
    is_stale: bool,
    /// Whether the follower has accepted the append, rightly or not.
    is_accepted: bool,
    /// The other contents of the message that change something, or that the logs do not show.
    remarks: Vec<String>,
}

impl Check {
    /// Returns `None` if the append has not arrived.
    fn new(scene: &Scene<'_>, append: &Exchange<'_>) -> Option<Self> {
        let before = scene.recording.before(append.arrived?);
        let (previous_index, previous_term) = append.message.position("prev")?;
        let follower = &before.node(append.to)?.noted;

        // A snapshot has only committed entries, so these always match.
        let is_in_snapshot = previous_index < follower.log.first();
        let own_term = if is_in_snapshot { previous_term } else { follower.log.term(previous_index) };
        let is_stale = append.term() < follower.term;

        // A correct follower rejects an append that fails the check, even if it reports no reason. A broken one can
        // still reply with success.
        let passes = own_term == previous_term && !is_stale;
        let is_confirmed = scene.append_reply(append).is_some_and(|reply| reply.message.grants == Some(true));
        let is_accepted = scene.refusal(append).is_none() && (passes || is_confirmed);

        let count = entry_count(append);
        let last_index = previous_index.saturating_add(count);
        let leader_commit = append.message.number("commit").unwrap_or(0);
        let steps_down = append.term() > follower.term && follower.role == Some(Role::Leader);
        let mut remarks = Vec::new();
        if steps_down {
            remarks.push(format!("newer term {},", append.term()));
        }
        if is_accepted && count == 1 && follower.log.last() > last_index {
            remarks.push(format!("brings only {};", describe_entries(append)));
        }
        if is_accepted && !steps_down && leader_commit > follower.commit && (count == 0 || leader_commit > last_index) {
            remarks.push(format!("leaderCommit {leader_commit},"));
        }
        Some(Self { previous_index, previous_term, own_term, is_stale, is_accepted, remarks })
    }

    fn logs_match(&self) -> bool {
        self.own_term == self.previous_term
    }

    /// Whether a correct follower accepts the append.
    fn passes(&self) -> bool {
        self.logs_match() && !self.is_stale
    }

    /// Returns the follower's note: the remarks, the result of the check, and what the follower has done.
    fn note(&self, scene: &Scene<'_>, append: &Exchange<'_>) -> Vec<Token> {
        let reason = if self.is_stale {
            format!("term {} is over", append.term())
        } else if self.previous_index == 0 {
            "accepts".into()
        } else if self.own_term == 0 {
            "no previous entry".into()
        } else if self.logs_match() {
            "previous entry matches".into()
        } else {
            format!("previous entry: term {}, not {}", self.own_term, self.previous_term)
        };

        let verdict = if !self.is_accepted {
            Token::Bad("rejects".into())
        } else if !self.passes() {
            Token::Fault("but accepts".into())
        } else if let Some(breach) = scene.wrong_reply(append, scene.append_reply(append)) {
            Token::Bad(describe_breach(breach))
        } else {
            Token::Good(String::new())
        };
        self.remarks.iter().chain([&reason]).map(text).chain([verdict]).collect()
    }
}

fn entry_count(append: &Exchange<'_>) -> u64 {
    append.message.number("entries").unwrap_or(0)
}

fn describe_entries(append: &Exchange<'_>) -> String {
    let previous = append.message.number("prev").unwrap_or(0);
    match entry_count(append) {
        0 => "heartbeat".into(),
        1 => format!("entry {}", previous.saturating_add(1)),
        count => format!("entries {}–{}", previous.saturating_add(1), previous.saturating_add(count)),
    }
}

/// Adds the arrow of one append, and the note of its receiver.
pub(super) fn add_append(decision: &mut DecisionNotes, scene: &Scene<'_>, append: &Exchange<'_>) {
    let check = Check::new(scene, append);
    let mut note = match &check {
        Some(check) => check.note(scene, append),
        None => vec![text(format!("{} on the way", describe_entries(append)))],
    };
    if scene.parts.has(Detail::Next)
        && let Some(index) = append.message.number("prev")
    {
        note.insert(0, text(format!("nextIndex {},", index.saturating_add(1))));
    } else if check.is_some() && entry_count(append) == 0 {
        note.insert(0, text("heartbeat,"));
    }
    decision.add_message(append, note);

    // Mark the compared entry in both logs. The sender has one mark for all followers, and a mismatch matters more.
    if let Some(check) = check
        && check.previous_index > 0
        && !check.is_stale
    {
        let mark = (check.previous_index, check.logs_match());
        decision.compared.insert(append.to, mark);
        if !check.logs_match() || !decision.compared.contains_key(&append.from) {
            decision.compared.insert(append.from, mark);
        }
    }
}

/// The append that is shown for one follower.
struct Choice<'a> {
    append: Exchange<'a>,
    /// Whether it has entries, or fails its check.
    is_important: bool,
}

/// Adds one append for each follower, from the event `since` on: the last important one, or else the last heartbeat.
pub(super) fn add_appends(decision: &mut DecisionNotes, scene: &Scene<'_>, since: u64) {
    let mut choices: BTreeMap<NodeId, Choice<'_>> = BTreeMap::new();
    for append in scene.exchanges(since) {
        if !scene.shows(append.to) || cannot_arrive(scene, &append) {
            continue;
        }
        let is_important = match append.message.shape() {
            Shape::Append(_) => true,
            Shape::Heartbeat => Check::new(scene, &append).is_some_and(|check| !check.passes()),
            _ => continue,
        };
        let rank = (is_important, append.arrived);
        if choices.get(&append.to).is_none_or(|best| (best.is_important, best.append.arrived) <= rank) {
            choices.insert(append.to, Choice { append, is_important });
        }
    }

    // Beside an important append, heartbeats to the other followers would only distract.
    let has_important = choices.values().any(|choice| choice.is_important);
    for choice in choices.values() {
        if choice.is_important || !has_important {
            add_append(decision, scene, &choice.append);
        }
    }
}

/// Adds a leader's count of the copies of one entry. Without `leader`, it takes the newest one.
///
/// The entry is the one that the lesson names, or else the one that the leader has committed since the event `since`,
/// or else its last one.
pub(super) fn add_copies(decision: &mut DecisionNotes, scene: &Scene<'_>, leader: Option<NodeId>, since: u64) {
    let Some(leader) = leader.or_else(|| scene.view.leader()) else { return };
    let state = &scene.node(leader).noted;
    let has_committed =
        scene.notes(since..scene.events).any(|(id, body)| id == leader && matches!(body, Body::Commit { .. }));
    let index = match scene.parts.entry {
        Some(named) if scene.parts.decision.is_some() => named,
        _ if has_committed => state.commit,
        _ => state.log.last(),
    };
    let term = state.log.term(index);
    if term == 0 {
        return;
    }

    let holders = scene.view.nodes().map(|(id, _)| id).filter(|id| has_copy(scene, *id, index, term));
    let tally = count_voters(scene, leader, holders);
    decision.notes.insert(leader, vec![judge_copies(scene, leader, index, tally)]);
    decision.counted = tally.nodes.iter().collect();

    let is_committed = index <= state.commit;
    for holder in tally.nodes.iter() {
        decision.compared.insert(holder, (index, is_committed));
    }
}

/// Whether the figure shows an entry in the log or in the snapshot of a server.
fn has_copy(scene: &Scene<'_>, id: NodeId, index: u64, term: u64) -> bool {
    let is_in_log = match EntryCopy::find(&scene.node(id).noted, index, term) {
        EntryCopy::OnDisk => true,
        // Unless the figure shows disks, it draws saved and unsaved entries alike. Its count must then include both.
        EntryCopy::InMemory => !scene.parts.has(Detail::Disks),
        EntryCopy::Absent => false,
    };
    let is_in_snapshot = index < scene.log(id).first();
    (is_in_log || is_in_snapshot) && !scene.is_wiped(id)
}

/// Returns the leader's note: the number of copies, and whether the leader commits the entry.
fn judge_copies(scene: &Scene<'_>, leader: NodeId, index: u64, tally: Tally) -> Token {
    let state = &scene.node(leader).noted;
    let term = state.log.term(index);
    let copies = tally.words("copies");
    let rule = CommitRule::apply(state, index, tally.is_quorum());

    if index > state.commit {
        return match rule {
            CommitRule::Allows => Token::Text(format!("{copies}, not confirmed yet")),
            CommitRule::EarlierTerm => Token::Bad(format!("{copies}, but term {term}, not {}", state.term)),
            CommitRule::NoMajority if tally.is_joint() => Token::Bad(format!("{copies}: needs both majorities")),
            CommitRule::NoMajority => Token::Bad(format!("{copies}: no majority")),
        };
    }

    // The leader has committed the entry. Even with a majority, a checker can have found that wrong.
    match rule {
        CommitRule::NoMajority => Token::Bad(format!("only {copies}, but commits")),
        CommitRule::Allows => match scene.wrong_commit(leader, index) {
            None => Token::Good(format!("{copies}, own term: commits")),
            Some(breach) if scene.recording.before(breach.event.get()).commit >= index => {
                Token::Bad(format!("{copies}, but a 2nd commit here"))
            }
            Some(breach) => Token::Bad(format!("{copies}, {}", describe_breach(breach))),
        },
        CommitRule::EarlierTerm => match scene.wrong_commit(leader, index) {
            None => Token::Good(format!("{copies}: commits")),
            Some(_) => Token::Bad(format!("{copies}, term {term}, not {}, but commits", state.term)),
        },
    }
}
