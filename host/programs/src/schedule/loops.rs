//! Pauses the goroutines and threads of a program that never waits, so that its virtual time moves on.
//!
//! Code takes no virtual time. So a loop that polls until another goroutine's timer fires would never end. The runtime
//! therefore reports each *round*: one counted step of a loop. `host/toolchain/go/loops.go` defines the rounds of Go.
//! Those of a Rust thread are its futex waits and its *slices*, each a fixed number of atomic operations.
//!
//! Each instruction of a round costs 1 ns of CPU time, which the process owes until that much virtual time has passed.
//! Once the owed time exceeds the [head start](Schedule::head_start), the loop pauses for the excess, and other
//! goroutines run meanwhile:
//!
//! ```text
//! instructions so far   owed time   pause, with a head start of 20 s
//! 19 billion            19 s        none
//! 20.0003 billion       20.0003 s   0.3 ms, after which it owes 20 s again
//! ```
//!
//! The user gets a warning with the source lines of the first paused loop.

use super::Schedule;
use crate::compat::v0_1_4;
use crate::nanos::Nanos;
use crate::unwind::go::is_standard;

/// The most nanoseconds that a round costs. A longer one is a calculation, such as a cipher, for which a real processor
/// needs far fewer instructions than WebAssembly.
const ROUND_COST_MAX: Nanos = Nanos::from_micros(100);
/// The same for a thread's slice of time, which has thousands of atomic operations.
const SLICE_COST_MAX: Nanos = Nanos::from_millis(4);
/// The fewest instructions between two pauses. So an event loop can handle several events.
const WORK_BETWEEN_PAUSES: u64 = 300_000;
/// The most calls that a warning shows for a loop, and the most calls of its stack from which those are chosen.
const SHOWN_MAX: usize = 4;
const CALLS_MAX: usize = 32;

/// A round of a loop.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Round {
    pub(crate) is_slice: bool,
    /// Only for programs of release 0.1.4: the time until something can happen without the loop, and whether it reads
    /// the clock.
    pub(crate) until_event: Nanos,
    pub(crate) reads_clock: bool,
}

/// The time that a round adds to the owed time.
struct Cost {
    nanos: Nanos,
    /// The owed time up to which the loop is not paused.
    head_start: Nanos,
    /// Whether users learn of a pause.
    is_reported: bool,
}

/// The consequence of a round.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pause {
    pub(crate) nanos: Nanos,
    /// Whether the caller must report the loop's source lines to the user. A process reports only its first paused
    /// loop.
    pub(crate) wants_location: bool,
}

/// Joins the most useful calls of a loop's stack, the innermost first: `rpc.go:1 ← clerk.go:5`.
///
/// A loop often calls a library. So each file gets a call before any file gets a second one.
pub(crate) fn format_location(calls: &[String]) -> String {
    if calls.is_empty() {
        return "an unknown line".into();
    }

    let file = |index: usize| calls[index].rsplit_once(':').map(|(file, _)| file);
    let repeats_file = |index: usize| index > 0 && file(index) == file(index - 1);
    let mut shown = Vec::from_iter(0..calls.len().min(CALLS_MAX));
    shown.sort_by_key(|index| repeats_file(*index));
    shown.truncate(SHOWN_MAX);
    shown.sort_unstable();
    Vec::from_iter(shown.into_iter().map(|index| calls[index].as_str())).join(" ← ")
}

/// The loops of a process.
#[derive(Debug, Default)]
pub(crate) struct Loops {
    /// The CPU time that the process owed at `last_round_at`.
    owed_time: Nanos,
    last_round_at: Nanos,
    /// The instructions since the last pause.
    work: u64,
    /// The state of release 0.1.4's rules, for its programs.
    guess: v0_1_4::Guess,
    /// The lines of the first paused goroutine, while it describes them.
    calls: Option<Vec<String>>,
    /// Its outermost function, which stands for the lines if all are in Go's library.
    outermost: String,
    has_warned: bool,
}

impl Loops {
    /// Returns the pause after a round with `work` instructions.
    pub(crate) fn pause(&mut self, round: Round, work: u64, now: Nanos, schedule: &Schedule) -> Pause {
        let cost = if schedule.guesses_waiting_loops {
            let guessed = self.guess.cost(round.until_event.as_nanos(), round.reads_clock, work);
            Cost { nanos: Nanos::new(guessed.nanos), head_start: Nanos::new(guessed.free), is_reported: guessed.waits }
        } else {
            let nanos = Nanos::new(work).min(if round.is_slice { SLICE_COST_MAX } else { ROUND_COST_MAX });
            Cost { nanos, head_start: Nanos::new(schedule.head_start), is_reported: true }
        };

        // The time since the last round has paid off a part of the owed time.
        let unpaid = self.owed_time.saturating_sub(now - self.last_round_at);
        self.owed_time = (unpaid + cost.nanos).min(2 * cost.head_start);
        self.last_round_at = now;
        self.work += work;

        let excess = self.owed_time.saturating_sub(cost.head_start);
        let nanos =
            if self.work < WORK_BETWEEN_PAUSES { Nanos::ZERO } else { excess.min(Nanos::new(schedule.loop_pause)) };
        let wants_location = nanos > Nanos::ZERO && cost.is_reported && !self.has_warned;
        self.has_warned |= wants_location;
        Pause { nanos, wants_location }
    }

    /// Restarts the count of instructions, because a pause begins or ends.
    pub(crate) fn start_anew(&mut self) {
        self.work = 0;
    }

    /// Notes that a goroutine is about to describe its stack.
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

    /// Returns the location of the loop, once its stack is described.
    pub(crate) fn take_location(&mut self) -> Option<String> {
        let calls = self.calls.take()?;
        let outermost = std::mem::take(&mut self.outermost);

        // A test can return while it still owes time. Then the pause hits the package `testing`, which has no loop.
        let is_end_of_test = calls.is_empty() && outermost.starts_with("testing.");
        self.has_warned = !is_end_of_test;
        if is_end_of_test {
            return None;
        }
        Some(if calls.is_empty() { outermost } else { format_location(&calls) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs a loop of `millions` million instructions, `work` in each round, and returns the milliseconds of its
    /// pauses. The next timer is `timer` seconds away. Only the rules of release 0.1.4 look at `timer` and
    /// `reads_clock`.
    fn paused(schedule: Schedule, millions: u64, work: u64, timer: u64, reads_clock: bool) -> u64 {
        let mut loops = Loops::default();
        let mut now = 0;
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
            // The head start is 20 s. The third loop costs only 21 s, because a round costs at most 100 µs.
            let paused_millis = |millions, work| paused(Schedule::USUAL, millions, work, timer, true);
            assert_eq!(
                [paused_millis(20_000, 50_000), paused_millis(22_000, 50_000), paused_millis(210_000, 1_000_000)],
                [0, 2_000, 1_000]
            );
        }
        // A server has a head start of 4 s.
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
    fn a_saved_run_of_0_1_4_guesses_whether_a_loop_waits() {
        let paused_millis = |millions, work, timer, reads_clock| {
            paused(Schedule::USUAL.with_guessed_loops(), millions, work, timer, reads_clock)
        };
        assert!(paused_millis(200, 10_000, 2, false).abs_diff(1_300) < 10);
        assert_eq!(
            [
                paused_millis(30, 10_000, 0, true),
                paused_millis(1_000, 10_000, 61, false),
                paused_millis(300, 10_000, 3, true)
            ],
            [0; 3]
        );
        assert_ne!(paused_millis(600, 10_000, 60, false), 0, "this loop probably waits");
        assert_eq!(paused_millis(1_000, 200_000_000, 0, false), 0, "five long calls are no loop");
        assert_ne!(paused_millis(100, 1_000, 600, true), 0, "this loop watches the clock");
    }
}
