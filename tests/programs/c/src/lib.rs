//! Calls C code, and maps a file from Rust.

#![cfg(test)]
// rustix 0.38 does the same.
#![cfg_attr(target_env = "p2", feature(wasip2))]

use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;

#[cfg(feature = "mimalloc")]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

unsafe extern "C" {
    safe fn check_mappings(fd: i32);
    safe fn check_locks(fd: i32, other: i32);
    safe fn check_rights();
    safe fn check_sockets();
    safe fn jump_if(jumps: i32) -> i32;
    safe fn call_with_wrong_type() -> i32;
}

fn open_twice(name: &str) -> [File; 2] {
    let path = std::env::temp_dir().join(format!("with-c-{}-{name}", std::process::id()));
    let files =
        [(); 2].map(|()| File::options().create(true).truncate(true).read(true).write(true).open(&path).unwrap());
    fs::remove_file(path).unwrap();
    files
}

#[test]
fn c_maps_a_file() {
    check_mappings(open_twice("mappings")[0].as_raw_fd());
}

#[test]
fn c_locks_a_record() {
    let [file, other] = open_twice("locks");
    check_locks(file.as_raw_fd(), other.as_raw_fd());
}

#[test]
fn rust_maps_a_file() {
    let ([file, other], mut word) = (open_twice("rust"), [0; 4]);
    file.set_len(10_000).unwrap();
    // SAFETY: Only this test has the file.
    let mut mapped = unsafe { memmap2::MmapOptions::new().offset(5_000).map_mut(&file) }.unwrap();
    mapped[..4].copy_from_slice(b"plum");
    mapped.flush().unwrap();
    other.read_exact_at(&mut word, 5_000).unwrap();
    assert_eq!(&word, b"plum");
}

#[test]
fn rust_shrinks_a_mapped_file() {
    let [file, _] = open_twice("shrink");
    file.write_all_at(b"plum", 100).unwrap();
    // SAFETY: Only this test has the file.
    let mapped = unsafe { memmap2::Mmap::map(&file) }.unwrap();
    assert_eq!(&mapped[100..], b"plum");

    file.set_len(50).unwrap();
    file.set_len(104).unwrap();
    assert_eq!(&mapped[100..], [0; 4]);
}

#[test]
fn c_sees_rights() {
    check_rights();
}

#[test]
fn c_connects() {
    check_sockets();
}

#[test]
fn c_prepares_a_jump() {
    assert_eq!(jump_if(0), 0);
}

#[test]
fn lacks_a_function() {
    assert_eq!(jump_if(1), 1);
}

#[test]
fn lacks_a_call() {
    assert_eq!(call_with_wrong_type(), 0);
}

#[cfg(feature = "variable")]
#[test]
fn lacks_a_variable() {
    unsafe extern "C" {
        safe static error_message_count: u32;
    }
    assert_eq!(error_message_count, 0);
}
