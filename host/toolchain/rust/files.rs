//! Locks and rights of files, copies of descriptors, the current folder, and the size of the disk.

use crate::waiting::{RETRY, wait};
use crate::{Answer, of_c, returned};
use std::ffi::c_char;
use std::sync::Mutex;

const LOCK_SH: i32 = 1;
const LOCK_EX: i32 = 2;
const LOCK_NB: i32 = 4;
const EAGAIN: i32 = 6;
const BLOCK: u64 = 4096;

#[link(wasm_import_module = "raftbox")]
unsafe extern "C" {
    /// `wanted` is Linux's `struct flock`. The owner 0 is that of `flock`.
    safe fn lock(fd: i32, owner: u32, only_asks: u32, wanted: &mut [u64; 4]) -> i32;
    safe fn set_mode(inode: u64, mode: u32) -> i32;
    safe fn room(is_free: u32) -> u64;
}

/// `struct stat`. Its second word is the number of the inode.
type Stat = [u64; 18];

unsafe extern "C" {
    fn stat(path: *const c_char, out: &mut Stat) -> i32;
    fn __real_getcwd(room: *mut c_char, len: usize) -> *mut c_char;
    safe fn fstat(fd: i32, out: &mut Stat) -> i32;
}

/// A descriptor is here once for each of its copies. They have its number, and so share its place in the file, its flags and its locks.
static COPIES: Mutex<Vec<i32>> = Mutex::new(Vec::new());

#[unsafe(no_mangle)]
pub(crate) extern "C" fn __wrap_dup(fd: i32) -> i32 {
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

fn change_mode(mode: u32, find: impl FnOnce(&mut Stat) -> i32) -> i32 {
    let mut about = [0; 18];
    returned(|| match of_c(find(&mut about)).map(|_| set_mode(about[1], mode))? {
        0 => Ok(0),
        error => Err(error),
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_chmod(path: *const c_char, mode: u32) -> i32 {
    change_mode(mode, |about| stat(path, about))
}

#[unsafe(no_mangle)]
extern "C" fn __wrap_fchmod(fd: i32, mode: u32) -> i32 {
    change_mode(mode, |about| fstat(fd, about))
}

/// The C library only keeps the path, so it does not notice that the folder is removed.
#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_getcwd(room: *mut c_char, len: usize) -> *mut c_char {
    if stat(c".".as_ptr(), &mut [0; 18]) == 0 { __real_getcwd(room, len) } else { std::ptr::null_mut() }
}

/// `unix.rs` has the fields of `out`.
#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_statvfs(path: *const c_char, out: &mut [u64; 5]) -> i32 {
    *out = [BLOCK, BLOCK, room(0) / BLOCK, room(1) / BLOCK, room(1) / BLOCK];
    stat(path, &mut [0; 18])
}
