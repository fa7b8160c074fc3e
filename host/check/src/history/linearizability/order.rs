//! The order that a search found. A later search can continue at any point of it.
//!
//! `search` looks for a sequential order of concurrent operations. It *places* one operation after the other, and keeps
//! a [`Frame`] for each step, so that it can go back. `pieces` checks a long history in overlapping pieces. It keeps
//! only the start of each order ([`Order::cut`]), because later answers can contradict its end.
//!
//! Two kinds of operations need no frame, unless another operation reads their effect:
//!
//! - An *optional* operation may have no effect, for example because it has no answer.
//! - A *blind* write has an answer that fits every value, as a put has. It can hide right before a write that
//!   overwrites it.
//!
//! Such an operation *expires* when the search passes its return without having placed it. Before an overwriting write,
//! the search forgets the value of the key: that value is *lost*.

use super::op::Op;
use super::values::ValueId;

/// The state of a search, apart from the set of operations that it has placed.
#[derive(Clone, Copy)]
pub(super) struct SearchState {
    /// The number of the key's value, or `LOST` (see `search.rs`). With several keys, it stands for all their values.
    pub(super) store: u32,
    /// The same as `store`, but it keeps its value when that becomes `LOST`.
    pub(super) store_before_loss: u32,
    /// Whether the last operation is an optional or blind write, which was placed only so that another one reads it.
    pub(super) has_unread_write: bool,
    /// The latest request time of the placed operations. An operation that has returned before it cannot come next.
    pub(super) latest_invocation: u64,
    /// A blind write that was requested before this time can hide before the last overwriting write.
    pub(super) overwrite_limit: u64,
}

impl From<ValueId> for SearchState {
    /// The state before all operations.
    fn from(initial: ValueId) -> Self {
        Self {
            store: initial,
            store_before_loss: initial,
            has_unread_write: false,
            latest_invocation: 0,
            overwrite_limit: 0,
        }
    }
}

/// One step of an order.
pub(super) struct Frame {
    /// The operation that the step places. It is `None` if the step loses the value of the key.
    pub(super) op: Option<usize>,
    pub(super) state_before: SearchState,
    /// Whether no alternative need be tried.
    pub(super) forced: bool,
    /// The length of [`Order::expired`] before this step.
    pub(super) expired_before: usize,
}

/// An order of operations. It names them by their indexes in the input of the search.
pub(super) struct Order {
    pub(super) frames: Vec<Frame>,
    /// The expired operations, in the order in which they expired.
    pub(super) expired: Vec<usize>,
    /// The state after the last frame.
    pub(super) final_state: SearchState,
}

impl Order {
    /// Finds the shortest start of the order that explains the answers up to the time `until`. Returns the operations
    /// that are placed or expired in it, and the state after it. The search knew only requests before `horizon`.
    ///
    /// ```text
    /// operation    request  return       frame  step
    /// A put 1         1        3           0    lose the value
    /// B put 2         2        4           1    place B
    /// C get -> 2      5        7           2    place C; A expires, and 2 is lost as no reader remains
    /// D put 3         6        8           3    place D
    /// E get -> 3      9       10           4    place E
    /// ```
    ///
    /// With `until` = 8, only C needs its frame, because the puts are blind. So the cut follows frame 2. It returns B,
    /// C and A, and the value 2 from before the loss. The next search gets D and E again.
    pub(super) fn cut(&self, ops: &[Op], until: u64, horizon: u64) -> (Vec<usize>, SearchState) {
        let needs_frame = |op: &Op| !op.is_optional && !op.is_blind() && op.returned_at <= until;
        let last_needed = self.frames.iter().rposition(|frame| frame.op.is_some_and(|index| needs_frame(&ops[index])));
        let mut frame_count = last_needed.map_or(0, |index| index + 1);

        // Never cut between a write and the operation for which it was placed.
        while self.frames.get(frame_count).is_some_and(|frame| frame.state_before.has_unread_write) {
            frame_count += 1;
        }

        // The first dropped frame remembers how things stood at the cut.
        let first_dropped = self.frames.get(frame_count);
        let expired_count = first_dropped.map_or(self.expired.len(), |frame| frame.expired_before);
        let mut state = first_dropped.map_or(self.final_state, |frame| frame.state_before);

        // The next search has more operations. They may read the lost value, and no write here has overwritten them.
        state.store = state.store_before_loss;
        state.overwrite_limit = state.overwrite_limit.min(horizon);

        let placed = self.frames[..frame_count].iter().filter_map(|frame| frame.op);
        let expired = self.expired[..expired_count].iter().copied();
        (placed.chain(expired).collect(), state)
    }
}
