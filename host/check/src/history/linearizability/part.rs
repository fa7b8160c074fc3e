//! A [`Part`] of a history: the operations that are checked together. These are usually those of one key.
//!
//! The checker rarely searches for a sequential order of a whole part. `pieces` and `reason` each search many small
//! [`Selection`]s of it. The part holds what these searches share: the interned values, the limits, and the total cost.

use super::Initial;
use super::op::{Keys, Op, PreparedOps, link_related_ops, prepare};
use super::order::{Order, SearchState};
use super::search::{Bounds, Cost, SearchResult, Watch, search};
use super::values::Values;
use crate::history::History;

/// The operations of one key, or of all keys.
pub(super) struct Part<'a> {
    /// In the order of their invocations.
    pub(super) ops: Vec<Op>,
    /// The index of each operation in the history.
    pub(super) history_indexes: Vec<usize>,
    key_count: usize,
    /// The state before all operations.
    pub(super) start: SearchState,
    pub(super) values: Values,
    pub(super) bounds: Bounds<'a>,
    pub(super) cost: Cost,
}

/// Some operations of a [`Part`], and the state before them.
#[derive(Clone)]
pub(super) struct Selection {
    pub(super) start: SearchState,
    /// In the order of their invocations.
    pub(super) ops: Vec<SelectedOp>,
    /// Whether an optional operation must fit its answer if the order has it.
    pub(super) keeps_answers: bool,
}

#[derive(Clone, Copy)]
pub(super) struct SelectedOp {
    /// Its index in [`Part::ops`].
    pub(super) index: usize,
    /// Whether the order may leave it out.
    pub(super) is_optional: bool,
}

/// An order of a [`Selection`].
pub(super) struct SelectionOrder {
    order: Order,
    /// The operations as the search saw them.
    ops: Vec<Op>,
    /// The index of each of them in the part.
    part_indexes: Vec<usize>,
}

impl SelectionOrder {
    /// Like [`Order::cut`], but it returns the indexes of the operations in the part.
    pub(super) fn cut(&self, until: u64, horizon: u64) -> (Vec<usize>, SearchState) {
        let (placed, state) = self.order.cut(&self.ops, until, horizon);
        (placed.into_iter().map(|index| self.part_indexes[index]).collect(), state)
    }
}

impl<'a> Part<'a> {
    /// Prepares the operations at these indexes of a history.
    pub(super) fn new(history: &History, initial: &Initial, indexes: &[usize], keys: Keys, bounds: Bounds<'a>) -> Self {
        let mut values = Values::new(history.empty_is_absent);
        let PreparedOps { ops, history_indexes, key_count } = prepare(history, indexes, keys, &mut values);
        let start = SearchState::from(values.intern_initial(initial));
        Self { ops, history_indexes, key_count, start, values, bounds, cost: Cost::default() }
    }

    /// Counts the operations that were invoked before this time.
    pub(super) fn count_invoked_before(&self, time: u64) -> usize {
        self.ops.partition_point(|op| op.invoked_at < time)
    }

    /// Searches for an order of all operations at once.
    pub(super) fn search_all(&mut self) -> SearchResult {
        let mut ops = std::mem::take(&mut self.ops);
        link_related_ops(&mut ops, &self.values, self.key_count, None);
        let (result, _) = self.search_and_add_cost(&ops, self.start, &mut None);
        self.ops = ops;
        result
    }

    /// Searches for an order of some operations.
    pub(super) fn search_selection(
        &mut self,
        selection: &Selection,
        watch: &mut Option<Watch>,
    ) -> Result<SelectionOrder, SearchResult> {
        let mut ops: Vec<Op> = Vec::new();
        let mut part_indexes = Vec::new();
        for &SelectedOp { index, is_optional } in &selection.ops {
            let mut op = self.ops[index];
            if is_optional {
                op = if selection.keeps_answers { Op { is_optional, ..op } } else { op.without_answer() };
            }
            if let Some(watch) = watch
                && watch.part_index == index
            {
                watch.search_index = ops.len();
            }
            // An optional read neither changes the key nor constrains the order.
            if is_optional && op.is_read_only() {
                continue;
            }
            ops.push(op);
            part_indexes.push(index);
        }

        let suspect = watch.as_ref().map(|watch| watch.search_index);
        link_related_ops(&mut ops, &self.values, self.key_count, suspect);
        match self.search_and_add_cost(&ops, selection.start, watch) {
            (SearchResult::OrderFound, order) => Ok(SelectionOrder { order, ops, part_indexes }),
            (failure, _) => Err(failure),
        }
    }

    fn search_and_add_cost(
        &mut self,
        ops: &[Op],
        start: SearchState,
        watch: &mut Option<Watch>,
    ) -> (SearchResult, Order) {
        let (result, cost, order) = search(ops, self.key_count, start, &mut self.values, self.bounds, watch);
        self.cost.configurations += cost.configurations;
        self.cost.steps += cost.steps;
        self.cost.bytes = self.cost.bytes.max(cost.bytes);
        (result, order)
    }
}
