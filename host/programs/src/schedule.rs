//! Schedules: how the timing and the order of goroutines in a run differ from those on an idle machine.
//!
//! Time is virtual, so a program's own work takes none. Instead, each read of the clock moves it a little. On the usual
//! schedule that is up to 2 µs, sleeps end on time, and goroutines run in the order in which they became ready. Few
//! bugs show there, and no single other schedule finds all bugs. So each seed draws its own [`Schedule`], the user can
//! override parts of it, and the kernel applies it. Seed 0 has the usual one.
//!
//! | file | contents |
//! |---|---|
//! | `choices` | the random numbers of a process, and the order of its goroutines |
//! | `interrupt` | preempts goroutines and threads at locks, channels and the like |
//! | `loops` | pauses busy loops, so that time passes |
//! | `threads` | the queues of a Rust program's threads |
//! | `work` | the limit of instructions that ends an endless loop |

pub(crate) mod choices;
pub mod interrupt;
pub(crate) mod loops;
pub(crate) mod threads;
pub(crate) mod work;

use crate::random::{Purpose, RandomStream};
use raftbox_event::units::Span;
pub use raftbox_scenario::schedule::Order;
use raftbox_scenario::schedule::{Choice, Overrides, Strategy, Variation, Variations};
use serde::{Deserialize, Serialize};
use std::fmt;

/// Units of time, in nanoseconds.
const MICROSECOND: u64 = 1_000;
const MILLISECOND: u64 = 1_000 * MICROSECOND;
const SECOND: u64 = 1_000 * MILLISECOND;
const HOUR: u64 = 3_600 * SECOND;

/// The limits and strategies for the timing of one run. The seed draws each single delay within these limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Schedule {
    /// The most nanoseconds by which a look at the clock moves it.
    pub look: u64,
    /// Replaces `look` while a program reads the clock so often that it would be slower than on a real machine.
    #[serde(skip)]
    pub busy_look: u64,
    /// The most nanoseconds by which a sleep lasts longer.
    pub oversleep: u64,
    /// The order of ready goroutines.
    pub order: Order,
    /// The strategy that chooses where goroutines are preempted. It needs a program that was built with such points.
    #[serde(skip)]
    pub interrupt: Strategy,
    /// The most nanoseconds for which an interrupted goroutine is delayed while time goes on.
    #[serde(skip)]
    pub late: u64,
    /// The most nanoseconds for which a goroutine or thread that never waits is paused at a time.
    #[serde(skip)]
    pub loop_pause: u64,
    /// The nanoseconds of work that busy loops can do before they are paused. An instruction counts as 1 ns.
    #[serde(skip)]
    pub head_start: u64,
    /// The legal but rare behaviours that the run may show, such as a reused port.
    #[serde(skip)]
    pub vary: Variations,
    /// With [`Variation::Clock`]: the nanoseconds from the start of the run to the next full hour.
    #[serde(skip)]
    pub until_full_hour: u64,
    /// Whether a loop is paused only if it seems to wait, as in `compat::v0_1_4`. Old saved runs need this.
    #[serde(skip)]
    pub guesses_waiting_loops: bool,
}

/// The most nanoseconds by which a read moves the clock on the usual schedule.
const USUAL_LOOK: u64 = 2 * MICROSECOND;

/// The default `head_start` of a test: the work that release 0.1.4 allowed when it ran a failed seed again.
const TEST_HEAD_START: u64 = 20 * SECOND;
/// A server gets a smaller `head_start`, because each restart renews it.
const SERVER_HEAD_START: u64 = 4 * SECOND;

impl Schedule {
    /// The schedule of an idle machine.
    pub const USUAL: Self = Self {
        look: USUAL_LOOK,
        busy_look: USUAL_LOOK,
        oversleep: 0,
        order: Order::Queue,
        interrupt: Strategy::None,
        late: 0,
        loop_pause: 10 * MILLISECOND,
        head_start: TEST_HEAD_START,
        vary: Variations::NONE,
        until_full_hour: MILLISECOND,
        guesses_waiting_loops: false,
    };

    /// Returns the schedule that a seed draws for a test.
    #[must_use]
    pub fn for_test(seed: u64) -> Self {
        if seed == 0 {
            return Self::USUAL;
        }

        // The order of the draws is part of the meaning of a seed, so a new one must come last.
        let mut rng = RandomStream::new(seed, Purpose::Schedule);

        // Most planted bugs of `tests/programs` show with a quick clock and shuffled goroutines, so these are drawn
        // more often.
        let look = pick(&mut rng, &[USUAL_LOOK, 20 * MICROSECOND, 20 * MICROSECOND]);
        let oversleep = pick(&mut rng, &[0, 50 * MICROSECOND, MILLISECOND]);
        let order = pick(&mut rng, &[Order::Queue, Order::Shuffled, Order::Shuffled, Order::Shuffled]);
        let late = pick(&mut rng, &[0, 0, 20 * MILLISECOND]);

        // Each variation has its own draw, and is on in a third of the runs.
        let vary = Variation::ALL.into_iter().filter(|_| rng.below(3) == 0).collect();

        // The full hour should fall on a critical moment. A test can need microseconds to reach that, and a cluster
        // seconds. So each power of two from 16 µs (2^14 ns) to 17 s (2^34 ns) has the same chance.
        let power_of_two = 1 << rng.within((14, 33));
        let until_full_hour = power_of_two + rng.below(power_of_two);

        Self { look, oversleep, order, interrupt: Strategy::of(seed), late, vary, until_full_hour, ..Self::USUAL }
    }

    /// Returns the schedule that a seed draws for a cluster, where only folder listings, TCP and the clock vary.
    #[must_use]
    pub fn for_cluster(seed: u64) -> Self {
        let drawn = Self::for_test(seed);
        let applies_to_cluster =
            |kind: &Variation| matches!(kind, Variation::Listings | Variation::Clock) || kind.cuts_tcp();
        let vary = drawn.vary.iter().filter(applies_to_cluster).collect();
        Self { vary, head_start: SERVER_HEAD_START, ..drawn }
    }

    /// Returns the same schedule with the usual order and timing of goroutines, and without interruptions.
    pub(crate) fn undisturbed(self) -> Self {
        let Self { look, busy_look, oversleep, order, interrupt, late, .. } = Self::USUAL;
        Self { look, busy_look, oversleep, order, interrupt, late, ..self }
    }

    /// Replaces the parts that a user has fixed.
    #[must_use]
    pub fn with_overrides(self, fixed: &Overrides) -> Self {
        let interrupt = match fixed.interrupt {
            Some(Choice::Drawn(strategy)) => strategy,
            // A fixed list of interruptions reaches the run through `Settings::interrupt`.
            Some(Choice::At(_)) | None => self.interrupt,
        };
        Self {
            look: fixed.look.map_or(self.look, to_nanos),
            // A fixed step holds for a busy program too.
            busy_look: fixed.look.map_or(self.busy_look, to_nanos),
            oversleep: fixed.oversleep.map_or(self.oversleep, to_nanos),
            late: fixed.late.map_or(self.late, to_nanos),
            loop_pause: fixed.loop_pause.map_or(self.loop_pause, to_nanos),
            vary: fixed.vary.unwrap_or(self.vary),
            order: fixed.order.unwrap_or(self.order),
            interrupt,
            ..self
        }
    }

    /// Returns the nanoseconds by which the date is ahead of the usual one, at which a run starts at midnight.
    ///
    /// For example, with an `until_full_hour` of 2 s, the run starts at 00:59:58.
    pub(crate) fn date_offset(&self) -> i64 {
        if self.vary.has(Variation::Clock) { HOUR.cast_signed() - self.until_full_hour.cast_signed() } else { 0 }
    }

    /// Returns the schedule with the rules of release 0.1.4 for loops, also for those that read the clock.
    pub(crate) fn with_guessed_loops(self) -> Self {
        Self { busy_look: self.look, guesses_waiting_loops: true, ..self }
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let order = self.order;
        write!(f, "look {}, oversleep {}, order {order}", format_nanos(self.look), format_nanos(self.oversleep))
    }
}

/// Draws one of some choices, each with the same chance.
fn pick<T: Copy>(rng: &mut RandomStream, choices: &[T]) -> T {
    let index = rng.below(choices.len() as u64);
    choices[usize::try_from(index).expect("there are few choices")]
}

fn to_nanos(Span(micros): Span) -> u64 {
    micros.saturating_mul(MICROSECOND)
}

/// Formats a duration in the largest of three units that keeps it exact.
fn format_nanos(time: u64) -> String {
    match time {
        0 => "0".into(),
        _ if time.is_multiple_of(MILLISECOND) => format!("{}ms", time / MILLISECOND),
        _ if time.is_multiple_of(MICROSECOND) => format!("{}us", time / MICROSECOND),
        _ => format!("{time}ns"),
    }
}
