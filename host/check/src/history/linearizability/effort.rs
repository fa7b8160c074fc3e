//! Limits the work for the explanation of a history that is not linearizable.
//!
//! To find a short counterexample, the checker runs many small searches for an order, each over a [`Selection`] of
//! the operations of a [`Part`]. They share one [`Effort`]. It counts steps instead of time, so the result is the same
//! on each machine.

use super::part::{Part, Selection};
use super::search::{SearchResult, Watch};

/// The most steps of all these searches together: some tenths of a second.
const TOTAL_STEPS_MAX: u64 = 4_000_000;

/// The most steps of one search.
const SEARCH_STEPS_MAX: u64 = TOTAL_STEPS_MAX / 8;

/// The memory limit of one search, in bytes.
const MEMORY_MAX: u64 = 64 << 20;

/// A step limit for several searches together.
pub(super) struct Effort {
    /// The searches end when the steps of the part reach this count.
    step_limit: u64,
}

impl Effort {
    pub(super) fn new(part: &Part<'_>) -> Self {
        Self { step_limit: part.cost.steps + TOTAL_STEPS_MAX }
    }

    pub(super) fn is_spent(&self, part: &Part<'_>) -> bool {
        part.cost.steps >= self.step_limit
    }

    /// Whether these operations certainly have no order. It is false if the search reaches a limit.
    pub(super) fn proves_no_order(&self, part: &mut Part<'_>, selection: &Selection) -> bool {
        self.search(part, selection, &mut None) == SearchResult::NoOrder
    }

    /// Searches for an order of these operations, within the remaining steps.
    pub(super) fn search(&self, part: &mut Part<'_>, selection: &Selection, watch: &mut Option<Watch>) -> SearchResult {
        let steps = self.step_limit.saturating_sub(part.cost.steps).min(SEARCH_STEPS_MAX);
        if steps == 0 {
            return SearchResult::OutOfBounds;
        }

        let usual_bounds = part.bounds;
        part.bounds.steps = steps;
        part.bounds.memory = usual_bounds.memory.min(MEMORY_MAX);
        let order = part.search_selection(selection, watch);
        part.bounds = usual_bounds;
        order.err().unwrap_or(SearchResult::OrderFound)
    }
}
