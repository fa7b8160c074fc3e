//! Files: a folder is removed while a worker uses it.
//!
//! A worker reports its result, and then looks at its folder. The owner removes the folder as soon as it has the
//! result. The twin joins the worker first.

use crate::Folder;
use std::sync::mpsc;
use std::{fs, thread};

fn work(fixed: bool) {
    let folder = Folder::new();
    let (path, (report, result)) = (folder.0.clone(), mpsc::channel());
    #[allow(clippy::disallowed_methods, reason = "this is a program under test")]
    let worker = thread::spawn(move || {
        report.send(()).unwrap();
        fs::metadata(path).unwrap();
    });
    result.recv().unwrap();
    if !fixed {
        fs::remove_dir(&folder.0).unwrap();
    }
    worker.join().unwrap();
}

#[test]
fn bug() {
    work(false);
}

#[test]
fn twin() {
    work(true);
}
