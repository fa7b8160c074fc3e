//! Lists raftbox's changes to Go's standard library and to some modules, and applies them in memory.
//!
//! The changes make a program for WASI behave as on Linux, and let the simulator schedule its goroutines. They are
//! `.edits` files in this crate's folder `go`. An *edit* is a verb, a file, and lines of old (`-`) or new (`+`) text.
//! It *fits* if the user's version of the file has the text that it looks for. An `.edits` file applies whole or not
//! at all. The callers, `overlay`, `modules` and `taps`, choose the edits and show the results to the compiler.
//!
//! [`crate::edit`] implements the general verbs, such as `replace`. [`points`] has those that insert calls at which
//! the simulator can interrupt a goroutine. This file adds four:
//!
//! | verb | meaning |
//! |---|---|
//! | `add FILE NAME` | creates `FILE` from the entry `NAME` of [`ADDED_FILES`] |
//! | `rename FILE` | puts `wasi` before the name of each declaration in the `-` lines |
//! | `copy FILE OTHER` | creates `FILE` from a file that Go has for Linux, without its build constraint |
//! | `empty FILE` | leaves only the `package` clause |
//!
//! `rename` and `add` together wrap a function of Go:
//!
//! ```text
//! rename src/a/file.go           Go's `func Open(` becomes `func wasiOpen(`. Its callers still call `Open`.
//! -func Open
//! add src/a/raftbox.go os.go     This file can define a new `Open`, which can call `wasiOpen`.
//! ```

use super::{code, linux_files, points};
use crate::compat::v0_1_3;
use crate::edit::{Edit, Sources};
use crate::tested::Versions;

/// Embeds the text of a file in this crate's folder `go`.
macro_rules! embed {
    ($name:literal) => {
        include_str!(concat!("../../go/", $name))
    };
}

/// The oldest and the newest Go that the edits of the standard library were tested with.
pub(super) const TESTED_GO_VERSIONS: Versions = ["1.25", "1.27"];

/// An `.edits` file for the standard library. If it does not fit the user's Go, the build goes on without it.
#[derive(Clone, Copy)]
pub(super) struct LibraryEdits {
    pub(super) edits: &'static str,
    /// The consequence of a build without these edits. It completes the warning "with this version of Go …".
    pub(super) if_missing: &'static str,
}

/// The edits that every build gets, in the order in which they apply.
pub(super) const BASE_EDITS: [LibraryEdits; 7] = [
    LibraryEdits { edits: embed!("scheduler.edits"), if_missing: "the order of goroutines cannot be changed" },
    LibraryEdits { edits: embed!("netpoll.edits"), if_missing: "a busy goroutine can starve the network" },
    SYSTEM,
    LibraryEdits { edits: embed!("children.edits"), if_missing: "tests cannot start programs" },
    LibraryEdits { edits: embed!("root.edits"), if_missing: "os.Root does not know the rights of files" },
    LibraryEdits { edits: embed!("stack.edits"), if_missing: "deep recursion can crash a program" },
    LibraryEdits { edits: embed!("name.edits"), if_missing: "runtime.GOOS is wasip1" },
];

/// The one of [`BASE_EDITS`] on which the use of packages' source files for Linux depends.
pub(super) const SYSTEM: LibraryEdits = LibraryEdits {
    edits: embed!("system.edits"),
    if_missing: "programs see WASI instead of Linux, and get no files for Linux",
};

// `overlay` selects among the following edits. A build that reproduces the runs of an earlier release lacks some.
pub(super) const OS: LibraryEdits = LibraryEdits {
    edits: embed!("library.edits"),
    if_missing: "the packages os and os/exec differ from those of Linux",
};
pub(super) const COPIES: LibraryEdits =
    LibraryEdits { edits: embed!("copies.edits"), if_missing: "io.Copy does not use sendfile and splice" };
pub(super) const NETWORK: LibraryEdits = LibraryEdits {
    edits: embed!("network.edits"),
    if_missing: "TCP differs from that of Linux, and programs cannot connect in a cluster",
};
pub(super) const ZONES: LibraryEdits =
    LibraryEdits { edits: embed!("zones.edits"), if_missing: "the variable TZ has no effect" };
pub(super) const POINTS: LibraryEdits =
    LibraryEdits { edits: embed!("points.edits"), if_missing: "goroutines cannot be interrupted" };
pub(super) const STEADY: LibraryEdits =
    LibraryEdits { edits: embed!("steady.edits"), if_missing: "printing can change a run" };
pub(super) const LOOPS: LibraryEdits =
    LibraryEdits { edits: embed!("loops.edits"), if_missing: "a loop that never waits makes a run slow" };
pub(super) const SLICE: LibraryEdits =
    LibraryEdits { edits: embed!("slice.edits"), if_missing: "locks and atomic values take more simulated time" };
pub(super) const FILES: LibraryEdits =
    LibraryEdits { edits: embed!("files.edits"), if_missing: "goroutines cannot race on files" };
pub(super) const YIELD: LibraryEdits =
    LibraryEdits { edits: embed!("yield.edits"), if_missing: "spin locks make a run slow" };
pub(super) const WATCH: LibraryEdits =
    LibraryEdits { edits: embed!("watch.edits"), if_missing: "the Raft of a course is not watched" };
pub(super) const GOB: LibraryEdits = LibraryEdits { edits: embed!("gob.edits"), if_missing: "encoding/gob is slower" };
pub(super) const SEED: LibraryEdits =
    LibraryEdits { edits: embed!("seed.edits"), if_missing: "there is no runtime.ResetDsimSeed" };

/// The edits of a third-party module whose files for Linux do not work as they are.
pub(super) struct Patch {
    /// The path of the module, as in `go.mod`.
    pub(super) module: &'static str,
    /// The oldest and the newest version that the edits were tested with.
    pub(super) versions: Versions,
    pub(super) edits: &'static str,
}

/// The modules that raftbox edits. The script `.ci/newest` reads this list as text, to try their newest versions.
pub(super) const MODULES: [Patch; 2] = [
    Patch {
        module: "github.com/antithesishq/antithesis-sdk-go",
        versions: ["v0.4.3", "v0.9.0"],
        edits: embed!("modules/antithesis.edits"),
    },
    Patch {
        module: "golang.org/x/sys",
        versions: ["v0.0.0-20210603081109-ebe580a85c40", "v0.51.0"],
        edits: embed!("modules/sys.edits"),
    },
];

/// The name and text of each file that `course` adds to the package `labrpc` of a university course's Raft lab.
/// These files report the lab's RPCs to raftbox's checker.
pub(super) const COURSE_FILES: [(&str, &str); 5] = [
    ("raftbox_clerks.go", embed!("course/clerks.go")),
    ("raftbox_faults.go", embed!("course/faults.go")),
    ("raftbox_machine.go", embed!("course/machine.go")),
    ("raftbox_record.go", embed!("course/record.go")),
    ("raftbox_watch.go", embed!("course/watch.go")),
];

/// The name and text of each of raftbox's Go files that the verb `add` can name.
const ADDED_FILES: [(&str, &str); 34] = [
    ("antithesis.go", embed!("antithesis.go")),
    ("calls.go", embed!("calls.go")),
    ("calls_events.go", embed!("calls_events.go")),
    ("calls_files.go", embed!("calls_files.go")),
    ("calls_memory.go", embed!("calls_memory.go")),
    ("calls_paths.go", embed!("calls_paths.go")),
    ("calls_process.go", embed!("calls_process.go")),
    ("calls_sockets.go", embed!("calls_sockets.go")),
    ("calls_streams.go", embed!("calls_streams.go")),
    ("children.go", embed!("children.go")),
    ("collect.go", embed!("collect.go")),
    ("fcntl.go", embed!("fcntl.go")),
    ("gob.go", embed!("gob.go")),
    ("gob_lists.go", embed!("gob_lists.go")),
    ("loops.go", embed!("loops.go")),
    ("messages.go", embed!("messages.go")),
    ("netpoll.go", embed!("netpoll.go")),
    ("network.go", embed!("network.go")),
    ("os.go", embed!("os.go")),
    ("points.go", embed!("points.go")),
    ("poll.go", embed!("poll.go")),
    ("signal.go", embed!("signal.go")),
    ("steady.go", embed!("steady.go")),
    ("sys.go", embed!("sys.go")),
    ("syscall.go", embed!("syscall.go")),
    ("taps/dragonboat.go", embed!("taps/dragonboat.go")),
    ("taps/dragonboat_levers.go", embed!("taps/dragonboat_levers.go")),
    ("taps/etcd.go", embed!("taps/etcd.go")),
    ("taps/hashicorp.go", embed!("taps/hashicorp.go")),
    ("taps/hashicorp_levers.go", embed!("taps/hashicorp_levers.go")),
    ("taps/levers.go", embed!("taps/levers.go")),
    ("taps/node.go", embed!("taps/node.go")),
    ("unix.go", embed!("unix.go")),
    ("watch.go", embed!("watch.go")),
];

/// Applies an `.edits` file to a copy of the sources. Returns `None` if any of its edits does not fit.
pub(super) fn apply(sources: &Sources, edits: &str) -> Option<Sources> {
    try_apply(sources.clone(), edits).ok()
}

/// Applies an `.edits` file. The error is the name of the source file of the first edit that does not fit.
pub(super) fn try_apply(sources: Sources, edits: &str) -> Result<Sources, String> {
    sources.edited(edits, &apply_go_verb)
}

/// Applies an edit whose verb is not a general one to the `text` of its file. Returns the new text, if the edit fits.
fn apply_go_verb(edit: &Edit<'_>, text: &str, sources: &Sources) -> Option<String> {
    match edit.verb {
        "add" => {
            let mut files = ADDED_FILES.iter().chain(&v0_1_3::ADDED_FILES);
            let (_, added_text) = files.find(|(name, _)| *name == edit.argument)?;
            Some((*added_text).to_owned())
        }
        "rename" => {
            let mut text = text.to_owned();
            for declaration in &edit.old {
                text = rename_declaration(&text, declaration)?;
            }
            Some(text)
        }
        "copy" => {
            let linux_text = sources.read(edit.argument)?;
            Some(linux_files::for_all_systems(&linux_text))
        }
        "empty" => {
            // Comments and strings are masked, because they can contain the word `package` too.
            let masked_text = code::masked(text);
            let (_, package_name) = code::package(&masked_text)?;
            Some(format!("package {package_name}\n"))
        }
        _ => points::add(edit, text),
    }
}

/// Puts `wasi` before the name in a declaration such as `func Open`, `func (e Errno) Is` or `var list`.
/// Returns `None` unless the source has exactly one such declaration.
fn rename_declaration(source: &str, declaration: &str) -> Option<String> {
    let (before_name, name) = declaration.rsplit_once(' ')?;

    // The line break selects top-level declarations. The character after the name tells `Open` from `Openat`.
    let after_name = if before_name == "var" { " " } else { "(" };
    let old_text = format!("\n{declaration}{after_name}");
    if source.matches(&old_text).count() != 1 {
        return None;
    }
    Some(source.replace(&old_text, &format!("\n{before_name} wasi{name}{after_name}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_declaration_is_renamed_if_there_is_exactly_one() {
        let source = "package a\n\nfunc (e Errno) Is(x int) {\n}\n\nfunc Open() {\n\tIs(1)\n}\n\nvar list = 1\n";
        let is = rename_declaration(source, "func (e Errno) Is").unwrap();
        assert!(is.contains("\nfunc (e Errno) wasiIs(x int) {") && is.contains("\tIs(1)\n"));
        assert!(rename_declaration(source, "var list").unwrap().ends_with("\nvar wasilist = 1\n"));
        assert_eq!(rename_declaration(source, "func Close"), None);
    }
}
