//! Explains an election in a figure: why each voter says yes or no, and how many votes each candidate has.
//!
//! A figure has a row for each server. This file writes the notes beside the rows, and adds an arrow for each request:
//!
//! ```text
//! S1  leader    ✓ 2 of 3 votes
//! S2  follower  ← S1: same last entry ✓ yes
//! S3  follower  ← S1: S1’s log is shorter: 4 vs own 5 ✗ no
//! ```
//!
//! Each implementation has its own format of messages. So the contents of requests and replies come from the reports of
//! their senders. The servers may have bugs, so a vote that Raft forbids is marked.

use super::notes::{DecisionNotes, cannot_arrive, describe_breach, text};
use crate::figure::exchange::Exchange;
use crate::figure::model::{Entry, EntryState, Token};
use crate::figure::scene::Scene;
use raftbox_abi::note::Role;
use raftbox_abi::note::rpc::Rpc;
use raftbox_event::NodeId;
use raftbox_explain::decision::{LastEntry, LogOrder, VoteCheck, VoteReason};
use raftbox_explain::view::message::Message;
use raftbox_explain::view::tally::Tally;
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
    candidate_last: LastEntry,
    /// `None` if the voter has not answered.
    is_granted: Option<bool>,
    /// Whether the vote is granted, and its message is not lost.
    is_vote_sent: bool,
    /// Whether that message has arrived.
    is_vote_received: bool,
}

/// The last request of one election on each link, by its candidate and its voter.
type Ballots<'a> = BTreeMap<(NodeId, NodeId), Ballot<'a>>;

impl<'a> Ballot<'a> {
    fn new(scene: &Scene<'a>, request: Exchange<'a>, election: Election, candidate_last: LastEntry) -> Self {
        let read_answer = |message: &Message| match scene.vote_rpc(message)? {
            Rpc::Vote { term, is_granted, is_pre_vote } if is_pre_vote == election.is_pre_vote => {
                Some((term, is_granted))
            }
            _ => None,
        };
        let reply = scene.reply(&request, &|message| read_answer(message).is_some());
        let is_granted = match reply.and_then(|reply| read_answer(reply.message)) {
            _ if scene.refusal(&request).is_some() => Some(false),
            // A vote in a later term answers another request.
            Some((term, true)) if !election.is_pre_vote && term != election.term => None,
            Some((_, is_granted)) => Some(is_granted),
            None => None,
        };

        let vote = reply.filter(|reply| is_granted == Some(true) && !reply.is_lost);
        let is_vote_received = vote.is_some_and(|vote| vote.arrived.is_some());
        Self { request, reply, election, candidate_last, is_granted, is_vote_sent: vote.is_some(), is_vote_received }
    }

    fn is_vote_on_its_way(&self) -> bool {
        self.is_vote_sent && !self.is_vote_received
    }

    /// Whether the voter has not answered, and still can.
    fn awaits_answer(&self, scene: &Scene<'_>) -> bool {
        self.is_granted.is_none() && !self.request.is_lost && !cannot_arrive(scene, &self.request)
    }

    /// Returns the voter's note: its reason and its answer. Equal logs are a reason only if the candidate has no rival.
    fn note(&self, scene: &Scene<'_>, is_only_candidate: bool) -> Vec<Token> {
        let request = &self.request;
        let Election { term, is_pre_vote } = self.election;
        let (Some(arrived), Some(is_granted)) = (request.arrived, self.is_granted) else {
            if request.arrived.is_some() && !scene.node(request.to).syncs.is_empty() {
                return vec![text("no answer: waits for its disk")];
            }
            let kind = if is_pre_vote { "Pre-vote" } else { "Vote" };
            return vec![text(format!("{kind} for S{}?", request.from))];
        };

        let before = scene.recording.before(arrived);
        let Some(voter) = before.node(request.to).map(|node| &node.noted) else { return Vec::new() };
        let VoteCheck { reason, voter_last, must_deny } =
            VoteCheck::new(request.from, self.candidate_last, term, is_pre_vote, voter, scene.refusal(request));

        let mut note = match reason {
            VoteReason::LeaderAlive(leader) if leader == request.to => vec![text("still leads")],
            VoteReason::LeaderAlive(leader) => vec![text(format!("still hears S{leader}"))],
            VoteReason::Lease => vec![text("a lease may last")],
            VoteReason::StaleTerm => vec![text(format!("term {term} is over"))],
            VoteReason::AlreadyVoted(other) => vec![text(format!("already voted for S{other}"))],
            VoteReason::Logs if voter_last != self.candidate_last || (is_only_candidate && voter_last.index > 0) => {
                compare_logs(scene, request, self.candidate_last, voter_last)
            }
            VoteReason::Logs => vec![text(format!("for S{}", request.from))],
        };

        let answer = if !is_granted {
            Token::Bad("no".into())
        } else if must_deny {
            Token::Fault("but says yes".into())
        } else if let Some(breach) = scene.wrong_reply(request, self.reply) {
            Token::Fault(format!("yes, {}", describe_breach(breach)))
        } else {
            Token::Good("yes".into())
        };
        note.push(answer);
        note
    }
}

/// Sets the last entries of a candidate and of a voter side by side, as the voter sees them.
fn compare_logs(scene: &Scene<'_>, request: &Exchange<'_>, candidate: LastEntry, voter: LastEntry) -> Vec<Token> {
    let whose = format!("S{}’s", request.from);
    let candidate_entry = entry_token(scene, request.from, candidate);
    let voter_entry = entry_token(scene, request.to, voter);
    if candidate.index == 0 {
        return vec![text(format!("{whose} empty log loses to own")), voter_entry];
    }
    if voter.index == 0 {
        return vec![text(format!("{whose} last")), candidate_entry, text("beats an empty log")];
    }

    let verb = match LogOrder::compare(candidate, voter) {
        LogOrder::Newer => "beats",
        LogOrder::Older => "loses to",
        LogOrder::SameTerm(Ordering::Equal) => return vec![text("same last entry")],
        LogOrder::SameTerm(order) => {
            let length = if order == Ordering::Less { "shorter" } else { "longer" };
            return vec![text(format!("{whose} log is {length}: {} vs own {}", candidate.index, voter.index))];
        }
    };
    vec![text(format!("{whose} last")), candidate_entry, text(format!("{verb} own")), voter_entry]
}

/// Returns a server's entry for a note, drawn as in the server's row.
fn entry_token(scene: &Scene<'_>, id: NodeId, LastEntry { index, term }: LastEntry) -> Token {
    if scene.parts.from.is_some_and(|first_shown| index < first_shown) {
        return Token::Entry(Entry::folded(term));
    }
    let mut entry = scene.entry(id, index, term);
    let server = &scene.node(id).noted;
    if entry.state == EntryState::Stored && index <= server.commit && server.log.term(index) == term {
        entry.state = EntryState::Committed;
    }
    Token::Entry(entry)
}

/// Adds the election of a term, or else the last election or pre-vote. The figure is about the events from `since` on.
pub(super) fn add_election(decision: &mut DecisionNotes, scene: &Scene<'_>, term: Option<u64>, since: u64) {
    let Some((election, mut ballots)) = find_election(scene, term) else { return };
    let candidates = recent_candidates(&ballots, since);
    ballots.retain(|(candidate, _), _| candidates.contains(candidate));

    // A voter's row can show only one request. Prefer a granted one, then a denied one, then the last to arrive.
    let is_only_candidate = candidates.len() == 1;
    for (voter, _) in scene.view.shown() {
        if candidates.contains(&voter) && !is_only_candidate {
            continue;
        }
        let asked = ballots.values().filter(|ballot| ballot.request.to == voter);
        let possible = asked.filter(|ballot| !cannot_arrive(scene, &ballot.request));
        if let Some(ballot) = possible.max_by_key(|ballot| (ballot.is_granted, ballot.request.arrived)) {
            decision.add_message(&ballot.request, ballot.note(scene, is_only_candidate));
        }
    }

    for candidate in candidates {
        decision.notes.insert(candidate, vec![count_votes(scene, candidate, election, &ballots)]);
    }
}

/// Returns the election of the newest request for a vote, with all its ballots. With a term, only its votes count.
fn find_election<'a>(scene: &Scene<'a>, wanted_term: Option<u64>) -> Option<(Election, Ballots<'a>)> {
    let mut newest = None;
    let mut ballots = Ballots::new();
    for request in scene.last_sent() {
        let Some(Rpc::RequestVote { term, last, is_pre_vote }) = scene.vote_rpc(request.message) else { continue };
        let election = Election { term, is_pre_vote };
        let is_wanted = wanted_term.is_none_or(|wanted| wanted == term && !is_pre_vote);
        if is_wanted && *newest.get_or_insert(election) == election {
            let link = (request.from, request.to);
            ballots.entry(link).or_insert_with(|| Ballot::new(scene, request, election, LastEntry::from_pair(last)));
        }
    }
    Some((newest?, ballots))
}

/// Returns the candidates with a request that has arrived from the event `since` on, or after the newest one was sent.
/// For a request that has not arrived, its departure counts.
fn recent_candidates(ballots: &Ballots<'_>, since: u64) -> BTreeSet<NodeId> {
    let newest_sent = ballots.values().map(|ballot| ballot.request.message.sent.event).max().unwrap_or(0);
    let first_event = newest_sent.min(since);
    let requests = ballots.values().map(|ballot| &ballot.request);
    let recent = requests.filter(|request| request.arrived.unwrap_or(request.message.sent.event) >= first_event);
    recent.map(|request| request.from).collect()
}

/// Returns a candidate's note: its number of votes, and whether it has won, can still win, or has lost.
fn count_votes(scene: &Scene<'_>, candidate: NodeId, election: Election, ballots: &Ballots<'_>) -> Token {
    let own_ballots = || ballots.values().filter(|ballot| ballot.request.from == candidate);
    let state = &scene.node(candidate).noted;
    let has_won = state.term == election.term && (election.is_pre_vote || state.role == Some(Role::Leader));

    // For a winner, also count the votes that are still on their way. Its number then agrees with the rows that say
    // yes.
    let counts = |ballot: &Ballot<'_>| if has_won { ballot.is_vote_sent } else { ballot.is_vote_received };
    let has_voted = |voter| voter == candidate || ballots.get(&(candidate, voter)).is_some_and(counts);
    let tally = Tally::among_voters(candidate, &scene.view, &has_voted);
    let words = tally.words(if election.is_pre_vote { "pre-votes" } else { "votes" });

    if has_won && tally.is_quorum() {
        Token::Good(words)
    } else if own_ballots().any(Ballot::is_vote_on_its_way) {
        text(format!("{words}, more on the way"))
    } else if tally.is_quorum() || own_ballots().any(|ballot| ballot.awaits_answer(scene)) {
        Token::Text(words)
    } else {
        Token::Bad(words)
    }
}
