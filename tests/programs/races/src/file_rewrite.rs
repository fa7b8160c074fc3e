//! Files: read while the file is written anew.
//!
//! `fs::write` first empties the file, so a reader can find nothing. The twin writes another file, and renames it.

use crate::Folder;
use std::{fs, thread};

fn reload(fixed: bool) {
    let folder = Folder::new();
    let [settings, draft] = ["settings", "draft"].map(|name| folder.0.join(name));
    fs::write(&settings, "1").unwrap();
    thread::scope(|scope| {
        scope.spawn(|| match fixed {
            true => fs::write(&draft, "2").and_then(|()| fs::rename(&draft, &settings)).unwrap(),
            false => fs::write(&settings, "2").unwrap(),
        });
        scope.spawn(|| fs::read_to_string(&settings).unwrap().parse::<u8>().unwrap());
    });
}

#[test]
fn bug() {
    reload(false);
}

#[test]
fn twin() {
    reload(true);
}
