//! Finds deadlocks among the threads of a Rust program, and writes the report for a deadlock or a timeout.
//!
//! Each thread keeps a list of its locks in the program's memory. When a thread begins to wait without a timeout,
//! [`Threads::look_for_cycle`] follows those lists, from each wanted lock to the threads that hold it. If that leads
//! back to the first thread, they are *stuck*. So are all threads if none can run any more, or if the time is over.
//!
//! Only a running thread can see its stack. So each stuck thread runs once more, and adds itself to the report:
//!
//! ```text
//! deadlock: threads wait for each other; thread 2 waits in Mutex::lock for a lock held by thread 3 (src/lib.rs:9); ...
//!   thread 2 waits in Mutex::lock for a lock held by thread 3
//!       src/lib.rs:9 in bank::transfer
//!   thread 3 waits in Mutex::lock for a lock held by thread 2
//!       src/lib.rs:17 in bank::audit
//! ```

use super::{MAIN, NEVER, State, ThreadId, Threads, WaitFor};
use crate::ending::Ending;
use crate::memory::Memory;
use crate::unwind;
use raftbox_observe::source::Waiter;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::fmt::Write as _;
use wasmtime::WasmBacktrace;

/// The most threads that a report describes.
const THREADS_MAX: usize = 200;
/// The most threads that its first line names.
const SUMMARY_THREADS_MAX: usize = 2;

/// The locks of a thread, by their addresses, as `host/toolchain/rust/threads.rs` keeps them.
struct Locks {
    /// The lock that it waits for, or 0.
    wanted: u32,
    /// A pseudo-lock that the thread holds until it ends. A `join` waits for this lock.
    join_lock: u32,
    held: Vec<u32>,
}

/// A thread that another one waits for.
struct Blocker {
    thread: ThreadId,
    /// Whether the wait is for its end, and not for one of its locks.
    is_joined: bool,
}

/// A report to which the stuck threads are still adding themselves.
pub(super) struct Stuck {
    ending: Ending,
    is_cycle: bool,
    /// The threads that have not described themselves yet.
    remaining: VecDeque<ThreadId>,
    groups: Vec<Group>,
}

/// Threads with the same wait and the same stack. The report shows them together.
struct Group {
    threads: Vec<ThreadId>,
    /// Their wait, such as `waits in Mutex::lock for a lock held by thread 3`.
    wait: String,
    stack: Vec<String>,
    has_user_code: bool,
}

impl Group {
    /// Whether this is only the main thread in the test harness, which waits for the tests.
    fn is_test_harness(&self) -> bool {
        self.threads == [MAIN] && (self.stack.is_empty() || self.wait.contains("test_main_static"))
    }

    /// Returns the file and the line of the innermost frame.
    fn location(&self) -> &str {
        self.stack.first().map_or("", |line| line.split(' ').next().unwrap_or(line))
    }
}

impl Threads {
    /// Whether a report has begun.
    pub(crate) fn are_stuck(&self) -> bool {
        self.stuck.is_some()
    }

    /// Returns the threads that wait, for the explanation of a failure. Returns `None` in a program without threads.
    pub(crate) fn waiters(&self) -> Option<Vec<Waiter>> {
        let call_sites = self.call_sites.as_ref()?;
        let mut waiters = Vec::new();
        for (&id, thread) in &self.by_id {
            if matches!(thread.state, State::Waiting { .. })
                && !thread.is_paused
                && let Some((since, stack)) = &thread.last_wait
            {
                waiters.push(Waiter {
                    wait: [id.into(), since.as_nanos()],
                    call: call_sites.own_call(stack).map(|site| call_sites.text(site.action).into()),
                    frames: unwind::thread_frames(call_sites, stack),
                });
            }
        }
        Some(waiters)
    }

    /// Reads the list of a thread. Its words are the wanted lock, the join lock, a count, and that many held locks.
    fn read_locks(&self, id: ThreadId, memory: &Memory<'_>) -> Option<Locks> {
        let list_ptr = self.by_id.get(&id)?.locks;
        if list_ptr.is_null() {
            return None;
        }

        let word = |index: u32| {
            let bytes = memory.read(list_ptr.checked_add(4 * index)?, 4).ok()?;
            Some(u32::from_le_bytes(bytes.try_into().ok()?))
        };
        let wanted = word(0)?;
        let join_lock = word(1)?;
        let held_count = word(2)?;
        let held = (0..held_count).map_while(|index| word(3 + index)).collect();
        Some(Locks { wanted, join_lock, held })
    }

    fn wanted_lock(&self, id: ThreadId, memory: &Memory<'_>) -> Option<u32> {
        self.read_locks(id, memory).map(|locks| locks.wanted)
    }

    /// Returns the threads that a thread waits for, if its wait has no timeout.
    fn blockers(&self, id: ThreadId, memory: &Memory<'_>) -> Vec<Blocker> {
        let state = self.by_id.get(&id).map(|thread| &thread.state);
        let waits_for_ever = matches!(state, Some(State::Waiting { event: WaitFor::Futex(_), until: NEVER }));
        let wanted = self.wanted_lock(id, memory).unwrap_or(0);
        if !waits_for_ever || wanted == 0 {
            return Vec::new();
        }

        let mut blockers = Vec::new();
        for &thread in self.by_id.keys() {
            let Some(locks) = self.read_locks(thread, memory) else { continue };
            let is_joined = locks.join_lock == wanted;
            if is_joined || locks.held.contains(&wanted) {
                blockers.push(Blocker { thread, is_joined });
            }
        }
        blockers
    }

    /// Begins a report if the running thread, which has just begun to wait, closes a cycle.
    pub(crate) fn look_for_cycle(&mut self, memory: &Memory<'_>) {
        let Some(mut cycle) = self.find_cycle(memory) else { return };

        // A thread that read-locks twice blocks itself only behind a waiting writer, so report that writer too.
        if cycle.len() == 1 {
            let wanted = self.wanted_lock(self.running, memory);
            let mut others = self.by_id.keys().copied().filter(|id| *id != self.running);
            cycle.extend(others.find(|id| self.wanted_lock(*id, memory) == wanted));
        }
        self.stuck = Some(Stuck { ending: Ending::Deadlock, is_cycle: true, remaining: cycle, groups: Vec::new() });
    }

    /// Returns a cycle that begins with the running thread, and in which each thread waits for the next one.
    fn find_cycle(&self, memory: &Memory<'_>) -> Option<VecDeque<ThreadId>> {
        let mut reached_from = BTreeMap::new();
        let mut unvisited = vec![self.running];
        while let Some(waiter) = unvisited.pop() {
            for Blocker { thread, .. } in self.blockers(waiter, memory) {
                if thread == self.running {
                    let mut cycle = VecDeque::from([waiter]);
                    while let Some(&earlier) = reached_from.get(&cycle[0]) {
                        cycle.push_front(earlier);
                    }
                    return Some(cycle);
                }
                if let Entry::Vacant(entry) = reached_from.entry(thread) {
                    entry.insert(waiter);
                    unvisited.push(thread);
                }
            }
        }
        None
    }

    /// Begins a report on all threads.
    pub(crate) fn begin_stuck_report(&mut self, ending: Ending) {
        for (id, thread) in &self.by_id {
            let State::Waiting { event, until } = &thread.state else {
                unreachable!("a thread that can run is not stuck")
            };
            assert!(ending != Ending::Deadlock || *until == NEVER, "no wait in a deadlock has a limit");
            let can_be_woken = match event {
                WaitFor::Time => true,
                WaitFor::Futex(address) => self.futexes.get(address).is_some_and(|waiting| waiting.contains(id)),
                WaitFor::Descriptors(_) | WaitFor::Disk(_) => self.polling.contains(id),
            };
            assert!(can_be_woken, "no thread is stuck because the scheduler has lost it");
        }

        let remaining = self.by_id.keys().copied().take(THREADS_MAX).collect();
        self.stuck = Some(Stuck { ending, is_cycle: false, remaining, groups: Vec::new() });
    }

    /// Returns a name such as `thread 2 'worker'`.
    pub(crate) fn name(&self, id: ThreadId) -> String {
        match self.by_id.get(&id).map(|thread| &*thread.name) {
            None | Some("") => format!("thread {id}"),
            Some(name) => format!("thread {id} '{name}'"),
        }
    }

    /// Returns a name with that of the thread's test, such as `thread 5 'worker' of 'elects_a_leader'`.
    pub(crate) fn full_name(&self, id: ThreadId) -> String {
        match self.by_id.get(&id).map(|thread| &*thread.ancestor) {
            None | Some("") => self.name(id),
            Some(ancestor) => format!("{} of '{ancestor}'", self.name(id)),
        }
    }

    /// Describes the wait of the running thread. `action` is the call in which it waits, if that is known.
    fn describe_wait(&self, action: Option<&str>, memory: &Memory<'_>) -> String {
        let mut text = match action {
            Some(action) => format!("waits in {action}"),
            None => "waits".into(),
        };
        for (index, Blocker { thread, is_joined }) in self.blockers(self.running, memory).into_iter().enumerate() {
            let and = if index == 0 { "" } else { " and" };
            let awaited = if is_joined { "the end of" } else { "a lock held by" };
            let name = if thread == self.running { "itself".into() } else { self.name(thread) };
            let _ = write!(text, "{and} for {awaited} {name}");
        }
        text
    }

    /// Adds the running thread to the report, if it is the next one there. Then makes the following one run.
    ///
    /// After the last thread, this returns the report and the ending of the program.
    pub(crate) fn add_to_stuck_report(
        &mut self,
        stack: &WasmBacktrace,
        memory: &Memory<'_>,
    ) -> Option<(String, Ending)> {
        let call_sites = self.call_sites.clone().expect("a program with threads has call sites");
        let user_call = call_sites.own_call(stack);
        let wait = self.describe_wait(user_call.map(|site| call_sites.text(site.action)), memory);
        let stack = call_sites.lines(stack);

        let stuck = self.stuck.as_mut().expect("a report has begun");
        if stuck.remaining.front() == Some(&self.running) {
            stuck.remaining.pop_front();
            if let Some(group) = stuck.groups.iter_mut().find(|group| group.wait == wait && group.stack == stack) {
                group.threads.push(self.running);
            } else {
                let has_user_code = user_call.is_some();
                stuck.groups.push(Group { threads: vec![self.running], wait, stack, has_user_code });
            }
        }

        if let Some(&next) = stuck.remaining.front() {
            self.running = next;
            return None;
        }
        self.stuck.take().map(|stuck| self.format_report(stuck))
    }

    /// Returns the report, and the ending of the program.
    fn format_report(&self, stuck: Stuck) -> (String, Ending) {
        let Stuck { ending, is_cycle, mut groups, .. } = stuck;
        groups.retain(|group| !group.is_test_harness());
        groups.sort_by_key(|group| !group.has_user_code);

        let mut text = String::from(match ending {
            Ending::Deadlock if is_cycle => "deadlock: threads wait for each other",
            Ending::Deadlock => "deadlock: all threads wait for ever",
            _ => "timeout: threads still wait or work after the virtual time is over",
        });
        let mut in_user_code: Vec<&Group> = groups.iter().filter(|group| group.has_user_code).collect();
        in_user_code.sort_by_key(|group| (group.location(), group.threads[0]));
        for group in in_user_code.into_iter().take(SUMMARY_THREADS_MAX) {
            let _ = write!(text, "; thread {} {} ({})", group.threads[0], group.wait, group.location());
        }

        for Group { threads, wait, stack, .. } in &groups {
            let _ = write!(text, "\n  {} {wait}", self.full_name(threads[0]));
            if threads.len() > 1 {
                let _ = write!(text, ", as do {} more", threads.len() - 1);
            }
            for line in stack {
                let _ = write!(text, "\n      {line}");
            }
        }
        (text, ending)
    }
}
