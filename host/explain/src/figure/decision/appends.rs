//! Explains replication in a figure: the entry that a follower compares with an append, and the copies that a leader counts.

use super::notes::{DecisionNotes, breaks, is_hopeless, tally, text};
use crate::figure::exchange::Exchange;
use crate::figure::model::Token;
use crate::figure::scene::Scene;
use crate::view::message::Shape;
use raftbox_abi::note::{Body, Role};
use raftbox_event::NodeId;
use raftbox_scenario::teaching::Detail;
use std::collections::BTreeMap;

/// The check of an append that has arrived.
struct Check {
    /// The index and the term of the entry before the new ones.
    previous: (u64, u64),
    /// The follower's term at that index; 0 if it has no entry there.
    own: u64,
    matches: bool,
    /// Whether the sender's term is over.
    is_stale: bool,
    is_accepted: bool,
    /// The other contents of the message that change something, or that the logs do not show.
    news: Vec<String>,
}

/// Returns the number of entries in an append.
fn count(append: &Exchange<'_>) -> u64 {
    append.message.number("entries").unwrap_or(0)
}

/// Returns their indexes in words.
fn entries(append: &Exchange<'_>) -> String {
    let previous = append.message.number("prev").unwrap_or(0);
    match count(append) {
        0 => "heartbeat".into(),
        1 => format!("entry {}", previous.saturating_add(1)),
        count => format!("entries {}–{}", previous.saturating_add(1), previous.saturating_add(count)),
    }
}

impl Check {
    fn new(scene: &Scene<'_>, append: &Exchange<'_>) -> Option<Self> {
        let (before, previous) = (scene.recording.before(append.arrived?), append.message.position("prev")?);
        let follower = &before.node(append.to)?.noted;
        // A snapshot has only committed entries.
        let own = if previous.0 < follower.log.first() { previous.1 } else { follower.log.term(previous.0) };
        let (matches, is_stale) = (own == previous.1, append.term() < follower.term);
        // A correct follower rejects an append that fails the check, even without a note. A broken one can still reply with success.
        let is_confirmed = scene.append_reply(append).is_some_and(|reply| reply.message.grants == Some(true));
        let is_accepted = scene.refusal(append).is_none() && (matches && !is_stale || is_confirmed);
        let (count, commit) = (count(append), append.message.number("commit").unwrap_or(0));
        let last = previous.0.saturating_add(count);
        let steps_down = append.term() > follower.term && follower.role == Some(Role::Leader);
        let mut news = Vec::new();
        if steps_down {
            news.push(format!("newer term {},", append.term()));
        }
        if is_accepted && count == 1 && follower.log.last() > last {
            news.push(format!("brings only {};", entries(append)));
        }
        if is_accepted && !steps_down && commit > follower.commit && (count == 0 || commit > last) {
            news.push(format!("leaderCommit {commit},"));
        }
        Some(Self { previous, own, matches, is_stale, is_accepted, news })
    }

    fn note(&self, scene: &Scene<'_>, append: &Exchange<'_>) -> Vec<Token> {
        let Self { previous: (index, term), own, matches, is_stale, is_accepted, .. } = *self;
        let reason = match (index, own) {
            _ if is_stale => format!("term {} is over", append.term()),
            (0, _) => "accepts".into(),
            (_, 0) => "no previous entry".into(),
            _ if matches => "previous entry matches".into(),
            _ => format!("previous entry: term {own}, not {term}"),
        };
        let verdict = match (is_accepted, matches && !is_stale) {
            (true, true) if let Some(breach) = scene.wrong_reply(append, scene.append_reply(append)) => {
                Token::Bad(breaks(breach))
            }
            (true, true) => Token::Good(String::new()),
            (true, false) => Token::Fault("but accepts".into()),
            (false, _) => Token::Bad("rejects".into()),
        };
        self.news.iter().chain([&reason]).map(text).chain([verdict]).collect()
    }
}

/// Adds one append.
pub(super) fn add_one(shown: &mut DecisionNotes, scene: &Scene<'_>, append: &Exchange<'_>) {
    let check = Check::new(scene, append);
    let on_its_way = || vec![text(format!("{} on the way", entries(append)))];
    let mut note = check.as_ref().map_or_else(on_its_way, |check| check.note(scene, append));
    if scene.parts.has(Detail::Next)
        && let Some(index) = append.message.number("prev")
    {
        note.insert(0, text(format!("nextIndex {},", index.saturating_add(1))));
    } else if check.is_some() && count(append) == 0 {
        note.insert(0, text("heartbeat,"));
    }
    shown.receive(append, note);
    if let Some(Check { previous: (index @ 1.., _), matches, is_stale: false, .. }) = check {
        shown.compared.insert(append.to, (index, matches));
        // The sender has one mark for all followers, and a mismatch matters more.
        if !matches || !shown.compared.contains_key(&append.from) {
            shown.compared.insert(append.from, (index, matches));
        }
    }
}

/// Adds an append to each follower, from an event on: the last one that has entries or fails its check, or else the last heartbeat.
pub(super) fn add(shown: &mut DecisionNotes, scene: &Scene<'_>, since: u64) {
    let mut chosen = BTreeMap::new();

    for append in scene.exchanges(since).filter(|one| scene.shows(one.to) && !is_hopeless(scene, one)) {
        let fails = || Check::new(scene, &append).is_some_and(|check| !check.matches || check.is_stale);
        let matters = match append.message.shape() {
            Shape::Append(_) => true,
            Shape::Heartbeat => fails(),
            _ => continue,
        };
        let rank = (matters, append.arrived);
        if chosen.get(&append.to).is_none_or(|(best, _)| *best <= rank) {
            chosen.insert(append.to, (rank, append));
        }
    }
    // Heartbeats to the other followers would only distract.
    let any_matters = chosen.values().any(|((matters, _), _)| *matters);
    for (_, append) in chosen.values().filter(|((matters, _), _)| *matters == any_matters) {
        add_one(shown, scene, append);
    }
}

/// Adds the copies of the entry that the lesson names, or of the one that the leader has committed since an event, or of its last one.
pub(super) fn add_copies(shown: &mut DecisionNotes, scene: &Scene<'_>, leader: Option<NodeId>, since: u64) {
    let Some(leader) = leader.or_else(|| scene.view.leader()) else { return };
    let noted = &scene.node(leader).noted;
    let has_committed =
        scene.notes(since..scene.events).any(|(id, body)| id == leader && matches!(body, Body::Commit { .. }));
    let index = match scene.parts.entry {
        Some(named) if scene.parts.decision.is_some() => named,
        _ if has_committed => noted.commit,
        _ => noted.log.last(),
    };
    let term = noted.log.term(index);
    let has = |id: &NodeId| {
        let own = &scene.node(*id).noted;
        (own.log.term(index) == term && !scene.is_unsaved(*id, index) || index < own.log.first())
            && !scene.is_wiped(*id)
    };
    if term == 0 {
        return;
    }
    let tally = tally(scene, leader, scene.view.nodes().map(|(id, _)| id).filter(has));
    let (copies, is_own) = (tally.words("copies"), term == noted.term);
    let token = match (index <= noted.commit, tally.is_quorum()) {
        (true, true) if let Some(breach) = scene.wrong_commit(leader, index) => Token::Bad(match is_own {
            true if scene.recording.before(breach.event.get()).commit >= index => {
                format!("{copies}, but a 2nd commit here")
            }
            true => format!("{copies}, {}", breaks(breach)),
            false => format!("{copies}, term {term}, not {}, but commits", noted.term),
        }),
        (true, true) if is_own => Token::Good(format!("{copies}, own term: commits")),
        (true, true) => Token::Good(format!("{copies}: commits")),
        (true, false) => Token::Bad(format!("only {copies}, but commits")),
        (false, true) if is_own => Token::Text(format!("{copies}, not confirmed yet")),
        (false, true) => Token::Bad(format!("{copies}, but term {term}, not {}", noted.term)),
        (false, false) if !tally.is_joint() => Token::Bad(format!("{copies}: no majority")),
        (false, false) => Token::Bad(format!("{copies}: needs both majorities")),
    };
    shown.notes.insert(leader, vec![token]);
    shown.counted = tally.nodes.iter().collect();
    shown.compared.extend(tally.nodes.iter().map(|id| (id, (index, index <= noted.commit))));
}
