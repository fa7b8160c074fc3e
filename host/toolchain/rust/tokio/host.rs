//! The functions by which a changed copy of tokio reaches the host. This file becomes its module `raftbox`.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

#[link(wasm_import_module = "raftbox")]
unsafe extern "C" {
    safe fn has_points() -> u32;
    fn task_point(task: u64, action: *const u8, len: usize, can_yield: u32) -> u32;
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

/// Whether tasks can be interrupted.
static HAS_POINTS: AtomicBool = AtomicBool::new(false);
/// Parts of the names of tokio's files, with the action that they serve.
const ACTIONS: [(&str, &str); 6] = [
    ("semaphore", "lock.await"),
    ("sync", "channel.await"),
    ("time/", "timer.await"),
    ("join", "task.await"),
    ("io/", "io.await"),
    ("", "await"),
];

/// The program asks for several threads. Only then can other tasks run in the middle of one.
pub(crate) fn wants_threads() {
    HAS_POINTS.store(has_points() != 0, Ordering::Relaxed);
}

pub(crate) fn is_interruptible() -> bool {
    HAS_POINTS.load(Ordering::Relaxed)
}

/// Whether the host interrupts a task before an await. The budget of the task ends then. As with tokio's own budget, the task
/// must have made some progress first.
#[track_caller]
pub(crate) fn interrupts(task: impl FnOnce() -> u64, has_progressed: bool) -> bool {
    if !is_interruptible() {
        return false;
    }
    let file = std::panic::Location::caller().file();
    let file = file.rsplit("runtime").next().unwrap_or(file);
    let action = ACTIONS.iter().find(|(part, _)| file.contains(part)).map_or("", |(_, action)| action);
    // SAFETY: The host only reads the text.
    unsafe { task_point(task(), action.as_ptr(), action.len(), has_progressed.into()) != 0 }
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
