//! Operations that are searched together: those of one key, or all.

use super::Initial;
use super::machine::{Op, prepare, relate};
use super::order::{Order, SearchState};
use super::search::{Bounds, Found, Misfits, Used, search};
use super::values::Values;
use crate::history::History;

/// Operations that are searched together.
pub(super) struct Part<'a> {
    pub(super) ops: Vec<Op>,
    /// The place of each operation in the history.
    pub(super) history_places: Vec<usize>,
    keys: usize,
    /// The situation before all operations.
    pub(super) first: SearchState,
    pub(super) values: Values,
    pub(super) bounds: Bounds<'a>,
    pub(super) used: Used,
}

/// Some operations of a [`Part`], and the situation before them.
#[derive(Clone)]
pub(super) struct Selection {
    pub(super) first: SearchState,
    /// The operations in the order of their requests, each with whether it may have no effect.
    pub(super) ops: Vec<(usize, bool)>,
    /// Whether an operation that may have no effect has its answer if it has an effect.
    pub(super) keeps_answers: bool,
}

/// An order of a [`Selection`].
pub(super) struct Ordered {
    order: Order,
    /// The operations as the search saw them, with their numbers in the part.
    ops: Vec<Op>,
    numbers: Vec<usize>,
}

impl Ordered {
    /// Like [`Order::cut`], but the operations have their numbers in the part.
    pub(super) fn cut(&self, until: u64, last: u64) -> (Vec<usize>, SearchState) {
        let (placed, state) = self.order.cut(&self.ops, until, last);
        (placed.into_iter().map(|place| self.numbers[place]).collect(), state)
    }
}

impl<'a> Part<'a> {
    /// Prepares operations of one key, or of all.
    pub(super) fn new(
        history: &History,
        initial: &Initial,
        places: &[usize],
        is_one_key: bool,
        bounds: Bounds<'a>,
    ) -> Self {
        let mut values = Values::new(history.empty_is_absent);
        let (ops, history_places, keys) = prepare(history, places, is_one_key, &mut values);
        let first = values.initial(initial).into();
        Self { ops, history_places, keys, first, values, bounds, used: Used::default() }
    }

    fn search(&mut self, ops: &[Op], first: SearchState, watch: &mut Option<Misfits>) -> (Found, Order) {
        let (found, used, order) = search(ops, self.keys, first, &mut self.values, self.bounds, watch);
        self.used.configurations += used.configurations;
        self.used.steps += used.steps;
        self.used.bytes = self.used.bytes.max(used.bytes);
        (found, order)
    }

    /// Searches for an order of all operations at once.
    pub(super) fn is_linearizable(&mut self) -> Found {
        let mut ops = std::mem::take(&mut self.ops);
        relate(&mut ops, &self.values, self.keys, None);
        let (found, _) = self.search(&ops, self.first, &mut None);
        self.ops = ops;
        found
    }

    /// The number of operations that were requested before this time.
    pub(super) fn requested_before(&self, time: u64) -> usize {
        self.ops.partition_point(|op| op.invoked_at < time)
    }

    /// Searches for an order of some operations.
    pub(super) fn order_of(&mut self, selection: &Selection, watch: &mut Option<Misfits>) -> Result<Ordered, Found> {
        let (mut ops, mut numbers): (Vec<Op>, Vec<usize>) = (Vec::new(), Vec::new());
        for (number, open) in &selection.ops {
            let mut op = self.ops[*number];
            if *open {
                op = if selection.keeps_answers { Op { open: true, ..op } } else { op.without_answer() };
            }
            if let Some(watch) = watch.as_mut().filter(|watch| watch.of == *number) {
                watch.op = ops.len();
            }
            if !open || !op.observes() {
                ops.push(op);
                numbers.push(*number);
            }
        }
        relate(&mut ops, &self.values, self.keys, watch.as_ref().map(|watch| watch.op));
        match self.search(&ops, selection.first, watch) {
            (Found::Order, order) => Ok(Ordered { order, ops, numbers }),
            (found, _) => Err(found),
        }
    }
}
