//! The evidence of an election: the two last entries that each voter compares, and the count of each candidate.

use super::{Evidence, is_hopeless, tally, text};
use crate::figure::exchange::{Exchange, SEARCHED};
use crate::figure::{Entry, EntryState, Scene, Token};
use crate::view::message::Shape;
use raftbox_abi::note::{Refusal, Role};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

/// A request for a vote, with its answer if there is one.
struct Ballot<'a> {
    request: Exchange<'a>,
    granted: Option<bool>,
    /// Whether the vote is granted, and its message is not lost.
    counts: bool,
    /// Whether that message has arrived.
    has_arrived: bool,
}

impl<'a> Ballot<'a> {
    fn new(scene: &Scene<'a>, request: Exchange<'a>) -> Self {
        let is_real = request.message.shape() == Shape::Vote;
        let reply = scene.reply(&request, if is_real { Shape::VoteReply } else { Shape::PreVoteReply });
        // A reply in a later term answers another request, unless it is a denial.
        let reply =
            reply.filter(|reply| !is_real || reply.term() == request.term() || reply.message.grants == Some(false));
        let granted = scene.refusal(&request).map(|_| false).or_else(|| reply?.message.grants);
        let vote = reply.filter(|reply| granted == Some(true) && !reply.is_lost);
        Self { request, granted, counts: vote.is_some(), has_arrived: vote.is_some_and(|vote| vote.arrived.is_some()) }
    }

    /// Returns the reason of the voter, and its answer.
    fn note(&self, scene: &Scene<'_>, compares: bool) -> Vec<Token> {
        let Self { request, granted, .. } = self;
        let (Some(arrived), Some(granted)) = (request.arrived, *granted) else {
            if request.arrived.is_some() && !scene.node(request.to).syncs.is_empty() {
                return vec![text("no answer: waits for its disk")];
            }
            let kind = if request.message.shape() == Shape::Vote { "Vote" } else { "Pre-vote" };
            return vec![text(format!("{kind} for S{}?", request.from))];
        };
        let before = scene.recording.before(arrived);
        let Some(voter) = before.node(request.to).map(|node| &node.noted) else { return Vec::new() };
        let own = (voter.log.last(), voter.log.term(voter.log.last()));
        let theirs = request.position("last").unwrap_or(own);
        let has_voted = voter.term == request.term() && ![0, request.from].contains(&voter.vote());
        let mut note = match scene.refusal(request) {
            Some(Refusal::VoteLeaderAlive { leader, .. }) if leader == request.to => vec![text("still leads")],
            Some(Refusal::VoteLeaderAlive { leader, .. }) => vec![text(format!("still hears S{leader}"))],
            Some(Refusal::VotePromised { .. }) => vec![text("a lease may last")],
            Some(Refusal::VoteTaken { by, .. }) => vec![text(format!("already voted for S{by}"))],
            _ if voter.term > request.term() => vec![text(format!("term {} is over", request.term()))],
            _ if has_voted => vec![text(format!("already voted for S{}", voter.vote()))],
            _ if own != theirs || compares && own.0 > 0 => comparison(scene, request, theirs, own),
            _ => vec![text(format!("for S{}", request.from))],
        };
        let is_wrong = has_voted && request.message.shape() == Shape::Vote || (theirs.1, theirs.0) < (own.1, own.0);
        note.push(match granted {
            true if is_wrong => Token::Fault("but says yes".into()),
            true => Token::Good("yes".into()),
            false => Token::Bad("no".into()),
        });
        note
    }
}

/// Sets the last entries of a candidate and of a voter side by side. Each is an index and a term.
fn comparison(scene: &Scene<'_>, request: &Exchange<'_>, theirs: (u64, u64), own: (u64, u64)) -> Vec<Token> {
    let entry = |id, (index, term)| match scene.subject.from {
        Some(from) if index < from => Token::Entry(Entry::folded(term)),
        _ => {
            let (entry, noted) = (scene.entry(id, index, term), &scene.node(id).noted);
            let is_committed =
                entry.state == EntryState::Stored && index <= noted.commit && noted.log.term(index) == term;
            Token::Entry(if is_committed { Entry { state: EntryState::Committed, ..entry } } else { entry })
        }
    };
    let (name, first, second) = (format!("S{}’s", request.from), entry(request.from, theirs), entry(request.to, own));
    let verb = match (theirs.1.cmp(&own.1), theirs.0.cmp(&own.0)) {
        _ if theirs.0 == 0 => return vec![text(format!("{name} empty log loses to own")), second],
        _ if own.0 == 0 => return vec![text(format!("{name} last")), first, text("beats an empty log")],
        (Ordering::Greater, _) => "beats",
        (Ordering::Less, _) => "loses to",
        (_, Ordering::Equal) => "equals",
        (_, order) => {
            let word = if order == Ordering::Less { "shorter" } else { "longer" };
            return vec![text(format!("{name} log is {word}:")), first, text("vs own"), second];
        }
    };
    vec![text(format!("{name} last")), first, text(format!("{verb} own")), second]
}

/// Adds the last election, or that of a term. A rival is part of it if its requests have arrived from an event on, or during the election.
pub(super) fn add(evidence: &mut Evidence, scene: &Scene<'_>, term: Option<u64>, since: u64) {
    let sent = scene.sent().iter().rev().take(SEARCHED).filter_map(|message| scene.exchange(message));
    let requests = sent.filter(|one| match one.message.shape() {
        Shape::Vote => term.is_none_or(|term| term == one.term()),
        shape => shape == Shape::PreVote && term.is_none(),
    });
    let (mut ballots, mut newest) = (BTreeMap::new(), None);
    for request in requests {
        let kind = (request.message.shape(), request.term());
        if *newest.get_or_insert(kind) == kind {
            ballots.entry((request.from, request.to)).or_insert_with(|| Ballot::new(scene, request));
        }
    }
    let Some((shape, term)) = newest else { return };
    let began = ballots.values().map(|one| one.request.message.sent.event).max().unwrap_or(0).min(since);
    let is_recent = |one: &&Ballot<'_>| one.request.arrived.unwrap_or(one.request.message.sent.event) >= began;
    let recent = BTreeSet::from_iter(ballots.values().filter(is_recent).map(|one| one.request.from));
    ballots.retain(|(from, _), _| recent.contains(from));
    let candidates = BTreeSet::from_iter(ballots.keys().map(|(from, _)| *from));
    for (voter, _) in scene.view.shown().filter(|(id, _)| !candidates.contains(id) || candidates.len() == 1) {
        let own = ballots.values().filter(|one| one.request.to == voter && !is_hopeless(scene, &one.request));
        if let Some(ballot) = own.max_by_key(|one| (one.granted, one.request.arrived)) {
            evidence.receive(&ballot.request, ballot.note(scene, candidates.len() == 1));
        }
    }
    for candidate in candidates {
        let own = || ballots.values().filter(|one| one.request.from == candidate);
        let noted = &scene.node(candidate).noted;
        let has_won = noted.term == term && (shape == Shape::PreVote || noted.role == Some(Role::Leader));
        // A winner has stopped counting, so its number is that of the answers in the figure.
        let votes = own().filter(|one| if has_won { one.counts } else { one.has_arrived });
        let tally = tally(scene, candidate, votes.map(|one| one.request.to).chain([candidate]));
        let words = tally.words(if shape == Shape::Vote { "votes" } else { "pre-votes" });
        let is_open = own().any(|one| {
            one.counts != one.has_arrived
                || one.granted.is_none() && !one.request.is_lost && !is_hopeless(scene, &one.request)
        });
        let token = match (has_won && tally.is_quorum(), is_open || tally.is_quorum()) {
            (true, _) => Token::Good(words),
            _ if own().any(|one| one.counts && !one.has_arrived) => text(format!("{words}, more on the way")),
            (_, true) => Token::Text(words),
            _ => Token::Bad(words),
        };
        evidence.notes.insert(candidate, vec![token]);
    }
}
