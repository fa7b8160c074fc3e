//! The rights and the owner of files, which WASI lacks.
//!
//! Rust's standard library asks the host itself. So only C code calls the functions `raftbox_*`, through `headers.edits`.

use crate::files::{Stat, fstat, stat};
use crate::{of_c, of_host, returned};
use std::ffi::c_char;

const AT_FDCWD: i32 = -2;
const AT_SYMLINK_NOFOLLOW: i32 = 1;
const O_CREAT: i32 = 1 << 12;
const UMASK: u32 = 0o022;
/// The number of the user, and of the group.
const OWNER: u64 = 1000;
/// The words of a [`Stat`]. The user is in the upper half of the mode.
const ST_INO: usize = 1;
const ST_MODE: usize = 3;
const ST_GID: usize = 4;

#[link(wasm_import_module = "raftbox")]
unsafe extern "C" {
    safe fn mode(inode: u64) -> u32;
    safe fn set_mode(inode: u64, mode: u32) -> i32;
    /// Sets the rights of the file or folder that the next call creates.
    safe fn create_mode(mode: u32);
}

unsafe extern "C" {
    fn fstatat(folder: i32, path: *const c_char, out: &mut Stat, flags: i32) -> i32;
    fn mkdirat(folder: i32, path: *const c_char, mode: u32) -> i32;
    fn openat(folder: i32, path: *const c_char, flags: i32, ...) -> i32;
}

/// Completes the answer of a call, and passes its result on.
fn completed(result: i32, about: &mut Stat) -> i32 {
    if result == 0 {
        about[ST_MODE] |= u64::from(mode(about[ST_INO])) | OWNER << 32;
        about[ST_GID] = OWNER;
    }
    result
}

#[unsafe(no_mangle)]
extern "C" fn raftbox_fstat(fd: i32, out: &mut Stat) -> i32 {
    completed(fstat(fd, out), out)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn raftbox_fstatat(folder: i32, path: *const c_char, out: &mut Stat, flags: i32) -> i32 {
    completed(fstatat(folder, path, out, flags), out)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn raftbox_stat(path: *const c_char, out: &mut Stat) -> i32 {
    raftbox_fstatat(AT_FDCWD, path, out, 0)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn raftbox_lstat(path: *const c_char, out: &mut Stat) -> i32 {
    raftbox_fstatat(AT_FDCWD, path, out, AT_SYMLINK_NOFOLLOW)
}

/// Makes a call that can create a file. If it creates none, its rights must not pass to the next `fopen`.
fn creating(mode: u32, call: impl FnOnce() -> i32) -> i32 {
    create_mode(mode & !UMASK);
    let result = call();
    create_mode(0o666 & !UMASK);
    result
}

/// `mode` is variadic, so it comes through a pointer.
#[unsafe(no_mangle)]
unsafe extern "C" fn raftbox_openat(folder: i32, path: *const c_char, flags: i32, mode: *const u32) -> i32 {
    let open = || openat(folder, path, flags);
    if flags & O_CREAT == 0 { open() } else { creating(*mode, open) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn raftbox_open(path: *const c_char, flags: i32, mode: *const u32) -> i32 {
    raftbox_openat(AT_FDCWD, path, flags, mode)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn raftbox_mkdirat(folder: i32, path: *const c_char, mode: u32) -> i32 {
    creating(mode, || mkdirat(folder, path, mode))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn raftbox_mkdir(path: *const c_char, mode: u32) -> i32 {
    raftbox_mkdirat(AT_FDCWD, path, mode)
}

fn change_mode(mode: u32, find: impl FnOnce(&mut Stat) -> i32) -> i32 {
    let mut about = [0; 18];
    returned(|| of_c(find(&mut about)).and_then(|_| of_host(set_mode(about[ST_INO], mode))))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_chmod(path: *const c_char, mode: u32) -> i32 {
    change_mode(mode, |about| stat(path, about))
}

#[unsafe(no_mangle)]
extern "C" fn __wrap_fchmod(fd: i32, mode: u32) -> i32 {
    change_mode(mode, |about| fstat(fd, about))
}
