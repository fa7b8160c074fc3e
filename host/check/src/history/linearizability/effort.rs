//! Limits the small searches that look for the reason of an impossible answer.

use super::part::{Part, Selection};
use super::search::{Found, Misfits};

/// The total steps of the searches for a reason: some tenths of a second.
const EFFORT: u64 = 4_000_000;

/// The most steps of one of these searches.
const SEARCH_MAX: u64 = EFFORT / 8;

/// The memory limit of one of these searches, in bytes.
const MEMORY_MAX: u64 = 64 << 20;

/// A step limit for several searches together.
pub(super) struct Effort {
    most: u64,
}

impl Effort {
    pub(super) fn new(part: &Part<'_>) -> Self {
        Self { most: part.used.steps + EFFORT }
    }

    pub(super) fn is_spent(&self, part: &Part<'_>) -> bool {
        part.used.steps >= self.most
    }

    /// Whether there is certainly no order of these operations.
    pub(super) fn contradicts(&self, part: &mut Part<'_>, selection: &Selection) -> bool {
        self.order(part, selection, &mut None) == Found::Nothing
    }

    pub(super) fn order(&self, part: &mut Part<'_>, selection: &Selection, watch: &mut Option<Misfits>) -> Found {
        let steps = self.most.saturating_sub(part.used.steps).min(SEARCH_MAX);
        if steps == 0 {
            return Found::OutOfBounds;
        }
        let all = part.bounds;
        part.bounds.steps = steps;
        part.bounds.memory = all.memory.min(MEMORY_MAX);
        let found = part.order_of(selection, watch).err();
        part.bounds = all;
        found.unwrap_or(Found::Order)
    }
}
