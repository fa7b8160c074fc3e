//! Locks of files, and copies of descriptors.

use crate::waiting::wait;
use crate::{Answer, returned};
use std::sync::Mutex;

const LOCK_SH: i32 = 1;
const LOCK_EX: i32 = 2;
const LOCK_NB: i32 = 4;
const EAGAIN: i32 = 6;
/// The nanoseconds between two tries to get a lock.
const RETRY: u64 = 1_000_000;

#[link(wasm_import_module = "raftbox")]
unsafe extern "C" {
    /// `wanted` is Linux's `struct flock`. The owner 0 is that of `flock`.
    safe fn lock(fd: i32, owner: u32, only_asks: u32, wanted: &mut [u64; 4]) -> i32;
}

/// A descriptor is here once for each of its copies. They have its number, and so share its place in the file, its flags and its locks.
static COPIES: Mutex<Vec<i32>> = Mutex::new(Vec::new());

#[unsafe(no_mangle)]
extern "C" fn __wrap_dup(fd: i32) -> i32 {
    COPIES.lock().unwrap().push(fd);
    fd
}

/// Closes a copy of a descriptor. Returns `false` if it has none.
pub(crate) fn close_copy(fd: i32) -> bool {
    let mut copies = COPIES.lock().unwrap();
    copies.iter().position(|one| *one == fd).map(|place| copies.swap_remove(place)).is_some()
}

#[unsafe(no_mangle)]
extern "C" fn __wrap_flock(fd: i32, operation: i32) -> i32 {
    let kind = match operation & !LOCK_NB {
        LOCK_SH => 0,
        LOCK_EX => 1,
        _ => 2,
    };
    returned(|| -> Answer {
        loop {
            match lock(fd, 0, 0, &mut [kind, 0, 0, 0]) {
                0 => return Ok(0),
                EAGAIN if operation & LOCK_NB == 0 => drop(wait(&[], RETRY)),
                error => return Err(error),
            }
        }
    })
}
