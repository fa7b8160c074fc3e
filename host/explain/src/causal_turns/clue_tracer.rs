//! Collects the turns that explain a violation by Raft modules.
//!
//! A *turn* is one run of a node after one input, such as a message. An [`Action`] is one of its effects, such as a
//! send, or a *note* in which the node reports a step of Raft. A checker leaves *clues* with a violation, such as
//! "entry 7 of S2". For each kind of clue, a method `trace_…` in a file next to this one finds the actions behind it,
//! and adds them to the [`ClueTracer`]. Each collected turn later becomes one line of the explanation.

use super::turns::{Act, Action, Input, NO_PEER, Turns};
use raftbox_abi::note::Body;
use raftbox_check::Breach;
use raftbox_event::EventNumber;
use std::collections::BTreeMap;

/// A turn that a clue has led to.
#[derive(Debug, Default)]
pub(super) struct TracedTurn<'t> {
    /// The index of the turn in [`Turns::all`].
    pub(super) turn: usize,
    /// The actions to show, by their events. Some can come from a later turn, because they have waited for a sync.
    pub(super) actions: BTreeMap<EventNumber, &'t Action<'t>>,
    /// Further clauses for its line, such as "it does not lead".
    pub(super) remarks: Vec<String>,
}

impl TracedTurn<'_> {
    pub(super) fn remark(&mut self, remark: String) {
        if !self.remarks.contains(&remark) {
            self.remarks.push(remark);
        }
    }
}

/// The turns that the clues have led to so far.
pub(super) struct ClueTracer<'t> {
    pub(super) turns: &'t Turns<'t>,
    pub(super) breach: &'t Breach,
    /// In the order of the clues, which have the most important one first.
    pub(super) traced_turns: Vec<TracedTurn<'t>>,
    /// The turn that shows the violation.
    pub(super) violating_turn: Option<usize>,
}

impl<'t> ClueTracer<'t> {
    pub(super) fn new(turns: &'t Turns<'t>, breach: &'t Breach) -> Self {
        Self { turns, breach, traced_turns: Vec::new(), violating_turn: None }
    }

    /// Adds a turn, unless an earlier clue has led to it.
    pub(super) fn add_turn(&mut self, turn: usize) -> &mut TracedTurn<'t> {
        match self.traced_turns.iter().position(|traced| traced.turn == turn) {
            Some(index) => &mut self.traced_turns[index],
            None => self.traced_turns.push_mut(TracedTurn { turn, ..TracedTurn::default() }),
        }
    }

    /// Adds the action that shows the violation.
    pub(super) fn add_violation(&mut self, action: &'t Action<'t>) -> &mut TracedTurn<'t> {
        let turn = self.add(action).turn;
        self.violating_turn.get_or_insert(turn);

        // If a node starts with a wrong state, its last rewrite of a file can be the cause. Skip the node's first
        // write, which replaces nothing.
        let is_rewrite = |other: &&Action<'_>| {
            other.node == action.node && other.turn < turn && matches!(other.act, Act::Rewrite(_))
        };
        if matches!(self.turns.all[turn].input, Input::Boot)
            && let Some(rewrite) = self.turns.actions.iter().filter(is_rewrite).skip(1).last()
        {
            self.add(rewrite);
        }
        self.add_turn(turn)
    }

    /// Adds an action to the turn that has decided it.
    ///
    /// That is an earlier turn for votes and snapshots, because a node notes these only after their sync.
    pub(super) fn add(&mut self, action: &'t Action<'t>) -> &mut TracedTurn<'t> {
        let turn = match action.note() {
            Some(Body::HardState { vote, .. }) => self.turns.deciding_turn(action.turn, *vote),
            Some(Body::Snapshot { .. }) => self.turns.deciding_turn(action.turn, NO_PEER),
            _ => action.turn,
        };
        self.add_to(turn, action)
    }

    /// Adds an action to the line of a certain turn.
    pub(super) fn add_to(&mut self, turn: usize, action: &'t Action<'t>) -> &mut TracedTurn<'t> {
        let traced = self.add_turn(turn);
        traced.actions.insert(action.moment.number(), action);
        traced
    }
}
