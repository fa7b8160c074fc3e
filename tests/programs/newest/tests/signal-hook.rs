//! A signal sets a flag, and reaches a thread that waits for it.

use signal_hook::consts::SIGUSR1;
use signal_hook::iterator::Signals;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

#[test]
fn works() {
    let has_arrived = Arc::new(AtomicBool::new(false));
    signal_hook::flag::register(SIGUSR1, has_arrived.clone()).unwrap();
    let mut signals = Signals::new([SIGUSR1]).unwrap();
    assert_eq!(signals.pending().next(), None);

    let waiter = std::thread::spawn(move || signals.forever().next());
    signal_hook::low_level::raise(SIGUSR1).unwrap();
    assert_eq!(waiter.join().unwrap(), Some(SIGUSR1));
    assert!(has_arrived.load(Ordering::SeqCst));
}
