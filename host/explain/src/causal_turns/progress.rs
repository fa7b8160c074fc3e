//! Explains why a Raft module makes no progress: its last message, its state in the end, and what it waits for.
//!
//! A *turn* is one run of a node after one input. Its [`Action`]s are sends, syncs, and *notes* in which the node
//! reports its steps of Raft. The methods here add turns to the [`ClueTracer`], and each becomes one line:
//!
//! ```text
//! S2 wakes on its alarm and sends "vote term=9" to S1; in the end it is candidate in term 9, with a log up to 7@2 …
//! ```
//!
//! A *duty* is a step that a node should have taken, such as a reply to a request.

use super::clue_tracer::ClueTracer;
use super::turns::{Act, Action, NO_PEER};
use crate::story::seconds;
use raftbox_abi::note::{Body, Role};
use raftbox_check::duties::MissedDuty;
use raftbox_event::{Endpoint, NodeId};
use raftbox_observe::nodes::{Node, State};

impl<'t> ClueTracer<'t> {
    /// Adds the turn that has called for a missing step, with its last new role, commit, or message to the peer.
    pub(super) fn trace_duty(&mut self, missed: &MissedDuty) {
        let turns = self.turns;
        let Some(turn) = turns.all.iter().rposition(|turn| turn.node == missed.node && turn.began <= missed.moment)
        else {
            return;
        };
        self.add_turn(turn).remark("the missing step should follow".into());

        let is_relevant = |action: &&Action<'_>| match action.act {
            Act::Send(to, _) => to == Endpoint::Node(missed.peer),
            _ => matches!(action.note(), Some(Body::Role { .. } | Body::Commit { .. })),
        };
        if let Some(action) = turns.actions.iter().filter(|action| action.turn == turn).rfind(is_relevant) {
            self.add_to(turn, action);
        }
    }

    /// Adds the last message of a node to `peer`, or to any node if that is `NO_PEER`. Without one, adds its last turn.
    pub(super) fn trace_progress(&mut self, node: NodeId, peer: NodeId) {
        let turns = self.turns;
        let Some(state) = turns.nodes.get(node) else { return };
        if matches!(state.state, State::Halted | State::Trapped) {
            return self.trace_halt(node);
        }

        let Some(last_turn) = turns.all.iter().rposition(|turn| turn.node == node) else { return };
        let is_to_peer = |action: &&Action<'_>| {
            action.node == node
                && matches!(action.act, Act::Send(Endpoint::Node(to), _) if peer == NO_PEER || to == peer)
        };
        let traced = match turns.actions.iter().rfind(is_to_peer) {
            // A message that has waited for a sync belongs to the turn that has written.
            Some(send @ &Action { act: Act::Send(to, _), .. }) if !send.before.leads() => {
                self.add_to(turns.deciding_turn(send.turn, to.program()), send)
            }
            Some(send) => self.add(send),
            None => self.add_turn(last_turn),
        };
        traced.remark(format!("in the end it is {}", describe_state(state)));
        if state.state != State::Up {
            return;
        }

        if let Some((_, oldest_sync)) = turns.pending_syncs.range((node, 0)..=(node, u64::MAX)).next() {
            let since = turns.actions[*oldest_sync].moment.at;
            traced.remark(format!("it waits for a sync that began at {}", seconds(since)));
        } else if state.role == Some(Role::Leader) && state.commit < state.log.last() {
            traced.remark(format!("it waits to commit entry {}", state.commit + 1));
        }
    }

    /// Adds the last halt of a node. If the node halts in the same way after each start, adds the first of these halts.
    fn trace_halt(&mut self, node: NodeId) {
        let turns = self.turns;
        let is_stop =
            |action: &&Action<'_>| action.node == node && matches!(action.act, Act::Halt(..) | Act::Trap | Act::Error);
        let mut halts = turns.actions.iter().rev().filter(is_stop);
        let Some(mut first) = halts.next() else { return };

        // Go back one start at a time, while the node has halted for the same reason.
        let mut repeat_count = 0;
        for earlier in halts {
            let own_boot = turns.last_boot(node, first.turn + 1);
            let previous_boot = own_boot.and_then(|boot| turns.last_boot(node, boot));
            if earlier.act != first.act || previous_boot.is_none_or(|boot| earlier.turn < boot) {
                break;
            }
            first = earlier;
            repeat_count += 1;
        }

        // A majority must go on without this node. So the halt is the violation only if no majority is left, or if the
        // checker's clues are about the node itself.
        let is_named = |node| self.breach.machines().any(|machine| machine == Endpoint::Node(node));
        let up_count = turns.nodes.iter().filter(|(id, other)| is_named(*id) && other.state.is_up()).count();
        let lacks_majority = 2 * up_count <= turns.nodes.iter().count();
        let is_violation = is_named(node) && (!self.breach.clues.is_empty() || lacks_majority);

        let traced = if is_violation { self.add_violation(first) } else { self.add(first) };
        traced.remark(match repeat_count {
            0 => "it stays down".into(),
            1 => "its next start ends in the same way".into(),
            _ => format!("its {repeat_count} later starts end in the same way"),
        });
    }
}

fn describe_state(node: &Node) -> String {
    let Node { state, term, leader, commit, ref log, .. } = *node;
    let (State::Up, Some(role)) = (state, node.role) else { return state.word().into() };
    let role = match role {
        Role::Follower | Role::Learner if leader != 0 => format!("{} of S{leader}", role.word()),
        Role::Follower | Role::Learner => format!("{} without a leader", role.word()),
        _ => role.word().into(),
    };
    format!("{role} in term {term}, with a log up to {}@{} and commit index {commit}", log.last(), log.term(log.last()))
}
