//! Runs *trials*, such as the candidate plans of the shrinker, on several threads. Results arrive in order, whatever the threads do.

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
    /// Passes the result of each trial to `take`, until that breaks. Other threads have then run some later trials in vain.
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
        let (is_dropped, mut waiting) = (Arc::new(AtomicBool::new(false)), VecDeque::<Receiver<R>>::new());
        loop {
            // Two trials for each thread are queued, so that a thread that finishes early finds more work.
            for trial in trials.by_ref().take(2 * threads - waiting.len()) {
                let (result, receiver) = channel();
                drop(jobs.send(Job { trial, is_dropped: Arc::clone(&is_dropped), result }));
                waiting.push_back(receiver);
            }
            if let ControlFlow::Break(value) = take(waiting.pop_front()?.recv().expect("a trial has panicked")) {
                is_dropped.store(true, Ordering::Relaxed);
                return Some(value);
            }
        }
    }
}

/// Calls `then` with this number of threads. Each of them calls `start` once.
pub fn on_threads<'a, T: Send, R: Send, O>(
    threads: usize,
    start: &(dyn Fn() -> Runner<'a, T, R> + Sync),
    then: impl FnOnce(&mut Trials<'a, T, R>) -> O,
) -> O {
    if threads <= 1 {
        return then(&mut Trials::Here(start()));
    }
    let (jobs, receiver) = channel::<Job<T, R>>();
    let receiver = Mutex::new(receiver);
    let next = || receiver.lock().unwrap_or_else(PoisonError::into_inner).recv().ok();
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                let mut run = start();
                while let Some(Job { trial, is_dropped, result }) = next() {
                    if !is_dropped.load(Ordering::Relaxed) {
                        drop(result.send(run(trial, &|| is_dropped.load(Ordering::Relaxed))));
                    }
                }
            });
        }
        // The threads end when this is dropped.
        let mut trials = Trials::Threads(threads, jobs);
        then(&mut trials)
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
