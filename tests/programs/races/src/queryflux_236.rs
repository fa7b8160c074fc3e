//! Threads: check, then act on an atomic.
//!
//! Two callers see a free slot before either of them counts itself, so both start a query. The twin checks and counts
//! in one atomic operation.
//!
//! <https://github.com/lakeops-org/queryflux/issues/236>

use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::thread;

const LIMIT: usize = 1;

fn admit(running: &AtomicUsize, fixed: bool) {
    if fixed {
        _ = running.fetch_update(SeqCst, SeqCst, |count| (count < LIMIT).then_some(count + 1));
    } else if running.load(SeqCst) < LIMIT {
        running.fetch_add(1, SeqCst);
    }
}

fn start_queries(fixed: bool) {
    let running = AtomicUsize::new(0);
    thread::scope(|scope| {
        scope.spawn(|| admit(&running, fixed));
        scope.spawn(|| admit(&running, fixed));
    });
    assert_eq!(running.load(SeqCst), LIMIT, "too many queries run");
}

#[test]
fn bug() {
    start_queries(false);
}

#[test]
fn twin() {
    start_queries(true);
}
