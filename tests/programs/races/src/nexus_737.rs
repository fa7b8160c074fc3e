//! Threads: last message, then disconnect.
//!
//! The receiver finds the queue empty. The sender then sends and leaves, so the receiver reports a disconnect and loses
//! the message. The twin reads the queue once more after it has seen the disconnect.
//!
//! <https://github.com/Abso1ut3Zer0/nexus/issues/737>

use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::SeqCst};
use std::sync::mpsc::TryRecvError::{self, Disconnected, Empty};
use std::thread;

/// A channel for one message, which must not be 0.
#[derive(Default)]
struct Channel {
    slot: AtomicU32,
    closed: AtomicBool,
}

impl Channel {
    fn pop(&self) -> Option<u32> {
        Some(self.slot.swap(0, SeqCst)).filter(|&message| message != 0)
    }

    fn try_recv(&self, fixed: bool) -> Result<u32, TryRecvError> {
        match self.pop() {
            Some(message) => Ok(message),
            None if !self.closed.load(SeqCst) => Err(Empty),
            None if fixed => self.pop().ok_or(Disconnected),
            None => Err(Disconnected),
        }
    }
}

fn receive_last(fixed: bool) {
    let channel = Channel::default();
    thread::scope(|scope| {
        scope.spawn(|| {
            channel.slot.store(7, SeqCst);
            channel.closed.store(true, SeqCst);
        });
        assert_ne!(channel.try_recv(fixed), Err(Disconnected), "the last message is lost");
    });
}

#[test]
fn bug() {
    receive_last(false);
}

#[test]
fn twin() {
    receive_last(true);
}
