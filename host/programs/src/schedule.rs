//! Schedules: how the timing and the order of goroutines in a run differ from those on an idle machine.
//!
//! On the usual schedule each *look* at the clock (a read) moves it by up to 2 µs, sleeps end on time, and ready goroutines run in
//! the order in which they became ready. Few bugs show there. So each seed draws a schedule of its own, because no single
//! kind of schedule finds all bugs. Seed 0 has the usual one. "Schedule 3" and so on are versions of these rules, kept for saved runs.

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

/// A microsecond in nanoseconds.
const MICROSECOND: u64 = 1_000;

/// A schedule.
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
    /// The choice of interruptions. Only programs that were built with points have any.
    #[serde(skip)]
    pub interrupt: Strategy,
    /// The most nanoseconds for which an interrupted goroutine is delayed while time goes on. Versions before 3 lack this.
    #[serde(skip)]
    pub late: u64,
    /// The most nanoseconds for which a goroutine or thread that never waits is paused at a time.
    #[serde(skip)]
    pub loop_pause: u64,
    /// The nanoseconds of work by which a process can be ahead of the clock without a pause.
    #[serde(skip)]
    pub head_start: u64,
    /// The legal but rare behaviours that the run may show, such as a reused port.
    #[serde(skip)]
    pub vary: Variations,
    /// With [`Variation::Clock`]: the nanoseconds from the start of the run to the next full hour.
    #[serde(skip)]
    pub until_full_hour: u64,
    /// Whether a loop is paused only if it seems to wait, as in `compat::v0_1_4`. Programs for schedule 4 need this.
    #[serde(skip)]
    pub guesses_waiting_loops: bool,
    /// In version 4: the first instructions in loops that cost no time.
    #[serde(skip)]
    pub free_work: u64,
}

/// The most nanoseconds by which a read moves the clock on the usual schedule.
const LOOK: u64 = 2 * MICROSECOND;

/// The default `head_start` of a test: the work that release 0.1.4 allowed when it ran a failed seed again.
/// A server gets less, because each restart renews it.
const HEAD_START: u64 = 20_000_000_000;
const HEAD_START_OF_SERVER: u64 = 4_000_000_000;

impl Schedule {
    /// The usual schedule.
    pub const USUAL: Self = Self {
        look: LOOK,
        busy_look: LOOK,
        oversleep: 0,
        order: Order::Queue,
        interrupt: Strategy::None,
        late: 0,
        loop_pause: 10_000 * MICROSECOND,
        head_start: HEAD_START,
        vary: Variations::NONE,
        until_full_hour: 1_000 * MICROSECOND,
        guesses_waiting_loops: false,
        free_work: 0,
    };

    /// Returns the schedule that a seed draws.
    #[must_use]
    pub fn of(seed: u64) -> Self {
        if seed == 0 {
            return Self::USUAL;
        }
        let mut rng = RandomStream::new(seed, Purpose::Schedule);
        let mut one_of = |choices: &[u64]| {
            let place = rng.below(choices.len() as u64);
            choices[usize::try_from(place).expect("there are few choices")]
        };
        // Most planted bugs of `tests/programs` show with a quick clock and shuffled goroutines, so these are drawn more often.
        let look = one_of(&[LOOK, 20 * MICROSECOND, 20 * MICROSECOND]);
        let oversleep = one_of(&[0, 50 * MICROSECOND, 1_000 * MICROSECOND]);
        let order = if one_of(&[0, 1, 2, 3]) == 0 { Order::Queue } else { Order::Shuffled };
        let late = one_of(&[0, 0, 20_000 * MICROSECOND]);
        let vary = Variation::ALL.into_iter().filter(|_| one_of(&[0, 1, 2]) == 0).collect();

        // A test can need microseconds to reach its critical moment, and a cluster seconds. So each power of two from 16 µs to 17 s
        // has the same chance.
        let shortest = 1 << rng.within((14, 33));
        let until_full_hour = shortest + rng.below(shortest);
        Self { look, oversleep, order, interrupt: Strategy::of(seed), late, vary, until_full_hour, ..Self::USUAL }
    }

    /// Does the same for a cluster, where only folder listings, TCP and the clock vary.
    #[must_use]
    pub fn of_cluster(seed: u64) -> Self {
        let drawn = Self::of(seed);
        let vary = drawn
            .vary
            .iter()
            .filter(|kind| matches!(kind, Variation::Listings | Variation::Clock) || kind.cuts_tcp())
            .collect();
        Self { vary, head_start: HEAD_START_OF_SERVER, ..drawn }
    }

    /// Replaces the parts that a user has fixed. A fixed list of interruptions is not applied here, but through `Settings::interrupt`.
    #[must_use]
    pub fn with(self, fixed: &Overrides) -> Self {
        let time = |span: Option<Span>, drawn: u64| span.map_or(drawn, |span| span.0.saturating_mul(MICROSECOND));
        Self {
            look: time(fixed.look, self.look),
            busy_look: time(fixed.look, self.busy_look),
            oversleep: time(fixed.oversleep, self.oversleep),
            late: time(fixed.late, self.late),
            loop_pause: time(fixed.loop_pause, self.loop_pause),
            vary: fixed.vary.unwrap_or(self.vary),
            order: fixed.order.unwrap_or(self.order),
            interrupt: if let Some(Choice::Drawn(strategy)) = fixed.interrupt { strategy } else { self.interrupt },
            ..self
        }
    }

    /// Returns the nanoseconds by which the date is ahead of the usual one.
    pub(crate) fn date_offset(&self) -> i64 {
        const HOUR: i64 = 3_600_000_000_000;
        if self.vary.has(Variation::Clock) { HOUR - self.until_full_hour.cast_signed() } else { 0 }
    }

    /// Returns the schedule with the rules of version 4 for loops, also for those that read the clock.
    pub(crate) fn with_guessed_loops(self) -> Self {
        Self { busy_look: self.look, guesses_waiting_loops: true, ..self }
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let order = self.order;
        write!(f, "look {}, oversleep {}, order {order}", nanoseconds(self.look), nanoseconds(self.oversleep))
    }
}

fn nanoseconds(time: u64) -> String {
    match time {
        0 => "0".into(),
        _ if time.is_multiple_of(1_000 * MICROSECOND) => format!("{}ms", time / MICROSECOND / 1_000),
        _ if time.is_multiple_of(MICROSECOND) => format!("{}us", time / MICROSECOND),
        _ => format!("{time}ns"),
    }
}
