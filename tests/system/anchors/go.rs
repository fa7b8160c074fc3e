//! Tests builds with a Go whose standard library has changed.
//!
//! raftbox patches that library with *edits*, and each edit looks for a text, its *anchor*. A *miss* is an anchor that
//! is gone. It disables the whole *group* of that edit. raftbox then builds without the group's feature, or with a
//! tested version of Go if the group is essential.

use super::{Change, groups_in, mirror_with_own_sources};
use crate::tools::{Shims, folder_with, needs_go, output, raftbox_in};
use raftbox_test_support::in_checkout;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;

/// An `.edits` file, a package, an anchor in it, and a text with the same meaning.
const ANCHORS: [(&str, &str, &str, &str); 20] = [
    ("census", "runtime", "// Harder case:", "// The harder case:"),
    ("children", "os", "blockUntilWaitable", "blockUntilDone"),
    ("copies", "os", "spliceToFile", "spliceInto"),
    ("files", "os", "noReadFrom", "withoutReadFrom"),
    ("gob", "encoding/gob", "recvType", "receiveType"),
    ("library", "os", "supportsCreateWithStickyBit", "createsWithStickyBit"),
    ("loops", "runtime", "chanrecv(c, elem, false)", "chanrecv(c, elem, (false))"),
    ("name", "reflect", "runtime.GOOS != \"wasip1\"", "\"wasip1\" != runtime.GOOS"),
    ("netpoll", "runtime", "netpollarm", "armNetpoll"),
    ("network", "net", "pollSplice", "spliceOfPoll"),
    ("points", "context", "cancelCtx", "cancellation"),
    ("root", "internal/syscall/unix", "syscall.EINVAL", "syscall.Errno(28)"),
    ("scheduler", "runtime", "StoreRel(&pp.runqtail, t+1)", "StoreRel(&pp.runqtail, 1+t)"),
    ("stack", "runtime", "maxstacksize = 1000000000", "maxstacksize = 1e9"),
    ("steady", "runtime", "t.rand = cheaprand()", "t.rand = (cheaprand())"),
    ("syscall", "syscall", "LsfStmt", "LsfStatement"),
    ("system", "syscall", "preparePath", "resolvePath"),
    ("watch", "sync", "rw.w.Lock()", "(rw.w).Lock()"),
    ("yield", "runtime", "func Gosched() {", "func Gosched( /* nothing */ ) {"),
    ("zones", "time", "platformZoneSources", "zoneSources"),
];
/// These edits look for nothing in Go's own files.
const WITHOUT_ANCHOR: [&str; 2] = ["seed", "slice"];

/// Uses the packages with edits. It passes on Linux.
const TEST: &str = r#"package a

import ("encoding/gob"; "io"; "net"; "os"; "os/exec"; "sync"; "testing"; "time")

func TestWorks(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil { t.Fatal(err) }
	var group sync.WaitGroup
	group.Go(func() {
		connection, _ := net.Dial("tcp", listener.Addr().String())
		gob.NewEncoder(connection).Encode(time.Second)
		connection.Close()
	})
	connection, _ := listener.Accept()
	file, _ := os.Create(t.TempDir() + "/copy")
	io.Copy(file, connection)
	group.Wait()

	var received time.Duration
	file.Seek(0, io.SeekStart)
	if err := gob.NewDecoder(file).Decode(&received); received != time.Second { t.Fatal(received, err) }
	if _, err := exec.LookPath("no-such-program"); err == nil { t.Fatal("found") }
}
"#;

/// A copy of the user's Go whose library can be changed, and a package with a test.
struct OwnGo {
    root: PathBuf,
    project: TempDir,
}

impl OwnGo {
    /// With the same `name` each time, Go's cache keeps the builds.
    fn new(name: &str) -> Self {
        needs_go();
        let (original, _) = output(Command::new("go").args(["env", "GOROOT"]));
        let root = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
        mirror_with_own_sources(Path::new(original.trim()), &root);
        Self { root, project: folder_with(&[("go.mod", "module a\ngo 1.25"), ("a_test.go", TEST)]) }
    }

    fn raftbox(&self, line: &str) -> Command {
        let mut command = raftbox_in(&self.project, line);
        command.env("GOROOT", &self.root).env("GOTOOLCHAIN", "auto");
        command
    }

    fn change(&self, package: &str, old: &str, new: &str) -> Change {
        Change::new(&self.root.join("src").join(package), old, new)
    }
}

#[test]
fn the_table_has_each_group() {
    let mut files: Vec<String> = Vec::new();
    for entry in fs::read_dir(in_checkout("host/toolchain/go")).unwrap() {
        files.extend(entry.unwrap().file_name().to_str().unwrap().strip_suffix(".edits").map(str::to_owned));
    }
    // The edits of the compiler have a test of their own.
    files.retain(|name| !WITHOUT_ANCHOR.contains(&name.as_str()) && name != "debugger");
    files.sort();
    assert_eq!(files, ANCHORS.map(|(name, ..)| name));
}

#[test]
fn each_group_costs_only_its_feature_or_brings_a_tested_go() {
    let go = OwnGo::new("go-without-anchors");
    let (said, code) = output(&mut go.raftbox("go test --seeds 0..3"));
    assert!(code == 0 && !said.contains("warning") && !said.contains("built with"), "{said}");

    for (name, package, old, new) in ANCHORS {
        let _change = go.change(package, old, new);
        let (said, code) = output(&mut go.raftbox("edits go"));
        assert!(code == 1 && said.contains(&format!("  {name}.edits:")), "{name}: {said}");

        let [group] = groups_in(&format!("go/{name}.edits")).try_into().unwrap();
        let (said, code) = output(&mut go.raftbox("go test --seeds 0..3"));
        let notes: Vec<&str> = said.lines().filter(|line| line.contains("built with ")).collect();
        let expected = match group.strip_prefix("feature ") {
            Some(feature) => format!(", without {feature}"),
            None => "built with Go 1.27.5 in place of Go 1.".into(),
        };
        assert!(code == 0 && said.contains("warning: "), "{name}: {said}");
        assert!(notes.len() == 1 && notes[0].contains(&expected), "{name}: {said}");
    }
}

#[test]
fn a_miss_in_the_compiler_costs_only_the_debugger() {
    let go = OwnGo::new("go-without-debugger");
    let _change = go.change("cmd/internal/obj/wasm", "updateLocalSP", "updateStackPointer");
    fs::write(go.project.path().join("a_test.go"), TEST.replace("group.Wait()", "t.Fatal()")).unwrap();

    let (said, code) = output(&mut go.raftbox("edits go"));
    assert!(code == 1 && said.contains("  debugger.edits:"), "{said}");
    let (said, code) = output(&mut go.raftbox("go test --seeds 0"));
    assert!(code == 1 && !said.contains("warning") && !said.contains("built with"), "{said}");
    let (said, code) = output(&mut go.raftbox("debug at failure"));
    assert!(code == 2 && said.contains("the debugger does not fit") && said.contains("updateLocalSP"), "{said}");
}

#[test]
fn without_downloads_an_essential_miss_prints_the_command_for_a_tested_go() {
    let go = OwnGo::new("go-without-substitute");
    let _change = go.change("syscall", "preparePath", "resolvePath");
    let no_modules = tempfile::tempdir().unwrap();
    let (said, code) = output(go.raftbox("go test").env("GOTOOLCHAIN", "local").env("GOMODCACHE", no_modules.path()));
    assert!(code == 2 && said.contains("syscall does not declare preparePath"), "{said}");
    assert!(said.ends_with("GOTOOLCHAIN=go1.27.5 go version\n"), "{said}");

    // After that command, the same setting works.
    assert_eq!(output(Command::new("go").arg("version").env("GOTOOLCHAIN", "go1.27.5")).1, 0);
    let (said, code) = output(go.raftbox("go test").env("GOTOOLCHAIN", "local"));
    assert!(code == 0 && said.contains("raftbox builds with Go 1.27.5, because"), "{said}");
}

#[test]
fn an_untested_go_is_named_and_gives_way_if_the_edits_do_not_compile() {
    let go = OwnGo::new("go-of-the-future");
    let shims = Shims::new();
    shims.add("go", r#"[ "$1" = env ] && { "$real" "$@" | sed 's/^go1[.].*/go1.99.0/'; exit; }"#);
    let run = |line| output(go.raftbox(line).env("PATH", shims.path_variable()));

    // A renamed file is no reason for a miss.
    let runtime = go.root.join("src/runtime");
    fs::rename(runtime.join("chan.go"), runtime.join("channels.go")).unwrap();
    let (said, code) = run("go test");
    assert!(code == 0 && said.contains("warning: Go 1.99.0 is not among the tested versions"), "{said}");
    let (said, _) = run("go test --format json");
    assert!(said.contains(r#""built_with":["Go 1.99.0, which is not tested"]"#), "{said}");

    // No edit looks for this name, but one of raftbox's files uses it.
    let _change = go.change("runtime", "canPreemptM", "mayPreempt");
    let (said, code) = run("go test");
    assert!(code == 0 && said.contains("Go 1.27.5 in place of Go 1.99.0") && said.contains("canPreemptM"), "{said}");
}
