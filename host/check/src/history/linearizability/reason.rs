//! Finds the reason why an answer is impossible: the few operations that contradict it.
//!
//! The verdict is known before this begins, so an [`Effort`] bounds everything here. If the search reaches the bound, the
//! reason is longer than necessary, but still correct.
//!
//! 1. The reason need not begin at the start of the history. So the search takes a **window** of the last operations,
//!    over a key with an unknown first value. If the window has no order, neither has the history. The window grows
//!    until it has no order. For a stale read after a million operations, a window of four is enough.
//! 2. As many operations of the window as possible become optional, the oldest first (QuickXplain by Junker, 2004, with
//!    a binary search for each operation that must stay). The others are the **conflict**.

use super::Counterexample;
use super::effort::Effort;
use super::machine::Op;
use super::part::{Part, Selection};
use super::pieces::Pieces;
use super::search::Misfits;
use super::values::ValueOp;
use crate::history::{Answer, History};
use raftbox_event::sorted::SharedSort as _;
use std::collections::BTreeSet;

/// The most answers that are tried instead of the culprit's.
const TRIED_MAX: usize = 8;

/// The most reported writers of one value.
const WRITERS_MAX: usize = 2;

/// The reason why `last`, the time of the first impossible answer, is impossible.
pub(super) fn counterexample(pieces: &mut Pieces, part: &mut Part<'_>, history: &History, last: u64) -> Counterexample {
    let effort = Effort::new(part);
    let culprit = part.ops.iter().position(|op| op.returned_at == last && !op.open).expect("it is somebody's answer");
    let answer = pieces.answers.partition_point(|answer| *answer < last);
    let window = window(pieces, part, &effort, answer, culprit);
    let conflict = conflict(part, &effort, window.clone(), culprit);
    let instead = instead(pieces, part, &effort, history, &window, answer, culprit);
    let seen = writers(part, &conflict, culprit);
    let named = |numbers: Vec<usize>| numbers.into_iter().map(|number| part.history_places[number]).collect();
    Counterexample { culprit: part.history_places[culprit], conflict: named(conflict), seen: named(seen), instead }
}

/// The smallest window without an order after any first value, or everything up to the answer.
fn window(pieces: &Pieces, part: &mut Part<'_>, effort: &Effort, answer: usize, culprit: usize) -> Selection {
    let last = pieces.answers[answer];
    // If no operation at all can lead to an answer, the answer needs no conflict.
    let sources = sources(part, culprit, part.requested_before(last));
    let optional = sources.into_iter().map(|number| (number, number != culprit)).collect();
    let alone = Selection { first: part.first, ops: optional, keeps_answers: false };
    if effort.contradicts(part, &alone) {
        return alone;
    }
    pieces.short_window(part, effort, answer).unwrap_or_else(|| {
        let there = 0..part.requested_before(last);
        let ops = there.map(|number| (number, part.ops[number].open || part.ops[number].returned_at > last)).collect();
        Selection { first: part.first, ops, keeps_answers: false }
    })
}

/// The operations before `end` that can lead to the value which the culprit saw, and the culprit.
fn sources(part: &Part<'_>, culprit: usize, end: usize) -> Vec<usize> {
    let ops = &part.ops[..end];
    let is_register = |op: &Op| matches!(op.step, ValueOp::Read(_) | ValueOp::Write(_) | ValueOp::Swap(..));
    let value = match ops[culprit].expects() {
        Some(value) if ops.iter().all(is_register) => value,
        // After an append or an increment, each operation can be a part of the value.
        _ => return (0..end).collect(),
    };
    let mut swaps = Vec::from_iter(ops.iter().filter_map(|op| op.leaves().zip(op.expects())));
    swaps.shared_sort();
    let (mut values, mut next) = (BTreeSet::new(), vec![value]);
    while let Some(value) = next.pop() {
        if values.insert(value) {
            let from = &swaps[swaps.partition_point(|(new, _)| *new < value)..];
            next.extend(from.iter().take_while(|(new, _)| *new == value).map(|(_, old)| old));
        }
    }
    let can_lead =
        |number: &usize| *number == culprit || ops[*number].leaves().is_some_and(|value| values.contains(&value));
    (0..end).filter(can_lead).collect()
}

/// The operations that contradict the culprit. If one more of them were optional, there would be no contradiction.
fn conflict(part: &mut Part<'_>, effort: &Effort, mut window: Selection, culprit: usize) -> Vec<usize> {
    let mut places: Vec<usize> = (0..window.ops.len()).filter(|place| !window.ops[*place].1).collect();
    places.retain(|place| window.ops[*place].0 != culprit);
    let mut needed = Vec::new();
    while !places.is_empty() && !effort.is_spent(part) {
        // This many of the oldest may be optional, and this many may not.
        let (mut fits, mut breaks) = (0, places.len() + 1);
        while fits + 1 < breaks {
            let middle = fits.midpoint(breaks);
            let mut fewer = window.clone();
            places[..middle].iter().for_each(|place| fewer.ops[*place].1 = true);
            if effort.contradicts(part, &fewer) { fits = middle } else { breaks = middle }
        }
        places[..fits].iter().for_each(|place| window.ops[*place].1 = true);
        needed.extend(places.get(fits).map(|place| window.ops[*place].0));
        places.drain(..places.len().min(fits + 1));
    }
    needed.extend(places.iter().map(|place| window.ops[*place].0));
    needed
}

/// Possible answers to the culprit: the values that the key can have then, as far as they fit all operations before.
fn instead(
    pieces: &mut Pieces,
    part: &mut Part<'_>,
    effort: &Effort,
    history: &History,
    window: &Selection,
    answer: usize,
    culprit: usize,
) -> Vec<Answer> {
    let mut watch = Some(Misfits { of: culprit, op: culprit, held: Vec::new() });
    effort.order(part, window, &mut watch);
    let mut held = watch.map(|watch| watch.held).unwrap_or_default();
    if held.is_empty() {
        let mut watch = Some(Misfits { of: culprit, op: culprit, held: Vec::new() });
        effort.order(part, &pieces.piece(part, answer + 1), &mut watch);
        held = watch.map(|watch| watch.held).unwrap_or_default();
    }
    let call = &history.operations[part.history_places[culprit]].call;
    let (op, mut instead) = (part.ops[culprit], Vec::new());
    for value in held.into_iter().take(TRIED_MAX) {
        let Some((step, answer_at)) = op.answered_at(call, value, &mut part.values) else { continue };
        part.ops[culprit].step = step;
        if pieces.fits(part, answer) {
            instead.push(answer_at);
        }
    }
    part.ops[culprit] = op;
    instead.shared_sort();
    instead.dedup();
    instead
}

/// Further operations: the last ones that wrote the values which these read.
fn writers(part: &Part<'_>, conflict: &[usize], culprit: usize) -> Vec<usize> {
    let mut writers = Vec::new();
    for observer in conflict.iter().chain([&culprit]) {
        let (seen, answered) = (part.ops[*observer].sees(), part.ops[*observer].returned_at);
        let wrote = |number: &usize| {
            let op = &part.ops[*number];
            op.leaves().is_some_and(|value| Some((op.key, value)) == seen) && number != observer
        };
        let before = (0..part.requested_before(answered)).rev();
        writers.extend(before.filter(wrote).take(WRITERS_MAX).filter(|number| *number != culprit));
    }
    writers.retain(|number| !conflict.contains(number));
    writers.shared_sort();
    writers.dedup();
    writers
}
