//! Decides whether a queue is linearizable, if a dequeue may return any of its elements.
//!
//! One pass over the entries lets each operation take effect as late as possible. Of equal operations, the one that ends first goes first.
//! Only one choice remains: the moment at which the queue is empty for a dequeue that finds nothing. If the queue holds no element that is
//! enqueued twice, the first possible moment is as good as any. Otherwise the pass continues with both states.

use super::{AdditionTimes, Elements, Flaw, NEVER, Output};
use raftbox_event::sorted::SharedSort as _;
use std::collections::BTreeMap;

/// The most states of the first pass, and of a second one if the first was not enough.
const STATES_MAX: [usize; 2] = [8, 512];

/// The pass had to drop states, and the others lead to no order.
pub(super) struct Undecided;

/// The start or the end of an operation. The numbers are an element, and the place of the end.
#[derive(Clone, Copy)]
enum Event<'a> {
    Enqueue(usize, usize),
    Enqueued(usize, usize),
    Dequeue(&'a Output),
    Dequeued(&'a Output),
    /// An operation without a result may take this many elements from now on.
    Unknown(usize),
}

/// A multiset of elements, each with a deadline.
#[derive(Clone, Default, PartialEq, Eq)]
struct Bag(BTreeMap<(usize, usize), usize>);

impl Bag {
    fn add(&mut self, element: usize, deadline: usize) {
        *self.0.entry((element, deadline)).or_default() += 1;
    }

    fn count(&self, element: usize) -> usize {
        self.0.range((element, 0)..=(element, NEVER)).map(|(_, count)| count).sum()
    }

    /// Removes the copy of an element with the first deadline up to `until`. Returns whether there is one.
    fn take(&mut self, element: usize, until: usize) -> bool {
        let Some((&key, &count)) = self.0.range((element, 0)..=(element, until)).next() else { return false };
        if count == 1 { self.0.remove(&key) } else { self.0.insert(key, count - 1) }.is_some()
    }
}

#[derive(Clone, Default)]
struct State {
    /// The number of elements that operations without a result can still take.
    spare: usize,
    /// The place before which the queue must be empty once.
    empty_by: Option<usize>,
    queued: Bag,
    /// The operations that have begun, and have not taken effect.
    dequeues: Bag,
    enqueues: Bag,
}

impl State {
    /// Whether this state explains all later answers that another one does. An operation without a result need not take effect.
    fn covers(&self, other: &Self) -> bool {
        let (own, others) = (&self.enqueues.0, &other.enqueues.0);
        self.spare >= other.spare
            && (self.empty_by, &self.queued, &self.dequeues) == (other.empty_by, &other.queued, &other.dequeues)
            && own.keys().all(|key| key.1 == NEVER || others.contains_key(key))
            && others.iter().all(|(key, count)| own.get(key) >= Some(count))
    }

    /// Returns an element that cannot leave the queue now.
    fn stuck(&self, elements: &Elements) -> Option<usize> {
        let mut lost = 0;
        self.queued.0.iter().find_map(|(&(element, _), count)| {
            let (left, about) = (count.saturating_sub(self.dequeues.count(element)), &elements.by_number[element]);
            lost += left;
            (lost > self.spare || left > about.adds.len().saturating_sub(about.times_returned)).then_some(element)
        })
    }

    /// Empties the queue if that is needed and possible. Returns the state before, if a later moment could be better.
    fn empty(&mut self, elements: &Elements) -> Option<Self> {
        if self.empty_by.is_none() || self.stuck(elements).is_some() {
            return None;
        }
        let before =
            self.queued.0.keys().any(|(element, _)| elements.by_number[*element].is_repeated()).then(|| self.clone());
        for (&(element, _), &count) in &std::mem::take(&mut self.queued).0 {
            self.spare -= (0..count).filter(|_| !self.dequeues.take(element, NEVER)).count();
        }
        self.empty_by = None;
        before
    }

    /// Applies an event. Returns a flaw if this state cannot explain it.
    fn apply(&mut self, event: Event<'_>, elements: &Elements) -> Option<Flaw> {
        match event {
            Event::Unknown(count) => self.spare = self.spare.saturating_add(count),
            Event::Enqueue(element, end) => self.enqueues.add(element, end),
            Event::Enqueued(element, end) => {
                if self.enqueues.take(element, end) {
                    self.queued.add(element, NEVER);
                }
            }
            Event::Dequeue(output) => {
                output.elements.iter().for_each(|element| self.dequeues.add(*element, output.ended));
                if output.finds_empty {
                    self.empty_by = Some(output.ended.min(self.empty_by.unwrap_or(NEVER)));
                }
            }
            Event::Dequeued(output) if self.empty_by == Some(output.ended) => {
                let element = self.stuck(elements).or_else(|| self.queued.0.keys().next().map(|(element, _)| *element));
                let element = element.expect("an empty queue has no deadline");
                let is_older = elements.by_number[element].first_acknowledged() < output.pair.asked;
                let state = (!is_older).then(|| "gone, but the queue was never empty".into());
                return Some(Flaw { culprit: output.pair, element, state, witness: None });
            }
            Event::Dequeued(output) => {
                for &element in &output.elements {
                    if self.dequeues.take(element, output.ended)
                        && !self.queued.take(element, NEVER)
                        && !self.enqueues.take(element, NEVER)
                    {
                        return Some(Flaw::impossible(output.pair, element, "taken more often than queued"));
                    }
                }
            }
        }
        None
    }
}

/// Returns an answer that no order explains. `unknown` has the start of each dequeue or drain without a result, and the most elements that
/// it can take.
pub(super) fn find_flaw(elements: &Elements, unknown: &[(usize, usize)]) -> Result<Option<Flaw>, Undecided> {
    let mut events = Vec::from_iter(unknown.iter().map(|(asked, count)| (*asked, Event::Unknown(*count))));
    for (number, element) in elements.by_number.iter().enumerate() {
        for &AdditionTimes { requested, acknowledged: end } in &element.adds {
            events.extend([(requested, Event::Enqueue(number, end)), (end, Event::Enqueued(number, end))]);
        }
    }
    for output in &elements.outputs {
        events.extend([(output.pair.asked, Event::Dequeue(output)), (output.ended, Event::Dequeued(output))]);
    }
    events.shared_sort_by_key(|(place, _)| *place);
    pass(&events, elements, STATES_MAX[0]).or_else(|Undecided| pass(&events, elements, STATES_MAX[1]))
}

fn pass(events: &[(usize, Event<'_>)], elements: &Elements, most: usize) -> Result<Option<Flaw>, Undecided> {
    let (mut states, mut is_complete) = (vec![State::default()], true);
    for (_, event) in events {
        // All other events only make it easier to empty the queue.
        if matches!(event, Event::Enqueued(..) | Event::Dequeued(Output { finds_empty: true, .. })) {
            let mut all = Vec::from_iter(states.iter_mut().filter_map(|state| state.empty(elements)));
            if !all.is_empty() {
                all.splice(..0, states.drain(..));
                all.shared_sort_by_key(|state| usize::MAX - state.spare);
                for state in all {
                    if !states.iter().any(|other| other.covers(&state)) {
                        states.push(state);
                    }
                }
                is_complete &= states.len() <= most;
                states.truncate(most);
            }
        }
        let mut last = None;
        states.retain_mut(|state| state.apply(*event, elements).map(|flaw| last = Some(flaw)).is_none());
        if states.is_empty() {
            return if is_complete { Ok(last) } else { Err(Undecided) };
        }
    }
    Ok(None)
}
