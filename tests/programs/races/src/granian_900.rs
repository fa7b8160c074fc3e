//! Threads: `Condvar` wait without a condition.
//!
//! One thread asks the server to stop, and then waits for a notification. If the server notifies first, that thread
//! waits forever. The twin checks the flag before it waits.
//!
//! <https://github.com/emmett-framework/granian/issues/900>

use std::sync::{Condvar, Mutex, mpsc};
use std::thread;

fn shut_down(fixed: bool) {
    let (stopped, changed) = (&Mutex::new(false), &Condvar::new());
    let (stop, stop_requests) = mpsc::channel();
    thread::scope(|scope| {
        scope.spawn(move || {
            stop_requests.recv().unwrap();
            *stopped.lock().unwrap() = true;
            changed.notify_one();
        });
        stop.send(()).unwrap();
        let guard = stopped.lock().unwrap();
        if fixed {
            drop(changed.wait_while(guard, |stopped| !*stopped).unwrap());
        } else {
            drop(changed.wait(guard).unwrap());
        }
    });
}

#[test]
fn bug() {
    shut_down(false);
}

#[test]
fn twin() {
    shut_down(true);
}
