//! Checks the history of one key in pieces, so that the cost grows only linearly with its length.
//!
//! The search for a sequential order *places* one operation after the other. A [`Checkpoint`] is the end of an order
//! that explains all answers so far. The search of the next piece continues there.
//!
//! ```text
//! answers     0           192    256         384    448
//! piece 1     |------------|------|                      its last quarter is searched again
//! piece 2                  |------------------|------|
//!                          checkpoint         checkpoint
//! ```
//!
//! A checkpoint can be wrong: of two concurrent writes, only a later read shows which came last. So if a piece has no
//! order, the search goes back to earlier checkpoints.
//!
//! To prove that an answer is impossible, it need not go back to the beginning. It suffices that a short window of
//! operations before the answer has no order, whichever value the key had before them. All earlier answers have an
//! order, so the impossible one is the first.

use super::effort::Effort;
use super::op::Op;
use super::order::SearchState;
use super::part::{Part, SelectedOp, Selection, SelectionOrder};
use super::search::{BYTES_PER_STEP, SearchResult};
use super::unanswered::{Candidates, Unanswered};
use super::values::UnknownValue;
use raftbox_event::sorted::SharedSort as _;

/// The usual number of answers in a piece.
const PIECE_SIZE: usize = 256;

/// The step limit of a search that begins at a later checkpoint, for each operation in its piece.
const STEPS_PER_OP: u64 = 1_000;

/// The most searches of [`Pieces::has_order_through`].
const ATTEMPTS_MAX: usize = 3;

/// The number of answers in the first window. Each next window has four times as many.
const FIRST_WINDOW_SIZE: usize = 4;

/// The end of an order. It names operations by their indexes in [`Part::ops`].
struct Checkpoint {
    state: SearchState,
    /// The number of answers that the order explains.
    answer_count: usize,
    /// The first operation that the search has not seen.
    next_op: usize,
    /// The operations before that one that have an answer, but are not placed yet.
    pending_ops: Vec<usize>,
    /// The operations without an answer that were placed since the previous checkpoint.
    placed_unanswered: Vec<usize>,
}

/// The result for a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Linearizable,
    /// The time of the first impossible answer.
    Impossible(u64),
    /// The search reached its limits.
    Undecided,
}

/// The purpose of the search of a piece.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    /// Its order becomes a checkpoint. So each placed operation must fit its answer, even if that comes after the
    /// piece.
    Advance,
    /// It shows whether the answers of the piece are possible, without regard to later ones.
    Decide,
    /// Like `Decide`, but always with a step limit.
    Probe,
}

/// The check of one key.
pub(super) struct Pieces {
    /// The number of answers in a piece.
    piece_size: usize,
    /// The times of all answers, in order.
    pub(super) answer_times: Vec<u64>,
    /// The times of the answers that depend on the value. A checkpoint moves only past those.
    observing_times: Vec<u64>,
    /// For each operation, the time of the latest answer to it or to an earlier operation.
    latest_returns: Vec<u64>,
    checkpoints: Vec<Checkpoint>,
    unanswered: Unanswered,
}

impl Pieces {
    /// Prepares the check of the answers up to the time `until`.
    pub(super) fn new(part: &Part<'_>, until: u64) -> Self {
        Self::with_piece_size(part, until, PIECE_SIZE)
    }

    pub(super) fn with_piece_size(part: &Part<'_>, until: u64, piece_size: usize) -> Self {
        let mut answer_times = Vec::new();
        let mut observing_times = Vec::new();
        for op in part.ops.iter().filter(|op| !op.is_optional && op.returned_at <= until) {
            answer_times.push(op.returned_at);
            if !op.is_blind() {
                observing_times.push(op.returned_at);
            }
        }
        answer_times.shared_sort();
        observing_times.shared_sort();

        let mut latest_returns = Vec::with_capacity(part.ops.len());
        let mut latest = 0;
        for op in &part.ops {
            if !op.is_optional {
                latest = op.returned_at.max(latest);
            }
            latest_returns.push(latest);
        }

        let checkpoints = vec![Checkpoint {
            state: part.start,
            answer_count: 0,
            next_op: 0,
            pending_ops: Vec::new(),
            placed_unanswered: Vec::new(),
        }];
        let unanswered = Unanswered::new(&part.ops);
        Self { piece_size, answer_times, observing_times, latest_returns, checkpoints, unanswered }
    }

    /// Checks all pieces.
    pub(super) fn run(&mut self, part: &mut Part<'_>) -> Outcome {
        while self.last_checkpoint().answer_count < self.answer_times.len() {
            if (part.bounds.should_stop)() {
                return Outcome::Undecided;
            }
            let goal = self.next_goal();
            if !self.try_advance(part, goal)
                && let Some(outcome) = self.resolve_dead_end(part, goal)
            {
                return outcome;
            }
        }
        Outcome::Linearizable
    }

    fn last_checkpoint(&self) -> &Checkpoint {
        self.checkpoints.last().expect("the first one stays")
    }

    /// The time of the last answer that certainly has an order, or 0 if there is none.
    pub(super) fn explained_until(&self) -> u64 {
        match self.last_checkpoint().answer_count {
            0 => 0,
            count => self.answer_times[count - 1],
        }
    }

    /// Returns the number of answers up to the end of the next piece.
    fn next_goal(&self) -> usize {
        // Writes that nobody reads are not placed, so each later piece would search them again. Therefore a piece
        // reaches beyond the next answer that depends on the value.
        let passed_count = self.observing_times.partition_point(|time| *time <= self.explained_until());
        let through_next_observer = match self.observing_times.get(passed_count) {
            Some(next) => self.answer_times.partition_point(|time| time <= next),
            None => self.answer_times.len(),
        };

        let usual_goal = self.last_checkpoint().answer_count + self.piece_size;
        usual_goal.max(through_next_observer + self.piece_size / 4).min(self.answer_times.len())
    }

    /// Adds a checkpoint if an order continues from the last one to `goal` answers. Returns whether it does.
    fn try_advance(&mut self, part: &mut Part<'_>, goal: usize) -> bool {
        let Ok(order) = self.search_piece(part, goal, Purpose::Advance) else { return false };
        self.add_checkpoint(part, &order, goal);
        true
    }

    /// Adds a checkpoint in an order that explains `goal` answers.
    fn add_checkpoint(&mut self, part: &Part<'_>, order: &SelectionOrder, goal: usize) {
        let previous = self.last_checkpoint();

        // The last quarter of a piece shows which order was right, and is searched again in the next one.
        let is_last_piece = goal == self.answer_times.len();
        let overlap = if is_last_piece { 0 } else { (goal - previous.answer_count).min(self.piece_size) / 4 };
        let answer_count = goal - overlap;
        let end_time = self.answer_times[goal - 1];
        let (mut placed, state) = order.cut(self.answer_times[answer_count - 1], end_time);
        placed.shared_sort();

        let next_op = part.count_invoked_before(end_time).max(previous.next_op);
        let searched_ops = previous.pending_ops.iter().copied().chain(previous.next_op..next_op);
        let is_pending = |index: &usize| !part.ops[*index].is_optional && placed.binary_search(index).is_err();
        let pending_ops = searched_ops.filter(is_pending).collect();

        let placed_unanswered: Vec<usize> = placed.into_iter().filter(|index| part.ops[*index].is_optional).collect();
        self.unanswered.mark_placed(&placed_unanswered);
        self.checkpoints.push(Checkpoint { state, answer_count, next_op, pending_ops, placed_unanswered });
    }

    /// Removes up to `count` checkpoints, but not the first.
    fn drop_checkpoints(&mut self, count: usize) {
        for _ in 0..count.min(self.checkpoints.len() - 1) {
            let dropped = self.checkpoints.pop().expect("there are more");
            self.unanswered.unmark_placed(&dropped.placed_unanswered);
        }
    }

    /// Finds out why no order continues to `goal` answers: a checkpoint was wrong, or an answer is impossible. Returns
    /// `None` if it has added a better checkpoint, at which the check can continue.
    fn resolve_dead_end(&mut self, part: &mut Part<'_>, mut goal: usize) -> Option<Outcome> {
        let mut explained_count = self.last_checkpoint().answer_count;
        for attempt in 0.. {
            // Go back by 1, 2, 4 and more checkpoints.
            if attempt > 0 {
                self.drop_checkpoints(1 << (attempt - 1));
                if self.try_advance(part, goal) {
                    return None;
                }
            }
            if (part.bounds.should_stop)() {
                return Some(Outcome::Undecided);
            }

            // Most often the last checkpoint was wrong, and the one before is right.
            let is_at_start = self.checkpoints.len() == 1;
            if attempt == 0 && !is_at_start {
                continue;
            }

            // The answers up to the goal can have an order, if the impossible one comes later but its operation began
            // before. Then move the goal.
            let failure = loop {
                if let Err(failure) = self.search_piece(part, goal, Purpose::Decide) {
                    break failure;
                }
                if goal == self.answer_times.len() {
                    return Some(Outcome::Linearizable);
                }
                explained_count = goal;
                goal = self.answer_times.len().min(goal + self.piece_size);
                if self.try_advance(part, goal) {
                    return None;
                }
            };

            // Only a complete search from the start is a proof by itself. Any other failure needs a window as its
            // proof.
            let is_proven = is_at_start && failure == SearchResult::NoOrder;
            explained_count = self.count_explained_answers(part, explained_count, goal, is_proven);
            let effort = Effort::new(part);
            if is_proven || self.find_window_without_order(part, &effort, explained_count).is_some() {
                return Some(Outcome::Impossible(self.answer_times[explained_count]));
            }
            if is_at_start {
                return Some(Outcome::Undecided);
            }
        }
        None
    }

    /// Bisects for the largest number of answers that an order from the last checkpoint explains. `good` answers have
    /// an order, and `bad` have none. If the latter `is_proven`, a search that reaches its limit counts as good, so
    /// that `bad` stays proven.
    fn count_explained_answers(&self, part: &mut Part<'_>, mut good: usize, mut bad: usize, is_proven: bool) -> usize {
        while good + 1 < bad {
            let middle = good.midpoint(bad);
            match self.search_piece(part, middle, Purpose::Probe) {
                Ok(_) => good = middle,
                Err(SearchResult::OutOfBounds) if is_proven => good = middle,
                Err(_) => bad = middle,
            }
        }
        good
    }

    /// Whether an order from one of the last checkpoints explains the answers up to and including this one.
    pub(super) fn has_order_through(&mut self, part: &mut Part<'_>, answer_index: usize) -> bool {
        for attempt in 0..ATTEMPTS_MAX {
            self.drop_checkpoints(attempt);
            if self.search_piece(part, answer_index + 1, Purpose::Probe).is_ok() {
                return true;
            }
        }
        false
    }

    /// Searches for an order from the last checkpoint to `goal` answers.
    fn search_piece(&self, part: &mut Part<'_>, goal: usize, purpose: Purpose) -> Result<SelectionOrder, SearchResult> {
        let piece = Selection { keeps_answers: purpose == Purpose::Advance, ..self.select_piece(part, goal) };

        // A later checkpoint can be wrong, so a search from there gets only a few steps.
        let usual_bounds = part.bounds;
        if purpose == Purpose::Probe || self.checkpoints.len() > 1 {
            // Each append copies the value, so a long value needs more steps.
            let expected_values = piece.ops.iter().filter_map(|op| part.ops[op.index].expected_value());
            let longest = expected_values.map(|value| part.values.length(value)).fold(0, usize::max);
            let steps_per_copy = longest as u64 / BYTES_PER_STEP;
            // Adding `PIECE_SIZE` leaves enough steps for a piece with few operations.
            part.bounds.steps = (STEPS_PER_OP + 2 * steps_per_copy) * (piece.ops.len() + PIECE_SIZE) as u64;
        }
        let order = part.search_selection(&piece, &mut None);
        part.bounds = usual_bounds;
        order
    }

    /// Selects the operations from the last checkpoint to `goal` answers. Those that return later are optional.
    pub(super) fn select_piece(&self, part: &Part<'_>, goal: usize) -> Selection {
        let checkpoint = self.last_checkpoint();
        let end_time = self.answer_times[goal - 1];
        let new_ops = checkpoint.next_op..part.count_invoked_before(end_time);

        let mut ops = Vec::new();
        for index in checkpoint.pending_ops.iter().copied().chain(new_ops) {
            let op = &part.ops[index];
            if op.invoked_at < end_time && !op.is_optional {
                ops.push(SelectedOp { index, is_optional: op.returned_at > end_time });
            }
        }
        self.add_unanswered(&mut ops, part, end_time, Candidates::NotPlaced);
        Selection { start: checkpoint.state, ops, keeps_answers: false }
    }

    /// Returns a few operations up to an answer that have no order after any value. They prove that it is impossible.
    pub(super) fn find_window_without_order(
        &self,
        part: &mut Part<'_>,
        effort: &Effort,
        answer_index: usize,
    ) -> Option<Selection> {
        let any_value = SearchState::from(part.values.intern_unknown(UnknownValue::default()));
        let mut size = FIRST_WINDOW_SIZE;
        loop {
            let ops = self.window_ops(part, answer_index, size)?;
            let window = Selection { start: any_value, ops, keeps_answers: false };
            if effort.proves_no_order(part, &window) {
                return Some(window);
            }
            if effort.is_spent(part) {
                return None;
            }
            size *= 4;
        }
    }

    /// Selects the operations that overlap the last `size` answers up to this one. Returns `None` if the window would
    /// reach the start of the history.
    fn window_ops(&self, part: &Part<'_>, answer_index: usize, size: usize) -> Option<Vec<SelectedOp>> {
        let end_time = self.answer_times[answer_index];
        let start_time = self.answer_times[answer_index.checked_sub(size)?];
        let end = part.count_invoked_before(end_time);
        let start = self.latest_returns[..end].partition_point(|latest| *latest <= start_time);

        let may_take_effect_outside = |op: &Op| op.invoked_at < start_time || op.returned_at > end_time;
        let mut ops = Vec::new();
        for index in start..end {
            let op = &part.ops[index];
            if op.returned_at > start_time && !op.is_optional {
                ops.push(SelectedOp { index, is_optional: may_take_effect_outside(op) });
            }
        }
        self.add_unanswered(&mut ops, part, end_time, Candidates::All);
        Some(ops)
    }

    /// Adds the operations without an answer that can affect `ops`, and sorts all.
    fn add_unanswered(&self, ops: &mut Vec<SelectedOp>, part: &Part<'_>, end_time: u64, candidates: Candidates) {
        let end = part.count_invoked_before(end_time);
        for index in self.unanswered.relevant_to(ops, &part.ops, end, candidates) {
            ops.push(SelectedOp { index, is_optional: true });
        }
        ops.shared_sort_by_key(|op| op.index);
    }
}
