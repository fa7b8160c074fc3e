//! Checks whether a history is linearizable: each operation could have taken effect at one point between its request
//! and its answer (Herlihy and Wing, 1990).
//!
//! A history is linearizable if the history of each key is, so the checker searches the keys one by one by default.
//! [`check`] returns a [`Verdict`]. If the history is not linearizable, the verdict has a [`Counterexample`]: the first
//! impossible answer, the operations that contradict it, and the answers that would have been possible.
//!
//! | file | concept |
//! |---|---|
//! | `op`, `part` | the operations, prepared for the search |
//! | `values`, `states`, `index` | the interned values of a key, and the states of several keys |
//! | `search` | the search for a sequential order |
//! | `timeline`, `order`, `visited` | its remaining operations, its order, and the states that it has tried |
//! | `demand`, `starts`, `lengths` | the rules by which it skips orders |
//! | `pieces`, `unanswered` | the search of a long history, piece by piece |
//! | `reason`, `effort` | the operations that contradict an impossible answer |
//! | `explanation`, `drawing` | a counterexample as text, and as a picture |
//! | `tests` | comparison with all orders of small histories |
//! | `initial_tests` | the same, with values before the first operation |

mod demand;
pub mod drawing;
mod effort;
mod explanation;
mod index;
#[cfg(test)]
mod initial_tests;
mod lengths;
mod op;
mod order;
mod part;
mod pieces;
mod reason;
mod search;
mod starts;
mod states;
#[cfg(test)]
mod tests;
mod timeline;
mod unanswered;
mod values;
mod visited;

use crate::history::{Answer, History, by_key};
use op::Keys;
use part::Part;
use pieces::{Outcome, Pieces};
use raftbox_event::sorted::SharedSort as _;
use search::{Bounds, Cost, SearchResult};

pub use explanation::explain;
pub use explanation::in_one_line;

/// Options of the search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Options {
    /// Whether each key is searched separately.
    pub by_key: bool,
    /// The memory limit of a search, in bytes. Beyond it, the verdict is [`Verdict::Unknown`].
    pub memory: u64,
}

impl Default for Options {
    fn default() -> Self {
        Self { by_key: true, memory: 64 << 20 }
    }
}

/// The value of each key before the first operation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Initial {
    /// No value.
    #[default]
    Absent,
    /// An unknown value: the first operation that reads it determines it.
    Unknown,
    /// This value.
    Value(Vec<u8>),
}

/// The verdict on a history.
///
/// ```
/// use raftbox_check::history::{Answer, Call, History, Operation};
/// use raftbox_check::history::linearizability::{Options, Verdict, check};
///
/// let key = b"x".to_vec();
/// let put = Call::Put(b"new".to_vec());
/// let operations = vec![
///     Operation { process: 1, key: key.clone(), call: put, asked: 1, answered: Some((2, Answer::Done)) },
///     Operation { process: 2, key, call: Call::Get, asked: 3, answered: Some((4, Answer::Value(None))) },
/// ];
/// let history = History { operations, empty_is_absent: false };
/// let Verdict::Not(found) = check(&history, Options::default()).verdict else { panic!("a stale read") };
/// assert_eq!((found.culprit, found.conflict), (1, vec![0]));
/// assert_eq!(found.instead, [Answer::Value(Some(b"new".to_vec()))]);
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// One order of the operations explains all answers.
    Linearizable,
    /// No order explains all answers.
    Not(Counterexample),
    /// The search reached its memory limit for this key (empty if all keys are searched together).
    Unknown(Vec<u8>),
}

/// The reason why a history is not linearizable. Operations are named by their indexes in [`History::operations`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Counterexample {
    /// The operation with the first impossible answer.
    pub culprit: usize,
    /// The operations that contradict the culprit, in the order of their requests. Without any one of them, an order
    /// would exist.
    pub conflict: Vec<usize>,
    /// Further operations, which wrote the values that these read.
    pub seen: Vec<usize>,
    /// Possible answers to the culprit that the search found.
    pub instead: Vec<Answer>,
}

/// The result of a check, with its cost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// The verdict.
    pub verdict: Verdict,
    /// The number of keys that were searched separately (1 if all together).
    pub parts: u64,
    /// The number of different search states.
    pub configurations: u64,
    /// The largest memory of one search, in bytes.
    pub bytes: u64,
}

impl Report {
    /// Adds the cost of a search.
    fn add_cost(&mut self, cost: Cost) {
        self.configurations += cost.configurations;
        self.bytes = self.bytes.max(cost.bytes);
    }
}

/// Checks a history whose keys are all absent at first. If several keys are not linearizable, the verdict is about the
/// key with the earliest impossible answer.
#[must_use]
pub fn check(history: &History, options: Options) -> Report {
    check_from(history, &Initial::Absent, options)
}

/// Checks a history like [`check`], but each key has the value `initial` at first.
///
/// ```
/// use raftbox_check::history::{Answer, Call, History, Operation};
/// use raftbox_check::history::linearizability::{Initial, Options, Verdict, check_from};
///
/// let (key, seen) = (b"x".to_vec(), Answer::Value(Some(b"0".to_vec())));
/// let get = Operation { process: 1, key, call: Call::Get, asked: 1, answered: Some((2, seen)) };
/// let history = History { operations: vec![get], empty_is_absent: false };
/// let verdict = |initial| check_from(&history, &initial, Options::default()).verdict;
/// assert_eq!(verdict(Initial::Unknown), Verdict::Linearizable);
/// assert_eq!(verdict(Initial::Value(b"0".to_vec())), Verdict::Linearizable);
/// assert!(matches!(verdict(Initial::Absent), Verdict::Not(_)));
/// ```
#[must_use]
pub fn check_from(history: &History, initial: &Initial, options: Options) -> Report {
    check_until(history, &by_key(&history.operations), initial, options, &|| false).report
}

/// The result of a check that can end early.
pub struct Checked {
    /// The verdict, with the work that it took.
    pub report: Report,
    /// If the verdict is [`Verdict::Unknown`]: the time up to which the answers of that key are known to be
    /// linearizable; 0 if none is.
    pub reached: u64,
    /// The number of keys that were decided.
    pub decided: u64,
}

impl Checked {
    /// Adds the result for other keys. The verdict is that of the earliest impossible answer. Without one, an undecided
    /// key takes precedence over a pass.
    pub(super) fn join(&mut self, other: Self, history: &History) {
        let rank = |verdict: &Verdict| match verdict {
            Verdict::Not(found) => (0, history.operations[found.culprit].answered.as_ref().map(|(time, _)| *time)),
            Verdict::Unknown(_) => (1, None),
            Verdict::Linearizable => (2, None),
        };
        let Report { verdict, parts, configurations, bytes } = other.report;
        if rank(&verdict) < rank(&self.report.verdict) {
            self.report.verdict = verdict;
            self.reached = other.reached;
        }

        self.report.add_cost(Cost { configurations, bytes, steps: 0 });
        self.report.parts += parts;
        self.decided += other.decided;
    }
}

/// Checks a history like [`check_from`], but ends without a verdict soon after `should_stop` returns true. The check
/// polls it after each fixed amount of work. `keys` are those of [`by_key`].
pub(crate) fn check_until(
    history: &History,
    keys: &[(&[u8], Vec<usize>)],
    initial: &Initial,
    options: Options,
    should_stop: &dyn Fn() -> bool,
) -> Checked {
    let bounds = Bounds { memory: options.memory, steps: u64::MAX, should_stop };
    if options.by_key {
        return check_each_key(history, keys, initial, bounds);
    }

    let mut indexes: Vec<usize> = keys.iter().flat_map(|(_, indexes)| indexes).copied().collect();
    indexes.shared_sort();
    let mut part = Part::new(history, initial, &indexes, Keys::Any, bounds);
    let verdict = match part.search_all() {
        SearchResult::OrderFound => Verdict::Linearizable,
        SearchResult::OutOfBounds => Verdict::Unknown(Vec::new()),
        SearchResult::NoOrder => {
            // Then one of the keys is not linearizable either, and gives a shorter counterexample.
            let checked = check_each_key(history, keys, initial, bounds);
            return Checked { report: Report { parts: 1, ..checked.report }, ..checked };
        }
    };
    let Cost { configurations, bytes, .. } = part.cost;
    Checked { report: Report { verdict, parts: 1, configurations, bytes }, reached: 0, decided: 0 }
}

/// A key that is not linearizable, with the state of its check.
struct FailedKey<'a> {
    /// The time of its first impossible answer.
    time: u64,
    pieces: Pieces,
    part: Part<'a>,
}

fn check_each_key(history: &History, keys: &[(&[u8], Vec<usize>)], initial: &Initial, bounds: Bounds<'_>) -> Checked {
    let mut report = Report { verdict: Verdict::Linearizable, parts: keys.len() as u64, configurations: 0, bytes: 0 };
    let mut earliest_failure: Option<FailedKey<'_>> = None;
    let mut first_undecided = None;
    let mut decided = 0;
    for (key, indexes) in keys {
        let mut part = Part::new(history, initial, indexes, Keys::Same, bounds);
        // Only the earliest impossible answer is reported, so later ones do not matter.
        let until = earliest_failure.as_ref().map_or(u64::MAX, |failure| failure.time);
        let mut pieces = Pieces::new(&part, until);
        let outcome = pieces.run(&mut part);
        report.add_cost(part.cost);

        match outcome {
            Outcome::Linearizable => decided += 1,
            Outcome::Impossible(time) => {
                decided += 1;
                earliest_failure = Some(FailedKey { time, pieces, part });
            }
            Outcome::Undecided => {
                first_undecided.get_or_insert((*key, pieces.explained_until()));
                if (bounds.should_stop)() {
                    break;
                }
            }
        }
    }

    // Only one counterexample is reported, so only one is built.
    let mut reached = 0;
    if let Some(FailedKey { time, mut pieces, mut part }) = earliest_failure {
        part.cost = Cost::default();
        report.verdict = Verdict::Not(reason::counterexample(&mut pieces, &mut part, history, time));
        report.add_cost(part.cost);
    } else if let Some((key, explained_until)) = first_undecided {
        report.verdict = Verdict::Unknown(key.to_vec());
        reached = explained_until;
    }
    Checked { report, reached, decided }
}
