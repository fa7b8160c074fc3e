//! Infers from the messages between nodes which votes a candidate has got.
//!
//! raftbox cannot decode these messages, because each Raft implementation has its own format. But each message has a
//! number, which counts up on its link. So the state of the sender at that number says what the message means:
//!
//! ```text
//! S2 saves its vote for S1      its next message to S1 is number 7
//! message 6 from S2 arrives     no vote: it has left before
//! message 7 from S2 arrives     S1 has the vote of S2
//! ```
//!
//! Any later message counts too, because it may be the reply. But a node can also report which of its messages are
//! replies. Then only those count, whether or not the vote is on its disk.

use raftbox_event::{Micros, NodeId};
use raftbox_observe::members::NodeSet;

/// A vote that another node has cast for the candidate.
#[derive(Clone, Copy, Debug)]
struct Vote {
    voter: NodeId,
    /// The number of the voter's next message to the candidate, as soon as that has left.
    message: Option<u64>,
    /// Whether the voter has reported that message as its reply.
    is_reported: bool,
}

/// The election of one candidate in one term.
#[derive(Clone, Debug)]
pub(super) struct Candidacy {
    pub(super) term: u64,
    pub(super) since: Micros,
    /// The votes that the candidate has got.
    pub(super) received: NodeSet,
    cast: Vec<Vote>,
}

impl Candidacy {
    pub(super) fn new(term: u64, since: Micros) -> Self {
        Self { term, since, received: NodeSet::EMPTY, cast: Vec::new() }
    }

    pub(super) fn receive(&mut self, voter: NodeId) {
        self.received = self.received | NodeSet::only(voter);
    }

    /// Another node has its vote on disk.
    pub(super) fn on_vote_saved(&mut self, voter: NodeId) {
        if self.cast.iter().all(|vote| vote.voter != voter) {
            self.cast.push(Vote { voter, message: None, is_reported: false });
        }
    }

    /// Another node reports that its next message grants its vote.
    pub(super) fn on_reply_reported(&mut self, voter: NodeId) {
        self.cast.retain(|vote| vote.voter != voter || vote.is_reported);
        self.cast.push(Vote { voter, message: None, is_reported: true });
    }

    /// A message to the candidate leaves.
    pub(super) fn on_sent(&mut self, from: NodeId, number: u64) {
        for vote in self.cast.iter_mut().filter(|vote| vote.voter == from) {
            vote.message.get_or_insert(number);
        }
    }

    /// A message reaches the candidate intact.
    pub(super) fn on_arrival(&mut self, from: NodeId, number: u64) {
        let brings = |vote: &Vote| match vote.message {
            Some(reply) if vote.is_reported => number == reply,
            Some(first) => number >= first,
            None => false,
        };
        if self.cast.iter().any(|vote| vote.voter == from && brings(vote)) {
            self.receive(from);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// S2 casts its vote, and then sends the messages 7 and 8. Returns which of the messages 6 to 8 brings the vote.
    fn messages_with_vote(cast_vote: impl Fn(&mut Candidacy)) -> [bool; 3] {
        [6, 7, 8].map(|number| {
            let mut candidacy = Candidacy::new(1, 0);
            candidacy.on_sent(2, 6);
            cast_vote(&mut candidacy);
            candidacy.on_sent(2, 7);
            candidacy.on_sent(2, 8);
            candidacy.on_arrival(2, number);
            candidacy.received.has(2)
        })
    }

    #[test]
    fn any_message_after_a_saved_vote_brings_it() {
        assert_eq!(messages_with_vote(|candidacy| candidacy.on_vote_saved(2)), [false, true, true]);
    }

    #[test]
    fn only_a_reported_reply_brings_its_vote_saved_or_not() {
        assert_eq!(messages_with_vote(|candidacy| candidacy.on_reply_reported(2)), [false, true, false]);
        let saves_and_replies = |candidacy: &mut Candidacy| {
            candidacy.on_vote_saved(2);
            candidacy.on_reply_reported(2);
        };
        assert_eq!(messages_with_vote(saves_and_replies), [false, true, false]);
    }
}
