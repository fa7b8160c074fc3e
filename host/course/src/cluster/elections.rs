//! Votes and leaders.

use super::calls::{Handler, Place, Request};
use super::{Cluster, Saved};
use crate::fields::{Meaning, Message};
use crate::journal::{Known, Told, Weight};
use crate::logs::{Reign, Tip};
use crate::rules::{DURABLE_TERM, ELECTION_SAFETY, HAS_VOTES, KEEPS, LAST_ENTRY, Level};
use raftbox_abi::note::{Body, Role};
use raftbox_check::{Ballot, Sighting};
use raftbox_event::NodeId;
use std::collections::BTreeMap;

#[derive(Default)]
pub(super) struct Elections {
    /// The first vote of each server in each term, with its line.
    votes: BTreeMap<(u64, NodeId), (NodeId, Told)>,
    /// The log of each candidate in each term, and the boot in which it asked.
    candidates: BTreeMap<(u64, NodeId), (Tip, u32)>,
    /// The line in which each term got its leader.
    leaders: BTreeMap<u64, Told>,
    /// The snapshot with which the log of a voter ended, when it voted for a candidate without a committed entry.
    snapshots: BTreeMap<(u64, NodeId), Told>,
}

impl Elections {
    pub(super) fn vote_of(&self, id: NodeId, term: u64) -> Option<NodeId> {
        self.votes.get(&(term, id)).map(|(candidate, _)| *candidate)
    }

    /// Returns the lines of the votes for a candidate.
    fn votes_for(&self, candidate: NodeId, term: u64) -> Vec<Option<Told>> {
        let all = self.votes.range((term, 0)..(term + 1, 0)).filter(|(_, (vote, _))| *vote == candidate);
        all.map(|(_, (_, told))| Some(told.clone())).collect()
    }
}

impl Cluster {
    /// A server sends a vote request.
    pub(super) fn campaign(&mut self, request: &mut Request, message: &Message) {
        let (id, term) = (request.from, request.term);
        let claimed = [Meaning::LastLogIndex, Meaning::LastLogTerm].map(|meaning| message.get(meaning).unwrap_or(0));
        request.tip = self.numbering.last(claimed, self.get(id).log);
        let (boot, tip) = (self.get(id).boots, request.tip);
        if self.elections.candidates.get(&(term, id)).is_some_and(|(_, asked)| *asked == boot) {
            return;
        }
        let Known { value: saved, evidence } = self.get(id).boot_term.clone();
        let is_new = term > self.get(id).least_term.value;
        if term > self.get(id).term || term <= saved && boot > 1 {
            self.show(id, Role::Candidate, term, 0);
            self.calm.campaigned(self.journal.now, id, &Vec::from_iter(self.servers.iter().map(|server| server.term)));
        }
        let log = if self.level == Level::Logs { format!(", {}", tip.as_last()) } else { String::new() };
        let told = self.journal.tell(Weight::Rpc, [id, 0], &format!("S{id} asks for votes in term {term}{log}"));
        if term <= saved && boot > 1 {
            let broken =
                format!("S{id} starts an election for term {term}, but has accepted a request of term {saved}");
            self.fail(DURABLE_TERM, id, &request.place, broken, &[evidence]);
        }
        self.been_in(id, term, false, &told);
        let is_known = self.level == Level::Logs && self.check_claim(request, is_new);
        self.elections.candidates.insert((term, id), (if is_known { tip } else { Tip::default() }, boot));
    }

    /// Returns whether the candidate can have the log that its request names. A request that `is_new` shows its present log.
    fn check_claim(&mut self, Request { from: id, term, tip, place, .. }: &Request, is_new: bool) -> bool {
        // A leader can append entries that it never sends.
        if tip.term < *term && self.elections.votes_for(*id, tip.term).len() >= self.servers.len() / 2 {
            self.found(*id, tip.term);
        }
        if self.logs.reigns.get(&tip.term).is_some_and(|reign| reign.leader == *id) {
            self.logs.extend(tip.term, tip.index, None);
        }
        let Known { value: kept, evidence } = self.get(*id).kept.clone();
        if !self.can_have(*id, *tip) {
            let broken = format!("S{id} says that its log ends with {tip}, but it has never had that entry");
            let same = self.logs.up_to(self.get(*id).log.max(self.get(*id).snapshot), tip.index);
            let broken =
                if same.index == tip.index && same != *tip { format!("{broken}; it has {same}") } else { broken };
            let snapshot = self.snapshot_to_blame(*id, evidence.as_ref(), tip.index);
            self.doubt(LAST_ENTRY, *id, place, broken, &[evidence, snapshot]);
            return false;
        }
        if self.get(*id).offered < *term && is_new {
            self.set_log(*id, *tip);
        }
        if self.get(*id).offered < *term && !self.logs.holds(*tip, kept) {
            let broken = format!("S{id} says that its log {}, but it has acknowledged {kept}", tip.as_log());
            let snapshot = self.snapshot_to_blame(*id, evidence.as_ref(), tip.index);
            self.doubt(KEEPS, *id, place, broken, &[evidence, snapshot]);
        }
        true
    }

    /// Notes a vote, also if the notes have a later term already.
    fn note_vote(&mut self, id: NodeId, term: u64, candidate: NodeId) {
        if term > self.get(id).term {
            self.show(id, Role::Follower, term, 0);
        }
        self.journal.note(id, Body::HardState { term, vote: candidate });
        match self.server(id) {
            server if server.term == term => server.vote = candidate,
            &mut super::Server { term, vote, .. } => self.journal.note(id, Body::HardState { term, vote }),
        }
    }

    /// A handler grants a vote.
    pub(super) fn grant(&mut self, handler: &Handler, saved: Saved, told: Told) {
        let Request { from: candidate, to: id, term, tip, .. } = *handler.request;
        let (earlier, place) = (self.elections.votes.get(&(term, id)).cloned(), &handler.place);
        let has_won = self.logs.reigns.get(&term).is_some_and(|reign| reign.leader == candidate);
        if candidate == id || earlier.as_ref().is_some_and(|(vote, _)| *vote == candidate) {
            return;
        }
        let may_be_saved = std::mem::replace(&mut self.server(id).named, [candidate].into()).contains(&candidate);
        let is_new = !has_won && !may_be_saved && earlier.is_none() && term >= self.get(id).term;
        // The judge finds an unsaved vote when the reply leaves.
        if is_new && self.is_unsaved(self.get(id).before_vote.get(&(term, candidate)).copied(), saved) {
            self.show(id, if term > self.get(id).term { Role::Follower } else { self.get(id).role }, term, 0);
        } else {
            self.note_vote(id, term, candidate);
        }
        self.consult(id, place, &[earlier.map(|(_, told)| told)]);
        // The ballot below has only the entries that a server has acknowledged, and not those of a leader.
        let log = self.get(id).log;
        let is_behind = self.level == Level::Logs && tip < self.decided && self.logs.holds(log, self.decided);
        if is_behind && let Some(snapshot) = self.snapshot_to_blame(id, Some(&told), log.index) {
            self.elections.snapshots.insert((term, candidate), snapshot);
        }
        self.elections.votes.entry((term, id)).or_insert((candidate, if is_behind { told.suspected() } else { told }));
        let Known { value: kept, evidence } =
            std::cmp::min_by_key(&handler.kept, &self.get(id).kept, |kept| kept.value).clone();
        if !has_won && self.level == Level::Logs && self.numbering.is_confirmed {
            let ballot = Ballot { term, candidate, theirs: (tip.index, tip.term), own: (kept.index, kept.term) };
            self.journal.judge.sighted(self.journal.moment(), id, Sighting::Votes(ballot));
            self.consult(id, place, &[evidence]);
        }
    }

    /// Whether a saved state is the same as before. Early parts of the lab save nothing.
    pub(super) fn is_unsaved(&self, before: Option<Saved>, saved: Saved) -> bool {
        before == Some(saved) && self.servers.iter().any(|server| server.has_saved)
    }

    /// Gives a term its leader, unless it has one.
    fn found(&mut self, leader: NodeId, term: u64) {
        let base = self.elections.candidates.get(&(term, leader)).map_or(self.get(leader).log, |(tip, _)| *tip);
        let base = if base.term < term { base } else { Tip::default() };
        self.logs.reigns.entry(term).or_insert(Reign { leader, base, commands: Vec::new(), acks: BTreeMap::new() });
    }

    /// A server acts as the leader of a term.
    pub(super) fn lead(&mut self, id: NodeId, term: u64, place: &Place) {
        let rival = self.logs.reigns.get(&term).map(|reign| reign.leader);
        if rival == Some(id) && self.elections.leaders.contains_key(&term) {
            return;
        }
        if self.elections.votes.is_empty()
            && self.elections.candidates.len() == 1
            && self.calm.denied == 0
            && self.servers.len() > 1
        {
            self.lower(Level::Terms, "the first leader got no reply with a vote");
        }
        let told = self.journal.tell(Weight::Rpc, [id, 0], &format!("S{id} acts as the leader of term {term}"));
        let mut evidence = self.elections.votes_for(id, term);
        // A candidate may give up and vote for its rival. That vote is wrong only if the candidate then leads too.
        let own_vote = |leader: NodeId| {
            let (candidate, told) = self.elections.votes.get(&(term, leader))?;
            Some(if *candidate == leader { told.clone() } else { told.clone().suspected() })
        };
        let rival_votes = rival.map(|rival| self.elections.votes_for(rival, term)).unwrap_or_default();
        evidence.splice(..0, [own_vote(id), rival.and_then(own_vote), self.elections.leaders.get(&term).cloned()]);
        evidence.insert(0, self.elections.snapshots.get(&(term, id)).cloned());
        evidence.extend(rival_votes);
        if self.servers.len() > 1 && !self.elections.candidates.contains_key(&(term, id)) {
            let led = self.logs.reigns.range(..term).rfind(|(_, reign)| reign.leader == id);
            let led = led.map(|(term, _)| format!("; it led term {term}")).unwrap_or_default();
            let rule = if rival.is_some() { ELECTION_SAFETY } else { HAS_VOTES };
            self.fail(
                rule,
                id,
                place,
                format!("S{id} acts as the leader of term {term}, in which it was no candidate{led}"),
                &evidence,
            );
        }
        self.found(id, term);
        // The notes cannot go back to a term in which its first request was late.
        if term >= self.get(id).term {
            if self.level == Level::Logs && rival.is_none() {
                self.set_log(id, self.logs.of(term));
            }
            self.note_vote(id, term, id);
            self.show(id, Role::Leader, term, id);
            self.consult(id, place, &evidence);
        }
        if let Some(rival) = rival.filter(|rival| *rival != id) {
            self.fail(ELECTION_SAFETY, id, place, format!("S{rival} and S{id} both led term {term}"), &evidence);
        }
        self.been_in(id, term, false, &told);
        self.elections.votes.entry((term, id)).or_insert((id, told.clone()));
        self.elections.leaders.insert(term, told);
        self.calm.leaders += 1;
    }

    /// Whether a server has won a term, or has the votes for it.
    pub(super) fn has_won(&self, id: NodeId, term: u64) -> bool {
        let has_votes = || self.elections.votes_for(id, term).len() >= self.servers.len() / 2;
        self.logs.reigns.get(&term).map_or_else(has_votes, |reign| reign.leader == id)
    }
}
