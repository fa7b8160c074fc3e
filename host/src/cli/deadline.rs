//! Ends work early when its budget is used up, or after a signal.
//!
//! Shrinking, trials and `keep` poll a flag, and then return their best result so far. A [`Deadline`] sets that flag.
//! Builds do not count against its time.
//!
//! A search has a stopwatch of its own, and shares its budget with the explanation of its failures. For 8 minutes:
//!
//! | first failure after | the last seed starts after | time to explain |
//! |---|---|---|
//! | none | 8 minutes | |
//! | 1 minute | 6 minutes | 2 minutes |
//! | 1 minute, with `--fail-fast` | 1 minute | 7 minutes |
//! | 7 minutes | 7 minutes | 2 minutes |

use super::interrupts;
use crate::progress::is_building;
use raftbox_tools::search::{Stopwatch, TimeSpent};
use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

/// The explanation of failures gets one of this many parts of a budget.
const PARTS_OF_BUDGET: u32 = 4;

/// The flag is set at most this long after the end of the budget.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The timers that have a budget. A signal must set their flags too.
static TIMERS: Mutex<Vec<Weak<Timer>>> = Mutex::new(Vec::new());

/// Sets the flags of all deadlines after a signal.
pub(super) fn pass_on_signal() {
    for timer in TIMERS.lock().unwrap_or_else(PoisonError::into_inner).iter().filter_map(Weak::upgrade) {
        timer.update();
    }
}

/// Returns the part of a budget that a search with a failure leaves for explaining it.
pub(crate) fn share_for_explaining(budget: Duration) -> Duration {
    budget / PARTS_OF_BUDGET
}

/// Returns the time to explain the failures of a search that has taken `searched`.
fn time_to_explain(budget: Duration, searched: Duration) -> Duration {
    budget.saturating_sub(searched).max(share_for_explaining(budget))
}

/// The reason why work has ended before it was complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EarlyEnd {
    Signal,
    Budget,
}

impl fmt::Display for EarlyEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Signal => "interrupted",
            Self::Budget => "the budget ended",
        })
    }
}

/// The end of some work. Without a budget, only a signal ends it.
pub(crate) struct Deadline(Arc<Timer>);

struct Timer {
    budget: Option<Duration>,
    state: Mutex<TimerState>,
    must_stop: AtomicBool,
}

struct TimerState {
    stopwatch: Stopwatch,
    /// The number of open [`Grace`] periods.
    grace_count: usize,
}

/// Lets work go on beyond the budget until it is dropped. The time still counts, and a signal still ends the work.
pub(crate) struct Grace(Arc<Timer>);

impl Deadline {
    /// Starts the time of a budget.
    #[allow(clippy::disallowed_methods, reason = "the thread only ends work early")]
    pub(crate) fn after(budget: Option<Duration>) -> Self {
        let state = Mutex::new(TimerState { stopwatch: Stopwatch::start(is_building), grace_count: 0 });
        let timer = Arc::new(Timer { budget, state, must_stop: AtomicBool::new(false) });
        if budget.is_none() {
            return Self(timer);
        }

        let mut timers = TIMERS.lock().unwrap_or_else(PoisonError::into_inner);
        timers.retain(|other| other.strong_count() > 0);
        timers.push(Arc::downgrade(&timer));

        // The thread ends with the deadline.
        let weak_timer = Arc::downgrade(&timer);
        std::thread::spawn(move || {
            while weak_timer.upgrade().map(|timer| timer.update()).is_some() {
                std::thread::sleep(POLL_INTERVAL);
            }
        });
        Self(timer)
    }

    /// Starts the time to explain the failures of a search that has taken `searched` of its budget.
    pub(crate) fn for_explaining(budget: Option<Duration>, searched: Duration) -> Self {
        Self::after(budget.map(|budget| time_to_explain(budget, searched)))
    }

    /// Returns the flag for the work to poll. From here on, the command handles signals.
    pub(crate) fn stop_flag(&self) -> &AtomicBool {
        let signal_flag = interrupts::stop_flag();
        if self.0.budget.is_none() {
            return signal_flag;
        }
        self.0.update();
        &self.0.must_stop
    }

    /// Returns the reason why the work must end now, if there is one.
    pub(crate) fn early_end(&self) -> Option<EarlyEnd> {
        if interrupts::received().is_some() {
            return Some(EarlyEnd::Signal);
        }
        self.stop_flag().load(Ordering::Relaxed).then_some(EarlyEnd::Budget)
    }

    pub(crate) fn spent(&self) -> TimeSpent {
        self.0.update()
    }

    /// Returns the rest of the budget, if there is a budget.
    pub(crate) fn time_left(&self) -> Option<Duration> {
        Some(self.0.budget?.saturating_sub(self.spent().real))
    }

    /// Begins work without which there would be no result at all, such as the first account.
    pub(crate) fn grace(&self) -> Grace {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner).grace_count += 1;
        self.0.update();
        Grace(Arc::clone(&self.0))
    }
}

impl Drop for Grace {
    fn drop(&mut self) {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner).grace_count -= 1;
        self.0.update();
    }
}

impl Timer {
    /// Reads the stopwatch, and sets the flag accordingly.
    fn update(&self) -> TimeSpent {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let spent = state.stopwatch.read();
        let is_used_up = state.grace_count == 0 && self.budget.is_some_and(|budget| spent.real >= budget);
        self.must_stop.store(is_used_up || interrupts::has_arrived(), Ordering::Relaxed);
        spent
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn explaining_gets_the_rest_of_the_budget_and_at_least_a_quarter() {
        let minutes = |count: u64| Duration::from_secs(60 * count);
        assert_eq!(
            [1, 6, 7, 9].map(|searched| time_to_explain(minutes(8), minutes(searched))),
            [7, 2, 2, 2].map(minutes)
        );
    }

    #[test]
    fn a_used_budget_ends_work_except_during_a_grace() {
        let deadline = Deadline::after(Some(Duration::ZERO));
        let flag = deadline.stop_flag();
        assert_eq!(deadline.early_end(), Some(EarlyEnd::Budget));

        let grace = deadline.grace();
        assert!(!flag.load(Ordering::Relaxed) && deadline.early_end().is_none());
        drop(grace);
        assert!(flag.load(Ordering::Relaxed));

        for budget in [None, Some(Duration::MAX)] {
            assert_eq!(Deadline::after(budget).early_end(), None);
        }
    }
}
