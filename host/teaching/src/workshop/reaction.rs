//! Judges the reaction of a server to one message, by figure 2 of the paper.
//!
//! A run first brings the server into a state. All other servers then crash, and one last message arrives. From there
//! on the server runs alone with its own timers, so it can take as long as its style needs:
//!
//! ```text
//! 0.31 s   S1 and S3 crash.
//! 0.31 s   S2 gets RequestVote of S1.        the arrival
//! 0.32 s   S2 grants its vote.               the reply
//! 0.55 s   S2 begins an election.            the timeout
//! ```

use super::mistake::{Mistake, Rule, WrongStep};
use super::transcript::{Action, Record};
use raftbox_abi::note::Role;
use raftbox_check::duties::{Duty, MissedDuty};
use raftbox_event::{Micros, NodeId};
use raftbox_observe::EventRef;
use raftbox_observe::nodes::Node;
use raftbox_observe::scripts::{Message, MessageKind};
use serde::Deserialize;

/// The meaning of a message for the server that gets it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Situation {
    /// A candidate deserves the server's vote.
    WorthyCandidate,
    /// The server has voted for another candidate of that term.
    SecondCandidate,
    /// The candidate's log is behind.
    OutdatedCandidate,
    /// The candidate's term has ended.
    OldCandidate,
    /// The leader of the server's term, or of a later one, sends `AppendEntries`.
    Leader,
    /// The leader's term has ended.
    OldLeader,
    /// A reply has a later term.
    LaterReply,
}

/// The last message of a run, and the steps of its receiver after it.
pub(super) struct Reaction<'a> {
    pub(super) node: NodeId,
    pub(super) peer: NodeId,
    pub(super) arrival: EventRef,
    pub(super) message: Message,
    /// The state of the receiver before the message.
    pub(super) before: &'a Node,
    steps: Vec<&'a Record>,
}

/// The reply of the server to the message.
#[derive(Clone, Copy)]
struct Reply {
    message: Message,
    sent: EventRef,
    /// The term that was on the server's disk then.
    saved_term: u64,
}

impl<'a> Reaction<'a> {
    /// Finds the last message before a time.
    pub(super) fn find(transcript: &'a [Record], end: Micros) -> Option<Self> {
        let records = &transcript[..transcript.partition_point(|record| record.moment.at < end)];
        let index = records.iter().rposition(|record| matches!(record.action, Action::Receive { .. }))?;
        let Record { node, moment, action: Action::Receive { peer, message, state, .. }, .. } = &records[index] else {
            return None;
        };

        let steps = records[index + 1..].iter().filter(|record| record.node == *node).collect();
        Some(Self { node: *node, peer: *peer, arrival: *moment, message: *message, before: state, steps })
    }

    pub(super) fn situation(&self) -> Option<Situation> {
        let own = self.before;
        let is_old = self.message.term < own.term;
        let is_later = self.message.term > own.term;
        let own_last = (own.log.term(own.log.last()), own.log.last());
        let has_voted_for_other = own.vote() != 0 && own.vote() != self.peer;

        Some(match self.message.kind {
            MessageKind::RequestVote { .. } if is_old => Situation::OldCandidate,
            MessageKind::RequestVote { .. } if !is_later && has_voted_for_other => Situation::SecondCandidate,
            MessageKind::RequestVote { last_index, last_term } if (last_term, last_index) < own_last => {
                Situation::OutdatedCandidate
            }
            MessageKind::RequestVote { .. } => Situation::WorthyCandidate,
            MessageKind::Append { .. } if is_old => Situation::OldLeader,
            MessageKind::Append { .. } => Situation::Leader,
            _ if is_later => Situation::LaterReply,
            _ => return None,
        })
    }

    /// Returns the first election that the server begins after the message.
    pub(super) fn timeout(&self) -> Option<EventRef> {
        self.steps.iter().find(|record| record.is_campaign_after(self.before.term)).map(|record| record.moment)
    }

    fn reply(&self) -> Option<Reply> {
        self.steps.iter().find_map(|record| match record.action {
            Action::Send { peer, message, saved_term } if peer == self.peer && !message.is_request() => {
                Some(Reply { message, sent: record.moment, saved_term })
            }
            _ => None,
        })
    }

    /// Whether the reply grants a vote, or accepts entries.
    pub(super) fn agrees(&self) -> bool {
        let kind = self.reply().map(|reply| reply.message.kind);
        matches!(kind, Some(MessageKind::Vote { is_granted: true } | MessageKind::Acknowledge { .. }))
    }

    /// Whether the server has not been a leader or a candidate.
    pub(super) fn was_follower(&self) -> bool {
        self.before.role.is_none_or(|role| role == Role::Follower)
    }

    /// Returns the server's first change of its role or term: the new role, the new term, and the event.
    fn next_role(&self) -> Option<(Role, u64, EventRef)> {
        let before = (self.before.role.unwrap_or(Role::Follower), self.before.term);
        self.steps.iter().find_map(|record| match record.action {
            Action::Role { role, term } if (role, term) != before => Some((role, term, record.moment)),
            _ => None,
        })
    }

    /// Returns the first mistake of the server. A vote or an acknowledgement that is unsafe needs no check here,
    /// because the properties have already found it.
    pub(super) fn check(&self, situation: Situation) -> Result<(), Mistake> {
        match situation {
            Situation::OldCandidate | Situation::OldLeader => self.check_old_request(situation)?,
            Situation::LaterReply => self.check_role()?,
            _ if self.ignores_candidate() => {}
            _ => {
                self.check_role()?;
                self.check_reply(situation)?;
            }
        }

        if self.timeout().is_none() {
            return Err(self.missing(Duty::ElectionTimer));
        }
        Ok(())
    }

    /// Whether a follower ignores a candidate's request, and stays in its term. It may do so for a while after it has
    /// heard from a leader (section 6 of the paper). Some scripts also do so after they start.
    fn ignores_candidate(&self) -> bool {
        let is_from_candidate = matches!(self.message.kind, MessageKind::RequestVote { .. });
        let has_followed = matches!(self.next_role(), Some((Role::Follower, ..)));
        is_from_candidate && self.was_follower() && !has_followed && !self.agrees()
    }

    /// Checks that the server follows a later term, or the leader of its own one.
    fn check_role(&self) -> Result<(), Mistake> {
        let term = self.message.term;
        let is_later = term > self.before.term;
        let is_from_leader = matches!(self.message.kind, MessageKind::Append { .. });
        if !is_later && (!is_from_leader || self.was_follower()) {
            return Ok(());
        }

        match self.next_role() {
            Some((Role::Follower, next_term, _)) if next_term == term => Ok(()),
            // A leader has no election timer, so it can step down and time out in one tick.
            Some((Role::Candidate, next_term, _)) if is_later && next_term > term => Ok(()),
            Some((_, next_term, _)) if next_term == term && !self.was_follower() => Err(self.missing(Duty::StepDown)),
            _ if is_later => Err(self.missing(Duty::AdoptTerm)),
            _ => Err(self.missing(Duty::StepDown)),
        }
    }

    fn check_reply(&self, situation: Situation) -> Result<(), Mistake> {
        let Some(Reply { message: reply, sent, saved_term }) = self.reply() else {
            let is_from_leader = situation == Situation::Leader;
            return Err(self.missing(if is_from_leader { Duty::AnswerAppend } else { Duty::AnswerVote }));
        };
        self.check_reply_term(reply, sent)?;

        let Self { node, message: Message { term, kind }, .. } = *self;
        if saved_term < term {
            let moment = self.next_role().map_or(sent, |(.., moment)| moment);
            let sentence = format!("S{node} moved to term {term}, and replied before it had saved that term");
            return Err(self.wrong(Rule::SaveTerm, moment, sentence));
        }
        if self.agrees() {
            return Ok(());
        }

        match kind {
            MessageKind::RequestVote { .. } if situation == Situation::WorthyCandidate => Err(self.denied_vote()),
            MessageKind::Append { prev_index, prev_term, entry_count, .. }
                if prev_index <= self.before.log.last() && self.before.log.term(prev_index) == prev_term =>
            {
                let duty = MissedDuty::new(Duty::AcceptEntries, node);
                let index = prev_index + entry_count;
                Err(Mistake::Missing(MissedDuty { peer: self.peer, moment: self.arrival, term, index, ..duty }))
            }
            _ => Ok(()),
        }
    }

    /// Returns the reason why the server has denied a vote that it should have granted.
    fn denied_vote(&self) -> Mistake {
        let Self { node, message: Message { term, .. }, .. } = *self;
        let old_vote = self.before.vote();
        let kept = self.steps.iter().find(|record| match record.action {
            Action::SaveVote { term: saved_term, vote } => saved_term == term && vote == old_vote && vote != 0,
            _ => false,
        });

        let Some(record) = kept else { return self.missing(Duty::GrantVote) };
        let sentence =
            format!("S{node} moved to term {term}, but kept its vote for S{old_vote}, and so denied a new one");
        self.wrong(Rule::ClearVote, record.moment, sentence)
    }

    fn check_old_request(&self, situation: Situation) -> Result<(), Mistake> {
        let Self { node, peer, message: Message { term, .. }, .. } = *self;
        let is_from_leader = situation == Situation::OldLeader;
        let request = if is_from_leader { "AppendEntries" } else { "RequestVote" };
        let request = format!("{request} of term {term} from S{peer}, although it is in term {}", self.before.term);

        if let Some((Role::Follower, _, moment)) = self.next_role() {
            return Err(self.wrong(Rule::OldTerm, moment, format!("S{node} became a follower after {request}")));
        }
        match self.reply() {
            Some(Reply { sent, .. }) if self.agrees() => {
                Err(self.wrong(Rule::OldTerm, sent, format!("S{node} agreed to {request}")))
            }
            Some(reply) => self.check_reply_term(reply.message, reply.sent),
            // An old candidate learns the term when it times out. An old leader never times out.
            None if is_from_leader => Err(self.missing(Duty::AnswerAppend)),
            None => Ok(()),
        }
    }

    fn check_reply_term(&self, reply: Message, sent: EventRef) -> Result<(), Mistake> {
        let own_term = self.before.term.max(self.message.term);
        if reply.term >= own_term {
            return Ok(());
        }
        let sentence = format!("S{} is in term {own_term}, but its reply has term {}", self.node, reply.term);
        Err(self.wrong(Rule::ReplyTerm, sent, sentence))
    }

    fn missing(&self, duty: Duty) -> Mistake {
        Mistake::missing(duty, self.node, self.peer, self.message.term, self.arrival)
    }

    fn wrong(&self, rule: Rule, moment: EventRef, sentence: String) -> Mistake {
        Mistake::Wrong(WrongStep { arrival: Some(self.arrival), ..WrongStep::new(rule, self.node, moment, sentence) })
    }
}
