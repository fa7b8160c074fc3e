//! Follows and checks the elections (section 5.2) of a student's Raft, from its RPCs alone.
//!
//! There are three steps: a candidate asks for votes, a handler grants one, and a server acts as a leader. No RPC
//! announces a winner. So a server counts as the leader from its first step that only a leader may take.
//!
//! Each step adds a *line* of text to the journal. It also adds *notes* about the server's state, which raftbox's
//! general *judge* of Raft checks. If a step fails a rule, earlier lines are the evidence, and `place` is in the
//! student's code. A [`Tip`] is the last entry of a log, and stands for that log. Below [`Level::Logs`], raftbox has
//! given up on following the logs. `saved` is the size and the hash of the state in a server's persister.

use super::rpcs::{PersistedState, RpcRequest, RunningHandler};
use super::votes::{GrantedVote, LabCandidacy};
use super::{LabCluster, NO_SERVER};
use crate::fields::LabMessage;
use crate::journal::{JournalLine, LineKind, Proven};
use crate::logs::{LeaderLog, Tip};
use crate::record::SourcePlace;
use crate::rules::{DURABLE_TERM, ELECTION_SAFETY, HAS_VOTES, KEEPS, LAST_ENTRY, Level};
use raftbox_abi::note::{Body, Role};
use raftbox_check::{Ballot, Sighting};
use raftbox_event::NodeId;

impl LabCluster {
    /// A server sends a vote request. Sets the `tip` of that request.
    pub(super) fn on_vote_request_sent(&mut self, request: &mut RpcRequest, message: &LabMessage) {
        let RpcRequest { from: id, term, .. } = *request;
        request.tip = self.numbering.candidate_log(message, self.server(id).log);
        let boot = self.server(id).boots;
        // Only the first request of an election is a new step.
        if self.votes.candidates.get(&(term, id)).is_some_and(|candidacy| candidacy.boot == boot) {
            return;
        }

        // After a restart, a server must not campaign for a term that it had saved.
        let Proven { value: saved_term, proof } = self.server(id).boot_term.clone();
        let has_lost_term = boot > 1 && term <= saved_term;
        let is_new_term = term > self.server(id).least_term.value;
        if term > self.server(id).term || has_lost_term {
            self.note_role(id, Role::Candidate, term, NO_SERVER);
            let terms = Vec::from_iter(self.servers.iter().map(|server| server.term));
            self.progress.election_began(self.journal.now, id, &terms);
        }

        let log = if self.level == Level::Logs { format!(", {}", request.tip.as_last()) } else { String::new() };
        let line = self.journal.add_line(LineKind::Step, id, &format!("S{id} asks for votes in term {term}{log}"));
        if has_lost_term {
            let violation =
                format!("S{id} starts an election for term {term}, but has accepted a request of term {saved_term}");
            self.fail(DURABLE_TERM, id, &request.place, violation, proof.as_slice());
        }
        self.server_mut(id).was_in_term(term, &line);

        let is_possible = self.level == Level::Logs && self.check_candidate_log(request, is_new_term);
        let log = if is_possible { request.tip } else { Tip::default() };
        self.votes.candidates.insert((term, id), LabCandidacy { log, boot });
    }

    /// Checks the log that a vote request names, and returns whether the candidate can have it.
    fn check_candidate_log(&mut self, request: &RpcRequest, is_new_term: bool) -> bool {
        let RpcRequest { from: id, term, tip, ref place, .. } = *request;
        // A leader can append entries that it never sends. This request may even be the first sign that it has led.
        if tip.term < term && self.has_majority(id, tip.term) {
            self.add_leader(id, tip.term);
        }
        if self.logs.leader(tip.term) == Some(id) {
            self.logs.extend(tip.term, tip.index, None);
        }

        let Proven { value: acknowledged, proof } = self.server(id).acknowledged.clone();
        let snapshot = self.snapshot_to_blame(id, proof.as_ref(), tip.index);
        let evidence = Vec::from_iter(proof.into_iter().chain(snapshot));
        if !self.can_have(id, tip) {
            let mut violation = format!("S{id} says that its log ends with {tip}, but it has never had that entry");
            let local = self.logs.up_to(self.server(id).log.max(self.server(id).snapshot_log), tip.index);
            if local.index == tip.index && local != tip {
                violation += &format!("; it has {local}");
            }
            self.fail_on_indexes(LAST_ENTRY, id, place, violation, &evidence);
            return false;
        }

        // A leader of this term or a later one may have changed the log after the candidate read it.
        if self.server(id).newest_leader_term >= term {
            return true;
        }
        // The request of an older term is late, and need not show the present log.
        if is_new_term {
            self.set_log(id, tip);
        }
        if !self.logs.starts_with(tip, acknowledged) {
            let violation = format!("S{id} says that its log {}, but it has acknowledged {acknowledged}", tip.as_log());
            self.fail_on_indexes(KEEPS, id, place, violation, &evidence);
        }
        true
    }

    /// Notes a vote as durable. If the notes have a later term already, they return to that term afterwards.
    fn note_vote(&mut self, id: NodeId, term: u64, candidate: NodeId) {
        if term > self.server(id).term {
            self.note_role(id, Role::Follower, term, NO_SERVER);
        }
        self.journal.note(id, Body::HardState { term, vote: candidate });
        if term == self.server(id).term {
            self.server_mut(id).vote = candidate;
        } else {
            self.journal.note(id, Body::HardState { term: self.server(id).term, vote: self.server(id).vote });
        }
    }

    /// A handler grants a vote.
    pub(super) fn on_vote_granted(&mut self, handler: &RunningHandler, saved: PersistedState, line: JournalLine) {
        let RpcRequest { from: candidate, to: id, term, tip, .. } = *handler.request;
        let earlier = self.votes.vote_of(id, term).cloned();
        if candidate == id || earlier.as_ref().is_some_and(|vote| vote.candidate == candidate) {
            return;
        }

        let has_won = self.logs.leader(term) == Some(candidate);
        let server = self.server(id);
        // Only a first vote in the present term must change the saved bytes, and only if they cannot name the candidate
        // already.
        let must_save =
            !has_won && earlier.is_none() && term >= server.term && !server.possible_saved_votes.contains(&candidate);
        if !must_save || !self.is_unsaved(server.saved_before_vote.get(&(term, candidate)).copied(), saved) {
            self.note_vote(id, term, candidate);
        } else if term > server.term {
            // The notes get the term without the vote, so the judge finds an unsaved vote when the reply leaves.
            self.note_role(id, Role::Follower, term, NO_SERVER);
        }
        self.server_mut(id).possible_saved_votes = [candidate].into();
        self.fail_if_judge_objects(id, &handler.place, earlier.map(|vote| vote.line).as_slice());

        // The voter probably has a committed entry that the candidate lacks. That proves nothing, but makes the vote a
        // suspect.
        let log = self.server(id).log;
        let is_behind = self.level == Level::Logs && tip < self.committed && self.logs.starts_with(log, self.committed);
        if is_behind && let Some(snapshot) = self.snapshot_to_blame(id, Some(&line), log.index) {
            self.votes.snapshots.insert((term, candidate), snapshot);
        }
        self.votes.granted.entry((term, id)).or_insert(GrantedVote { candidate, line: line.suspected_if(is_behind) });

        // Check the election restriction (section 5.4.1). The handler can have decided at its start or at its end, so
        // use the less up-to-date of the voter's acknowledged logs at those two times.
        if !has_won && self.level == Level::Logs && self.numbering.is_confirmed {
            let Proven { value: local, proof } =
                std::cmp::min_by_key(&handler.acknowledged, &self.server(id).acknowledged, |log| log.value).clone();
            let ballot = Ballot {
                term,
                candidate,
                candidate_last: (tip.index, tip.term),
                voter_last: (local.index, local.term),
            };
            self.journal.judge.observe_sighting(self.journal.last_event(), id, Sighting::Votes(ballot));
            self.fail_if_judge_objects(id, &handler.place, proof.as_slice());
        }
    }

    /// Whether a server has failed to save: its saved state is the same as `before`. In the early parts of the course
    /// no server saves anything, so this is false until some server has saved.
    pub(super) fn is_unsaved(&self, before: Option<PersistedState>, saved: PersistedState) -> bool {
        before == Some(saved) && self.servers.iter().any(|server| server.has_saved)
    }

    /// Gives a term its leader, unless it has one. The leader's log begins as its vote request said.
    fn add_leader(&mut self, leader: NodeId, term: u64) {
        let log = self.votes.candidates.get(&(term, leader)).map_or(self.server(leader).log, |candidacy| candidacy.log);
        // `LabLogs` needs a base from an earlier term.
        let base = if log.term < term { log } else { Tip::default() };
        self.logs.leaders.entry(term).or_insert(LeaderLog::new(leader, base));
    }

    /// A server acts as the leader of a term.
    pub(super) fn check_leadership(&mut self, id: NodeId, term: u64, place: &SourcePlace) {
        let known_leader = self.logs.leader(term);
        if known_leader == Some(id) && self.votes.wins.contains_key(&term) {
            return;
        }

        let has_peers = self.servers.len() > 1;
        // If the only candidate wins without any answer, its votes travel in a way that raftbox does not see.
        if has_peers
            && self.votes.candidates.len() == 1
            && self.votes.granted.is_empty()
            && self.progress.denied_votes == 0
        {
            self.lower_level(Level::Terms, "the first leader got no reply with a vote");
        }

        let line = self.journal.add_line(LineKind::Step, id, &format!("S{id} acts as the leader of term {term}"));
        let evidence = self.votes.evidence(id, term, known_leader);
        if has_peers && !self.votes.candidates.contains_key(&(term, id)) {
            let mut violation = format!("S{id} acts as the leader of term {term}, in which it was no candidate");
            if let Some((led, _)) = self.logs.leaders.range(..term).rfind(|(_, log)| log.leader == id) {
                violation += &format!("; it led term {led}");
            }
            let rule = if known_leader.is_some() { ELECTION_SAFETY } else { HAS_VOTES };
            self.fail(rule, id, place, violation, &evidence);
        }

        self.add_leader(id, term);
        // If the first request of this term is seen late, the notes have a later term already, and cannot go back.
        if term >= self.server(id).term {
            if self.level == Level::Logs && known_leader.is_none() {
                self.set_log(id, self.logs.leader_log(term));
            }
            self.note_vote(id, term, id);
            self.note_role(id, Role::Leader, term, id);
            self.fail_if_judge_objects(id, place, &evidence);
        }
        if let Some(rival) = known_leader
            && rival != id
        {
            self.fail(ELECTION_SAFETY, id, place, format!("S{rival} and S{id} both led term {term}"), &evidence);
        }

        self.server_mut(id).was_in_term(term, &line);
        self.votes.granted.entry((term, id)).or_insert(GrantedVote { candidate: id, line: line.clone() });
        self.votes.wins.insert(term, line);
        self.progress.leaders += 1;
    }

    /// Whether a candidate has a majority, with its own vote.
    fn has_majority(&self, id: NodeId, term: u64) -> bool {
        self.votes.votes_for(id, term).count() >= self.servers.len() / 2
    }

    /// Whether a server leads a term, or has the votes for a term without a leader.
    pub(super) fn has_won(&self, id: NodeId, term: u64) -> bool {
        match self.logs.leader(term) {
            Some(leader) => leader == id,
            None => self.has_majority(id, term),
        }
    }
}
