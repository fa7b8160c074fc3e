//! The threads of a Rust program. One runs at a time, until it waits or is [interrupted](crate::schedule::interrupt). The seed chooses the next.

pub(crate) mod stuck;

use crate::calls::is_ready;
use crate::kernel::fibers;
use crate::kernel::process::Process;
use crate::rewrite::places::Places;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, Weak};

/// The number of the first thread.
pub(crate) const MAIN: u32 = 1;
/// A time that never comes.
pub(crate) const NEVER: u64 = u64::MAX;
/// The number of switches after which an interrupted thread continues, even if others are ready.
const OVERTAKEN_MAX: u32 = 200;

/// What a thread waits for, besides a time.
#[derive(Debug, Default)]
pub(crate) enum WaitFor {
    #[default]
    Time,
    Futex(u32),
    /// Descriptors, each with whether it wants to write.
    Descriptors(Vec<(u32, bool)>),
    /// The sync with this number.
    Disk(u64),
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
    /// The name of its ancestor that the main thread has started. In a test program, that is its test.
    ancestor: String,
    pub(crate) start: Start,
    /// What it waits for, and until when.
    waits: Option<(WaitFor, u64)>,
    pub(crate) is_timed_out: bool,
    /// The address of its list of locks, or 0.
    pub(crate) locks: u32,
    /// The number of slices of time that it has ended since it last waited for something else.
    pub(crate) slices: u32,
    pub(crate) points: u32,
}

#[derive(Default)]
pub(crate) struct Threads {
    /// Only a program with threads has places.
    pub(crate) places: Option<Arc<Places>>,
    pub(crate) baton: Weak<Mutex<fibers::Passed>>,
    all: BTreeMap<u32, Thread>,
    pub(crate) running: u32,
    newest: u32,
    ready: VecDeque<u32>,
    /// The interrupted threads. They run after all others.
    held: VecDeque<u32>,
    overtaken: u32,
    futexes: BTreeMap<u32, Vec<u32>>,
    alarms: BTreeSet<(u64, u32)>,
    /// The threads that wait for descriptors or the disk.
    polling: BTreeSet<u32>,
    /// Whether a descriptor can have become ready since the last look.
    pub(crate) is_stale: bool,
    /// The size of the stack of the next thread.
    pub(crate) next_stack: u32,
    /// The first thread that has reached a point, and whether another one has too.
    pub(crate) users: Option<(u32, bool)>,
    pub(crate) stuck: Option<stuck::Stuck>,
}

impl Threads {
    pub(crate) fn new(places: Arc<Places>) -> Self {
        let all = [(MAIN, Thread { name: "main".into(), ..Thread::default() })].into();
        Self { places: Some(places), all, running: MAIN, newest: MAIN, ..Self::default() }
    }

    pub(crate) fn are_used(&self) -> bool {
        self.places.is_some()
    }

    /// Returns the running thread.
    pub(crate) fn own(&mut self) -> &mut Thread {
        self.all.entry(self.running).or_default()
    }

    /// Whether another thread can run: one that is not interrupted, and one that is.
    pub(crate) fn others(&self) -> (bool, bool) {
        (!self.ready.is_empty(), !self.held.is_empty())
    }

    /// Returns the time of the next alarm.
    pub(crate) fn alarm(&self) -> u64 {
        self.alarms.first().map_or(NEVER, |(until, _)| *until)
    }

    /// Lets the running thread wait.
    pub(crate) fn park(&mut self, cause: WaitFor, until: u64) {
        match cause {
            WaitFor::Time => {}
            WaitFor::Futex(address) => self.futexes.entry(address).or_default().push(self.running),
            WaitFor::Descriptors(_) | WaitFor::Disk(_) => _ = self.polling.insert(self.running),
        }
        self.alarms.extend((until != NEVER).then_some((until, self.running)));
        self.own().waits = Some((cause, until));
    }

    /// Lets all ready threads overtake the running one.
    pub(crate) fn hold(&mut self) {
        self.held.push_back(self.running);
    }

    /// Removes the running thread.
    pub(crate) fn leave(&mut self) {
        self.all.remove(&self.running);
    }

    /// Makes the next thread the running one. Returns `false` if all wait.
    pub(crate) fn choose(&mut self) -> bool {
        self.overtaken = if self.held.is_empty() { 0 } else { self.overtaken + 1 };
        let next = if self.ready.is_empty() || self.overtaken > OVERTAKEN_MAX {
            self.overtaken = 0;
            self.held.pop_front()
        } else {
            self.ready.pop_front()
        };
        next.map(|next| self.running = next).is_some()
    }

    /// Removes a thread from all lists of those that wait.
    fn unpark(&mut self, number: u32, is_timed_out: bool) {
        let Some(thread) = self.all.get_mut(&number) else { return };
        thread.is_timed_out = is_timed_out;
        let Some((cause, until)) = thread.waits.take() else { return };
        self.alarms.remove(&(until, number));
        self.polling.remove(&number);
        if let WaitFor::Futex(address) = cause
            && let Some(waiting) = self.futexes.get_mut(&address)
        {
            waiting.retain(|one| *one != number);
            if waiting.is_empty() {
                self.futexes.remove(&address);
            }
        }
    }
}

impl Process {
    /// Draws a place in a queue whose last place is `last`. The usual schedule draws 0.
    fn draw_place(&mut self, last: usize) -> usize {
        if last == 0 { 0 } else { self.reorder(u32::try_from(last).unwrap_or(u32::MAX)) as usize }
    }

    fn wake(&mut self, number: u32, is_timed_out: bool) {
        self.threads.unpark(number, is_timed_out);
        let last = self.threads.ready.len();
        let place = last - self.draw_place(last);
        self.threads.ready.push_back(number);
        self.threads.ready.swap(last, place);
    }

    /// Adds a thread, and returns its number.
    pub(crate) fn spawn(&mut self, argument: u32) -> u32 {
        let threads = &mut self.threads;
        threads.newest += 1;
        let start = Start { argument, stack: std::mem::take(&mut threads.next_stack) };
        let (is_main, parent) = (threads.running == MAIN, threads.own());
        let ancestor = if is_main || !parent.ancestor.is_empty() { &parent.ancestor } else { &parent.name }.clone();
        threads.all.insert(threads.newest, Thread { ancestor, start, ..Thread::default() });
        self.wake(self.threads.newest, false);
        self.threads.newest
    }

    /// Wakes threads that wait for a futex, and returns their number. A futex promises no order.
    pub(crate) fn notify(&mut self, address: u32, most: u32) -> u32 {
        for woken in 0..most {
            let Some(count) = self.threads.futexes.get(&address).map(Vec::len) else { return woken };
            let place = self.draw_place(count - 1);
            self.wake(self.threads.futexes[&address][place], false);
        }
        most
    }

    /// Wakes the threads whose descriptor is ready, or whose time is over.
    pub(crate) fn wake_threads(&mut self) {
        let mut from = if std::mem::take(&mut self.threads.is_stale) { 0 } else { u32::MAX };
        while let Some(&number) = self.threads.polling.range(from..).next() {
            let waits = self.threads.all.get_mut(&number).and_then(|thread| thread.waits.take());
            let is_over = match &waits {
                Some((WaitFor::Descriptors(all), _)) => all.iter().any(|(fd, writes)| is_ready(self, *fd, *writes)),
                Some((WaitFor::Disk(sync), _)) => self.machine.as_ref().is_none_or(|machine| machine.is_synced(*sync)),
                _ => false,
            };
            self.threads.all.entry(number).or_default().waits = waits;
            if is_over {
                self.wake(number, false);
            }
            from = number + 1;
        }
        while let Some(&(_, number)) = self.threads.alarms.first().filter(|(until, _)| *until <= self.clock.now) {
            self.wake(number, true);
        }
    }
}
