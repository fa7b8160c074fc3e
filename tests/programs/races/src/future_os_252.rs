//! Threads: two mutexes in opposite order.
//!
//! Two tests lock the home folder and a mock agent, in opposite order. Each can get one lock and wait for the other.
//! Here the tests are threads. In the twin, both lock the agent first.
//!
//! <https://github.com/futuregene/future-os/pull/252>

use std::sync::Mutex;
use std::thread;

fn use_both(first: &Mutex<u32>, second: &Mutex<u32>) {
    let mut first = first.lock().unwrap();
    let mut second = second.lock().unwrap();
    *first += 1;
    *second += 1;
}

fn run_suite(fixed: bool) {
    let (agent, home) = (Mutex::new(0), Mutex::new(0));
    thread::scope(|scope| {
        scope.spawn(|| use_both(&agent, &home));
        scope.spawn(|| if fixed { use_both(&agent, &home) } else { use_both(&home, &agent) });
    });
    assert_eq!((*agent.lock().unwrap(), *home.lock().unwrap()), (2, 2));
}

#[test]
fn bug() {
    run_suite(false);
}

#[test]
fn twin() {
    run_suite(true);
}
