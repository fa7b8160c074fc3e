//! Pauses for the goroutines and threads of a program that never waits, so that its time moves on.
//!
//! Other work takes no time. But the instructions between the *rounds* of a loop cost some, and the process owes that time until it
//! has passed. Beyond a limit, the loop pauses for the rest of the debt. So the pauses grow until they fit the work, and other
//! goroutines go on meanwhile. `host/toolchain/go/loops.go` defines the rounds of Go. Those of a thread are its slices of time,
//! and its waits for a futex.

use super::Schedule;
use crate::unwind::go::is_standard;

/// The nanoseconds that [`PER`] instructions cost if the loop probably waits for the time to pass. That is about 30 times their real time.
const COST: u64 = 32;
/// The same for other loops. A long calculation must not run into a distant timeout, so this is about their real time.
const COST_OF_CALCULATION: u64 = 1;
const PER: u64 = 4;
/// A loop probably waits for a timer that is due within this time.
const SOON: u64 = 2_000_000_000;
/// So does one that reads the clock after fewer instructions.
const TIGHT: u64 = 10_000;
/// So does one that has run this many instructions, if it reads the clock or a timer is due within this time. That never holds in a
/// run with free work.
const LONG: u64 = 300_000_000;
const LATER: u64 = 60_000_000_000;
/// The debt that has no consequence, in nanoseconds.
const FREE: u64 = 300_000_000;
/// The most instructions that count for one round. Those of a single long call are no loop.
const ROUND_MAX: u64 = 4_000_000;
/// The fewest instructions between two pauses. So an event loop can handle several events.
const QUANTUM: u64 = 300_000;
/// The most calls in the place of a loop, and the most that they are chosen from.
const SHOWN_MAX: usize = 4;
const CALLS_MAX: usize = 32;

/// A round of a loop.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Round {
    pub(crate) now: u64,
    /// The instructions since the last round, or 0 after a wait.
    pub(crate) work: u64,
    /// The time until something can happen without the loop.
    pub(crate) until_event: u64,
    pub(crate) reads_clock: bool,
}

/// The consequence of a round.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pause {
    pub(crate) nanos: u64,
    /// Whether users must learn the place of the loop. That holds once, and never for a calculation.
    pub(crate) wants_place: bool,
}

/// Returns the place of a loop from its calls, the innermost first. A loop often calls a library, so each file gets a call before any
/// file gets a second one.
pub(crate) fn place(calls: &[String]) -> String {
    let file = |place: usize| calls[place].rsplit_once(':').map(|(file, _)| file);
    let mut shown = Vec::from_iter(0..calls.len().min(CALLS_MAX));
    shown.sort_by_key(|place| *place > 0 && file(*place) == file(place - 1));
    shown.truncate(SHOWN_MAX);
    shown.sort_unstable();
    let shown = shown.into_iter().map(|place| calls[place].clone());
    shown.reduce(|inner, outer| format!("{inner} ← {outer}")).unwrap_or("an unknown line".into())
}

/// The loops of a process.
#[derive(Debug, Default)]
pub(crate) struct Loops {
    /// The time that it owes, and when it did.
    debt: u64,
    at: u64,
    /// The instructions since the last pause, and those of all rounds.
    work: u64,
    all_work: u64,
    /// The lines of the first paused goroutine, while it describes them.
    calls: Option<Vec<String>>,
    /// Its outermost function, which stands for the lines if all are in Go's library.
    outermost: String,
    is_named: bool,
}

impl Loops {
    /// Returns the pause after a round.
    pub(crate) fn pause(&mut self, Round { now, work, until_event, reads_clock }: Round, schedule: &Schedule) -> Pause {
        self.all_work += work;
        if self.all_work < schedule.free_work {
            return Pause { nanos: 0, wants_place: false };
        }
        let is_long = self.all_work > LONG && schedule.free_work == 0;
        let (soon, tight) = if is_long { (LATER, u64::MAX) } else { (SOON, TIGHT) };
        let cost = if until_event <= soon || reads_clock && work < tight { COST } else { COST_OF_CALCULATION };
        let rest = self.debt.saturating_sub(now - self.at);
        (self.debt, self.at) = ((rest + work.min(ROUND_MAX) * cost / PER).min(2 * FREE), now);
        self.work += work;
        let nanos = if self.work < QUANTUM { 0 } else { self.debt.saturating_sub(FREE).min(schedule.loop_pause) };
        Pause { nanos, wants_place: nanos > 0 && cost == COST && !std::mem::replace(&mut self.is_named, true) }
    }

    /// A pause begins or ends.
    pub(crate) fn start_anew(&mut self) {
        self.work = 0;
    }

    /// A goroutine is about to describe its stack.
    pub(crate) fn expect_frames(&mut self) {
        self.calls = Some(Vec::new());
    }

    /// Takes a call on that stack, and returns whether its caller is wanted too. Returns `None` if no stack is wanted.
    pub(crate) fn frame(&mut self, function: &str, file: &str, line: u32) -> Option<bool> {
        let calls = self.calls.as_mut()?;
        if !is_standard(function) && file.ends_with(".go") {
            calls.push(format!("{}:{line}", file.rsplit('/').next().unwrap_or(file)));
            calls.dedup();
        } else if !function.starts_with("runtime.") && !function.contains(".gowrap") {
            function.clone_into(&mut self.outermost);
        }
        Some(calls.len() < CALLS_MAX)
    }

    /// Returns the place of the loop, once its stack is described.
    pub(crate) fn take_place(&mut self) -> Option<String> {
        let (calls, outermost) = (self.calls.take()?, std::mem::take(&mut self.outermost));
        // A test can return before its loop's debt is paid. Then the pause hits the package `testing`, which has no loop.
        self.is_named = !calls.is_empty() || !outermost.starts_with("testing.");
        self.is_named.then(|| if calls.is_empty() { outermost } else { place(&calls) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LONGEST: u64 = Schedule::USUAL.loop_pause;

    /// Returns the pauses of a loop with this many instructions in all, and in each round.
    fn pauses(all: u64, work: u64, until_event: u64, reads_clock: bool) -> Vec<u64> {
        let (mut loops, mut now) = (Loops::default(), 0);
        let round = |_| {
            let pause = loops.pause(Round { now, work, until_event, reads_clock }, &Schedule::USUAL).nanos;
            now += pause;
            (pause > 0).then(|| loops.start_anew()).map(|()| pause)
        };
        (0..all / work).filter_map(round).collect()
    }

    #[test]
    fn pauses_grow_until_they_pay_for_the_work() {
        let all = pauses(200_000_000, 10_000, SOON, false);
        assert!(all[0] < all[1] && all.iter().all(|pause| *pause <= LONGEST), "{all:?}");
        assert!(all.iter().sum::<u64>().abs_diff(200_000_000 * COST / PER - FREE) < LONGEST);
        assert!(pauses(200_000_000, ROUND_MAX, SOON, false).ends_with(&[LONGEST]));
    }

    #[test]
    fn a_library_does_not_hide_its_caller() {
        let calls = ["rpc.go:1", "rpc.go:2", "rpc.go:3", "rpc.go:4", "clerk.go:5", "clerk.go:6", "a_test.go:7"];
        assert_eq!(place(&calls.map(String::from)), "rpc.go:1 ← rpc.go:2 ← clerk.go:5 ← a_test.go:7");
    }

    #[test]
    fn the_end_of_a_test_is_no_loop() {
        let named = |function| {
            let mut loops = Loops::default();
            loops.expect_frames();
            loops.frame(function, "any.go", 1);
            loops.take_place()
        };
        assert_eq!(named("testing.tRunner"), None);
        assert_eq!(named("net/http.(*conn).serve").as_deref(), Some("net/http.(*conn).serve"));
    }

    #[test]
    fn short_loops_and_calculations_have_no_pause() {
        assert_eq!(pauses(30_000_000, 10_000, 0, true), [0_u64; 0]);
        assert_eq!(pauses(1_000_000_000, TIGHT, LATER + 1, false), [0_u64; 0]);
        assert_eq!(pauses(LONG, TIGHT, SOON + 1, true), [0_u64; 0]);
        assert_ne!(pauses(2 * LONG, TIGHT, LATER, false), [0_u64; 0], "this loop probably waits");
        assert_eq!(pauses(1_000_000_000, 200_000_000, 0, false), [0_u64; 0], "five long calls are no loop");
        assert_ne!(pauses(100_000_000, 1_000, u64::MAX, true), [0_u64; 0], "this loop watches the clock");
    }
}
