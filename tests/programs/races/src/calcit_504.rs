//! Threads: `Condvar` notified without its mutex.
//!
//! The shutdown sets its flag and notifies after the sleeper has checked the flag, but before the sleeper waits. The
//! sleeper then waits for its whole timeout. The twin sets the flag under the mutex.
//!
//! <https://github.com/calcit-lang/calcit/pull/504>

use crate::PATIENCE;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::{Condvar, Mutex};
use std::thread;
use std::time::Instant;

#[expect(clippy::disallowed_methods, reason = "the simulator supplies this clock")]
fn interrupt_sleep(fixed: bool) {
    let (stopping, mutex, wake) = (AtomicBool::new(false), Mutex::new(()), Condvar::new());
    thread::scope(|scope| {
        scope.spawn(|| {
            let start = Instant::now();
            drop(wake.wait_timeout_while(mutex.lock().unwrap(), PATIENCE, |()| !stopping.load(SeqCst)).unwrap());
            assert!(start.elapsed() < PATIENCE, "the shutdown did not end the sleep");
        });
        scope.spawn(|| {
            let _guard = fixed.then(|| mutex.lock().unwrap());
            stopping.store(true, SeqCst);
            wake.notify_all();
        });
    });
}

#[test]
fn bug() {
    interrupt_sleep(false);
}

#[test]
fn twin() {
    interrupt_sleep(true);
}
