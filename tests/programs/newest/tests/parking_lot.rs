//! Threads take turns with a mutex and a condition variable, and share a lock for readers and writers.

use parking_lot::{Condvar, Mutex, RwLock};

#[test]
fn works() {
    let (turn, changed, log) = (&Mutex::new(0), &Condvar::new(), &RwLock::new(Vec::new()));
    std::thread::scope(|scope| {
        for first in 0..3 {
            scope.spawn(move || {
                for own in (first..12).step_by(3) {
                    let mut turn = turn.lock();
                    changed.wait_while(&mut turn, |turn| *turn != own);
                    log.write().push(own);
                    *turn += 1;
                    changed.notify_all();
                    drop(turn);
                    assert!(log.read().contains(&own));
                }
            });
        }
    });
    assert_eq!(*log.read(), Vec::from_iter(0..12));
}
