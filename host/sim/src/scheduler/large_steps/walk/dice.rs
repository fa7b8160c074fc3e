//! The random numbers of a walk.

use raftbox_event::NodeId;
use raftbox_event::draw::{Concern, Draw};
use raftbox_observe::members::NodeSet;

/// The random choices of one step.
pub(super) struct Dice(Draw);

impl Dice {
    pub(super) fn new(seed: u64, number: u64) -> Self {
        Self(Draw::new(seed, Concern::Fault, [u64::MAX - 1, number, 0]))
    }

    pub(super) fn chance(&mut self, times: u64, of: u64) -> bool {
        self.0.below(of) < times
    }

    pub(super) fn below(&mut self, bound: usize) -> usize {
        usize::try_from(self.0.below(bound as u64)).expect("it is below a length")
    }

    pub(super) fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())]
    }

    pub(super) fn node(&mut self, nodes: NodeSet) -> Option<NodeId> {
        nodes.iter().nth(self.below(nodes.len() as usize))
    }

    /// Picks a node, in three of four cases a favoured one.
    pub(super) fn favouring(&mut self, nodes: NodeSet, favoured: NodeSet) -> Option<NodeId> {
        let is_favoured = self.chance(3, 4) && !(nodes & favoured).is_empty();
        self.node(if is_favoured { nodes & favoured } else { nodes })
    }
}
