//! Makes two builds of a Rust program switch their threads at the same places. The debugger needs that, to show a run
//! in an unoptimised build.
//!
//! The scheduler can preempt a thread at a *point*, where it calls a lock or the like, and at the end of a *slice*, a
//! fixed number of atomic operations. Both depend on the calls that the optimiser has inlined, so an unoptimised build
//! would have another run. But an optimiser keeps the atomic instructions and the polls of a thread: its *steps*.
//!
//! So in one replay, the usual build leads: it records each preemption, with the number of steps that its thread has
//! taken. The other build has no points or slices of its own, and follows that record:
//!
//! ```text
//! step of the thread   1      2      3      4
//! usual build          point         point, end of a slice        records (1, point), (3, point), (3, slice)
//! other build          asks   asks   asks   asks                  gets the same calls of the scheduler
//! ```
//!
//! A guide promises nothing. If the steps differ, so do the events, and the debugger refuses that build.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The call site that a step passes. No point has that number.
pub(crate) const STEP_SITE: u32 = 0;

/// The part that a build plays.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// It has its own points and slices, and the guide records them.
    Leads,
    /// It gets those from the guide.
    Follows,
}

/// A thread's visit of a point.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PointVisit {
    /// The address of the atomic value.
    pub(crate) object: u32,
    /// The ID of the call site, and the number of its file.
    pub(crate) site: u64,
    pub(crate) file: u64,
}

/// A call at which the scheduler can switch threads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Preemption {
    Point(PointVisit),
    SliceEnd,
}

/// The number of a process in the order of their starts, and the ID of one of its threads.
type ThreadKey = (u32, u32);

/// The preemptions of each thread in a run, each with the number of the step at which it happens.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Preemptions(BTreeMap<ThreadKey, Vec<(u64, Preemption)>>);

/// The guide of one replay. All its programs in Rust share it.
#[derive(Debug)]
pub struct Guide {
    /// The record that the programs follow. Without one, they lead.
    followed: Option<Arc<Preemptions>>,
    progress: Mutex<Progress>,
}

#[derive(Debug, Default)]
struct Progress {
    process_count: u32,
    threads: BTreeMap<ThreadKey, ThreadProgress>,
    recorded: Preemptions,
}

#[derive(Clone, Copy, Debug, Default)]
struct ThreadProgress {
    step_count: u64,
    /// The number of preemptions that it has followed.
    followed_count: usize,
}

/// The guide of one process.
#[derive(Debug)]
pub(crate) struct ProcessGuide {
    guide: Arc<Guide>,
    process: u32,
}

impl Guide {
    /// Returns a guide for builds that follow a record, or without one for builds that lead.
    #[must_use]
    pub fn new(followed: Option<Arc<Preemptions>>) -> Arc<Self> {
        Arc::new(Self { followed, progress: Mutex::default() })
    }

    /// Returns the preemptions of the builds that have led.
    #[must_use]
    pub fn take_record(&self) -> Preemptions {
        std::mem::take(&mut self.lock().recorded)
    }

    pub(crate) fn start_process(self: &Arc<Self>) -> ProcessGuide {
        let mut progress = self.lock();
        progress.process_count += 1;
        ProcessGuide { guide: Arc::clone(self), process: progress.process_count }
    }

    fn lock(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn due_preemption(&self, key: ThreadKey, thread: ThreadProgress) -> Option<Preemption> {
        let (step, preemption) = *self.followed.as_ref()?.0.get(&key)?.get(thread.followed_count)?;
        (step == thread.step_count).then_some(preemption)
    }
}

impl ProcessGuide {
    /// Counts a step of a thread. Returns whether the record has a preemption there.
    pub(crate) fn count_step(&self, thread: u32) -> bool {
        let key = (self.process, thread);
        let mut progress = self.guide.lock();
        let own = progress.threads.entry(key).or_default();
        own.step_count += 1;
        self.guide.due_preemption(key, *own).is_some()
    }

    /// Records a preemption at the latest step of a thread, if its build leads.
    pub(crate) fn record(&self, thread: u32, preemption: Preemption) {
        if self.is_followed() {
            return;
        }
        let key = (self.process, thread);
        let mut progress = self.guide.lock();
        let step = progress.threads.entry(key).or_default().step_count;
        progress.recorded.0.entry(key).or_default().push((step, preemption));
    }

    /// Takes the next preemption that the record has at the latest step of a thread.
    pub(crate) fn take_due_preemption(&self, thread: u32) -> Option<Preemption> {
        let key = (self.process, thread);
        let mut progress = self.guide.lock();
        let own = progress.threads.entry(key).or_default();
        let preemption = self.guide.due_preemption(key, *own)?;
        own.followed_count += 1;
        Some(preemption)
    }

    pub(crate) fn is_followed(&self) -> bool {
        self.guide.followed.is_some()
    }
}
