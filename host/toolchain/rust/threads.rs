//! The calls by which threads reach the scheduler of the host. The rewrite of the program and the changed standard library use them.
//!
//! Nothing here uses an atomic value. The functions that an ending thread calls use no stack, which it may have freed.

use std::cell::UnsafeCell;
use std::ffi::{CStr, c_char};

/// The most locks that a thread is known to hold at a time.
const HELD_MAX: usize = 29;
/// The numbers of two variations.
const WAKEUPS: u32 = 2;
const WEAK_CAS: u32 = 3;

#[link(wasm_import_module = "raftbox")]
unsafe extern "C" {
    safe fn futex_wait(address: *const u32, nanoseconds: i64) -> u32;
    safe fn futex_wake(address: *const u32, most: u32) -> u32;
    safe fn thread_point(object: u32, site: u32) -> u32;
    safe fn interrupted();
    safe fn is_unusual(variation: u32) -> u32;
    safe fn slice();
    safe fn leave();
    safe fn overflow();
    safe fn next_stack(bytes: usize);
    safe fn locks_at(locks: *const Locks);
    safe fn name_thread(name: *const c_char, len: usize);
}

unsafe extern "C" {
    safe fn pthread_self() -> usize;
}

// The tag of panics. It is weak, because the unwinder of Rust 1.97 and later has it too.
std::arch::global_asm!(".weak __cpp_exception", ".tagtype __cpp_exception i32", "__cpp_exception:");

/// The locks of a thread. The host reads them to find deadlocks.
#[repr(C)]
struct Locks {
    /// The lock that it waits for, or the thread that it joins.
    wanted: usize,
    itself: usize,
    count: usize,
    held: [usize; HELD_MAX],
}

#[thread_local]
static LOCKS: UnsafeCell<Locks> = UnsafeCell::new(Locks { wanted: 0, itself: 0, count: 0, held: [0; HELD_MAX] });

fn with_locks(change: impl FnOnce(&mut Locks)) {
    // SAFETY: They belong to this thread, and no change calls another.
    change(unsafe { &mut *LOCKS.get() });
}

#[unsafe(no_mangle)]
pub(crate) extern "C" fn raftbox_begins() {
    with_locks(|locks| locks.itself = pthread_self());
    locks_at(LOCKS.get());
}

#[unsafe(no_mangle)]
extern "C" fn raftbox_wants(lock: usize) {
    with_locks(|locks| locks.wanted = lock);
}

#[unsafe(no_mangle)]
extern "C" fn raftbox_holds(lock: usize) {
    with_locks(|locks| {
        locks.wanted = 0;
        if let Some(place) = locks.held.get_mut(locks.count) {
            (*place, locks.count) = (lock, locks.count + 1);
        }
    });
}

#[unsafe(no_mangle)]
extern "C" fn raftbox_releases(lock: usize) {
    with_locks(|locks| {
        if let Some(place) = locks.held.iter().take(locks.count).rposition(|held| *held == lock) {
            locks.count -= 1;
            locks.held.swap(place, locks.count);
        }
    });
}

#[unsafe(no_mangle)]
extern "C" fn raftbox_next_stack(bytes: usize) {
    next_stack(bytes);
}

#[unsafe(no_mangle)]
unsafe extern "C" fn raftbox_name(name: *const c_char) {
    name_thread(name, CStr::from_ptr(name).count_bytes());
}

/// `memory.atomic.wait32`. Returns 0 if woken, 1 if the value differs, and 2 if the time is over.
#[unsafe(no_mangle)]
unsafe extern "C" fn raftbox_wait(address: *const u32, expected: u32, nanoseconds: i64) -> u32 {
    if address.read_volatile() == expected { 2 * futex_wait(address, nanoseconds) } else { 1 }
}

/// `memory.atomic.notify`.
#[unsafe(no_mangle)]
extern "C" fn raftbox_notify(address: *const u32, most: u32) -> u32 {
    futex_wake(address, most)
}

#[unsafe(no_mangle)]
extern "C" fn raftbox_point(object: u32, site: u32) {
    if thread_point(object, site) != 0 {
        interrupted();
    }
}

#[unsafe(no_mangle)]
extern "C" fn raftbox_wakes_spuriously() -> bool {
    is_unusual(WAKEUPS) != 0
}

#[unsafe(no_mangle)]
extern "C" fn raftbox_weak_cas_fails() -> bool {
    is_unusual(WEAK_CAS) != 0
}

#[unsafe(no_mangle)]
extern "C" fn raftbox_slice() {
    slice();
}

#[unsafe(no_mangle)]
extern "C" fn raftbox_leave() {
    leave();
}

#[unsafe(no_mangle)]
extern "C" fn raftbox_overflow() {
    overflow();
}
