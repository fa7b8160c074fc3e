//! The scheduler for the threads of a Rust program. It keeps their states and queues; `calls::threads` does the
//! switches.
//!
//! One thread runs at a time, until it waits or is preempted (interrupted). The seed chooses a thread's position in the
//! ready queue.
//!
//! ```text
//! spawn ──▶ Ready ──choose_next──▶ Running ──preempt──▶ Preempted
//!             ▲                     │   ▲                   │
//!           wake           block, pause └────choose_next────┘ (after the ready threads)
//!             └────── Waiting ◀─────┘
//! ```
//!
//! A thread *blocks* if the program asks for the wait. It is *paused* if raftbox does, for example to let time pass
//! during a busy loop. Three counters describe the work of a thread:
//!
//! - A *point* is a use of a lock or an atomic value, where the seed can [preempt](super::interrupt) the thread.
//! - A *slice* is a fixed number of atomic operations and polls.
//! - A *round* is one step of a [busy loop](super::loops): a slice, or a wait for a futex.

mod stuck;

use super::choices::Choices;
use crate::clock::NEVER;
use crate::files::Interest;
use crate::memory::GuestPtr;
use crate::nanos::Nanos;
use crate::rewrite::call_sites::CallSites;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

pub(crate) type ThreadId = u32;

/// The first thread.
pub(crate) const MAIN: ThreadId = 1;
/// The number of switches after which a preempted thread continues, even if others are ready.
const OVERTAKEN_MAX: u32 = 200;
/// After this many slices without blocking, a thread can be preempted only at every [`BUSY_POINT_INTERVAL`]th point.
const BUSY_SLICES: u32 = 25;
const BUSY_POINT_INTERVAL: u32 = 64;
/// The first rounds of a loop, which cost no time. `host/toolchain/go/loops.go` has the same number.
const FREE_ROUNDS: u32 = 64;

/// The event for which a thread waits, besides a time.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum WaitFor {
    Time,
    Futex(GuestPtr),
    Descriptors(Vec<Interest>),
    /// The answer to the sync with this id.
    Disk(u64),
}

#[derive(Debug, Default, PartialEq, Eq)]
enum State {
    #[default]
    Ready,
    Running,
    Preempted,
    Waiting {
        event: WaitFor,
        until: Nanos,
    },
}

/// The data with which a new thread starts.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Start {
    /// The argument of `wasi_thread_start`.
    pub(crate) argument: u32,
    /// The bytes of its stack, or 0 if that is unknown.
    pub(crate) stack: u32,
}

#[derive(Debug, Default)]
pub(crate) struct Thread {
    pub(crate) name: String,
    /// The name of the ancestor that the main thread has started. In a test program, that is the name of its test.
    ancestor: String,
    pub(crate) start: Start,
    /// The address of its list of locks, or null. `stuck` reads that list to find deadlocks.
    pub(crate) locks: GuestPtr,

    state: State,
    /// Whether its last wait has ended by its time limit.
    pub(crate) is_timed_out: bool,
    /// Whether raftbox has chosen its last wait, and not the program.
    is_paused: bool,
    /// The start and the stack of its last wait, if the run records stacks.
    pub(crate) last_wait: Option<(Nanos, wasmtime::WasmBacktrace)>,

    /// The number of slices that have ended since it last blocked.
    slices: u32,
    points: u32,
    /// The number of its rounds since it last blocked while time passed.
    rounds: u32,
    /// The value of [`Threads::idle_periods`] at its last round.
    last_idle_period: u64,
    /// Whether its loop was paused. Waits then no longer reset `rounds`: it may wait only because another paused thread
    /// has a lock.
    pub(crate) is_looping: bool,
}

impl Thread {
    /// Counts a point. Returns whether the thread can be preempted there.
    pub(crate) fn pass_point(&mut self) -> bool {
        self.points = self.points.wrapping_add(1);
        self.slices <= BUSY_SLICES || self.points.is_multiple_of(BUSY_POINT_INTERVAL)
    }

    /// Ends a slice. Returns whether the thread has run for the whole slice without blocking. That is not so for the
    /// first slice that ends after a wait.
    pub(crate) fn end_slice(&mut self) -> bool {
        self.slices = self.slices.saturating_add(1);
        self.slices > 1
    }
}

/// The scheduler of threads.
#[derive(Default)]
pub(crate) struct Threads {
    /// The source lines of the program's calls. `None` in a program without threads, which does not use this scheduler.
    pub(crate) call_sites: Option<Arc<CallSites>>,
    by_id: BTreeMap<ThreadId, Thread>,
    /// The thread that was chosen last. It can have stopped or ended since.
    running: ThreadId,
    last_id: ThreadId,
    /// The size of the stack of the next thread.
    pub(crate) next_stack: u32,

    ready: VecDeque<ThreadId>,
    preempted: VecDeque<ThreadId>,
    /// The number of switches for which the first preempted thread has waited.
    overtaken: u32,

    waiting_count: usize,
    /// The threads that wait for each futex.
    futexes: BTreeMap<GuestPtr, Vec<ThreadId>>,
    /// The times at which waits end, each with its thread.
    alarms: BTreeSet<(Nanos, ThreadId)>,
    /// The threads that wait for descriptors or the disk.
    polling: BTreeSet<ThreadId>,
    /// Whether a descriptor can have become ready since the last check.
    pub(crate) needs_poll: bool,
    /// The number of times that time has passed while all threads waited.
    pub(crate) idle_periods: u64,

    /// The first thread that has reached a point.
    first_at_point: Option<ThreadId>,
    have_two_reached_points: bool,
    /// The report on a deadlock or a timeout, once it has begun.
    stuck: Option<stuck::Stuck>,
}

impl Threads {
    pub(crate) fn new(call_sites: Arc<CallSites>) -> Self {
        let main = Thread { name: "main".into(), state: State::Running, ..Thread::default() };
        let by_id = BTreeMap::from([(MAIN, main)]);
        Self { call_sites: Some(call_sites), by_id, running: MAIN, last_id: MAIN, ..Self::default() }
    }

    /// Whether the program was built with threads.
    pub(crate) fn are_used(&self) -> bool {
        self.call_sites.is_some()
    }

    pub(crate) fn running(&self) -> ThreadId {
        self.running
    }

    /// Returns the running thread.
    pub(crate) fn current_mut(&mut self) -> &mut Thread {
        self.by_id.get_mut(&self.running).expect("a thread that has ended does not run")
    }

    /// Whether another thread can run that is not preempted.
    pub(crate) fn has_ready(&self) -> bool {
        !self.ready.is_empty()
    }

    /// Whether another thread can run.
    pub(crate) fn is_contended(&self) -> bool {
        self.has_ready() || !self.preempted.is_empty()
    }

    /// Notes that the running thread reaches a point. Returns whether more than one thread has ever done so.
    pub(crate) fn reach_point(&mut self) -> bool {
        let first = *self.first_at_point.get_or_insert(self.running);
        if first != self.running {
            self.have_two_reached_points = true;
        }
        self.have_two_reached_points
    }

    /// Returns the earliest time at which a wait or a pause ends.
    pub(crate) fn next_alarm(&self) -> Nanos {
        self.alarms.first().map_or(NEVER, |(until, _)| *until)
    }

    /// Returns the time of the next alarm that the program has set. Pauses do not count.
    pub(crate) fn next_program_alarm(&self) -> Nanos {
        let alarm = self.alarms.iter().find(|(_, id)| !self.by_id[id].is_paused);
        alarm.map_or(NEVER, |(until, _)| *until)
    }

    /// Counts a round of the running thread. Returns whether it costs time.
    pub(crate) fn count_round(&mut self) -> bool {
        let idle_periods = self.idle_periods;
        let thread = self.current_mut();
        let has_time_passed = thread.last_idle_period != idle_periods;
        thread.last_idle_period = idle_periods;

        // A loop that lets time pass by itself is not busy, so its count starts again.
        if has_time_passed && !thread.is_looping {
            thread.rounds = 0;
        }
        thread.rounds = thread.rounds.saturating_add(1);
        thread.rounds > FREE_ROUNDS
    }

    /// Ends a pause of the running thread. The time that has passed meanwhile does not reset its count of rounds.
    pub(crate) fn end_pause(&mut self) {
        self.current_mut().last_idle_period = self.idle_periods;
    }

    /// Adds a ready thread, as a child of the running one.
    pub(crate) fn spawn(&mut self, argument: u32, choices: &mut Choices) -> ThreadId {
        self.last_id += 1;
        let id = self.last_id;
        let start = Start { argument, stack: std::mem::take(&mut self.next_stack) };

        // The children of the main thread have no ancestor, and are the ancestors of all threads below them.
        let is_parent_main = self.running == MAIN;
        let parent = self.current_mut();
        let is_parent_the_ancestor = !is_parent_main && parent.ancestor.is_empty();
        let ancestor = if is_parent_the_ancestor { parent.name.clone() } else { parent.ancestor.clone() };

        self.by_id.insert(id, Thread { ancestor, start, ..Thread::default() });
        self.enqueue(id, choices);
        id
    }

    pub(crate) fn is_alive(&self, id: ThreadId) -> bool {
        self.by_id.contains_key(&id)
    }

    /// Lets the running thread wait, because it asks for that.
    pub(crate) fn block(&mut self, event: WaitFor, until: Nanos) {
        let thread = self.current_mut();
        thread.slices = 0;
        thread.is_paused = false;
        self.park(event, until);
    }

    /// Makes the running thread wait until a time, although it has not asked for that.
    pub(crate) fn pause(&mut self, until: Nanos) {
        self.current_mut().is_paused = true;
        self.park(WaitFor::Time, until);
    }

    /// Adds the running thread to the lists from which its event or its alarm will wake it.
    fn park(&mut self, event: WaitFor, until: Nanos) {
        match event {
            WaitFor::Time => {}
            WaitFor::Futex(address) => self.futexes.entry(address).or_default().push(self.running),
            WaitFor::Descriptors(_) | WaitFor::Disk(_) => _ = self.polling.insert(self.running),
        }
        if until != NEVER {
            self.alarms.insert((until, self.running));
        }
        self.waiting_count += 1;
        self.stop_running(State::Waiting { event, until });
    }

    /// Lets all ready threads overtake the running one.
    pub(crate) fn preempt(&mut self) {
        self.preempted.push_back(self.running);
        self.stop_running(State::Preempted);
    }

    fn stop_running(&mut self, state: State) {
        let before = std::mem::replace(&mut self.current_mut().state, state);
        assert_eq!(before, State::Running, "only the chosen thread runs");
    }

    /// Removes the running thread, which has ended.
    pub(crate) fn remove_running(&mut self) {
        assert_eq!(self.current_mut().state, State::Running, "a thread that ends is in no queue");
        self.by_id.remove(&self.running);
    }

    /// Makes the next thread the running one. Returns `false` if all wait.
    pub(crate) fn choose_next(&mut self) -> bool {
        let last = self.by_id.get(&self.running);
        assert!(last.is_none_or(|last| last.state != State::Running), "one thread runs at a time");

        // Ready threads go first. But two of them could wake each other for ever, and starve a preempted one.
        self.overtaken = if self.preempted.is_empty() { 0 } else { self.overtaken + 1 };
        let (next, expected) = if self.ready.is_empty() || self.overtaken > OVERTAKEN_MAX {
            self.overtaken = 0;
            (self.preempted.pop_front(), State::Preempted)
        } else {
            (self.ready.pop_front(), State::Ready)
        };
        let Some(next) = next else {
            assert_eq!(self.waiting_count, self.by_id.len(), "time passes only while all threads wait");
            return false;
        };

        self.running = next;
        let before = std::mem::replace(&mut self.current_mut().state, State::Running);
        assert_eq!(before, expected, "a thread is only in the queue of its state");
        true
    }

    /// Wakes up to `max_count` threads that wait for a futex, and returns their number.
    pub(crate) fn wake_futex(&mut self, address: GuestPtr, max_count: u32, choices: &mut Choices) -> u32 {
        for woken_count in 0..max_count {
            let Some(waiters) = self.futexes.get(&address) else { return woken_count };
            // A futex promises no order, so the seed chooses.
            let id = waiters[choices.index_up_to(waiters.len() - 1)];
            self.wake(id, WakeReason::Event, choices);
        }
        max_count
    }

    /// Returns the threads that wait for a futex.
    pub(crate) fn futex_waiters(&self, address: GuestPtr) -> Vec<ThreadId> {
        self.futexes.get(&address).into_iter().flatten().copied().collect()
    }

    /// Wakes the threads whose descriptor or sync `is_ready`, or whose time is over.
    pub(crate) fn wake_due(&mut self, now: Nanos, choices: &mut Choices, mut is_ready: impl FnMut(&WaitFor) -> bool) {
        if std::mem::take(&mut self.needs_poll) {
            // A wake removes its thread from `polling`, so this loop cannot keep an iterator.
            let mut min_id = 0;
            while let Some(&id) = self.polling.range(min_id..).next() {
                let State::Waiting { event, .. } = &self.by_id[&id].state else {
                    unreachable!("a thread that polls waits")
                };
                if is_ready(event) {
                    self.wake(id, WakeReason::Event, choices);
                }
                min_id = id + 1;
            }
        }

        while let Some(&(alarm, id)) = self.alarms.first()
            && alarm <= now
        {
            let is_current = matches!(self.by_id[&id].state, State::Waiting { until, .. } if until == alarm);
            assert!(is_current, "no wait ends by the alarm of an earlier one");
            self.wake(id, WakeReason::Timeout, choices);
        }
    }

    /// Moves a waiting thread to the ready queue.
    fn wake(&mut self, id: ThreadId, reason: WakeReason, choices: &mut Choices) {
        let thread = self.by_id.get_mut(&id).expect("a thread that has ended does not wait");
        thread.is_timed_out = reason == WakeReason::Timeout;
        let State::Waiting { event, until } = std::mem::replace(&mut thread.state, State::Ready) else {
            unreachable!("a wait ends once")
        };

        // Undo all that `park` has done, whichever list has ended the wait.
        let had_alarm = self.alarms.remove(&(until, id));
        assert_eq!(had_alarm, until != NEVER, "each wait with a limit has its alarm");
        self.polling.remove(&id);
        if let WaitFor::Futex(address) = event {
            let waiting = self.futexes.get_mut(&address).expect("a futex knows the threads that wait for it");
            waiting.retain(|waiter| *waiter != id);
            if waiting.is_empty() {
                self.futexes.remove(&address);
            }
        }
        self.waiting_count -= 1;

        self.enqueue(id, choices);
    }

    /// Appends a thread to the ready queue. On a shuffled schedule, it then swaps with a random thread in the queue.
    fn enqueue(&mut self, id: ThreadId, choices: &mut Choices) {
        let last = self.ready.len();
        self.ready.push_back(id);
        let distance = choices.index_up_to(last);
        self.ready.swap(last, last - distance);
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum WakeReason {
    Event,
    Timeout,
}
