//! The order that a search found. A later search can continue at any point of it.

use super::machine::Op;
use super::values::ValueId;

/// The state of a search, apart from the set of operations that it has placed in the order.
#[derive(Clone, Copy)]
pub(super) struct Now {
    /// The state of the keys.
    pub(super) state: u32,
    /// The value before `state` became `LOST` (see `search.rs`), or else the same as `state`.
    pub(super) held: u32,
    /// Whether the last operation changed the key, and no operation has read it since.
    pub(super) unseen: bool,
    /// The latest request time of the placed operations.
    pub(super) latest: u64,
    /// The last overwriting operation may have overwritten operations that were requested before this.
    pub(super) limit: u64,
}

impl From<ValueId> for Now {
    /// The situation before all operations.
    fn from(first: ValueId) -> Self {
        Self { state: first, held: first, unseen: false, latest: 0, limit: 0 }
    }
}

/// One step of an order.
pub(super) struct Frame {
    /// The operation; `None` if the value of the key was lost.
    pub(super) op: Option<usize>,
    /// The situation before it.
    pub(super) situation: Now,
    /// Whether no alternative need be tried.
    pub(super) forced: bool,
    /// The length of `Order::expired` before this step.
    pub(super) expired: usize,
}

/// An order of operations, named by their places in the search.
pub(super) struct Order {
    pub(super) frames: Vec<Frame>,
    /// The operations that returned without a place of their own.
    pub(super) expired: Vec<usize>,
    /// The situation after the last operation.
    pub(super) end: Now,
}

impl Order {
    /// Returns the earliest point at which every operation has its place that was answered up to `until` and needs one:
    /// the operations before it, and the situation. The search knew only requests before `last`.
    pub(super) fn cut(&self, ops: &[Op], until: u64, last: u64) -> (Vec<usize>, Now) {
        let is_needed = |number: usize| !ops[number].open && !ops[number].is_blind() && ops[number].answered <= until;
        let mut end =
            self.frames.iter().rposition(|frame| frame.op.is_some_and(is_needed)).map_or(0, |place| place + 1);
        // After a write comes the operation for which it was placed.
        while self.frames.get(end).is_some_and(|frame| frame.situation.unseen) {
            end += 1;
        }
        let next = self.frames.get(end);
        let (now, expired) = next.map_or((self.end, self.expired.len()), |frame| (frame.situation, frame.expired));
        let placed = self.frames[..end].iter().filter_map(|frame| frame.op);
        let placed = placed.chain(self.expired[..expired].iter().copied()).collect();
        (placed, Now { state: now.held, limit: now.limit.min(last), ..now })
    }
}
