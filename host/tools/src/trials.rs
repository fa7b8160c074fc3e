//! Runs *trials*, such as the candidate plans of the shrinker, on several threads.
//!
//! A caller starts the threads with [`on_threads`], and then passes one list of trials after the other to
//! [`Trials::run`]. The results arrive in the order of the list, so no search depends on the number of threads. A
//! caller can stop at any result. The later trials are then dropped: those that wait never start, and the others can
//! end early.

use std::collections::VecDeque;
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};

/// Says whether nobody needs the result of a trial any more.
pub type IsDropped<'a> = &'a dyn Fn() -> bool;
/// Runs the trials of one thread.
pub type Runner<'a, T, R> = Box<dyn FnMut(T, IsDropped<'_>) -> R + 'a>;

/// A trial for a thread.
pub struct Job<T, R> {
    trial: T,
    is_dropped: Arc<AtomicBool>,
    result: Sender<R>,
}

/// The place where trials of type `T` run.
pub enum Trials<'a, T, R> {
    /// On this thread.
    Here(Runner<'a, T, R>),
    /// On this number of other threads.
    Threads(usize, Sender<Job<T, R>>),
}

impl<T, R> Trials<'_, T, R> {
    /// Passes the result of each trial to `take`, until that breaks. Other threads have then run some later trials in
    /// vain.
    ///
    /// # Panics
    /// If a trial panics.
    pub fn run<B>(
        &mut self,
        mut trials: impl Iterator<Item = T>,
        mut take: impl FnMut(R) -> ControlFlow<B>,
    ) -> Option<B> {
        let (threads, jobs) = match self {
            Self::Here(run) => return trials.try_for_each(|trial| take(run(trial, &|| false))).break_value(),
            Self::Threads(threads, jobs) => (*threads, jobs),
        };

        let is_dropped = Arc::new(AtomicBool::new(false));
        let mut pending_results = VecDeque::<Receiver<R>>::new();
        loop {
            // Two trials for each thread are queued, so that a thread that finishes early finds more work.
            for trial in trials.by_ref().take(2 * threads - pending_results.len()) {
                let (result, receiver) = channel();
                drop(jobs.send(Job { trial, is_dropped: Arc::clone(&is_dropped), result }));
                pending_results.push_back(receiver);
            }

            let oldest_result = pending_results.pop_front()?.recv().expect("a trial has panicked");
            if let ControlFlow::Break(value) = take(oldest_result) {
                is_dropped.store(true, Ordering::Relaxed);
                return Some(value);
            }
        }
    }
}

/// Starts this number of threads, and calls `work` with them. Each thread calls `start` once, to create its runner.
pub fn on_threads<'a, T: Send, R: Send, O>(
    threads: usize,
    start: &(dyn Fn() -> Runner<'a, T, R> + Sync),
    work: impl FnOnce(&mut Trials<'a, T, R>) -> O,
) -> O {
    if threads <= 1 {
        return work(&mut Trials::Here(start()));
    }

    let (jobs, receiver) = channel::<Job<T, R>>();
    let receiver = Mutex::new(receiver);
    let next_job = || receiver.lock().unwrap_or_else(PoisonError::into_inner).recv().ok();
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                let mut run = start();
                while let Some(Job { trial, is_dropped, result }) = next_job() {
                    if !is_dropped.load(Ordering::Relaxed) {
                        drop(result.send(run(trial, &|| is_dropped.load(Ordering::Relaxed))));
                    }
                }
            });
        }

        // The threads end when this is dropped.
        let mut trials = Trials::Threads(threads, jobs);
        work(&mut trials)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_come_in_order_and_a_dropped_trial_ends() {
        for threads in [1, 2, 5] {
            let start = || -> Runner<'_, u32, u32> {
                Box::new(|number, is_dropped| {
                    // The caller stops at 40. Trial 41 ends only when it is dropped, so the test hangs otherwise.
                    while number == 41 && !is_dropped() {
                        std::thread::yield_now();
                    }
                    number
                })
            };
            let mut seen = Vec::new();
            let found = on_threads(threads, &start, |trials| {
                [0..100, 7..9].map(|numbers| {
                    trials.run(numbers, |number| {
                        seen.push(number);
                        if number == 40 { ControlFlow::Break(number) } else { ControlFlow::Continue(()) }
                    })
                })
            });
            assert_eq!((found, seen), ([Some(40), None], Vec::from_iter((0..=40).chain(7..9))));
        }
    }
}
