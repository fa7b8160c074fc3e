//! Infers from the messages between nodes which votes a candidate has got, and when a node last heard its leader.
//!
//! raftbox cannot decode these messages, because each Raft implementation has its own format. But each message has a
//! number, which counts up on its link. So the state of the sender at that number says what the message means:
//!
//! ```text
//! S2 saves its vote for S1      its next message to S1 will be number 7
//! message 6 from S2 arrives     no vote: it has left before
//! message 7 from S2 arrives     S1 has the vote of S2
//! ```
//!
//! In the same way, a node hears its leader when a message arrives that the other node has sent as leader.

use raftbox_event::sorted::Map;
use raftbox_event::{Micros, NodeId};
use std::collections::VecDeque;

/// The number of changes of leadership that are kept for a link. An older message does not count as one of a leader.
const PERIODS_MAX: usize = 8;

/// A message between two nodes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Message {
    pub(super) from: NodeId,
    pub(super) to: NodeId,
    /// Its number on that link.
    pub(super) number: u64,
}

/// A vote for another node that is on the voter's disk.
#[derive(Clone, Copy, Debug)]
struct Vote {
    term: u64,
    candidate: NodeId,
    /// The number of the first message to the candidate that can bring the vote.
    first_message: u64,
}

/// The messages on a link from some number on, during which their sender has led one term, or has not led.
#[derive(Clone, Copy, Debug)]
struct Period {
    first_message: u64,
    /// 0 if the sender has not led.
    led_term: u64,
}

/// The known state of the messages so far. A link is the pair of its sender and its receiver.
#[derive(Clone, Debug, Default)]
pub(super) struct Messages {
    /// The number of the next message on each link.
    next_numbers: Map<(NodeId, NodeId), u64>,
    /// The last periods of each link, the oldest first.
    periods: Map<(NodeId, NodeId), VecDeque<Period>>,
    /// The last arrival of a leader's message on each link.
    leader_heard_at: Map<(NodeId, NodeId), Micros>,
    /// The last vote of each node.
    votes: Map<NodeId, Vote>,
}

impl Messages {
    /// `led_term` is the term that the sender leads, or 0.
    pub(super) fn on_sent(&mut self, Message { from, to, number }: Message, led_term: u64) {
        self.next_numbers.insert((from, to), number.saturating_add(1));

        let periods = self.periods.or_default((from, to));
        if periods.back().is_none_or(|last| last.led_term != led_term) {
            periods.push_back(Period { first_message: number, led_term });
            if periods.len() > PERIODS_MAX {
                periods.pop_front();
            }
        }
    }

    /// A message arrives intact. One from the leader of an earlier term does not count as hearing a leader.
    pub(super) fn on_arrival(&mut self, Message { from, to, number }: Message, receiver_term: u64, now: Micros) {
        if let Some(periods) = self.periods.get(&(from, to))
            && let Some(period) = periods.iter().rfind(|period| period.first_message <= number)
            && period.led_term > 0
            && period.led_term >= receiver_term
        {
            self.leader_heard_at.insert((from, to), now);
        }
    }

    pub(super) fn on_vote_saved(&mut self, voter: NodeId, candidate: NodeId, term: u64) {
        let first_message = self.next_numbers.get(&(voter, candidate)).copied().unwrap_or(0);
        self.votes.insert(voter, Vote { term, candidate, first_message });
    }

    /// Whether a message tells its receiver that the sender has voted for it in this term.
    pub(super) fn brings_vote(&self, message: Message, term: u64) -> bool {
        let Some(vote) = self.votes.get(&message.from) else { return false };
        vote.candidate == message.to && vote.term == term && message.number >= vote.first_message
    }

    /// Returns the last time at which a node has heard from this leader.
    pub(super) fn last_heard(&self, node: NodeId, leader: NodeId) -> Option<Micros> {
        self.leader_heard_at.get(&(leader, node)).copied()
    }
}
