//! Follows the clue that a node makes no progress: its last message, its state in the end, and what it waits for.

use super::clue_tracer::ClueTracer;
use super::turns::{Act, Action};
use crate::timeline::seconds;
use raftbox_abi::note::{Body, Role};
use raftbox_check::duties::MissedDuty;
use raftbox_event::{Endpoint, NodeId};
use raftbox_observe::nodes::{Node, State};

impl<'t> ClueTracer<'t> {
    /// Adds the turn that has called for a missing step, with the role that the node takes or the message that it sends.
    pub(super) fn trace_duty(&mut self, missed: &MissedDuty) {
        let turns = self.turns;
        let Some(turn) = turns.all.iter().rposition(|turn| turn.node == missed.node && turn.began <= missed.moment)
        else {
            return;
        };
        self.add_turn(turn).remark("the missing step should follow".into());

        let is_telling = |action: &&Action<'_>| match action.act {
            Act::Send(to, _) => to == Endpoint::Node(missed.peer),
            _ => matches!(action.note(), Some(Body::Role { .. } | Body::Commit { .. })),
        };
        if let Some(action) = turns.actions.iter().filter(|action| action.turn == turn).rfind(is_telling) {
            self.add_to(turn, action);
        }
    }

    /// Adds the last message of a node to `peer`, or to any node if that is 0. Without one, adds its last turn.
    pub(super) fn trace_progress(&mut self, node: NodeId, peer: NodeId) {
        let turns = self.turns;
        let Some(state) = turns.nodes.get(node) else { return };
        if matches!(state.state, State::Halted | State::Trapped) {
            return self.first_halt(node);
        }
        let Some(last) = turns.all.iter().rposition(|turn| turn.node == node) else { return };
        let is_to_peer = |action: &&Action<'_>| {
            action.node == node && matches!(action.act, Act::Send(Endpoint::Node(to), _) if peer == 0 || to == peer)
        };
        let sync =
            turns.syncing.range((node, 0)..=(node, u64::MAX)).next().map(|(_, sync)| turns.actions[*sync].moment.at);
        let step = match turns.actions.iter().rfind(is_to_peer) {
            // A message that has waited for a sync belongs to the turn that has written.
            Some(send @ &Action { act: Act::Send(to, _), .. }) if !send.before.leads() => {
                self.add_to(turns.deciding_turn(send.turn, to.program()), send)
            }
            Some(send) => self.add(send),
            None => self.add_turn(last),
        };
        step.remark(format!("in the end it is {}", last_state(state)));
        if state.state != State::Up {
            return;
        }
        if let Some(since) = sync {
            step.remark(format!("it waits for a sync that began at {}", seconds(since)));
        } else if state.role == Some(Role::Leader) && state.commit < state.log.last() {
            step.remark(format!("it waits to commit entry {}", state.commit + 1));
        }
    }

    /// Adds the last halt of a node. If the node halts in the same way after each start, adds the first of these halts.
    fn first_halt(&mut self, node: NodeId) {
        let turns = self.turns;
        let is_stop =
            |action: &&Action<'_>| action.node == node && matches!(action.act, Act::Halt(..) | Act::Trap | Act::Error);
        let mut halts = turns.actions.iter().rev().filter(is_stop);
        let Some(mut first) = halts.next() else { return };
        let mut later = 0;
        for earlier in halts {
            let life_before = turns.last_boot(node, first.turn + 1).and_then(|boot| turns.last_boot(node, boot));
            if earlier.act != first.act || life_before.is_none_or(|boot| earlier.turn < boot) {
                break;
            }
            (first, later) = (earlier, later + 1);
        }
        // A healed majority must go on without this node, unless the violation is about the node itself.
        let is_named = |node| self.breach.machines().any(|machine| machine == Endpoint::Node(node));
        let up = turns.nodes.iter().filter(|(id, other)| is_named(*id) && other.state.is_up()).count();
        let is_needed = is_named(node) && (!self.breach.clues.is_empty() || 2 * up <= turns.nodes.iter().count());
        let step = if is_needed { self.add_violation(first) } else { self.add(first) };
        step.remark(match later {
            0 => "it stays down".into(),
            1 => "its next start ends in the same way".into(),
            _ => format!("its {later} later starts end in the same way"),
        });
    }
}

fn last_state(node: &Node) -> String {
    let Node { state, term, leader, commit, ref log, .. } = *node;
    let (State::Up, Some(role)) = (state, node.role) else { return state.word().into() };
    let role = match role {
        Role::Follower | Role::Learner if leader != 0 => format!("{} of S{leader}", role.word()),
        Role::Follower | Role::Learner => format!("{} without a leader", role.word()),
        _ => role.word().into(),
    };
    format!("{role} in term {term}, with a log up to {}@{} and commit index {commit}", log.last(), log.term(log.last()))
}
