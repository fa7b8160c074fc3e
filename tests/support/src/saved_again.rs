//! Checks that `raftbox replay OLD --out NEW` saves a run whole.

use crate::folder::Folder;
use serde_json::Value;
use std::fs;
use std::path::Path;

/// Runs `raftbox replay` with these arguments, and returns its JSON.
pub fn replay(folder: &Folder, arguments: &str) -> Value {
    let (output, _) = folder.command(&format!("replay {arguments} --format json"));
    serde_json::from_str(&output).unwrap_or_else(|error| panic!("{arguments}: {error}: {output}"))
}

/// Saves a run file again, and asserts that the new file gives the same digest, verdict and accounts. Programs must
/// not run for that, so none of them can need the behaviour of an old machine. Returns the JSON of the new file.
pub fn assert_saved_whole(old_file: &Path) -> Value {
    let name = old_file.display();
    let folder = Folder::new();
    folder.write("old.run", fs::read(old_file).unwrap());
    let old = replay(&folder, "@old.run --out @new.run");

    // An account names its file in the command for the debugger.
    fs::rename(folder.path("new.run"), folder.path("old.run")).unwrap();
    let new = replay(&folder, "@old.run");
    let verdict = ["result", "ok", "same", "corrections", "failures"];
    for key in verdict.into_iter().chain(["digest", "recorded_release", "events", "accounts", "operations"]) {
        assert_eq!(new[key], old[key], "{name}: {key}");
    }
    let has_guests = new["program"].is_null();
    assert_eq!(new["repeated"], has_guests, "{name}");
    new
}
