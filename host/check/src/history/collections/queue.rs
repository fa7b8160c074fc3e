//! Decides whether an unordered queue is linearizable: one whose dequeue may return any of its elements.
//!
//! One pass over the starts and ends of the operations lets each one take effect as late as possible. Of equal
//! operations, the one that ends first goes first.
//!
//! ```text
//! event                     pending enqueues   queued   pending dequeues
//! enqueue 1 starts          1
//! enqueue 1 ends                               1
//! enqueue 2 starts          2                  1
//! dequeue -> 2 starts       2                  1        2
//! dequeue -> 2 ends                            1                            the enqueue of 2 takes effect early
//! ```
//!
//! Only one choice remains: the moment at which the queue is empty for a dequeue that finds nothing. If the queue holds
//! no element that is enqueued twice, the first possible moment is as good as any. Otherwise the pass continues with
//! both states.
//!
//! Elements have numbers, and a time is the index of an entry of the history. An [`Output`] is a dequeue or a drain
//! with its answer. An [`Anomaly`] names a wrong answer with the element that it has wrong.

use super::{AdditionTimes, Anomaly, Elements, NEVER, Output};
use raftbox_event::sorted::SharedSort as _;
use std::collections::BTreeMap;

/// The most states of the first pass.
const QUICK_STATES_MAX: usize = 8;
/// The most states of a second pass, if the first was undecided.
const THOROUGH_STATES_MAX: usize = 512;

/// The pass had to drop states, and none of the remaining ones explains the answers.
pub(super) struct Undecided;

/// A dequeue or a drain without a result. It may take elements at any time after its request.
pub(super) struct UnknownRemoval {
    pub(super) requested: usize,
    pub(super) most_taken: usize,
}

#[derive(Clone, Copy)]
enum Event<'a> {
    EnqueueStarts { element: usize, end: usize },
    EnqueueEnds { element: usize, end: usize },
    DequeueStarts(&'a Output),
    DequeueEnds(&'a Output),
    UnknownRemovalStarts { most_taken: usize },
}

/// A multiset of elements, each with a deadline. It maps an element and a deadline to the number of copies.
#[derive(Clone, Default, PartialEq, Eq)]
struct Bag {
    counts: BTreeMap<(usize, usize), usize>,
}

impl Bag {
    fn add(&mut self, element: usize, deadline: usize) {
        *self.counts.entry((element, deadline)).or_default() += 1;
    }

    fn count(&self, element: usize) -> usize {
        self.counts.range((element, 0)..=(element, NEVER)).map(|(_, count)| count).sum()
    }

    fn elements(&self) -> impl Iterator<Item = usize> {
        self.counts.keys().map(|(element, _)| *element)
    }

    /// Removes the copy of an element with the first deadline up to `until`. Returns whether there is one.
    fn take(&mut self, element: usize, until: usize) -> bool {
        let Some((&key, &count)) = self.counts.range((element, 0)..=(element, until)).next() else { return false };
        if count == 1 {
            self.counts.remove(&key);
        } else {
            self.counts.insert(key, count - 1);
        }
        true
    }
}

/// A possible state of the queue.
#[derive(Clone, Default)]
struct State {
    /// The number of elements that operations without a result can still take.
    spare_removals: usize,
    /// The time before which the queue must be empty once.
    empty_by: Option<usize>,
    /// Its elements, which have no deadlines.
    queued: Bag,
    /// The elements of the operations that have begun, and have not taken effect. Their ends are the deadlines.
    pending_dequeues: Bag,
    pending_enqueues: Bag,
}

impl State {
    /// Whether this state explains all later answers that another one does.
    fn dominates(&self, other: &Self) -> bool {
        let own_enqueues = &self.pending_enqueues.counts;
        let other_enqueues = &other.pending_enqueues.counts;
        // An enqueue without a result need not take effect, so an additional one does no harm.
        let is_harmless = |key @ (_, deadline): &(usize, usize)| *deadline == NEVER || other_enqueues.contains_key(key);

        self.spare_removals >= other.spare_removals
            && self.empty_by == other.empty_by
            && self.queued == other.queued
            && self.pending_dequeues == other.pending_dequeues
            && own_enqueues.keys().all(is_harmless)
            && other_enqueues.iter().all(|(key, count)| own_enqueues.get(key) >= Some(count))
    }

    /// Returns an element that cannot leave the queue now.
    fn find_stuck_element(&self, elements: &Elements) -> Option<usize> {
        let mut needed_removals = 0;
        for (&(element, _), count) in &self.queued.counts {
            // Only an operation without a result can take these copies, and only if no answer needs them.
            let unclaimed = count.saturating_sub(self.pending_dequeues.count(element));
            let details = &elements.by_number[element];
            let never_returned = details.adds.len().saturating_sub(details.times_returned);
            needed_removals += unclaimed;
            if needed_removals > self.spare_removals || unclaimed > never_returned {
                return Some(element);
            }
        }
        None
    }

    /// Empties the queue if that is needed and possible. Returns the state before, if a later moment could be better.
    fn try_empty(&mut self, elements: &Elements) -> Option<Self> {
        if self.empty_by.is_none() || self.find_stuck_element(elements).is_some() {
            return None;
        }
        let has_repeated_element = self.queued.elements().any(|element| elements.by_number[element].is_repeated());
        let alternative = if has_repeated_element { Some(self.clone()) } else { None };

        for (&(element, _), &count) in &std::mem::take(&mut self.queued).counts {
            for _ in 0..count {
                if !self.pending_dequeues.take(element, NEVER) {
                    self.spare_removals -= 1;
                }
            }
        }
        self.empty_by = None;
        alternative
    }

    /// Applies an event. Returns an anomaly if this state cannot explain it.
    fn apply(&mut self, event: Event<'_>, elements: &Elements) -> Result<(), Anomaly> {
        match event {
            Event::UnknownRemovalStarts { most_taken } => {
                self.spare_removals = self.spare_removals.saturating_add(most_taken);
            }
            Event::EnqueueStarts { element, end } => self.pending_enqueues.add(element, end),
            Event::EnqueueEnds { element, end } => {
                if self.pending_enqueues.take(element, end) {
                    self.queued.add(element, NEVER);
                }
            }
            Event::DequeueStarts(output) => {
                for &element in &output.elements {
                    self.pending_dequeues.add(element, output.ended);
                }
                if output.finds_empty {
                    self.empty_by = Some(output.ended.min(self.empty_by.unwrap_or(NEVER)));
                }
            }
            Event::DequeueEnds(output) if self.empty_by == Some(output.ended) => {
                return Err(self.never_empty_anomaly(output, elements));
            }
            Event::DequeueEnds(output) => {
                // Each element that it has not taken yet comes from the queue, or else from a pending enqueue.
                for &element in &output.elements {
                    if self.pending_dequeues.take(element, output.ended)
                        && !self.queued.take(element, NEVER)
                        && !self.pending_enqueues.take(element, NEVER)
                    {
                        return Err(Anomaly::impossible(output.pair, element, "taken more often than queued"));
                    }
                }
            }
        }
        Ok(())
    }

    /// Returns the anomaly of an answer that needs an empty queue, although the queue was never empty during it.
    fn never_empty_anomaly(&self, output: &Output, elements: &Elements) -> Anomaly {
        let element = self.find_stuck_element(elements).or_else(|| self.queued.elements().next());
        let element = element.expect("an empty queue has no deadline");
        if elements.by_number[element].first_acknowledged() < output.pair.asked {
            Anomaly { culprit: output.pair, element, state: None, witness: None }
        } else {
            Anomaly::impossible(output.pair, element, "gone, but the queue was never empty")
        }
    }
}

/// Returns an answer that no order explains.
pub(super) fn find_anomaly(
    elements: &Elements,
    unknown_removals: &[UnknownRemoval],
) -> Result<Option<Anomaly>, Undecided> {
    let mut events = Vec::new();
    for &UnknownRemoval { requested, most_taken } in unknown_removals {
        events.push((requested, Event::UnknownRemovalStarts { most_taken }));
    }
    for (element, details) in elements.by_number.iter().enumerate() {
        for &AdditionTimes { requested, acknowledged: end } in &details.adds {
            events.push((requested, Event::EnqueueStarts { element, end }));
            events.push((end, Event::EnqueueEnds { element, end }));
        }
    }
    for output in &elements.outputs {
        events.push((output.pair.asked, Event::DequeueStarts(output)));
        events.push((output.ended, Event::DequeueEnds(output)));
    }
    events.shared_sort_by_key(|(time, _)| *time);

    run_pass(&events, elements, QUICK_STATES_MAX).or_else(|Undecided| run_pass(&events, elements, THOROUGH_STATES_MAX))
}

fn run_pass(
    events: &[(usize, Event<'_>)],
    elements: &Elements,
    states_max: usize,
) -> Result<Option<Anomaly>, Undecided> {
    let mut states = vec![State::default()];
    let mut has_dropped_states = false;
    for (_, event) in events {
        // All other events only make it easier to empty the queue.
        if matches!(event, Event::EnqueueEnds { .. } | Event::DequeueEnds(Output { finds_empty: true, .. })) {
            let alternatives: Vec<State> = states.iter_mut().filter_map(|state| state.try_empty(elements)).collect();
            if !alternatives.is_empty() {
                states.extend(alternatives);
                states = without_dominated(states);
                has_dropped_states |= states.len() > states_max;
                states.truncate(states_max);
            }
        }

        let mut last_anomaly = None;
        states.retain_mut(|state| {
            let Err(anomaly) = state.apply(*event, elements) else { return true };
            last_anomaly = Some(anomaly);
            false
        });
        if states.is_empty() {
            return if has_dropped_states { Err(Undecided) } else { Ok(last_anomaly) };
        }
    }
    Ok(None)
}

/// Sorts states by their spare removals, the most first, and drops each one that an earlier one dominates.
fn without_dominated(mut states: Vec<State>) -> Vec<State> {
    states.shared_sort_by_key(|state| usize::MAX - state.spare_removals);
    let mut kept: Vec<State> = Vec::new();
    for state in states {
        if !kept.iter().any(|other| other.dominates(&state)) {
            kept.push(state);
        }
    }
    kept
}
