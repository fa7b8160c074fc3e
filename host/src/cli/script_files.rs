//! The files of a Raft in JavaScript. `new --script` writes them, and `workshop` expects them in a student's folder.

use raftbox_guest_build::script;
use std::path::Path;

/// A script, and the two files that let an editor check it.
pub(crate) const SCRIPT_FILES: [(&str, &str); 3] =
    [("raft.js", script::RAFT), ("raft.d.ts", script::TYPES), ("jsconfig.json", script::EDITOR_SETTINGS)];

/// Whether a file has the name of one of [`SCRIPT_FILES`].
pub(crate) fn is_script_file(file: &Path) -> bool {
    SCRIPT_FILES.iter().any(|(name, _)| file.ends_with(name))
}
