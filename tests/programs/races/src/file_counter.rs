//! Files: read, add and write without a lock.
//!
//! Two threads take the next number from a file. Both can read it before either writes. The twin locks the file.

use crate::Folder;
use std::fs::{self, File};
use std::io::{Read, Seek, Write};
use std::thread;

fn take_numbers(fixed: bool) {
    let folder = Folder::new();
    let path = folder.0.join("next");
    fs::write(&path, [0]).unwrap();
    let take = || {
        let (mut file, mut number) = (File::options().read(true).write(true).open(&path).unwrap(), [0]);
        if fixed {
            file.lock().unwrap();
        }
        file.read_exact(&mut number).unwrap();
        file.rewind().unwrap();
        file.write_all(&[number[0] + 1]).unwrap();
        number
    };
    thread::scope(|scope| {
        let other = scope.spawn(take);
        assert_ne!(take(), other.join().unwrap());
    });
}

#[test]
fn bug() {
    take_numbers(false);
}

#[test]
fn twin() {
    take_numbers(true);
}
