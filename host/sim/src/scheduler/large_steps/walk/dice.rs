//! The random numbers of a *walk*: a sequence of random steps, such as elections, writes and reboots.
//!
//! Each step has its own generator, from the seed of the run and a key, such as the number of the step. So more draws
//! in one step shift no number of another.

use raftbox_event::NodeId;
use raftbox_event::draw::{Concern, Draw};
use raftbox_observe::members::NodeSet;

/// Keeps these generators apart from those of random faults, which have the number of their kind in its place.
const WALK_STREAM: u64 = u64::MAX - 1;

/// The random choices of one step.
pub(super) struct Dice(Draw);

impl Dice {
    pub(super) fn new(seed: u64, key: u64) -> Self {
        Self(Draw::new(seed, Concern::Fault, [WALK_STREAM, key, 0]))
    }

    /// Returns `true` in `times` out of `cases`.
    pub(super) fn chance(&mut self, times: u64, cases: u64) -> bool {
        self.0.below(cases) < times
    }

    pub(super) fn below(&mut self, bound: usize) -> usize {
        usize::try_from(self.0.below(bound as u64)).expect("it is below a length")
    }

    pub(super) fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())]
    }

    /// Picks one of the nodes. It uses up a random number even if there is none.
    pub(super) fn node(&mut self, nodes: NodeSet) -> Option<NodeId> {
        nodes.iter().nth(self.below(nodes.len() as usize))
    }

    /// Picks a node, in three of four cases a favoured one.
    pub(super) fn node_favouring(&mut self, nodes: NodeSet, favoured: NodeSet) -> Option<NodeId> {
        let is_favoured = self.chance(3, 4) && !(nodes & favoured).is_empty();
        self.node(if is_favoured { nodes & favoured } else { nodes })
    }
}
