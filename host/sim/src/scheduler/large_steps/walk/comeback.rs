//! Plans a *comeback*: a leader loses entries, is elected again, and then gets an old acknowledgement of those entries.
//!
//! A leader that ignores the term of that reply counts a copy that does not exist. Single random steps almost never get
//! there, so a sequence of random steps (a *walk*) can include this fixed plan. Each step names the nodes that exchange
//! messages in it. Here S1 is the leader, S2 the follower that sends the old reply, and S3 the interim leader. Each log
//! shows the terms of its entries:
//!
//! ```text
//! step                                              S1            S2            S3      S4, S5
//! S1 gets writes, and only S2 acknowledges them     1 1 1 1 1 1   1 1 1 1 1 1   1       1
//! S3 leads, and its write cuts the log of S1        1 2           the same      1 2     1 2
//! S1 leads again, and its write lacks one copy      1 2 3         the same      1 2 3   1 2
//! S1 gets the old reply "I have index 6" of S2      It must not commit index 3.
//! ```
//!
//! S3 must win without S1 and S2, so this needs at least five voters.

use super::chooser::Chooser;
use super::interruptions::{among, ask};
use raftbox_event::NodeId;
use raftbox_observe::members::NodeSet;
use raftbox_scenario::step::{Act, Large, Request, Talk, Target};

/// The number of writes that the leader loses. They must reach beyond the write and the no-op of both later terms.
const LOST_WRITES: usize = 5;
/// How many of the follower's last messages arrive again. One is not enough, because the very last can be the reply to
/// a heartbeat.
const OLD_REPLIES: usize = 2;

/// A comeback whose old replies are still to come. They can be chosen only after its other steps have sent them.
#[derive(Clone, Copy, Debug)]
pub(super) struct Comeback {
    leader: NodeId,
    follower: NodeId,
}

impl Chooser<'_> {
    /// Plans the steps before the old replies, and returns the first.
    pub(super) fn begin_comeback(&mut self) -> Option<Act> {
        let leader = self.raft.newest_leader()?;
        let members = self.raft.members(leader);
        let followers = (members.voters & self.raft.up()) - NodeSet::only(leader);
        let follower = self.dice.node(followers)?;
        let majority = followers - NodeSet::only(follower);
        if !members.is_quorum(majority) {
            return None;
        }
        let interim_leader = self.dice.node(majority)?;

        // The last write reaches one node fewer than a quorum.
        let mut minority = NodeSet::only(leader);
        for node in majority.iter() {
            if !members.is_quorum(minority | NodeSet::only(node)) {
                minority = minority | NodeSet::only(node);
            }
        }

        let with_leader = |nodes| among(nodes | NodeSet::only(leader));
        // First all nodes (the empty set) run without faults. Then come the first three rows of the table above.
        let mut steps = vec![Large::Calm(NodeSet::EMPTY)];
        steps.push(Large::Lead(Target::Node(leader), Talk::default()));
        steps.extend([ask(leader, Request::Write, with_leader(NodeSet::only(follower))); LOST_WRITES]);
        steps.extend([
            Large::Lead(Target::Node(interim_leader), among(majority)),
            ask(interim_leader, Request::Write, with_leader(majority)),
            Large::Lead(Target::Node(leader), with_leader(majority)),
            ask(leader, Request::Write, among(minority)),
        ]);
        self.walk.comeback = Some(Comeback { leader, follower });
        self.plan(steps)
    }

    /// Plans that the last messages of the follower reach the leader again, and returns the first of these steps.
    pub(super) fn end_comeback(&mut self, Comeback { leader, follower }: Comeback) -> Option<Act> {
        let newest_first = self.rounds.history().kept().iter().rev().filter(|message| message.may_arrive());
        let replies = newest_first.map(|message| message.id).filter(|id| id.from == follower && id.to == leader);
        let steps = replies.take(OLD_REPLIES).map(|id| Large::Redeliver(id, among(NodeSet::only(leader)))).collect();
        self.plan(steps)
    }
}
