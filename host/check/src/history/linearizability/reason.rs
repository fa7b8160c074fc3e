//! Builds the counterexample for a key that is not linearizable: the few operations that contradict an answer.
//!
//! The *culprit* is the operation with the first impossible answer. An *optional* operation is one that a sequential
//! order may leave out.
//!
//! 1. The counterexample need not begin at the start of the history. So the search takes a window of the last
//!    operations, over a key with an unknown initial value. If the window has no order, neither has the history. The
//!    window grows until it has no order. For a stale read after a million operations, a window of four is enough.
//! 2. As many operations of the window as possible become optional, the oldest first (QuickXplain by Junker, 2004, with
//!    a binary search for each operation that must stay). The others are the *conflict*.
//!
//! ```text
//! one operation at a time
//! put 1
//! get -> 1
//! put 2         the conflict: if it were optional too, an order would exist
//! get -> 1      the culprit, whose right answer is 2
//! ```
//!
//! The verdict is known before this begins, so an [`Effort`] bounds everything here. If the searches reach that bound,
//! the counterexample is longer than necessary, but still correct.

use super::Counterexample;
use super::effort::Effort;
use super::op::Op;
use super::part::{Part, SelectedOp, Selection};
use super::pieces::Pieces;
use super::search::Watch;
use super::values::ValueId;
use crate::history::{Answer, History};
use raftbox_event::sorted::SharedSort as _;
use std::collections::BTreeSet;

/// The most answers that are tried instead of the culprit's.
const ALTERNATIVES_MAX: usize = 8;

/// The most reported writers of one value.
const WRITERS_MAX: usize = 2;

#[derive(Clone, Copy)]
struct Culprit {
    /// Its index in [`Part::ops`].
    op_index: usize,
    /// The index of its answer in [`Pieces::answer_times`].
    answer_index: usize,
}

/// Builds the counterexample for the first impossible answer, which came at `time`.
pub(super) fn counterexample(pieces: &mut Pieces, part: &mut Part<'_>, history: &History, time: u64) -> Counterexample {
    let effort = Effort::new(part);
    let is_culprit = |op: &Op| op.returned_at == time && !op.is_optional;
    let culprit = Culprit {
        op_index: part.ops.iter().position(is_culprit).expect("it is somebody's answer"),
        answer_index: pieces.answer_times.partition_point(|other| *other < time),
    };

    let window = find_window(pieces, part, &effort, culprit);
    let conflict = minimize_conflict(part, &effort, window.clone(), culprit.op_index);
    let values = values_before_culprit(pieces, part, &effort, &window, culprit);
    let instead = possible_answers(pieces, part, history, &values, culprit);
    let writers = writers_of_observed_values(part, &conflict, culprit.op_index);

    let in_history = |indexes: Vec<usize>| indexes.into_iter().map(|index| part.history_indexes[index]).collect();
    Counterexample {
        culprit: part.history_indexes[culprit.op_index],
        conflict: in_history(conflict),
        seen: in_history(writers),
        instead,
    }
}

/// Returns a selection of operations that has no order, and is small if possible.
fn find_window(pieces: &Pieces, part: &mut Part<'_>, effort: &Effort, culprit: Culprit) -> Selection {
    let time = pieces.answer_times[culprit.answer_index];
    let end = part.count_invoked_before(time);

    // If no operations at all can lead to the answer, it needs no conflict.
    let sources = possible_sources(&part.ops[..end], culprit.op_index);
    let ops = sources.into_iter().map(|index| SelectedOp { index, is_optional: index != culprit.op_index }).collect();
    let culprit_alone = Selection { start: part.start, ops, keeps_answers: false };
    if effort.proves_no_order(part, &culprit_alone) {
        return culprit_alone;
    }

    if let Some(window) = pieces.find_window_without_order(part, effort, culprit.answer_index) {
        return window;
    }

    // Take the whole history up to the answer.
    let select = |index: usize| {
        let op = &part.ops[index];
        SelectedOp { index, is_optional: op.is_optional || op.returned_at > time }
    };
    Selection { start: part.start, ops: (0..end).map(select).collect(), keeps_answers: false }
}

/// Returns the indexes of the culprit, and of the operations that can lead to the value which it saw.
fn possible_sources(ops: &[Op], culprit: usize) -> Vec<usize> {
    let observed = match ops[culprit].expected_value() {
        Some(value) if ops.iter().all(Op::is_register_op) => value,
        // After an append or an increment, each operation can be a part of the value.
        _ => return (0..ops.len()).collect(),
    };

    // Follow the compare-and-sets backwards, each from its new value to its old one.
    let mut swaps = Vec::from_iter(ops.iter().filter_map(|op| op.written_value().zip(op.expected_value())));
    swaps.shared_sort();
    let mut ancestors = BTreeSet::new();
    let mut pending = vec![observed];
    while let Some(value) = pending.pop() {
        if ancestors.insert(value) {
            let first = swaps.partition_point(|(new, _)| *new < value);
            pending.extend(swaps[first..].iter().take_while(|(new, _)| *new == value).map(|(_, old)| old));
        }
    }

    let writes_ancestor = |op: &Op| op.written_value().is_some_and(|value| ancestors.contains(&value));
    (0..ops.len()).filter(|index| *index == culprit || writes_ancestor(&ops[*index])).collect()
}

/// Returns the operations that contradict the culprit. If one more of them were optional, an order would exist.
fn minimize_conflict(part: &mut Part<'_>, effort: &Effort, mut window: Selection, culprit: usize) -> Vec<usize> {
    // The positions in the window of the operations that may still become optional, the oldest first.
    let is_candidate = |op: SelectedOp| !op.is_optional && op.index != culprit;
    let mut candidates: Vec<usize> = (0..window.ops.len()).filter(|at| is_candidate(window.ops[*at])).collect();

    let mut conflict = Vec::new();
    while !candidates.is_empty() && !effort.is_spent(part) {
        // Find the largest number of candidates without which the contradiction remains.
        let mut removable = 0;
        let mut too_many = candidates.len() + 1;
        while removable + 1 < too_many {
            let middle = removable.midpoint(too_many);
            let mut relaxed = window.clone();
            make_optional(&mut relaxed, &candidates[..middle]);
            if effort.proves_no_order(part, &relaxed) {
                removable = middle;
            } else {
                too_many = middle;
            }
        }

        // The next candidate must stay.
        make_optional(&mut window, &candidates[..removable]);
        if let Some(position) = candidates.get(removable) {
            conflict.push(window.ops[*position].index);
        }
        candidates.drain(..candidates.len().min(removable + 1));
    }

    // If the effort is spent, all other candidates stay too.
    conflict.extend(candidates.iter().map(|position| window.ops[*position].index));
    conflict
}

fn make_optional(selection: &mut Selection, positions: &[usize]) {
    for position in positions {
        selection.ops[*position].is_optional = true;
    }
}

/// Returns values that the key can have when the culprit takes effect.
fn values_before_culprit(
    pieces: &Pieces,
    part: &mut Part<'_>,
    effort: &Effort,
    window: &Selection,
    culprit: Culprit,
) -> Vec<ValueId> {
    let watch_culprit = |part: &mut Part<'_>, selection: &Selection| {
        let index = culprit.op_index;
        let mut watch = Some(Watch { part_index: index, search_index: index, rejected_values: Vec::new() });
        effort.search(part, selection, &mut watch);
        watch.map(|watch| watch.rejected_values).unwrap_or_default()
    };

    let values = watch_culprit(part, window);
    if !values.is_empty() {
        return values;
    }
    let last_piece = pieces.select_piece(part, culprit.answer_index + 1);
    watch_culprit(part, &last_piece)
}

/// Returns the culprit's answer for each of these values, if that answer fits all earlier ones.
fn possible_answers(
    pieces: &mut Pieces,
    part: &mut Part<'_>,
    history: &History,
    values: &[ValueId],
    culprit: Culprit,
) -> Vec<Answer> {
    let call = &history.operations[part.history_indexes[culprit.op_index]].call;
    let original = part.ops[culprit.op_index];

    let mut answers = Vec::new();
    for &value in values.iter().take(ALTERNATIVES_MAX) {
        let Some((value_op, answer)) = original.answer_for(call, value, &mut part.values) else { continue };
        part.ops[culprit.op_index].value_op = value_op;
        if pieces.has_order_through(part, culprit.answer_index) {
            answers.push(answer);
        }
    }
    part.ops[culprit.op_index] = original;

    answers.shared_sort();
    answers.dedup();
    answers
}

/// Returns the last writers of the values that the conflict and the culprit have seen, apart from these themselves.
fn writers_of_observed_values(part: &Part<'_>, conflict: &[usize], culprit: usize) -> Vec<usize> {
    let mut writers = Vec::new();
    for &reader in conflict.iter().chain([&culprit]) {
        let observed = part.ops[reader].observed_value();
        let is_writer = |index: &usize| {
            let op = &part.ops[*index];
            op.written_value().is_some_and(|value| Some((op.key, value)) == observed) && *index != reader
        };
        let newest_first = (0..part.count_invoked_before(part.ops[reader].returned_at)).rev();
        writers.extend(newest_first.filter(is_writer).take(WRITERS_MAX));
    }

    writers.retain(|index| *index != culprit && !conflict.contains(index));
    writers.shared_sort();
    writers.dedup();
    writers
}
