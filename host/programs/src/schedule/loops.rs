//! Pauses for the goroutines and threads of a program that never waits, so that its time moves on.
//!
//! A *round* is one counted step of a loop. `host/toolchain/go/loops.go` defines the rounds of Go; those of a thread are its slices of
//! time and its futex waits. Each instruction in a round adds 1 ns to the process's *debt*, and passing time pays it off. If the debt
//! exceeds the [head start](Schedule::head_start), the loop pauses for the excess, and other goroutines run meanwhile.

use super::Schedule;
use crate::compat::v0_1_4;
use crate::nanos::Nanos;
use crate::unwind::go::is_standard;

/// The most nanoseconds that a round costs. A longer one is a calculation, such as a cipher, for which a real processor needs far fewer
/// instructions than WebAssembly.
const ROUND_MAX: Nanos = Nanos::from_micros(100);
/// The same for a thread's slice of time, which has thousands of atomic operations.
const SLICE_MAX: Nanos = Nanos::from_millis(4);
/// The fewest instructions between two pauses. So an event loop can handle several events.
const QUANTUM: u64 = 300_000;
/// The most calls that a warning shows for a loop, and the most calls of its stack from which those are chosen.
const SHOWN_MAX: usize = 4;
const CALLS_MAX: usize = 32;

/// A round of a loop.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Round {
    pub(crate) is_slice: bool,
    /// For schedule 4: the time until something can happen without the loop, and whether it reads the clock.
    pub(crate) until_event: Nanos,
    pub(crate) reads_clock: bool,
}

/// The time that a round adds to the debt.
struct Cost {
    nanos: Nanos,
    /// The debt up to which the loop is not paused.
    free: Nanos,
    /// Whether users learn of a pause.
    is_reported: bool,
}

/// The consequence of a round.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pause {
    pub(crate) nanos: Nanos,
    /// Whether the caller must report the loop's source lines to the user. A process reports only its first paused loop.
    pub(crate) wants_location: bool,
}

/// Returns the place of a loop from its calls, the innermost first. A loop often calls a library, so each file gets a call before any
/// file gets a second one.
pub(crate) fn format_location(calls: &[String]) -> String {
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
    /// The time that the process owed at the time `at`.
    debt: Nanos,
    at: Nanos,
    /// The instructions since the last pause.
    work: u64,
    guess: v0_1_4::Guess,
    /// The lines of the first paused goroutine, while it describes them.
    calls: Option<Vec<String>>,
    /// Its outermost function, which stands for the lines if all are in Go's library.
    outermost: String,
    is_named: bool,
}

impl Loops {
    /// Returns the pause after a round with `work` instructions.
    pub(crate) fn pause(&mut self, round: Round, work: u64, now: Nanos, schedule: &Schedule) -> Pause {
        let cost = if schedule.guesses_waiting_loops {
            let guessed = self.guess.cost(round.until_event.as_nanos(), round.reads_clock, work, schedule.free_work);
            guessed.map(|cost| Cost {
                nanos: Nanos::new(cost.nanos),
                free: Nanos::new(cost.free),
                is_reported: cost.waits,
            })
        } else {
            let nanos = Nanos::new(work).min(if round.is_slice { SLICE_MAX } else { ROUND_MAX });
            Some(Cost { nanos, free: Nanos::new(schedule.head_start), is_reported: true })
        };
        let Some(cost) = cost else { return Pause { nanos: Nanos::ZERO, wants_location: false } };
        let rest = self.debt.saturating_sub(now - self.at);
        (self.debt, self.at) = ((rest + cost.nanos).min(2 * cost.free), now);
        self.work += work;
        let nanos = if self.work < QUANTUM {
            Nanos::ZERO
        } else {
            self.debt.saturating_sub(cost.free).min(Nanos::new(schedule.loop_pause))
        };
        Pause {
            nanos,
            wants_location: nanos > Nanos::ZERO && cost.is_reported && !std::mem::replace(&mut self.is_named, true),
        }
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
    pub(crate) fn add_frame(&mut self, function: &str, file: &str, line: u32) -> Option<bool> {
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
    pub(crate) fn take_location(&mut self) -> Option<String> {
        let (calls, outermost) = (self.calls.take()?, std::mem::take(&mut self.outermost));
        // A test can return before its loop's debt is paid. Then the pause hits the package `testing`, which has no loop.
        self.is_named = !calls.is_empty() || !outermost.starts_with("testing.");
        self.is_named.then(|| if calls.is_empty() { outermost } else { format_location(&calls) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the milliseconds of the pauses of a loop with these millions of instructions, `work` in each round, and a timer in some seconds.
    fn paused(schedule: Schedule, millions: u64, work: u64, timer: u64, reads_clock: bool) -> u64 {
        let (mut loops, mut now) = (Loops::default(), 0);
        let round = Round { is_slice: false, until_event: Nanos::from_secs(timer), reads_clock };
        for _ in 0..millions * 1_000_000 / work {
            let pause = loops.pause(round, work, Nanos::new(now), &schedule).nanos.as_nanos();
            assert!(pause <= schedule.loop_pause);
            if pause > 0 {
                now += pause;
                loops.start_anew();
            }
        }
        now.div_ceil(1_000_000)
    }

    #[test]
    fn work_beyond_the_head_start_costs_its_time_whatever_the_timers_are() {
        for timer in [0, 600] {
            let of = |millions, work| paused(Schedule::USUAL, millions, work, timer, true);
            assert_eq!([of(20_000, 50_000), of(22_000, 50_000), of(210_000, 1_000_000)], [0, 2_000, 1_000]);
        }
        assert_eq!(paused(Schedule::for_cluster(0), 6_000, 50_000, 0, true), 2_000);
        assert_eq!(paused(Schedule { loop_pause: 0, ..Schedule::USUAL }, 22_000, 50_000, 0, true), 0);
    }

    #[test]
    fn a_library_does_not_hide_its_caller() {
        let calls = ["rpc.go:1", "rpc.go:2", "rpc.go:3", "rpc.go:4", "clerk.go:5", "clerk.go:6", "a_test.go:7"];
        assert_eq!(format_location(&calls.map(String::from)), "rpc.go:1 ← rpc.go:2 ← clerk.go:5 ← a_test.go:7");
    }

    #[test]
    fn the_end_of_a_test_is_no_loop() {
        let named = |function| {
            let mut loops = Loops::default();
            loops.expect_frames();
            loops.add_frame(function, "any.go", 1);
            loops.take_location()
        };
        assert_eq!(named("testing.tRunner"), None);
        assert_eq!(named("net/http.(*conn).serve").as_deref(), Some("net/http.(*conn).serve"));
    }

    #[test]
    fn schedule_4_guesses_whether_a_loop_waits() {
        let of = |millions, work, timer, reads_clock| {
            paused(Schedule::USUAL.with_guessed_loops(), millions, work, timer, reads_clock)
        };
        assert!(of(200, 10_000, 2, false).abs_diff(1_300) < 10);
        assert_eq!([of(30, 10_000, 0, true), of(1_000, 10_000, 61, false), of(300, 10_000, 3, true)], [0; 3]);
        assert_ne!(of(600, 10_000, 60, false), 0, "this loop probably waits");
        assert_eq!(of(1_000, 200_000_000, 0, false), 0, "five long calls are no loop");
        assert_ne!(of(100, 1_000, 600, true), 0, "this loop watches the clock");
    }
}
