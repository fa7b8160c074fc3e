//! The search for an order of operations.
//!
//! The search places one operation after the other, each as soon as its call allows, and goes back when no operation
//! fits (Wing and Gong, 1993). It does not visit a state again: the same placed operations with the same values (Lowe,
//! 2017).
//!
//! To show that a history is not linearizable, the search must visit all states, so there should be few of them. These
//! rules skip orders that are no better than another one:
//!
//! * A read whose answer fits now is placed now: if there is an order in which it comes later, there is one in which it
//!   comes now.
//! * An operation without an answer is not placed right before one that overwrites its effect: the order without it is
//!   as good.
//! * Of equal operations, the one that returns first is placed first.
//! * A key that only grows has a beginning of its longest value until an operation reads that value. An append without
//!   an answer must also leave room for the next append that has answered with a length.
//!
//! Three more rules apply if all operations are of one key. Without them, fifty clients that append at once have a
//! state for each set and order of their appends:
//!
//! * **Lost writes.** If no operation reads the effect of a put, delete or append, it needs no place of its own: it
//!   comes right before an overwriting operation. So the search places only the overwriting operation. Each other write
//!   that was called early enough (`overwrite_limit`) may be placed later, or return without a place.
//! * **Lost values.** If a value is overwritten before any operation reads it, the search does not compute it. The
//!   state is [`LOST`], which fits every lost write. Only an operation that overwrites the key ends this state.
//! * **Wanted values.** The search places a write only if a remaining operation can read its value (`demand`).
//!
//! The memory of a search is limited. A search that reaches the limit ends without a verdict.

use super::demand::Demand;
use super::entries::{END, Entries, HEAD, call, is_call, operation};
use super::lengths::Lengths;
use super::machine::Op;
use super::order::{Frame, Order, SearchState};
use super::states::States;
use super::values::{ValueId, ValueOp, Values, apply};
use super::visited::{DoneSet, Situation, VisitedStates};

/// The result of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Found {
    /// An order exists.
    Order,
    /// No order exists.
    Nothing,
    /// The search reached its limits first.
    OutOfBounds,
}

/// The limits of a search.
#[derive(Clone, Copy)]
pub(super) struct Bounds<'a> {
    /// The memory in bytes.
    pub(super) memory: u64,
    /// The number of steps; see [`Used::steps`].
    pub(super) steps: u64,
    /// Whether the caller wants no result any more.
    pub(super) is_over: &'a dyn Fn() -> bool,
}

/// The number of steps between two calls of `Bounds::is_over`.
const STEPS_A_QUESTION: u64 = 50_000;

/// The cost of a search.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Used {
    /// The number of different states.
    pub(super) configurations: u64,
    /// The largest memory in bytes.
    pub(super) bytes: u64,
    /// The visited entries of the history, and one for every [`BYTES_A_STEP`] bytes of values. This measures time in
    /// the same way on every machine.
    pub(super) steps: u64,
}

/// The number of bytes that are copied and hashed in the time of one step.
pub(super) const BYTES_A_STEP: u64 = 32;

/// Records the values of the key each time that a watched operation does not fit.
pub(super) struct Misfits {
    /// The operation, by its place in the part.
    pub(super) of: usize,
    /// The operation, by its place in this search.
    pub(super) op: usize,
    /// The values with which it did not fit.
    pub(super) held: Vec<ValueId>,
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
    entries: Entries,
    done: DoneSet,
    visited: VisitedStates,
    order: Vec<Frame>,
    /// Operations that returned without a place, because they need none.
    expired: Vec<usize>,
    state: SearchState,
    /// The number of operations that still need a place.
    left: usize,
    /// The number of visited entries, and the bytes that were compared before this search.
    looked: u64,
    read: u64,
    /// The size of the values before this search, in bytes.
    held: u64,
}

impl Search<'_> {
    /// Whether an operation with an answer can be a lost write: its answer does not depend on the value.
    fn can_be_lost(&self, op: &Op) -> bool {
        self.demand.is_some() && op.is_blind()
    }

    /// Whether an operation may return without a place.
    fn is_free(&self, number: usize) -> bool {
        let op = &self.ops[number];
        op.open || self.can_be_lost(op) && (self.state.store == LOST || op.invoked_at < self.state.overwrite_limit)
    }

    /// Whether an equal operation must be placed before this one.
    fn waits_for_twin(&self, number: usize) -> bool {
        let op = &self.ops[number];
        let Some(twin) = op.twin.map(|twin| twin as usize) else { return false };
        let other = &self.ops[twin];
        if self.done.contains(twin) || other.returned_at <= self.state.latest_invocation {
            return false;
        }
        // A twin that needs no place comes first only if the two can swap roles, so that this operation is left out instead.
        let exchanged = if self.demand.is_some() { !other.returns() && self.is_free(number) } else { op.open };
        !self.is_free(twin) || exchanged
    }

    fn wants(&mut self, value: ValueId) -> bool {
        self.demand.as_mut().is_none_or(|demand| demand.wants(value, self.values))
    }

    /// The values of the keys after this operation, if it may come next.
    fn store_after(&mut self, number: usize) -> Option<u32> {
        let op = &self.ops[number];
        if op.returned_at < self.state.latest_invocation || self.waits_for_twin(number) {
            return None;
        }
        let lost = self.state.store == LOST;
        if self.demand.is_some() {
            if lost != op.overwrites() {
                return None;
            }
        } else if self.is_one_key && self.state.has_unread_write && op.overwrites() {
            return None;
        }
        if let ValueOp::Append(suffix, None) = op.step
            && let Some(demand) = &mut self.demand
            && !demand.may_grow(self.state.store, suffix, self.values)
        {
            return None;
        }
        let value = if lost { LOST } else { self.states.value(self.state.store, op.key) };
        if op.open && !self.lengths.has_room(op, value, self.ops, &self.done, self.values) {
            return None;
        }
        let new = match op.step {
            ValueOp::Write(new) => new,
            step => apply(self.values, value, step)?,
        };
        if op.open && new == value
            || (op.open || self.can_be_lost(op)) && !self.wants(new)
            || !self.leads_to_goal(op, new)
        {
            return None;
        }
        Some(self.states.with(self.state.store, op.key, new))
    }

    /// Whether a key that only grows can still reach its longest value.
    fn leads_to_goal(&self, op: &Op, new: ValueId) -> bool {
        let Some(goal) = op.goal.map(|goal| goal as usize).filter(|goal| !self.done.contains(*goal)) else {
            return true;
        };
        let ValueOp::Read(longest) = self.ops[goal].step else { return true };
        self.values.can_grow_to(new, longest)
    }

    /// Removes an operation from the remaining ones.
    fn remove(&mut self, number: usize) {
        let op = &self.ops[number];
        self.done.toggle(number);
        self.entries.take(number, op);
        if let Some(demand) = &mut self.demand {
            demand.remove(op, self.values);
        }
    }

    fn put_back(&mut self, number: usize) {
        let op = &self.ops[number];
        self.done.toggle(number);
        self.entries.put_back(number, op);
        self.lengths.put_back(op);
        if let Some(demand) = &mut self.demand {
            demand.add(op, self.values);
        }
    }

    /// Removes operations that return before this one is called.
    fn expire_before(&mut self, number: usize) {
        let mut entry = self.next(HEAD);
        while entry != call(number) {
            let next = self.next(entry);
            if !is_call(entry) {
                self.remove(operation(entry));
                self.expired.push(operation(entry));
            }
            entry = next;
        }
    }

    /// The latest request time of operations that this one can overwrite, if it comes next.
    fn overwrite_limit(&mut self, number: usize) -> u64 {
        let op = &self.ops[number];
        if !op.overwrites() {
            return self.state.overwrite_limit.min(op.returned_at);
        }
        let mut entry = self.next(call(number));
        while entry != END && (is_call(entry) || self.is_free(operation(entry))) {
            entry = self.next(entry);
        }
        if entry == END { op.returned_at } else { op.returned_at.min(self.ops[operation(entry)].returned_at) }
    }

    /// The entry of the last remaining write that may have been overwritten, or 0.
    fn last_overwritable(&mut self) -> u32 {
        let (mut last_overwritable, mut entry) = (0, self.next(HEAD));
        while self.demand.is_some() && self.state.store != LOST && entry != END {
            let op = &self.ops[operation(entry)];
            if (if is_call(entry) { op.invoked_at } else { op.returned_at }) >= self.state.overwrite_limit {
                break;
            }
            if is_call(entry) && op.is_blind() {
                last_overwritable = entry;
            }
            entry = self.next(entry);
        }
        last_overwritable
    }

    /// Whether the current state is new, and may lead to an order.
    fn is_new(&mut self) -> bool {
        let held = Some(self.state.store).filter(|store| *store != LOST);
        if self.demand.as_mut().is_some_and(|demand| demand.is_stranded(held, self.values)) {
            return false;
        }
        let SearchState { store, has_unread_write, .. } = self.state;
        let last_overwritable = self.last_overwritable();
        self.visited.insert(&self.done, Situation { store, has_unread_write, last_overwritable })
    }

    /// Places an operation next, unless that leads to a visited state.
    fn try_place(&mut self, number: usize, store: u32, forced: bool) -> bool {
        let op = &self.ops[number];
        let overwrite_limit = if self.demand.is_some() { self.overwrite_limit(number) } else { 0 };
        self.order.push(Frame {
            op: Some(number),
            state_before: self.state,
            forced,
            expired_before: self.expired.len(),
        });
        self.expire_before(number);
        self.remove(number);
        self.left -= usize::from(!op.open && !self.can_be_lost(op));
        let latest_invocation = self.state.latest_invocation.max(op.invoked_at);
        let has_unread_write = op.open || self.can_be_lost(op);
        self.state =
            SearchState { store, store_before_loss: store, has_unread_write, latest_invocation, overwrite_limit };
        if self.demand.is_some() && !self.state.has_unread_write && !self.wants(store) {
            self.state.store = LOST;
        }
        self.keep_if_new()
    }

    /// Makes the value of the key [`LOST`], unless that leads to a visited state.
    fn lose(&mut self) -> bool {
        let Some(demand) = &mut self.demand else { return false };
        if self.state.store == LOST || self.state.has_unread_write || !demand.may_lose(self.state.store, self.values) {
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
        if let Some(number) = frame.op {
            self.put_back(number);
            let op = &self.ops[number];
            self.left += usize::from(!op.open && !self.can_be_lost(op));
        }
        while self.expired.len() > frame.expired_before {
            let number = self.expired.pop().expect("there are more");
            self.put_back(number);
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
                return Some(self.next(call(op)));
            }
        }
    }

    /// Whether an operation may return without a place, and no remaining operation can read its value.
    fn is_useless(&mut self, number: usize) -> bool {
        let ValueOp::Write(value) = self.ops[number].step else { return false };
        self.demand.is_some() && self.is_free(number) && !self.wants(value)
    }

    /// A read that fits now, if there is one.
    fn fitting_read(&mut self) -> Option<(usize, u32)> {
        let mut entry = self.next(HEAD);
        while entry != END && (is_call(entry) || self.is_useless(operation(entry))) {
            let number = operation(entry);
            // A read that determines an unknown first value is a decision, so it is not forced.
            if is_call(entry)
                && self.ops[number].observes()
                && let Some(store) = self.store_after(number).filter(|store| *store == self.state.store)
            {
                return Some((number, store));
            }
            entry = self.next(entry);
        }
        None
    }

    /// If the value is lost: a write that can come next together with all its readers.
    fn closed_write(&mut self) -> Option<(usize, u32)> {
        let (mut next, mut entry) = (Vec::new(), self.next(HEAD));
        while entry != END && (is_call(entry) || self.is_useless(operation(entry))) {
            if is_call(entry) {
                next.push(operation(entry));
            }
            entry = self.next(entry);
        }
        let number = self.demand.as_mut()?.closed_write(self.ops, &next, self.values)?;
        self.store_after(number).map(|store| (number, store))
    }

    /// Places all operations that are best placed here. Returns whether this leads to a new state.
    fn place_forced(&mut self) -> bool {
        while let Some((number, store)) =
            if self.state.store == LOST { self.closed_write() } else { self.fitting_read() }
        {
            if !self.try_place(number, store, true) {
                return false;
            }
        }
        true
    }

    fn steps(&self) -> u64 {
        self.looked + (self.values.read() - self.read) / BYTES_A_STEP
    }

    /// The entry after this one.
    fn next(&mut self, entry: u32) -> u32 {
        self.looked += 1;
        self.entries.next(entry)
    }

    fn bytes(&self) -> u64 {
        self.visited.bytes() + self.states.bytes() + self.values.bytes() - self.held
    }

    fn run(&mut self, bounds: Bounds<'_>, watch: &mut Option<Misfits>) -> Found {
        let (mut fresh, mut question) = (true, 0);
        let mut entry = END;
        loop {
            if fresh {
                if !self.place_forced() {
                    let Some(next) = self.backtrack() else { return Found::Nothing };
                    entry = next;
                } else {
                    entry = self.next(HEAD);
                }
                fresh = false;
            }
            if self.left == 0 {
                return Found::Order;
            }
            let steps = self.steps();
            if self.bytes() > bounds.memory || steps > bounds.steps {
                return Found::OutOfBounds;
            }
            if steps >= question {
                question = steps + STEPS_A_QUESTION;
                if (bounds.is_over)() {
                    return Found::OutOfBounds;
                }
            }
            if entry == END || !is_call(entry) && !self.is_free(operation(entry)) {
                // This operation returns here, so it must come before, but it does not fit.
                fresh = self.lose();
                if !fresh {
                    let Some(next) = self.backtrack() else { return Found::Nothing };
                    entry = next;
                }
                continue;
            }
            if is_call(entry) {
                let number = operation(entry);
                match self.store_after(number) {
                    Some(store) => fresh = self.try_place(number, store, false),
                    None => self.record_misfit(number, watch),
                }
            }
            if !fresh {
                entry = self.next(entry);
            }
        }
    }

    /// Records the value of the key if the operation is watched.
    fn record_misfit(&self, number: usize, watch: &mut Option<Misfits>) {
        let Some(watch) = watch.as_mut().filter(|watch| watch.op == number) else { return };
        let value = self.states.value(self.state.store, self.ops[number].key);
        if watch.held.len() < WATCHED_MAX && !watch.held.contains(&value) {
            watch.held.push(value);
        }
    }
}

/// Searches for an order of operations, which are sorted by request time. With several keys, each of them has the value
/// `start.store` before. Also returns the order, if there is one.
pub(super) fn search(
    ops: &[Op],
    keys: usize,
    start: SearchState,
    values: &mut Values,
    bounds: Bounds<'_>,
    watch: &mut Option<Misfits>,
) -> (Found, Used, Order) {
    let (is_one_key, read, held) = (keys <= 1, values.read(), values.bytes());
    // A watched operation must meet every value, not only wanted ones.
    let demand = (is_one_key && watch.is_none()).then(|| Demand::new(ops, values));
    let needs_place = |op: &&Op| !(op.open || demand.is_some() && op.is_blind());
    let left = ops.iter().filter(needs_place).count();
    let mut search = Search {
        lengths: if demand.is_some() { Lengths::new(ops) } else { Lengths::default() },
        ops,
        values,
        states: States::new(keys, start.store),
        is_one_key,
        demand,
        entries: Entries::new(ops),
        done: DoneSet::new(ops.len()),
        visited: VisitedStates::default(),
        order: Vec::new(),
        expired: Vec::new(),
        state: if is_one_key { start } else { SearchState::from(0) },
        left,
        looked: ops.len() as u64,
        read,
        held,
    };
    let found = search.run(bounds, watch);
    let (bytes, steps) = (search.bytes(), search.steps());
    let used = Used { configurations: search.visited.len() as u64, bytes, steps };
    if let Some(demand) = search.demand {
        search.values.ranges = demand.into_ranges();
    }
    (found, used, Order { frames: search.order, expired: search.expired, final_state: search.state })
}
