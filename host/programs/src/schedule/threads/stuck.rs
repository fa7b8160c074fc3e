//! Finds threads that wait for each other's locks, and describes threads that are stuck.
//!
//! Only a running thread can see its stack. So each stuck thread runs once more, and adds its part to the report.

use super::{MAIN, NEVER, State, Threads, WaitFor};
use crate::ending::Ending;
use crate::memory::Memory;
use crate::unwind;
use raftbox_observe::source::Waiter;
use std::collections::{BTreeMap, VecDeque};
use std::fmt::Write as _;
use wasmtime::WasmBacktrace;

/// The most threads that a report describes.
const THREADS_MAX: usize = 200;

/// The locks of a thread, as `host/toolchain/rust/threads.rs` keeps them. Each thread also holds the one that `join` waits for.
#[derive(Default)]
struct Locks {
    wanted: u32,
    itself: u32,
    held: Vec<u32>,
}

/// A report in the making.
pub(super) struct Stuck {
    ending: Ending,
    is_cycle: bool,
    /// The threads that have not described themselves yet.
    left: VecDeque<u32>,
    parts: Vec<Part>,
}

struct Part {
    threads: Vec<u32>,
    /// What they wait for.
    text: String,
    stack: Vec<String>,
    /// Whether the stack has code of the user.
    is_own: bool,
}

impl Threads {
    /// Whether a report has begun.
    pub(crate) fn are_stuck(&self) -> bool {
        self.stuck.is_some()
    }

    /// Returns the threads that wait, if the program has threads.
    pub(crate) fn waiters(&self) -> Option<Vec<Waiter>> {
        let call_sites = self.call_sites.as_ref()?;
        let waiting =
            self.by_id.iter().filter(|(_, thread)| matches!(thread.state, State::Waiting { .. }) && !thread.is_paused);
        let waiters = waiting.filter_map(|(number, thread)| {
            let (since, stack) = thread.last_wait.as_ref()?;
            let call = call_sites.own_call(stack).map(|site| call_sites.text(site.action).into());
            Some(Waiter {
                wait: [(*number).into(), since.as_nanos()],
                call,
                frames: unwind::thread_frames(call_sites, stack),
            })
        });
        Some(waiters.collect())
    }

    fn locks(&self, number: u32, memory: &Memory<'_>) -> Option<Locks> {
        let ptr = self.by_id.get(&number).map(|thread| thread.locks).filter(|ptr| !ptr.is_null())?;
        let word =
            |place: u32| Some(u32::from_le_bytes(memory.read(ptr.checked_add(4 * place)?, 4).ok()?.try_into().ok()?));
        Some(Locks { wanted: word(0)?, itself: word(1)?, held: (0..word(2)?).map_while(|it| word(3 + it)).collect() })
    }

    /// Returns the threads that a thread waits for without a limit, each with whether it waits for its end.
    fn awaited(&self, number: u32, memory: &Memory<'_>) -> Vec<(u32, bool)> {
        let waits = self
            .by_id
            .get(&number)
            .is_some_and(|thread| matches!(thread.state, State::Waiting { event: WaitFor::Futex(_), until: NEVER }));
        let wanted = self.locks(number, memory).map_or(0, |locks| locks.wanted);
        let holds = |other: &u32| {
            let Locks { itself, held, .. } = self.locks(*other, memory)?;
            (itself == wanted || held.contains(&wanted)).then_some((*other, itself == wanted))
        };
        if waits && wanted != 0 { self.by_id.keys().filter_map(holds).collect() } else { Vec::new() }
    }

    /// Begins a report if the running thread, which has just begun to wait, closes a cycle.
    pub(crate) fn look_for_cycle(&mut self, memory: &Memory<'_>) {
        let (mut reached_from, mut new) = (BTreeMap::new(), vec![self.running]);
        while let Some(number) = new.pop() {
            for (other, _) in self.awaited(number, memory) {
                if other == self.running {
                    let back = std::iter::successors(Some(number), |one| reached_from.get(one).copied());
                    let mut left: VecDeque<u32> = back.collect();
                    left.make_contiguous().reverse();
                    // A thread that read-locks twice blocks only behind a waiting writer, so report that writer too.
                    let wanted = |one: u32| self.locks(one, memory).map(|locks| locks.wanted);
                    let is_rival = |one: &u32| *one != number && wanted(*one) == wanted(number);
                    left.extend(
                        self.by_id.keys().copied().filter(|one| number == self.running && is_rival(one)).take(1),
                    );
                    self.stuck = Some(Stuck { ending: Ending::Deadlock, is_cycle: true, left, parts: Vec::new() });
                    return;
                }
                reached_from.entry(other).or_insert_with(|| (new.push(other), number).1);
            }
        }
    }

    /// Begins a report on all threads.
    pub(crate) fn begin_stuck_report(&mut self, ending: Ending) {
        for (number, thread) in &self.by_id {
            let State::Waiting { event, until } = &thread.state else {
                unreachable!("a thread that can run is not stuck")
            };
            assert!(ending != Ending::Deadlock || *until == NEVER, "no wait in a deadlock has a limit");
            let can_be_woken = match event {
                WaitFor::Time => true,
                WaitFor::Futex(address) => self.futexes.get(address).is_some_and(|waiting| waiting.contains(number)),
                WaitFor::Descriptors(_) | WaitFor::Disk(_) => self.polling.contains(number),
            };
            assert!(can_be_woken, "no thread is stuck because the scheduler has lost it");
        }
        let left = self.by_id.keys().copied().take(THREADS_MAX).collect();
        self.stuck = Some(Stuck { ending, is_cycle: false, left, parts: Vec::new() });
    }

    /// Returns the words for a thread.
    pub(crate) fn name(&self, number: u32) -> String {
        match self.by_id.get(&number).map(|thread| &*thread.name) {
            None | Some("") => format!("thread {number}"),
            Some(name) => format!("thread {number} '{name}'"),
        }
    }

    /// Returns the words for a thread, with its ancestor.
    pub(crate) fn full_name(&self, number: u32) -> String {
        let ancestor = self.by_id.get(&number).map(|thread| &thread.ancestor).filter(|name| !name.is_empty());
        self.name(number) + &ancestor.map(|name| format!(" of '{name}'")).unwrap_or_default()
    }

    /// Adds the running thread to the report, if that wants it. The next one that it wants becomes the running one.
    /// Returns the report and the ending of the program after the last one.
    pub(crate) fn add_to_stuck_report(
        &mut self,
        stack: &WasmBacktrace,
        memory: &Memory<'_>,
    ) -> Option<(String, Ending)> {
        let call_sites = self.call_sites.clone().expect("a program with threads has places");
        let own = call_sites.own_call(stack);
        let mut text = own.map_or("waits".into(), |site| format!("waits in {}", call_sites.text(site.action)));
        for (place, (other, is_end)) in self.awaited(self.running, memory).into_iter().enumerate() {
            let and = if place == 0 { "" } else { " and" };
            let other = if other == self.running { "itself".into() } else { self.name(other) };
            let _ = if is_end {
                write!(text, "{and} for the end of {other}")
            } else {
                write!(text, "{and} for a lock held by {other}")
            };
        }
        let (stuck, lines) = (self.stuck.as_mut().expect("a report has begun"), call_sites.lines(stack));
        if stuck.left.front() == Some(&self.running) {
            stuck.left.pop_front();
            match stuck.parts.iter_mut().find(|part| part.text == text && part.stack == lines) {
                Some(same) => same.threads.push(self.running),
                None => {
                    stuck.parts.push(Part { threads: vec![self.running], text, stack: lines, is_own: own.is_some() });
                }
            }
        }
        let Some(&next) = stuck.left.front() else { return self.stuck.take().map(|stuck| self.report(stuck)) };
        self.running = next;
        None
    }

    /// Returns the report, and the ending of the program.
    fn report(&self, stuck: Stuck) -> (String, Ending) {
        let Stuck { ending, is_cycle, mut parts, .. } = stuck;
        let brief = |part: &Part| {
            let place = part.stack.first().map_or("", |line| line.split(' ').next().unwrap_or(line));
            (place.to_owned(), part.threads[0], part.text.clone())
        };
        // Omit the main thread if it is only the test harness, which waits for the tests.
        parts
            .retain(|part| !part.stack.is_empty() && !part.text.contains("test_main_static") || part.threads != [MAIN]);
        parts.sort_by_key(|part| !part.is_own);
        let mut briefs: Vec<_> = parts.iter().filter(|part| part.is_own).map(brief).collect();
        briefs.sort();
        let mut text: String = match ending {
            Ending::Deadlock if is_cycle => "deadlock: threads wait for each other",
            Ending::Deadlock => "deadlock: all threads wait for ever",
            _ => "timeout: threads still wait or work after the virtual time is over",
        }
        .into();
        for (place, number, what) in briefs.into_iter().take(2) {
            let _ = write!(text, "; thread {number} {what} ({place})");
        }
        for Part { threads, text: what, stack, .. } in parts {
            let more = if threads.len() > 1 { format!(", as do {} more", threads.len() - 1) } else { String::new() };
            let _ = write!(text, "\n  {} {what}{more}", self.full_name(threads[0]));
            text.extend(stack.iter().flat_map(|line| ["\n      ", line]));
        }
        (text, ending)
    }
}
