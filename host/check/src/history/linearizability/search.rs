//! Searches for a sequential order of concurrent operations that explains all their answers.
//!
//! The search *places* one operation after the other, each as soon as its call allows, and backtracks when no operation
//! fits (Wing and Gong, 1993). It does not visit a state again: the same placed operations with the same values (Lowe,
//! 2017).
//!
//! ```text
//! A: put 1 and B: put 2 overlap. After both, C: get -> 1.
//! A, B    C does not fit, so backtrack
//! B, A    C fits: the order is B, A, C
//! ```
//!
//! Two kinds of operations need not be placed. An *optional* one may have no effect, for example because it has no
//! answer. A *blind* write has an answer that fits every value, so it can hide before a write that overwrites it. Such
//! an operation *expires* when the search passes its return.
//!
//! To show that a history is not linearizable, the search must visit all states, so there should be few of them. These
//! rules skip orders that are no better than another one:
//!
//! * A read whose answer fits now is placed now: if there is an order in which it comes later, there is one in which it
//!   comes now.
//! * An operation without an answer is not placed right before one that overwrites its effect: the order without it is
//!   as good.
//! * Of equal operations, the one that returns first is placed first.
//! * A key that only grows has a prefix of its longest value until an operation reads that value. An append without
//!   an answer must also leave room for the next append that has answered with a length.
//!
//! Three more rules apply if all operations are of one key. Without them, fifty clients that append at once have a
//! state for each set and order of their appends:
//!
//! * **Lost writes.** If no operation reads the effect of a put, delete or append, it need not be placed: it comes
//!   right before an overwriting operation. So the search places only the overwriting operation. Each other write that
//!   was called early enough (`overwrite_limit`) may be placed later, or expire.
//! * **Lost values.** If a value is overwritten before any operation reads it, the search does not compute it. The
//!   state is [`LOST`], which fits every lost write. Only an operation that overwrites the key ends this state.
//! * **Wanted values.** The search places a write only if a remaining operation can read its value (`demand`).
//!
//! The memory of a search is limited. A search that reaches the limit ends without a verdict.

use super::demand::Demand;
use super::lengths::Lengths;
use super::op::Op;
use super::order::{Frame, Order, SearchState};
use super::states::States;
use super::timeline::{END, HEAD, Timeline, call_entry, is_call, op_index};
use super::values::{ValueId, ValueOp, Values, apply};
use super::visited::{DoneSet, Situation, VisitedStates};

/// The result of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SearchResult {
    OrderFound,
    NoOrder,
    /// The search reached its limits first.
    OutOfBounds,
}

/// The limits of a search.
#[derive(Clone, Copy)]
pub(super) struct Bounds<'a> {
    /// The memory in bytes.
    pub(super) memory: u64,
    /// The number of steps; see [`Cost::steps`].
    pub(super) steps: u64,
    /// Polled now and then. If it returns true, the search ends without a verdict.
    pub(super) should_stop: &'a dyn Fn() -> bool,
}

/// The number of steps between two calls of `Bounds::should_stop`.
const STEPS_BETWEEN_POLLS: u64 = 50_000;

/// The cost of a search.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Cost {
    /// The number of different states, which Lowe calls configurations.
    pub(super) configurations: u64,
    /// The largest memory in bytes.
    pub(super) bytes: u64,
    /// The visited entries of the history, and one for every [`BYTES_PER_STEP`] bytes of values. This measures time in
    /// the same way on every machine.
    pub(super) steps: u64,
}

/// The number of bytes that are copied and hashed in the time of one step.
pub(super) const BYTES_PER_STEP: u64 = 32;

/// Records the values of the key with which one operation does not fit. A counterexample derives the right answers
/// from them.
pub(super) struct Watch {
    /// The index of the operation among all those of its key.
    pub(super) part_index: usize,
    /// Its index in the input of this search.
    pub(super) search_index: usize,
    pub(super) rejected_values: Vec<ValueId>,
}

/// The most values that are recorded for a watched operation.
const WATCHED_MAX: usize = 32;

/// The state of a key whose value is overwritten before any operation reads it.
const LOST: ValueId = u32::MAX;

struct Search<'a> {
    ops: &'a [Op],
    values: &'a mut Values,
    states: States,
    /// Whether all operations are of one key.
    is_one_key: bool,
    /// The values that can still be read, if the rules for lost writes apply.
    demand: Option<Demand>,
    lengths: Lengths,
    /// The calls and returns of the remaining operations. Each is an *entry*, and has a number.
    timeline: Timeline,
    done: DoneSet,
    visited: VisitedStates,
    order: Vec<Frame>,
    /// The operations whose returns the search has passed without placing them.
    expired: Vec<usize>,
    state: SearchState,
    /// The number of operations that must still be placed.
    required_count: usize,
    visited_entries: u64,
    /// The counters of `values` before this search.
    hashed_bytes_before: u64,
    stored_bytes_before: u64,
}

impl Search<'_> {
    /// Whether an operation with an answer can be a lost write: its answer does not depend on the value.
    fn can_be_lost(&self, op: &Op) -> bool {
        self.demand.is_some() && op.is_blind()
    }

    /// Whether an operation may expire.
    fn may_expire(&self, index: usize) -> bool {
        let op = &self.ops[index];
        let can_be_overwritten = self.state.store == LOST || op.invoked_at < self.state.overwrite_limit;
        op.is_optional || (self.can_be_lost(op) && can_be_overwritten)
    }

    /// Whether an equal operation must be placed before this one.
    fn waits_for_equal_op(&self, index: usize) -> bool {
        let op = &self.ops[index];
        let Some(other_index) = op.equal_predecessor else { return false };
        let other_index = other_index as usize;
        let other = &self.ops[other_index];
        if self.done.contains(other_index) || other.returned_at <= self.state.latest_invocation {
            return false;
        }

        // If the other one may expire, it comes first only if the two can swap roles, so that this one expires instead.
        let can_swap_roles =
            if self.demand.is_some() { !other.returns() && self.may_expire(index) } else { op.is_optional };
        !self.may_expire(other_index) || can_swap_roles
    }

    fn is_wanted(&mut self, value: ValueId) -> bool {
        self.demand.as_mut().is_none_or(|demand| demand.is_wanted(value, self.values))
    }

    /// Returns the *store* after this operation: one number for the values of all keys. Returns `None` if the operation
    /// may not come next.
    fn store_after(&mut self, index: usize) -> Option<u32> {
        let op = &self.ops[index];
        if op.returned_at < self.state.latest_invocation || self.waits_for_equal_op(index) {
            return None;
        }

        let is_lost = self.state.store == LOST;
        if self.demand.is_some() {
            // The search loses a value before it overwrites it, and can do nothing else with a lost value.
            if is_lost != op.overwrites() {
                return None;
            }
        } else if self.is_one_key && self.state.has_unread_write && op.overwrites() {
            return None;
        }

        // Rule out appends before their values are computed, because those can be long.
        if let ValueOp::Append(suffix, None) = op.value_op
            && let Some(demand) = &mut self.demand
            && !demand.may_append(self.state.store, suffix, self.values)
        {
            return None;
        }
        let value = if is_lost { LOST } else { self.states.value(self.state.store, op.key) };
        if op.is_optional && !self.lengths.has_room(op, value, self.ops, &self.done, self.values) {
            return None;
        }

        let new_value = match op.value_op {
            ValueOp::Write(new_value) => new_value,
            value_op => apply(self.values, value, value_op)?,
        };

        // Place an operation that could be left out only if it is useful: an optional one must change the value, and a
        // remaining operation must be able to read the result.
        if op.is_optional && new_value == value {
            return None;
        }
        if (op.is_optional || self.can_be_lost(op)) && !self.is_wanted(new_value) {
            return None;
        }
        if !self.can_reach_longest_read(op, new_value) {
            return None;
        }
        Some(self.states.with_value(self.state.store, op.key, new_value))
    }

    /// Whether a key that only grows can still reach the longest value that an operation has read.
    fn can_reach_longest_read(&self, op: &Op, new_value: ValueId) -> bool {
        let Some(read) = op.longest_read else { return true };
        if self.done.contains(read as usize) {
            return true;
        }
        let ValueOp::Read(longest) = self.ops[read as usize].value_op else { return true };
        self.values.can_grow_to(new_value, longest)
    }

    /// Removes an operation from the remaining ones.
    fn remove(&mut self, index: usize) {
        let op = &self.ops[index];
        self.done.toggle(index);
        self.timeline.take(index, op);
        if let Some(demand) = &mut self.demand {
            demand.remove(op, self.values);
        }
    }

    fn put_back(&mut self, index: usize) {
        let op = &self.ops[index];
        self.done.toggle(index);
        self.timeline.put_back(index, op);
        self.lengths.put_back(op);
        if let Some(demand) = &mut self.demand {
            demand.add(op, self.values);
        }
    }

    /// Lets the operations expire that return before this one is called.
    fn expire_before(&mut self, index: usize) {
        let mut entry = self.next_entry(HEAD);
        while entry != call_entry(index) {
            let next = self.next_entry(entry);
            if !is_call(entry) {
                self.remove(op_index(entry));
                self.expired.push(op_index(entry));
            }
            entry = next;
        }
    }

    /// The latest request time of operations that this one can overwrite, if it comes next.
    fn overwrite_limit(&mut self, index: usize) -> u64 {
        let op = &self.ops[index];
        if !op.overwrites() {
            return self.state.overwrite_limit.min(op.returned_at);
        }
        let mut entry = self.next_entry(call_entry(index));
        while entry != END && (is_call(entry) || self.may_expire(op_index(entry))) {
            entry = self.next_entry(entry);
        }
        if entry == END { op.returned_at } else { op.returned_at.min(self.ops[op_index(entry)].returned_at) }
    }

    /// Returns the timeline entry of the last remaining write that may have been overwritten, or 0 without one.
    fn last_overwritable(&mut self) -> u32 {
        let mut last_overwritable = 0;
        let mut entry = self.next_entry(HEAD);
        while self.demand.is_some() && self.state.store != LOST && entry != END {
            let op = &self.ops[op_index(entry)];
            let time = if is_call(entry) { op.invoked_at } else { op.returned_at };
            if time >= self.state.overwrite_limit {
                break;
            }
            if is_call(entry) && op.is_blind() {
                last_overwritable = entry;
            }
            entry = self.next_entry(entry);
        }
        last_overwritable
    }

    /// Whether the current state is new, and may lead to an order.
    fn is_new(&mut self) -> bool {
        let current = Some(self.state.store).filter(|store| *store != LOST);
        if self.demand.as_mut().is_some_and(|demand| demand.is_unsatisfiable(current, self.values)) {
            return false;
        }
        let SearchState { store, has_unread_write, .. } = self.state;
        let last_overwritable = self.last_overwritable();
        self.visited.insert(&self.done, Situation { store, has_unread_write, last_overwritable })
    }

    /// Places an operation next, unless that leads to a visited state. If the step is `forced`, backtracking tries no
    /// alternative to it.
    fn try_place(&mut self, index: usize, store: u32, forced: bool) -> bool {
        let op = &self.ops[index];
        let overwrite_limit = if self.demand.is_some() { self.overwrite_limit(index) } else { 0 };
        let expired_before = self.expired.len();
        self.order.push(Frame { op: Some(index), state_before: self.state, forced, expired_before });

        self.expire_before(index);
        self.remove(index);
        let is_required = !op.is_optional && !self.can_be_lost(op);
        self.required_count -= usize::from(is_required);

        self.state = SearchState {
            store,
            store_before_loss: store,
            // An operation that is not required is placed only so that another one reads its effect.
            has_unread_write: !is_required,
            latest_invocation: self.state.latest_invocation.max(op.invoked_at),
            overwrite_limit,
        };
        if self.demand.is_some() && is_required && !self.is_wanted(store) {
            self.state.store = LOST;
        }
        self.keep_if_new()
    }

    /// Makes the value of the key [`LOST`], unless that leads to a visited state.
    fn try_lose_value(&mut self) -> bool {
        let Some(demand) = &mut self.demand else { return false };
        if self.state.store == LOST
            || self.state.has_unread_write
            || !demand.may_overwrite(self.state.store, self.values)
        {
            return false;
        }
        self.order.push(Frame { op: None, state_before: self.state, forced: true, expired_before: self.expired.len() });
        self.state.store = LOST;
        self.keep_if_new()
    }

    /// Undoes the last step if it has led to a visited state. Returns whether the step stays.
    #[inline]
    fn keep_if_new(&mut self) -> bool {
        let is_new = self.is_new();
        if !is_new {
            self.undo();
        }
        is_new
    }

    /// Undoes the last step.
    fn undo(&mut self) -> Option<Frame> {
        let frame = self.order.pop()?;
        if let Some(index) = frame.op {
            self.put_back(index);
            let op = &self.ops[index];
            self.required_count += usize::from(!op.is_optional && !self.can_be_lost(op));
        }
        while self.expired.len() > frame.expired_before {
            let index = self.expired.pop().expect("there are more");
            self.put_back(index);
        }
        self.state = frame.state_before;
        Some(frame)
    }

    /// Undoes steps up to the last operation with alternatives. Returns the entry at which to continue; `None` if there
    /// is none.
    fn backtrack(&mut self) -> Option<u32> {
        loop {
            let Frame { op, forced, .. } = self.undo()?;
            if !forced && let Some(op) = op {
                return Some(self.next_entry(call_entry(op)));
            }
        }
    }

    /// Whether an operation may expire, and no remaining operation can read its value.
    fn is_useless(&mut self, index: usize) -> bool {
        let ValueOp::Write(value) = self.ops[index].value_op else { return false };
        self.demand.is_some() && self.may_expire(index) && !self.is_wanted(value)
    }

    /// Returns the index of a read that fits now, and the store after it.
    fn fitting_read(&mut self) -> Option<(usize, u32)> {
        let mut entry = self.next_entry(HEAD);
        while entry != END && (is_call(entry) || self.is_useless(op_index(entry))) {
            let index = op_index(entry);
            // A read that determines an unknown first value is a decision, so it is not forced.
            if is_call(entry)
                && self.ops[index].is_read_only()
                && let Some(store) = self.store_after(index).filter(|store| *store == self.state.store)
            {
                return Some((index, store));
            }
            entry = self.next_entry(entry);
        }
        None
    }

    /// Returns the index of a write that can come next together with all its readers, and the store after it. It is
    /// called only while the value is lost.
    fn write_with_all_readers(&mut self) -> Option<(usize, u32)> {
        let mut next = Vec::new();
        let mut entry = self.next_entry(HEAD);
        while entry != END && (is_call(entry) || self.is_useless(op_index(entry))) {
            if is_call(entry) {
                next.push(op_index(entry));
            }
            entry = self.next_entry(entry);
        }
        let index = self.demand.as_mut()?.find_write_with_all_readers(self.ops, &next, self.values)?;
        self.store_after(index).map(|store| (index, store))
    }

    /// Places all operations that are best placed here. Returns whether this leads to a new state.
    fn place_forced(&mut self) -> bool {
        loop {
            let next = if self.state.store == LOST { self.write_with_all_readers() } else { self.fitting_read() };
            let Some((index, store)) = next else { return true };
            let forced = true;
            if !self.try_place(index, store, forced) {
                return false;
            }
        }
    }

    /// Returns the entry after this one, and counts a step.
    fn next_entry(&mut self, entry: u32) -> u32 {
        self.visited_entries += 1;
        self.timeline.next(entry)
    }

    fn steps(&self) -> u64 {
        self.visited_entries + (self.values.hashed_bytes() - self.hashed_bytes_before) / BYTES_PER_STEP
    }

    fn bytes(&self) -> u64 {
        self.visited.bytes() + self.states.bytes() + self.values.stored_bytes() - self.stored_bytes_before
    }

    /// In each state, this walks the calls and returns of the remaining operations, and tries to place each call.
    fn run(&mut self, bounds: Bounds<'_>, watch: &mut Option<Watch>) -> SearchResult {
        let mut is_new_state = true;
        let mut next_poll = 0;
        let mut entry = END;
        loop {
            if is_new_state {
                if self.place_forced() {
                    entry = self.next_entry(HEAD);
                } else {
                    let Some(alternative) = self.backtrack() else { return SearchResult::NoOrder };
                    entry = alternative;
                }
                is_new_state = false;
            }
            if self.required_count == 0 {
                return SearchResult::OrderFound;
            }

            let steps = self.steps();
            if self.bytes() > bounds.memory || steps > bounds.steps {
                return SearchResult::OutOfBounds;
            }
            if steps >= next_poll {
                next_poll = steps + STEPS_BETWEEN_POLLS;
                if (bounds.should_stop)() {
                    return SearchResult::OutOfBounds;
                }
            }

            // An operation that returns here must precede all later calls. So no more calls can be tried.
            if entry == END || (!is_call(entry) && !self.may_expire(op_index(entry))) {
                is_new_state = self.try_lose_value();
                if !is_new_state {
                    let Some(alternative) = self.backtrack() else { return SearchResult::NoOrder };
                    entry = alternative;
                }
                continue;
            }

            if is_call(entry) {
                let index = op_index(entry);
                let forced = false;
                match self.store_after(index) {
                    Some(store) => is_new_state = self.try_place(index, store, forced),
                    None => self.record_rejected_value(index, watch),
                }
            }
            if !is_new_state {
                entry = self.next_entry(entry);
            }
        }
    }

    /// Records the value of the key if the operation is watched.
    fn record_rejected_value(&self, index: usize, watch: &mut Option<Watch>) {
        let Some(watch) = watch.as_mut().filter(|watch| watch.search_index == index) else { return };
        let value = self.states.value(self.state.store, self.ops[index].key);
        if watch.rejected_values.len() < WATCHED_MAX && !watch.rejected_values.contains(&value) {
            watch.rejected_values.push(value);
        }
    }
}

/// Searches for an order of operations, which are sorted by their invocations. With several keys, each of them has the
/// value `start.store` before. The returned order is complete only with [`SearchResult::OrderFound`].
pub(super) fn search(
    ops: &[Op],
    key_count: usize,
    start: SearchState,
    values: &mut Values,
    bounds: Bounds<'_>,
    watch: &mut Option<Watch>,
) -> (SearchResult, Cost, Order) {
    let is_one_key = key_count <= 1;
    // A watched operation must meet every value, not only wanted ones.
    let demand = if is_one_key && watch.is_none() { Some(Demand::new(ops, values)) } else { None };
    let may_be_left_out = |op: &Op| op.is_optional || (demand.is_some() && op.is_blind());
    let mut search = Search {
        required_count: ops.iter().filter(|op| !may_be_left_out(op)).count(),
        lengths: if demand.is_some() { Lengths::new(ops) } else { Lengths::default() },
        visited_entries: ops.len() as u64,
        hashed_bytes_before: values.hashed_bytes(),
        stored_bytes_before: values.stored_bytes(),
        ops,
        values,
        states: States::new(key_count, start.store),
        is_one_key,
        demand,
        timeline: Timeline::new(ops),
        done: DoneSet::new(ops.len()),
        visited: VisitedStates::default(),
        order: Vec::new(),
        expired: Vec::new(),
        // With several keys, the store is the number of a state, and the first one is 0.
        state: if is_one_key { start } else { SearchState::from(0) },
    };

    let result = search.run(bounds, watch);

    let cost = Cost { configurations: search.visited.len() as u64, bytes: search.bytes(), steps: search.steps() };
    if let Some(demand) = search.demand {
        search.values.range_cache = demand.into_range_cache();
    }
    (result, cost, Order { frames: search.order, expired: search.expired, final_state: search.state })
}
