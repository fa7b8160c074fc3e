//! The edits of Go's standard library and of some modules. The folder `go` has their files.
//!
//! Beside the verbs of [`crate::edit`] and of [`points`], they have these:
//!
//! | verb | meaning |
//! |---|---|
//! | `add FILE OURS` | creates a file from one of ours |
//! | `rename FILE` | puts `wasi` before the name in each declaration that follows. Our files define it anew, and can call Go's |
//! | `copy FILE OTHER` | creates a file from one that Go has for Linux |
//! | `empty FILE` | leaves only the name of the package |

use super::{code, linux_files, points};
use crate::edit::{Edit, Sources};
use crate::tested::Versions;

macro_rules! text {
    ($name:literal) => {
        include_str!(concat!("../../go/", $name))
    };
}

/// The versions of Go that the edits of its library were tested with.
pub(super) const GO: Versions = ["1.25", "1.27"];

/// The edits of the standard library, each with the warning if it does not fit this Go. An `.edits` file applies whole or not at all.
pub(super) const LIBRARY: [(&str, &str); 7] = [
    (text!("scheduler.edits"), "the order of goroutines cannot be changed"),
    (text!("netpoll.edits"), "a busy goroutine can starve the network"),
    SYSTEM,
    (text!("children.edits"), "tests cannot start programs"),
    (text!("root.edits"), "os.Root does not know the rights of files"),
    (text!("stack.edits"), "deep recursion can crash a program"),
    (text!("name.edits"), "runtime.GOOS is wasip1"),
];
pub(super) const SYSTEM: (&str, &str) =
    (text!("system.edits"), "programs see WASI instead of Linux, and get no files for Linux");
pub(super) const OS: (&str, &str) = (text!("library.edits"), "the packages os and os/exec differ from those of Linux");
pub(super) const COPIES: (&str, &str) = (text!("copies.edits"), "io.Copy does not use sendfile and splice");
pub(super) const NETWORK: (&str, &str) =
    (text!("network.edits"), "TCP differs from that of Linux, and programs cannot connect in a cluster");
pub(super) const NETWORK_0_1_3: (&str, &str) = (text!("v0_1_3/network.edits"), NETWORK.1);
pub(super) const ZONES: (&str, &str) = (text!("zones.edits"), "the variable TZ has no effect");
pub(super) const POINTS: (&str, &str) = (text!("points.edits"), "goroutines cannot be interrupted");
pub(super) const STEADY: (&str, &str) = (text!("steady.edits"), "printing can change a run");
pub(super) const LOOPS: (&str, &str) = (text!("loops.edits"), "a loop that never waits makes a run slow");
pub(super) const SLICE: (&str, &str) = (text!("slice.edits"), "locks and atomic values take more simulated time");
pub(super) const FILES: (&str, &str) = (text!("files.edits"), "goroutines cannot race on files");
pub(super) const YIELD: (&str, &str) = (text!("yield.edits"), "spin locks make a run slow");
pub(super) const WATCH: (&str, &str) = (text!("watch.edits"), "the Raft of a course is not watched");
pub(super) const GOB: (&str, &str) = (text!("gob.edits"), "encoding/gob is slower");
pub(super) const SEED: (&str, &str) = (text!("seed.edits"), "there is no runtime.ResetDsimSeed");

/// A module whose files for Linux need an edit.
pub(super) struct Patch {
    pub(super) module: &'static str,
    pub(super) versions: Versions,
    pub(super) edits: &'static str,
}

/// `.ci/newest` reads this list.
pub(super) const MODULES: [Patch; 2] = [
    Patch {
        module: "github.com/antithesishq/antithesis-sdk-go",
        versions: ["v0.4.3", "v0.9.0"],
        edits: text!("modules/antithesis.edits"),
    },
    Patch {
        module: "golang.org/x/sys",
        versions: ["v0.0.0-20210603081109-ebe580a85c40", "v0.51.0"],
        edits: text!("modules/sys.edits"),
    },
];

/// The files that watch the Raft of a course, for its package `labrpc`.
pub(super) const COURSE: [(&str, &str); 5] = [
    ("raftbox_clerks.go", text!("course/clerks.go")),
    ("raftbox_faults.go", text!("course/faults.go")),
    ("raftbox_machine.go", text!("course/machine.go")),
    ("raftbox_record.go", text!("course/record.go")),
    ("raftbox_watch.go", text!("course/watch.go")),
];

const OURS: [(&str, &str); 35] = [
    ("antithesis.go", text!("antithesis.go")),
    ("calls.go", text!("calls.go")),
    ("calls_events.go", text!("calls_events.go")),
    ("calls_files.go", text!("calls_files.go")),
    ("calls_memory.go", text!("calls_memory.go")),
    ("calls_paths.go", text!("calls_paths.go")),
    ("calls_process.go", text!("calls_process.go")),
    ("calls_sockets.go", text!("calls_sockets.go")),
    ("calls_streams.go", text!("calls_streams.go")),
    ("children.go", text!("children.go")),
    ("collect.go", text!("collect.go")),
    ("fcntl.go", text!("fcntl.go")),
    ("gob.go", text!("gob.go")),
    ("gob_lists.go", text!("gob_lists.go")),
    ("loops.go", text!("loops.go")),
    ("messages.go", text!("messages.go")),
    ("netpoll.go", text!("netpoll.go")),
    ("network.go", text!("network.go")),
    ("os.go", text!("os.go")),
    ("points.go", text!("points.go")),
    ("poll.go", text!("poll.go")),
    ("signal.go", text!("signal.go")),
    ("steady.go", text!("steady.go")),
    ("sys.go", text!("sys.go")),
    ("syscall.go", text!("syscall.go")),
    ("taps/dragonboat.go", text!("taps/dragonboat.go")),
    ("taps/etcd.go", text!("taps/etcd.go")),
    ("taps/hashicorp.go", text!("taps/hashicorp.go")),
    ("taps/node.go", text!("taps/node.go")),
    ("unix.go", text!("unix.go")),
    ("v0_1_3/calls_sockets.go", text!("v0_1_3/calls_sockets.go")),
    ("v0_1_3/network.go", text!("v0_1_3/network.go")),
    ("v0_1_3/options.go", text!("v0_1_3/options.go")),
    ("v0_1_3/udp.go", text!("v0_1_3/udp.go")),
    ("watch.go", text!("watch.go")),
];

/// Renames a function, a method or a table. Returns `None` if this version of Go does not have it.
fn renamed(source: &str, declaration: &str) -> Option<String> {
    let (head, name) = declaration.rsplit_once(' ')?;
    let end = if head == "var" { " " } else { "(" };
    let before = format!("\n{declaration}{end}");
    (source.matches(&before).count() == 1).then(|| source.replace(&before, &format!("\n{head} wasi{name}{end}")))
}

/// Returns the sources after some edits, or `None` if one does not fit.
pub(super) fn apply(sources: &Sources, edits: &str) -> Option<Sources> {
    try_apply(sources.clone(), edits).ok()
}

/// Does the same, and returns the file of an edit that does not fit.
pub(super) fn try_apply(sources: Sources, edits: &str) -> Result<Sources, String> {
    let own = |edit: &Edit<'_>, text: &str, sources: &Sources| match edit.verb {
        "add" => OURS.iter().find(|(name, _)| *name == edit.argument).map(|(_, text)| (*text).to_owned()),
        "rename" => edit.old.iter().try_fold(text.to_owned(), |text, name| renamed(&text, name)),
        "copy" => sources.read(edit.argument).map(|text| linux_files::for_all_systems(&text)),
        "empty" => Some(format!("package {}\n", code::package(&code::masked(text))?.1)),
        _ => points::add(edit, text),
    };
    sources.edited(edits, &own)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_declaration_is_renamed_if_there_is_exactly_one() {
        let source = "package a\n\nfunc (e Errno) Is(x int) {\n}\n\nfunc Open() {\n\tIs(1)\n}\n\nvar list = 1\n";
        let is = renamed(source, "func (e Errno) Is").unwrap();
        assert!(is.contains("\nfunc (e Errno) wasiIs(x int) {") && is.contains("\tIs(1)\n"));
        assert!(renamed(source, "var list").unwrap().ends_with("\nvar wasilist = 1\n"));
        assert_eq!(renamed(source, "func Close"), None);
    }
}
