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

/// Whether the next runtime is one with several threads.
static WANTS_THREADS: AtomicBool = AtomicBool::new(false);
/// Whether the newest task is blocking work.
static IS_BLOCKING: AtomicBool = AtomicBool::new(false);
/// Whether a spawned task is running.
static IS_IN_TASK: AtomicBool = AtomicBool::new(false);

/// Moves the newest ready task to a place that the host chooses. On one thread, only blocking work can overtake other tasks.
pub(crate) fn shuffle<T>(tasks: &mut VecDeque<T>, has_threads: bool) {
    let last @ 1.. = tasks.len() - 1 else { return };
    if has_threads {
        tasks.swap(last, last - reorder(last));
    } else if IS_BLOCKING.load(Ordering::Relaxed) {
        tasks.make_contiguous()[last - reorder(last)..].rotate_right(1);
    }
}

fn with<R>(flag: &AtomicBool, value: bool, work: impl FnOnce() -> R) -> R {
    let before = flag.swap(value, Ordering::Relaxed);
    let result = work();
    flag.store(before, Ordering::Relaxed);
    result
}

pub(crate) fn spawns_blocking<R>(spawn: impl FnOnce() -> R) -> R {
    with(&IS_BLOCKING, true, spawn)
}

/// Polls a spawned task, or the future of `block_on`.
pub(crate) fn in_task<R>(is_spawned: bool, poll: impl FnOnce() -> R) -> R {
    with(&IS_IN_TASK, is_spawned, poll)
}

/// Returns whether a new runtime is one with several threads. The first one adds a note to panics, which `harness.rs` looks for.
pub(crate) fn builds_runtime() -> bool {
    static HOOK: std::sync::Once = std::sync::Once::new();
    HOOK.call_once(|| {
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            if IS_IN_TASK.load(Ordering::Relaxed) {
                eprintln!("note: a spawned task panics. tokio catches that, but in raftbox it ends the program");
            }
            before(panic);
        }));
    });
    WANTS_THREADS.swap(false, Ordering::Relaxed)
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
    WANTS_THREADS.store(true, Ordering::Relaxed);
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
