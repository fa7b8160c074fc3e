//! A test can start programs, with the results of Linux.

use crate::tools::{needs_go, output, raftbox};
use raftbox_test_support::in_checkout;
use std::process::Command;

#[test]
fn children_behave_as_in_plain_go() {
    needs_go();
    let mut plain = Command::new("go");
    plain.arg("test");
    for mut command in [plain, raftbox(&["go", "test", "-skip=TestStreams", "--seeds", "0..12", "--twice"])] {
        let (said, code) = output(command.current_dir(in_checkout("tests/programs/standard")));
        assert!(code == 0 && said.contains("ok  \texample.com/standard"), "{said}");
    }
}
