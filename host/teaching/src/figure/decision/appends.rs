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

use super::notes::{DecisionNotes, cannot_arrive, describe_breach, text};
use crate::figure::exchange::Exchange;
use crate::figure::model::Token;
use crate::figure::scene::Scene;
use raftbox_abi::note::Role;
use raftbox_event::NodeId;
use raftbox_explain::decision::{AppendCheck, CommitCheck, CommitRule, Counted, Decision, DecisionKind};
use raftbox_explain::view::message::Shape;
use raftbox_scenario::teaching::Detail;
use std::collections::BTreeMap;

/// A follower's answer to an append that has arrived.
struct Answer {
    /// The answer that Raft demands.
    check: AppendCheck,
    /// Whether the follower has accepted the append, rightly or not.
    is_accepted: bool,
    /// The other contents of the message that change something, or that the logs do not show.
    remarks: Vec<String>,
}

impl Answer {
    /// Returns `None` if the append has not arrived.
    fn new(scene: &Scene<'_>, append: &Exchange<'_>) -> Option<Self> {
        let before = scene.recording.before(append.arrived?);
        let follower = &before.node(append.to)?.noted;
        let check = AppendCheck::new(append.term(), append.message.position("prev")?, follower);

        // A correct follower rejects an append that fails the check, even if it reports no reason. A broken one can
        // still reply with success.
        let is_confirmed = scene.append_reply(append).is_some_and(|reply| reply.message.grants == Some(true));
        let is_accepted = scene.refusal(append).is_none() && (check.passes() || is_confirmed);

        let count = entry_count(append);
        let last_index = check.previous_index.saturating_add(count);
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
        Some(Self { check, is_accepted, remarks })
    }

    /// Returns the follower's note: the remarks, the result of the check, and what the follower has done.
    fn note(&self, scene: &Scene<'_>, append: &Exchange<'_>) -> Vec<Token> {
        let check = self.check;
        let reason = if check.is_stale {
            format!("term {} is over", append.term())
        } else if check.previous_index == 0 {
            "accepts".into()
        } else if check.own_term == 0 {
            "no previous entry".into()
        } else if check.logs_match() {
            "previous entry matches".into()
        } else {
            format!("previous entry: term {}, not {}", check.own_term, check.previous_term)
        };

        let verdict = if !self.is_accepted {
            Token::Bad("rejects".into())
        } else if !check.passes() {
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
    let answer = Answer::new(scene, append);
    let mut note = match &answer {
        Some(answer) => answer.note(scene, append),
        None => vec![text(format!("{} on the way", describe_entries(append)))],
    };
    if scene.parts.has(Detail::Next)
        && let Some(index) = append.message.number("prev")
    {
        note.insert(0, text(format!("nextIndex {},", index.saturating_add(1))));
    } else if answer.is_some() && entry_count(append) == 0 {
        note.insert(0, text("heartbeat,"));
    }
    decision.add_message(append, note);

    // Mark the compared entry in both logs. The sender has one mark for all followers, and a mismatch matters more.
    if let Some(Answer { check, .. }) = answer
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
            Shape::Heartbeat => Answer::new(scene, &append).is_some_and(|answer| !answer.check.passes()),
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
    let is_own_commit = |step: &Decision| step.node == leader && matches!(step.kind, DecisionKind::Commits { .. });
    let has_committed = scene.decisions(since).iter().any(is_own_commit);
    let index = match scene.parts.entry {
        Some(named) if scene.parts.decision.is_some() => named,
        _ if has_committed => state.commit,
        _ => state.log.last(),
    };

    // Unless the figure shows disks, it draws saved and unsaved entries alike. Its count must then include both.
    let counted = if scene.parts.has(Detail::Disks) { Counted::OnDisk } else { Counted::AlsoInMemory };
    let check = CommitCheck::new(scene.recording.tables(), &scene.view, leader, index, counted);
    let Some(check) = check.filter(|check| check.term != 0) else { return };
    decision.notes.insert(leader, vec![judge_copies(scene, leader, index, check)]);
    decision.counted = check.holders.nodes.iter().collect();

    let is_committed = index <= state.commit;
    for holder in check.holders.nodes.iter() {
        decision.compared.insert(holder, (index, is_committed));
    }
}

/// Returns the leader's note: the number of copies, and whether the leader commits the entry.
fn judge_copies(scene: &Scene<'_>, leader: NodeId, index: u64, check: CommitCheck) -> Token {
    let CommitCheck { term, holders, rule } = check;
    let state = &scene.node(leader).noted;
    let copies = holders.words("copies");

    if index > state.commit {
        return match rule {
            CommitRule::Allows => Token::Text(format!("{copies}, not confirmed yet")),
            CommitRule::EarlierTerm => Token::Bad(format!("{copies}, but term {term}, not {}", state.term)),
            CommitRule::NoMajority if holders.is_joint() => Token::Bad(format!("{copies}: needs both majorities")),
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
