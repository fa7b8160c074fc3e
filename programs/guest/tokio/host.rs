//! The functions by which a changed copy of tokio reaches the host. This file becomes its module `raftbox`.

use std::collections::VecDeque;
use std::time::Duration;

#[link(wasm_import_module = "raftbox")]
unsafe extern "C" {
    safe fn reorder(ready: usize) -> usize;
}

unsafe extern "C" {
    safe fn raftbox_park(nanoseconds: u64);
}

/// Lets the newest ready task change places with one that the host chooses.
pub(crate) fn shuffle<T>(tasks: &mut VecDeque<T>) {
    if let last @ 1.. = tasks.len() - 1 {
        tasks.swap(last, last - reorder(last));
    }
}

/// Sleeps. Only a signal ends the sleep early, because there are no other threads.
pub(crate) fn park(time: Duration) {
    raftbox_park(time.as_nanos().try_into().unwrap_or(u64::MAX));
}

/// A value that is passed to a function if nobody takes it.
pub(crate) struct OrElse<T>(pub(crate) Option<T>, pub(crate) fn(T));

impl<T> OrElse<T> {
    pub(crate) fn take(mut self) -> T {
        self.0.take().expect("it is taken once")
    }
}

impl<T> Drop for OrElse<T> {
    fn drop(&mut self) {
        self.0.take().map(self.1);
    }
}
