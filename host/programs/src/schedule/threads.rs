//! The threads of a Rust program. One runs at a time, until it waits or is [interrupted](crate::schedule::interrupt). The seed chooses the next.

mod stuck;

use super::choices::Choices;
use crate::clock::NEVER;
use crate::files::Interest;
use crate::memory::GuestPtr;
use crate::nanos::Nanos;
use crate::rewrite::call_sites::CallSites;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

/// The number of the first thread.
pub(crate) const MAIN: u32 = 1;
/// The number of switches after which an interrupted thread continues, even if others are ready.
const OVERTAKEN_MAX: u32 = 200;
/// A thread that has run this many slices of time without a wait can be interrupted only at every [`RARE`]th point.
const BUSY: u32 = 25;
const RARE: u32 = 64;
/// The first [rounds](super::loops) of a thread's loop, which cost no time. `host/toolchain/go/loops.go` has the same number.
const FREE_ROUNDS: u32 = 64;

/// The event for which a thread waits, besides a time.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum WaitFor {
    Time,
    Futex(GuestPtr),
    Descriptors(Vec<Interest>),
    /// The sync with this number.
    Disk(u64),
}

#[derive(Debug, Default, PartialEq, Eq)]
enum State {
    #[default]
    Ready,
    Running,
    /// It is interrupted.
    Held,
    Waiting {
        event: WaitFor,
        until: Nanos,
    },
}

/// The argument of a new thread, and the size of its stack if that is known.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Start {
    pub(crate) argument: u32,
    pub(crate) stack: u32,
}

#[derive(Debug, Default)]
pub(crate) struct Thread {
    pub(crate) name: String,
    /// The name of the ancestor that the main thread has started. In a test program, that is the name of its test.
    ancestor: String,
    pub(crate) start: Start,
    state: State,
    pub(crate) is_timed_out: bool,
    /// The address of its list of locks, or null.
    pub(crate) locks: GuestPtr,
    /// The number of slices of time that it has ended since it last waited for something else.
    slices: u32,
    points: u32,
    /// Its loop rounds since it last waited while time passed, and the value of `Threads::waits` at its last round.
    rounds: u32,
    waits: u64,
    /// Whether its loop was paused. Waits then no longer reset `rounds`: it may wait only because another paused thread has a lock.
    pub(crate) is_looping: bool,
    /// Whether raftbox has chosen its last wait, and not the program.
    is_paused: bool,
    /// The start and the stack of its last wait, if the run records stacks.
    pub(crate) last_wait: Option<(Nanos, wasmtime::WasmBacktrace)>,
}

impl Thread {
    /// Counts a point. Returns whether the thread can be interrupted there.
    pub(crate) fn pass_point(&mut self) -> bool {
        self.points = self.points.wrapping_add(1);
        self.slices <= BUSY || self.points.is_multiple_of(RARE)
    }

    /// Ends a slice of time. Returns whether the thread has worked through all of it.
    pub(crate) fn end_slice(&mut self) -> bool {
        self.slices = self.slices.saturating_add(1);
        self.slices > 1
    }
}

/// The scheduler of threads.
#[derive(Default)]
pub(crate) struct Threads {
    /// Only a program with threads has places.
    pub(crate) call_sites: Option<Arc<CallSites>>,
    all: BTreeMap<u32, Thread>,
    running: u32,
    newest: u32,
    ready: VecDeque<u32>,
    /// The interrupted threads. They run after all others.
    held: VecDeque<u32>,
    overtaken: u32,
    /// The number of threads that wait.
    waiting: usize,
    /// The threads that wait for each address.
    futexes: BTreeMap<GuestPtr, Vec<u32>>,
    /// The times at which waits end, each with its thread.
    alarms: BTreeSet<(Nanos, u32)>,
    /// The threads that wait for descriptors or the disk.
    polling: BTreeSet<u32>,
    /// Whether a descriptor can have become ready since the last check.
    pub(crate) is_stale: bool,
    /// The number of times that time has passed while all threads waited.
    pub(crate) waits: u64,
    /// The size of the stack of the next thread.
    pub(crate) next_stack: u32,
    /// The first thread that has reached a point, and whether another one has too.
    first_at_point: Option<u32>,
    have_two_reached_points: bool,
    stuck: Option<stuck::Stuck>,
}

impl Threads {
    pub(crate) fn new(call_sites: Arc<CallSites>) -> Self {
        let all = [(MAIN, Thread { name: "main".into(), state: State::Running, ..Thread::default() })].into();
        Self { call_sites: Some(call_sites), all, running: MAIN, newest: MAIN, ..Self::default() }
    }

    pub(crate) fn are_used(&self) -> bool {
        self.call_sites.is_some()
    }

    pub(crate) fn running(&self) -> u32 {
        self.running
    }

    /// Returns the running thread.
    pub(crate) fn current_mut(&mut self) -> &mut Thread {
        self.all.get_mut(&self.running).expect("a thread that has ended does not run")
    }

    /// Whether another thread can run that is not interrupted.
    pub(crate) fn has_ready(&self) -> bool {
        !self.ready.is_empty()
    }

    /// Whether another thread can run.
    pub(crate) fn is_contended(&self) -> bool {
        self.has_ready() || !self.held.is_empty()
    }

    /// The running thread reaches a point. Returns whether more than one thread has done so.
    pub(crate) fn reach_point(&mut self) -> bool {
        self.have_two_reached_points |= *self.first_at_point.get_or_insert(self.running) != self.running;
        self.have_two_reached_points
    }

    /// Returns the time of the next alarm.
    pub(crate) fn alarm(&self) -> Nanos {
        self.alarms.first().map_or(NEVER, |(until, _)| *until)
    }

    /// Returns the time of the next alarm that the program has set.
    pub(crate) fn own_alarm(&self) -> Nanos {
        self.alarms.iter().find(|(_, thread)| !self.all[thread].is_paused).map_or(NEVER, |(until, _)| *until)
    }

    /// Counts a round of the running thread. Returns whether it costs time.
    pub(crate) fn count_round(&mut self) -> bool {
        let (waits, own) = (self.waits, self.current_mut());
        let goes_on = std::mem::replace(&mut own.waits, waits) == waits || own.is_looping;
        own.rounds = if goes_on { own.rounds.saturating_add(1) } else { 1 };
        own.rounds > FREE_ROUNDS
    }

    /// The running thread continues after a pause, which is no wait of its own.
    pub(crate) fn end_pause(&mut self) {
        self.current_mut().waits = self.waits;
    }

    /// Adds a thread, and returns its number.
    pub(crate) fn spawn(&mut self, argument: u32, choices: &mut Choices) -> u32 {
        self.newest += 1;
        let start = Start { argument, stack: std::mem::take(&mut self.next_stack) };
        let (is_main, parent) = (self.running == MAIN, self.current_mut());
        let ancestor = if is_main || !parent.ancestor.is_empty() { &parent.ancestor } else { &parent.name }.clone();
        self.all.insert(self.newest, Thread { ancestor, start, ..Thread::default() });
        self.enqueue(self.newest, choices);
        self.newest
    }

    /// Lets the running thread wait, because it asks for that.
    pub(crate) fn block(&mut self, event: WaitFor, until: Nanos) {
        (self.current_mut().slices, self.current_mut().is_paused) = (0, false);
        self.park(event, until);
    }

    /// Lets the running thread stand still until a time.
    pub(crate) fn pause(&mut self, until: Nanos) {
        self.current_mut().is_paused = true;
        self.park(WaitFor::Time, until);
    }

    fn park(&mut self, event: WaitFor, until: Nanos) {
        match event {
            WaitFor::Time => {}
            WaitFor::Futex(address) => self.futexes.entry(address).or_default().push(self.running),
            WaitFor::Descriptors(_) | WaitFor::Disk(_) => _ = self.polling.insert(self.running),
        }
        self.alarms.extend((until != NEVER).then_some((until, self.running)));
        self.waiting += 1;
        self.stop(State::Waiting { event, until });
    }

    /// Lets all ready threads overtake the running one.
    pub(crate) fn hold(&mut self) {
        self.held.push_back(self.running);
        self.stop(State::Held);
    }

    fn stop(&mut self, state: State) {
        let before = std::mem::replace(&mut self.current_mut().state, state);
        assert_eq!(before, State::Running, "only the chosen thread runs");
    }

    /// Removes the running thread.
    pub(crate) fn leave(&mut self) {
        assert_eq!(self.current_mut().state, State::Running, "a thread that ends is in no queue");
        self.all.remove(&self.running);
    }

    /// Makes the next thread the running one. Returns `false` if all wait.
    pub(crate) fn choose(&mut self) -> bool {
        let last = self.all.get(&self.running);
        assert!(last.is_none_or(|last| last.state != State::Running), "one thread runs at a time");
        self.overtaken = if self.held.is_empty() { 0 } else { self.overtaken + 1 };
        let (next, expected) = if self.ready.is_empty() || self.overtaken > OVERTAKEN_MAX {
            self.overtaken = 0;
            (self.held.pop_front(), State::Held)
        } else {
            (self.ready.pop_front(), State::Ready)
        };
        let Some(next) = next else {
            assert_eq!(self.waiting, self.all.len(), "time passes only while all threads wait");
            return false;
        };
        self.running = next;
        let before = std::mem::replace(&mut self.current_mut().state, State::Running);
        assert_eq!(before, expected, "a thread is only in the queue of its state");
        true
    }

    /// Wakes threads that wait for a futex, and returns their number. A futex promises no order.
    pub(crate) fn notify(&mut self, address: GuestPtr, most: u32, choices: &mut Choices) -> u32 {
        for woken in 0..most {
            let Some(waiting) = self.futexes.get(&address) else { return woken };
            self.wake(waiting[choices.place(waiting.len() - 1)], false, choices);
        }
        most
    }

    /// Wakes the threads whose descriptor or sync `is_ready`, or whose time is over.
    pub(crate) fn wake_due(&mut self, now: Nanos, choices: &mut Choices, mut is_ready: impl FnMut(&WaitFor) -> bool) {
        let mut from = if std::mem::take(&mut self.is_stale) { 0 } else { u32::MAX };
        while let Some(&number) = self.polling.range(from..).next() {
            let State::Waiting { event, .. } = &self.all[&number].state else {
                unreachable!("a thread that polls waits")
            };
            if is_ready(event) {
                self.wake(number, false, choices);
            }
            from = number + 1;
        }
        while let Some(&(until, number)) = self.alarms.first().filter(|(until, _)| *until <= now) {
            let is_current = matches!(self.all[&number].state, State::Waiting { until: own, .. } if own == until);
            assert!(is_current, "no wait ends by the alarm of an earlier one");
            self.wake(number, true, choices);
        }
    }

    /// Moves a thread from the lists of those that wait to the queue.
    fn wake(&mut self, number: u32, is_timed_out: bool, choices: &mut Choices) {
        let thread = self.all.get_mut(&number).expect("a thread that has ended does not wait");
        thread.is_timed_out = is_timed_out;
        let State::Waiting { event, until } = std::mem::replace(&mut thread.state, State::Ready) else {
            unreachable!("a wait ends once")
        };
        let had_alarm = self.alarms.remove(&(until, number));
        assert_eq!(had_alarm, until != NEVER, "each wait with a limit has its alarm");
        self.polling.remove(&number);
        if let WaitFor::Futex(address) = event {
            let waiting = self.futexes.get_mut(&address).expect("a futex knows the threads that wait for it");
            waiting.retain(|one| *one != number);
            if waiting.is_empty() {
                self.futexes.remove(&address);
            }
        }
        self.waiting -= 1;
        self.enqueue(number, choices);
    }

    fn enqueue(&mut self, number: u32, choices: &mut Choices) {
        let last = self.ready.len();
        self.ready.push_back(number);
        self.ready.swap(last, last - choices.place(last));
    }
}
