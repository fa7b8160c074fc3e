//! Explains an election in a figure: the two last entries that each voter compares, and the count of each candidate.
//! The requests and the replies come from the notes of their senders.

use super::notes::{DecisionNotes, breaks, is_hopeless, tally, text};
use crate::figure::exchange::Exchange;
use crate::figure::model::{Entry, EntryState, Token};
use crate::figure::scene::Scene;
use crate::view::message::Message;
use raftbox_abi::note::rpc::Rpc;
use raftbox_abi::note::{Refusal, Role};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Copy, PartialEq, Eq)]
struct Election {
    term: u64,
    is_pre_vote: bool,
}

/// A request for a vote, with its answer if there is one.
struct Ballot<'a> {
    request: Exchange<'a>,
    reply: Option<Exchange<'a>>,
    election: Election,
    /// The index and the term of the candidate's last entry.
    last: (u64, u64),
    granted: Option<bool>,
    /// Whether the vote is granted, and its message is not lost.
    counts: bool,
    /// Whether that message has arrived.
    has_arrived: bool,
}

impl<'a> Ballot<'a> {
    fn new(scene: &Scene<'a>, request: Exchange<'a>, election: Election, last: (u64, u64)) -> Self {
        let answer = |message: &Message| match scene.ballot(message)? {
            Rpc::Vote { term, is_granted, is_pre_vote } if is_pre_vote == election.is_pre_vote => {
                Some((term, is_granted))
            }
            _ => None,
        };
        let reply = scene.reply(&request, &|message| answer(message).is_some());
        let granted = match reply.and_then(|reply| answer(reply.message)) {
            _ if scene.refusal(&request).is_some() => Some(false),
            // A vote in a later term answers another request.
            Some((term, true)) if !election.is_pre_vote && term != election.term => None,
            answer => answer.map(|(_, is_granted)| is_granted),
        };
        let vote = reply.filter(|reply| granted == Some(true) && !reply.is_lost);
        let has_arrived = vote.is_some_and(|vote| vote.arrived.is_some());
        Self { request, reply, election, last, granted, counts: vote.is_some(), has_arrived }
    }

    /// Returns the reason of the voter, and its answer. With `compares`, it shows even two equal last entries.
    fn note(&self, scene: &Scene<'_>, compares: bool) -> Vec<Token> {
        let Self { request, granted, election: Election { term, is_pre_vote }, last: theirs, .. } = *self;
        let request = &request;
        let (Some(arrived), Some(granted)) = (request.arrived, granted) else {
            if request.arrived.is_some() && !scene.node(request.to).syncs.is_empty() {
                return vec![text("no answer: waits for its disk")];
            }
            let kind = if is_pre_vote { "Pre-vote" } else { "Vote" };
            return vec![text(format!("{kind} for S{}?", request.from))];
        };
        let before = scene.recording.before(arrived);
        let Some(voter) = before.node(request.to).map(|node| &node.noted) else { return Vec::new() };
        let own = (voter.log.last(), voter.log.term(voter.log.last()));
        let has_voted = voter.term == term && ![0, request.from].contains(&voter.vote());
        let mut note = match scene.refusal(request) {
            Some(Refusal::VoteLeaderAlive { leader, .. }) if leader == request.to => vec![text("still leads")],
            Some(Refusal::VoteLeaderAlive { leader, .. }) => vec![text(format!("still hears S{leader}"))],
            Some(Refusal::VotePromised { .. }) => vec![text("a lease may last")],
            Some(Refusal::VoteTaken { by, .. }) => vec![text(format!("already voted for S{by}"))],
            _ if voter.term > term => vec![text(format!("term {term} is over"))],
            _ if has_voted => vec![text(format!("already voted for S{}", voter.vote()))],
            _ if own != theirs || compares && own.0 > 0 => comparison(scene, request, theirs, own),
            _ => vec![text(format!("for S{}", request.from))],
        };
        // A yes is wrong after another vote in this term, or for an older log (paper, 5.2 and 5.4.1).
        let is_wrong = has_voted && !is_pre_vote || (theirs.1, theirs.0) < (own.1, own.0);
        note.push(match granted {
            true if is_wrong => Token::Fault("but says yes".into()),
            true if let Some(breach) = scene.wrong_reply(request, self.reply) => {
                Token::Fault(format!("yes, {}", breaks(breach)))
            }
            true => Token::Good("yes".into()),
            false => Token::Bad("no".into()),
        });
        note
    }
}

/// Sets the last entries of a candidate and of a voter side by side. Each is an index and a term.
fn comparison(scene: &Scene<'_>, request: &Exchange<'_>, theirs: (u64, u64), own: (u64, u64)) -> Vec<Token> {
    let entry = |id, (index, term)| match scene.parts.from {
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
        (_, Ordering::Equal) => return vec![text("same last entry")],
        (_, order) => {
            let word = if order == Ordering::Less { "shorter" } else { "longer" };
            return vec![text(format!("{name} log is {word}: {} vs own {}", theirs.0, own.0))];
        }
    };
    vec![text(format!("{name} last")), first, text(format!("{verb} own")), second]
}

/// Adds the last election, or that of a term. A rival is part of it if its requests have arrived from an event on, or during the election.
pub(super) fn add(shown: &mut DecisionNotes, scene: &Scene<'_>, term: Option<u64>, since: u64) {
    let (mut ballots, mut newest) = (BTreeMap::new(), None);
    // The newest request decides which election the figure shows.
    for request in scene.last_sent() {
        let Some(Rpc::RequestVote { term: of, last, is_pre_vote }) = scene.ballot(request.message) else { continue };
        let election = Election { term: of, is_pre_vote };
        let is_wanted = term.is_none_or(|term| term == of && !is_pre_vote);
        if is_wanted && *newest.get_or_insert(election) == election {
            ballots.entry((request.from, request.to)).or_insert_with(|| Ballot::new(scene, request, election, last));
        }
    }
    let Some(Election { term, is_pre_vote }) = newest else { return };
    let began = ballots.values().map(|one| one.request.message.sent.event).max().unwrap_or(0).min(since);
    let is_recent = |one: &&Ballot<'_>| one.request.arrived.unwrap_or(one.request.message.sent.event) >= began;
    let recent = BTreeSet::from_iter(ballots.values().filter(is_recent).map(|one| one.request.from));
    ballots.retain(|(from, _), _| recent.contains(from));
    let candidates = BTreeSet::from_iter(ballots.keys().map(|(from, _)| *from));
    for (voter, _) in scene.view.shown().filter(|(id, _)| !candidates.contains(id) || candidates.len() == 1) {
        let own = ballots.values().filter(|one| one.request.to == voter && !is_hopeless(scene, &one.request));
        if let Some(ballot) = own.max_by_key(|one| (one.granted, one.request.arrived)) {
            shown.receive(&ballot.request, ballot.note(scene, candidates.len() == 1));
        }
    }
    for candidate in candidates {
        let own = || ballots.values().filter(|one| one.request.from == candidate);
        let noted = &scene.node(candidate).noted;
        let has_won = noted.term == term && (is_pre_vote || noted.role == Some(Role::Leader));
        // A winner has stopped counting, so its number is that of the answers in the figure.
        let votes = own().filter(|one| if has_won { one.counts } else { one.has_arrived });
        let tally = tally(scene, candidate, votes.map(|one| one.request.to).chain([candidate]));
        let words = tally.words(if is_pre_vote { "pre-votes" } else { "votes" });
        let is_open = own().any(|one| {
            one.counts != one.has_arrived
                || one.granted.is_none() && !one.request.is_lost && !is_hopeless(scene, &one.request)
        });
        let token = if has_won && tally.is_quorum() {
            Token::Good(words)
        } else if own().any(|one| one.counts && !one.has_arrived) {
            text(format!("{words}, more on the way"))
        } else if is_open || tally.is_quorum() {
            Token::Text(words)
        } else {
            Token::Bad(words)
        };
        shown.notes.insert(candidate, vec![token]);
    }
}
