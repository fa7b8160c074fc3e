//! raftbox's faster `encoding/gob` has the results of Go's own.

use crate::tools::{needs_go, output, raftbox};
use raftbox_test_support::in_checkout;
use std::process::Command;

#[test]
fn its_bytes_are_those_of_plain_go() {
    needs_go();
    let hash = |command: &mut Command| {
        let (said, code) = output(
            command.args(["test", "-v", "-run=TestStreams"]).current_dir(in_checkout("tests/programs/standard")),
        );
        assert!(code == 0 && !said.contains("warning"), "{said}");
        said.lines().find(|line| line.starts_with("hash ")).unwrap().to_owned()
    };
    assert_eq!(hash(&mut raftbox(&["go"])), hash(&mut Command::new("go")));
}

#[test]
fn it_passes_its_own_tests() {
    needs_go();
    // The others need gigabytes, or count allocations.
    let args = ["go", "test", "encoding/gob", "-short", "-shuffle=off", "-skip", "Mallocs|Large|Depth"];
    let (said, code) = output(&mut raftbox(&args));
    assert!(code == 0 && said.contains("ok  \tencoding/gob"), "{said}");
}
