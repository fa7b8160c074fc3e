//! A parked thread wakes when another one unparks it, or at its deadline.

use parking_lot_core::{DEFAULT_PARK_TOKEN, DEFAULT_UNPARK_TOKEN, ParkResult, park, unpark_all};
use std::time::{Duration, Instant};

#[test]
fn works() {
    static PLACE: u8 = 0;
    let key = (&raw const PLACE).addr();
    // SAFETY: Nothing else uses this key, and the callbacks do nothing.
    let wait = move |deadline| unsafe { park(key, || true, || {}, |_, _| {}, DEFAULT_PARK_TOKEN, deadline) };
    assert_eq!(wait(Some(Instant::now() + Duration::from_millis(5))), ParkResult::TimedOut);
    let parked = std::thread::spawn(move || wait(None));
    // SAFETY: As above.
    while unsafe { unpark_all(key, DEFAULT_UNPARK_TOKEN) } == 0 {
        std::thread::sleep(Duration::from_millis(1));
    }
    assert!(parked.join().unwrap().is_unparked());
}
