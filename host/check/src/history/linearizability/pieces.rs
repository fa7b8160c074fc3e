//! Searches the history of a key in pieces, so that the cost grows with its length.
//!
//! A [`Checkpoint`] is a point of an order that explains all answers so far. The search continues there with the next
//! piece. The checkpoint can be wrong: of two writes at once, a later read shows which came last. So if a piece has no
//! order, the search goes back to earlier checkpoints.
//!
//! If an answer is impossible, the search need not go back to the beginning to prove it. A short window of operations
//! before the answer has no order either, after any value of the key ([`reason`](super::reason)). The answer before the
//! impossible one has an order, so the impossible one is the first.

use super::effort::Effort;
use super::machine::Op;
use super::order::SearchState;
use super::part::{Ordered, Part, Selection};
use super::search::{BYTES_A_STEP, Found};
use super::unanswered::Unanswered;
use super::values::UnknownValue;
use raftbox_event::sorted::SharedSort as _;

/// The number of answers in a piece.
const PIECE: usize = 256;

/// The step limit of a search that begins at a later checkpoint, for each operation in its piece.
const STEPS: u64 = 1_000;

/// The most checkpoints at which [`Pieces::fits`] begins.
const TRIED_MAX: usize = 3;

/// The number of operations in the first window. Each next window has four times as many.
const WINDOW: usize = 4;

/// A point of an order.
struct Checkpoint {
    state: SearchState,
    /// The number of answers that the order explains.
    answers: usize,
    /// The operations without a place up to `next`, but not those that never get an answer.
    rest: Vec<usize>,
    /// The first operation that the search has not seen.
    next: usize,
    /// The operations without an answer that got a place since the last checkpoint.
    unanswered: Vec<usize>,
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

/// The purpose of an order.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Aim {
    /// The search continues from it. So an operation that it places has the answer that it gets later.
    Continue,
    /// It shows whether some answers are possible, without regard to later ones.
    Judge,
    /// The same, but the search has few steps.
    Compare,
}

/// The search of a key.
pub(super) struct Pieces {
    /// The number of answers in a piece.
    size: usize,
    /// The times of all answers, in order.
    pub(super) answers: Vec<u64>,
    /// The times of the answers that depend on the value. A checkpoint moves only past those.
    seeing: Vec<u64>,
    /// For each operation, the latest answer to it and to those before it.
    latest: Vec<u64>,
    checkpoints: Vec<Checkpoint>,
    unanswered: Unanswered,
}

impl Pieces {
    /// Prepares the search of the answers up to `until`.
    pub(super) fn new(part: &Part<'_>, until: u64) -> Self {
        Self::of_size(part, until, PIECE)
    }

    /// Prepares the same search with pieces of another size.
    pub(super) fn of_size(part: &Part<'_>, until: u64, size: usize) -> Self {
        let answered = |op: &&Op| !op.open && op.returned_at <= until;
        let mut answers: Vec<u64> = part.ops.iter().filter(answered).map(|op| op.returned_at).collect();
        answers.shared_sort();
        let sees = |op: &&Op| answered(op) && !op.is_blind();
        let mut seeing: Vec<u64> = part.ops.iter().filter(sees).map(|op| op.returned_at).collect();
        seeing.shared_sort();
        let mut latest = 0;
        let latest = part.ops.iter().map(|op| {
            latest = if op.open { latest } else { op.returned_at.max(latest) };
            latest
        });
        let first = Checkpoint { state: part.first, answers: 0, rest: Vec::new(), next: 0, unanswered: Vec::new() };
        let (latest, unanswered) = (latest.collect(), Unanswered::new(&part.ops));
        Self { size, answers, seeing, latest, checkpoints: vec![first], unanswered }
    }

    fn tip(&self) -> &Checkpoint {
        self.checkpoints.last().expect("the first one stays")
    }

    /// The time of the last answer that certainly has an order; 0 if there is none.
    pub(super) fn reached(&self) -> u64 {
        self.tip().answers.checked_sub(1).map_or(0, |last| self.answers[last])
    }

    /// The number of answers at the end of the next piece. Writes that nobody reads get no place, so each later piece would
    /// search them again. Therefore a piece reaches beyond the next answer that depends on the value.
    fn next_goal(&self) -> usize {
        let next = self.seeing.get(self.seeing.partition_point(|time| *time <= self.reached()));
        let seen = next.map_or(self.answers.len(), |next| self.answers.partition_point(|time| time <= next));
        (self.tip().answers + self.size).max(seen + self.size / 4).min(self.answers.len())
    }

    /// Adds the operations without an answer that can matter, and sorts all.
    fn complete(
        &self,
        part: &Part<'_>,
        mut ops: Vec<(usize, bool)>,
        last: u64,
        first: SearchState,
        is_fresh: bool,
    ) -> Selection {
        let end = part.requested_before(last);
        let more = self.unanswered.that_matter(&part.ops, &ops, end, is_fresh);
        ops.extend(more.into_iter().map(|number| (number, true)));
        ops.shared_sort();
        Selection { first, ops, keeps_answers: false }
    }

    /// The operations from the last checkpoint to this many answers.
    pub(super) fn piece(&self, part: &Part<'_>, answers: usize) -> Selection {
        let (tip, last) = (self.tip(), self.answers[answers - 1]);
        let there = tip.rest.iter().copied().chain(tip.next..part.requested_before(last));
        let there = there.filter(|number| part.ops[*number].invoked_at < last && !part.ops[*number].open);
        let ops = there.map(|number| (number, part.ops[number].returned_at > last)).collect();
        self.complete(part, ops, last, tip.state, false)
    }

    /// The last operations before an answer: those that were not answered `size` answers earlier. Those that were
    /// requested by then may have taken effect before. `None` if these are all operations.
    pub(super) fn window(&self, part: &Part<'_>, answer: usize, size: usize, first: SearchState) -> Option<Selection> {
        let (last, time) = (self.answers[answer], self.answers[answer.checked_sub(size)?]);
        let end = part.requested_before(last);
        let start = self.latest[..end].partition_point(|latest| *latest <= time);
        let there = (start..end).filter(|number| part.ops[*number].returned_at > time && !part.ops[*number].open);
        let may_be_before = |op: &Op| op.returned_at > last || op.invoked_at < time;
        let ops = there.map(|number| (number, may_be_before(&part.ops[number]))).collect();
        Some(self.complete(part, ops, last, first, true))
    }

    /// Searches for an order of the operations from the last checkpoint to this many answers.
    ///
    /// `aim` says what the order is for. A search that does not begin at the first operation has few steps.
    fn explain(&self, part: &mut Part<'_>, answers: usize, aim: Aim) -> Result<Ordered, Found> {
        let piece = Selection { keeps_answers: aim == Aim::Continue, ..self.piece(part, answers) };
        let all = part.bounds;
        if aim == Aim::Compare || self.checkpoints.len() > 1 {
            // Each append copies the value, so a long value needs more steps.
            let read = piece.ops.iter().filter_map(|(number, _)| part.values.get(part.ops[*number].expects()?));
            let copy = read.map(<[u8]>::len).fold(0, usize::max) as u64 / BYTES_A_STEP;
            part.bounds.steps = (STEPS + 2 * copy) * (piece.ops.len() + PIECE) as u64;
        }
        let found = part.order_of(&piece, &mut None);
        part.bounds = all;
        found
    }

    /// Whether an order explains the answers up to this one. It continues one of the last checkpoints.
    pub(super) fn fits(&mut self, part: &mut Part<'_>, answer: usize) -> bool {
        (0..TRIED_MAX).any(|back| {
            self.go_back(back);
            self.explain(part, answer + 1, Aim::Compare).is_ok()
        })
    }

    /// Adds a checkpoint in an order that explains this many answers.
    fn keep(&mut self, part: &Part<'_>, found: &Ordered, answers: usize) {
        // The last quarter of a piece shows which order was right, and is searched again in the next one.
        let overlap = if answers == self.answers.len() { 0 } else { (answers - self.tip().answers).min(self.size) / 4 };
        let kept = answers - overlap;
        let last = self.answers[answers - 1];
        let (mut placed, state) = found.cut(self.answers[kept - 1], last);
        placed.shared_sort();
        let (tip, next) = (self.tip(), part.requested_before(last).max(self.tip().next));
        let there = tip.rest.iter().copied().chain(tip.next..next).filter(|number| !part.ops[*number].open);
        let rest = there.filter(|number| placed.binary_search(number).is_err()).collect();
        let unanswered: Vec<usize> = placed.into_iter().filter(|number| part.ops[*number].open).collect();
        self.unanswered.mark(&unanswered, true);
        self.checkpoints.push(Checkpoint { state, answers: kept, rest, next, unanswered });
    }

    /// Removes checkpoints, but not the first.
    fn go_back(&mut self, count: usize) {
        for _ in 0..count.min(self.checkpoints.len() - 1) {
            let removed = self.checkpoints.pop().expect("there are more");
            self.unanswered.mark(&removed.unanswered, false);
        }
    }

    /// Searches all pieces.
    pub(super) fn run(&mut self, part: &mut Part<'_>) -> Outcome {
        while self.tip().answers < self.answers.len() {
            if (part.bounds.is_over)() {
                return Outcome::Undecided;
            }
            let goal = self.next_goal();
            if !self.advance(part, goal)
                && let Some(outcome) = self.decide(part, goal)
            {
                return outcome;
            }
        }
        Outcome::Linearizable
    }

    /// Adds a checkpoint if an order continues to this many answers.
    fn advance(&mut self, part: &mut Part<'_>, goal: usize) -> bool {
        let found = self.explain(part, goal, Aim::Continue);
        found.map(|found| self.keep(part, &found, goal)).is_ok()
    }

    /// Finds out whether the last checkpoint was wrong, or an answer is impossible. Returns `None` if the search can
    /// continue. It cannot continue from here to `goal`.
    fn decide(&mut self, part: &mut Part<'_>, mut goal: usize) -> Option<Outcome> {
        let mut fits = self.tip().answers;
        for back in 0.. {
            if back > 0 {
                self.go_back(1 << (back - 1));
                if self.advance(part, goal) {
                    return None;
                }
            }
            if (part.bounds.is_over)() {
                return Some(Outcome::Undecided);
            }
            // Most often the last checkpoint was wrong, and the one before is right.
            let is_first = self.checkpoints.len() == 1;
            if back == 0 && !is_first {
                continue;
            }
            let found = loop {
                match self.explain(part, goal, Aim::Judge) {
                    Err(found) => break found,
                    Ok(_) if goal == self.answers.len() => return Some(Outcome::Linearizable),
                    // An answer after the goal is impossible, but its operation began before.
                    Ok(_) => (fits, goal) = (goal, self.answers.len().min(goal + self.size)),
                }
                if self.advance(part, goal) {
                    return None;
                }
            };
            let is_certain = is_first && found == Found::Nothing;
            fits = self.last_fitting(part, fits, goal, is_certain);
            let effort = Effort::new(part);
            if is_certain || self.short_window(part, &effort, fits).is_some() {
                return Some(Outcome::Impossible(self.answers[fits]));
            }
            if is_first {
                return Some(Outcome::Undecided);
            }
        }
        None
    }

    /// Returns a few operations before an answer that have no order after any first value. They prove that the answer is impossible.
    pub(super) fn short_window(&self, part: &mut Part<'_>, effort: &Effort, answer: usize) -> Option<Selection> {
        let first = part.values.unknown(UnknownValue::default()).into();
        let mut size = WINDOW;
        loop {
            let window = self.window(part, answer, size, first)?;
            if effort.contradicts(part, &window) {
                return Some(window);
            }
            if effort.is_spent(part) {
                return None;
            }
            size *= 4;
        }
    }

    /// The largest number of answers that an order from the last checkpoint explains. `fits` answers have an order, and
    /// `breaks` have none. `is_certain`: whether undecided answers count as explained.
    fn last_fitting(&self, part: &mut Part<'_>, mut fits: usize, mut breaks: usize, is_certain: bool) -> usize {
        while fits + 1 < breaks {
            let middle = fits.midpoint(breaks);
            match self.explain(part, middle, Aim::Compare) {
                Ok(_) => fits = middle,
                Err(Found::OutOfBounds) if is_certain => fits = middle,
                Err(_) => breaks = middle,
            }
        }
        fits
    }
}
