//! Plans a *comeback*: a leader loses entries, is elected again, and then gets an old acknowledgement of those entries.
//!
//! A leader that ignores the term of that reply counts a copy that does not exist. Single random steps almost never
//! get there, so a sequence of random steps (a *walk*) can include this fixed plan. Each step names the nodes that
//! exchange messages in it. With the leader S1, its follower S2 (the *witness*) and the *rival* S3, and each log as the
//! terms of its entries:
//!
//! ```text
//! step                                              S1            S2            S3      S4, S5
//! S1 gets writes, and only S2 acknowledges them     1 1 1 1 1 1   1 1 1 1 1 1   1       1
//! S3 leads, and its write cuts the log of S1        1 2           the same      1 2     1 2
//! S1 leads again, and its write lacks one copy      1 2 3         the same      1 2 3   1 2
//! S1 gets the old reply "I have index 6" of S2      It must not commit index 3.
//! ```
//!
//! The rival must win without the leader and the witness, so this needs at least five voters.

use super::chooser::Chooser;
use super::interruptions::{among, ask};
use raftbox_event::NodeId;
use raftbox_observe::members::NodeSet;
use raftbox_scenario::step::{Act, Large, Request, Talk, Target};

/// The number of writes that the leader loses. They must reach beyond the write and the no-op of both later terms.
const LOST_WRITES: usize = 5;
/// How many of the witness's last messages arrive again. One is not enough, because the very last can be the reply to a
/// heartbeat.
const OLD_REPLIES: usize = 2;

/// A comeback whose old replies are still to come. They can be chosen only after its other steps have sent them.
#[derive(Clone, Copy, Debug)]
pub(super) struct Comeback {
    leader: NodeId,
    witness: NodeId,
}

impl Chooser<'_> {
    /// Plans the steps before the old replies, and returns the first.
    pub(super) fn begin_comeback(&mut self) -> Option<Act> {
        let leader = self.raft.newest_leader()?;
        let members = self.raft.members(leader);
        let followers = (members.voters & self.raft.up()) - NodeSet::only(leader);
        let witness = self.dice.node(followers)?;
        let majority = followers - NodeSet::only(witness);
        if !members.is_quorum(majority) {
            return None;
        }
        let rival = self.dice.node(majority)?;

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
        steps.extend([ask(leader, Request::Write, with_leader(NodeSet::only(witness))); LOST_WRITES]);
        steps.extend([
            Large::Lead(Target::Node(rival), among(majority)),
            ask(rival, Request::Write, with_leader(majority)),
            Large::Lead(Target::Node(leader), with_leader(majority)),
            ask(leader, Request::Write, among(minority)),
        ]);
        self.walk.comeback = Some(Comeback { leader, witness });
        self.plan(steps)
    }

    /// Plans that the last messages of the witness reach the leader again, and returns the first of these steps.
    pub(super) fn end_comeback(&mut self, Comeback { leader, witness }: Comeback) -> Option<Act> {
        let newest_first = self.rounds.history().kept().iter().rev().filter(|message| message.may_arrive());
        let replies = newest_first.map(|message| message.id).filter(|id| id.from == witness && id.to == leader);
        let steps = replies.take(OLD_REPLIES).map(|id| Large::Redeliver(id, among(NodeSet::only(leader)))).collect();
        self.plan(steps)
    }
}
