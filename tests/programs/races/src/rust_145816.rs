//! Threads: another `park` consumes the `unpark`.
//!
//! An example in the standard library let a thread print and park, while the main thread slept, printed and unparked
//! it. A late thread can park inside the lazy setup of stdout. Both unparks then merge into one, and its own `park`
//! never returns. The twin parks in a loop on a flag.
//!
//! The report is from macOS, where `Once` parks its waiters. `Setup` stands in for that `Once`.
//!
//! <https://github.com/rust-lang/rust/issues/145816>

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::thread::{self, Thread};
use std::time::Duration;

#[derive(Default)]
struct Setup {
    started: AtomicBool,
    done: AtomicBool,
    waiters: Mutex<Vec<Thread>>,
}

impl Setup {
    fn ensure(&self) {
        if !self.started.swap(true, SeqCst) {
            self.done.store(true, SeqCst);
            self.waiters.lock().unwrap().drain(..).for_each(|waiter| waiter.unpark());
        } else if !self.done.load(SeqCst) {
            self.waiters.lock().unwrap().push(thread::current());
            while !self.done.load(SeqCst) {
                thread::park();
            }
        }
    }
}

fn wake_thread(fixed: bool) {
    let (stdout, woken) = (Setup::default(), AtomicBool::new(false));
    thread::scope(|scope| {
        let parked = scope.spawn(|| {
            stdout.ensure();
            if fixed {
                while !woken.load(SeqCst) {
                    thread::park();
                }
            } else {
                thread::park();
            }
        });
        // The example had this sleep.
        thread::sleep(Duration::from_millis(10));
        stdout.ensure();
        if fixed {
            woken.store(true, SeqCst);
        }
        parked.thread().unpark();
    });
}

#[test]
fn bug() {
    wake_thread(false);
}

#[test]
fn twin() {
    wake_thread(true);
}
