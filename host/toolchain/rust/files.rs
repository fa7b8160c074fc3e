//! Locks of files, copies of descriptors, the current folder, and the size of the disk.

use crate::waiting::{RETRY, wait};
use crate::{Answer, EAGAIN, EINVAL, of_c, of_host, returned};
use std::ffi::c_char;
use std::sync::Mutex;

const LOCK_SH: i32 = 1;
const LOCK_EX: i32 = 2;
const LOCK_NB: i32 = 4;
pub(crate) const F_GETLK: i32 = 5;
pub(crate) const F_SETLKW: i32 = 7;
pub(crate) const F_OFD_GETLK: i32 = 36;
pub(crate) const F_OFD_SETLKW: i32 = 38;
const F_UNLCK: u64 = 2;
const SEEK_SET: u16 = 0;
const SEEK_CUR: u16 = 1;
const SEEK_END: u16 = 2;
const BLOCK: u64 = 4096;

#[link(wasm_import_module = "raftbox")]
unsafe extern "C" {
    /// The owner is 0 for `flock`, 1 for the process, and 2 for an open file.
    safe fn lock(fd: i32, owner: u32, only_asks: u32, wanted: &mut Flock) -> i32;
    safe fn room(is_free: u32) -> u64;
}

/// `struct stat`.
pub(crate) type Stat = [u64; 18];
/// Its word with the size.
const ST_SIZE: usize = 6;
/// `struct flock`: the type with the base of the start, the start, the length, and the process.
pub(crate) type Flock = [u64; 4];

unsafe extern "C" {
    pub(crate) fn stat(path: *const c_char, out: &mut Stat) -> i32;
    fn __real_getcwd(room: *mut c_char, len: usize) -> *mut c_char;
    safe fn lseek(fd: i32, offset: i64, base: i32) -> i64;
    pub(crate) safe fn fstat(fd: i32, out: &mut Stat) -> i32;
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
        _ => F_UNLCK,
    };
    returned(|| set_lock(fd, 0, [kind, 0, 0, 0], operation & LOCK_NB == 0))
}

fn set_lock(fd: i32, owner: u32, mut wanted: Flock, waits: bool) -> Answer {
    loop {
        match lock(fd, owner, 0, &mut wanted) {
            EAGAIN if waits => drop(wait(&[], RETRY)),
            error => return of_host(error),
        }
    }
}

/// Does a command of `fcntl` for record locks. Each kind has three in a row: ask, set, and set with a wait.
pub(crate) fn lock_record(fd: i32, command: i32, given: &mut Flock) -> Answer {
    let (owner, first) = if command < F_OFD_GETLK { (1, F_GETLK) } else { (2, F_OFD_GETLK) };
    let mut about = [0; 18];
    let base = match (given[0] >> 16) as u16 {
        SEEK_SET => 0,
        SEEK_CUR => lseek(fd, 0, SEEK_CUR.into()),
        SEEK_END => of_c(fstat(fd, &mut about)).map(|_| about[ST_SIZE] as i64)?,
        _ => return Err(EINVAL),
    };
    // A negative length counts backwards.
    let (start, len) = (base.wrapping_add(given[1] as i64), given[2] as i64);
    let mut wanted = [given[0] & 0xffff, start.wrapping_add(len.min(0)) as u64, len.unsigned_abs(), 0];
    if command > first {
        return set_lock(fd, owner, wanted, command == first + 2);
    }
    of_host(lock(fd, owner, 1, &mut wanted))?;
    match wanted[0] {
        F_UNLCK => given[0] = given[0] & !0xffff | F_UNLCK,
        _ => *given = wanted,
    }
    Ok(0)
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
