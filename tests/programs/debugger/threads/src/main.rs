//! A server whose output shows each switch of its threads. A comment such as `stop: NAME` marks a line for the debugger.
#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "users have threads")]

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, mpsc};
use std::thread;
use std::time::Duration;

const WORKERS: u64 = 3;
/// A round has enough locks to end some slices of time.
const TICKETS_PER_ROUND: u64 = 2000;

static NEXT_TICKET: AtomicU64 = AtomicU64::new(0);
static ORDER: Mutex<u64> = Mutex::new(0);

fn work(worker: u64, done: &mpsc::Sender<u64>) {
    for _ in 0..TICKETS_PER_ROUND {
        let ticket = NEXT_TICKET.fetch_add(1, Ordering::Relaxed);
        let mut order = ORDER.lock().unwrap();
        *order = (*order * 31 + ticket * worker) % 1_000_003;
    }
    done.send(worker).unwrap();
}

fn main() {
    loop {
        let (done, finished) = mpsc::channel();
        for worker in 1..=WORKERS {
            let done = done.clone();
            thread::spawn(move || work(worker, &done));
        }
        drop(done);

        let last_worker = finished.iter().last().unwrap();
        let total = *ORDER.lock().unwrap() + last_worker;
        println!("total {total}"); // stop: report
        thread::sleep(Duration::from_millis(200));
    }
}
