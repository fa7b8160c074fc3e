//! Lists raftbox's changes to Go's standard library and to some modules.
//!
//! The changes make a program for WASI behave as on Linux, and let the simulator schedule its goroutines. They are
//! [`.edits` files](crate::edit_list) in this crate's folder `go`. [`super::library`] has the verbs for the standard
//! library, and [`crate::edit`] those for modules.

use crate::edit_list::EditList;
use crate::tested::Versions;

/// Embeds the text of a file in this crate's folder `go`.
macro_rules! embed {
    ($name:literal) => {
        include_str!(concat!("../../go/", $name))
    };
}

/// Embeds an `.edits` file of that folder.
macro_rules! edit_list {
    ($name:literal) => {
        $crate::edit_list::EditList { name: $name, text: include_str!(concat!("../../go/", $name)) }
    };
}
pub(super) use edit_list;

/// The edits on which the use of packages' source files for Linux depends.
pub(super) const SYSTEM: EditList<'_> = edit_list!("system.edits");
/// The edits that make the runtime *steady*, so that printing does not change a run. Failpoints need them.
pub(super) const STEADY: EditList<'_> = edit_list!("steady.edits");
/// The edits that raftbox needs to watch the RPCs in a university course's Raft assignment (a *lab*).
pub(super) const WATCH: EditList<'_> = edit_list!("watch.edits");

/// The minor version of the first Go with the files that `copies.edits` needs.
const FIRST_WITH_COPIES: u32 = 26;

/// Returns the edits of the standard library, in the order in which they apply. `minor_version` is that of Go.
pub(super) fn for_library(minor_version: u32, user_replaces_runtime: bool) -> Vec<EditList<'static>> {
    let mut lists = vec![
        edit_list!("scheduler.edits"),
        edit_list!("netpoll.edits"),
        SYSTEM,
        edit_list!("children.edits"),
        edit_list!("root.edits"),
        edit_list!("stack.edits"),
        edit_list!("name.edits"),
        edit_list!("network.edits"),
        edit_list!("zones.edits"),
        edit_list!("points.edits"),
        STEADY,
        WATCH,
        edit_list!("loops.edits"),
        edit_list!("slice.edits"),
        edit_list!("gob.edits"),
        edit_list!("library.edits"),
    ];
    if minor_version >= FIRST_WITH_COPIES {
        lists.push(edit_list!("copies.edits"));
    }
    lists.extend([edit_list!("files.edits"), edit_list!("yield.edits"), edit_list!("census.edits")]);
    if !user_replaces_runtime {
        lists.push(edit_list!("seed.edits"));
    }
    lists.push(edit_list!("syscall.edits"));
    lists
}

/// The edits of a third-party module whose files for Linux do not work as they are.
pub(super) struct Patch {
    /// The path of the module, as in `go.mod`.
    pub(super) module: &'static str,
    /// The oldest and the newest version that the edits were tested with.
    pub(super) versions: Versions,
    pub(super) edits: EditList<'static>,
}

/// The modules that raftbox edits. The script `.ci/newest` reads this list as text, to try their newest versions.
pub(super) const MODULES: [Patch; 2] = [
    Patch {
        module: "github.com/antithesishq/antithesis-sdk-go",
        versions: ["v0.4.3", "v0.9.0"],
        edits: edit_list!("modules/antithesis.edits"),
    },
    Patch {
        module: "golang.org/x/sys",
        versions: ["v0.0.0-20210603081109-ebe580a85c40", "v0.51.0"],
        edits: edit_list!("modules/sys.edits"),
    },
];

/// The name and text of each file that `course` adds to the package `labrpc` of a university course's Raft lab.
/// These files report the lab's RPCs to raftbox's checker.
pub(super) const COURSE_FILES: [(&str, &str); 6] = [
    ("raftbox_clerks.go", embed!("course/clerks.go")),
    ("raftbox_faults.go", embed!("course/faults.go")),
    ("raftbox_machine.go", embed!("course/machine.go")),
    ("raftbox_persister.go", embed!("course/persister.go")),
    ("raftbox_record.go", embed!("course/record.go")),
    ("raftbox_watch.go", embed!("course/watch.go")),
];

/// The name and text of each of raftbox's Go files that the verb `add` can name.
const ADDED_FILES: [(&str, &str); 37] = [
    ("antithesis.go", embed!("antithesis.go")),
    ("calls.go", embed!("calls.go")),
    ("calls_events.go", embed!("calls_events.go")),
    ("calls_files.go", embed!("calls_files.go")),
    ("calls_memory.go", embed!("calls_memory.go")),
    ("calls_paths.go", embed!("calls_paths.go")),
    ("calls_process.go", embed!("calls_process.go")),
    ("calls_sockets.go", embed!("calls_sockets.go")),
    ("calls_streams.go", embed!("calls_streams.go")),
    ("calls_window.go", embed!("calls_window.go")),
    ("census.go", embed!("census.go")),
    ("children.go", embed!("children.go")),
    ("collect.go", embed!("collect.go")),
    ("fcntl.go", embed!("fcntl.go")),
    ("gob.go", embed!("gob.go")),
    ("gob_lists.go", embed!("gob_lists.go")),
    ("locks.go", embed!("locks.go")),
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

/// Returns the text of one of raftbox's Go files.
pub(super) fn own_file(name: &str) -> Option<String> {
    let (_, text) = ADDED_FILES.iter().find(|(own_name, _)| *own_name == name)?;
    Some((*text).to_owned())
}
