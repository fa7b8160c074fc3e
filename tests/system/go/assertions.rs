//! The assertions of the Antithesis SDK judge tests and clusters, without any flag.

use crate::tools::{command, command_in, needs_go, output};
use raftbox_test_support::in_checkout;
use std::process::Command;

const VIOLATION: &str =
    "violates the assertion \"the balance covers each payment\" at bank_test.go:11, with balance = 2";
const WARNING: &str = "warning: the assertion \"a payment is large\" (sometimes) was never true";
const NEVER_RUNS: &str = "warning: the assertion \"a payment is a refund\" (reachable) was never";

#[test]
fn a_false_assertion_fails_a_test_and_a_cluster() {
    needs_go();
    let (module, folder) = (in_checkout("tests/programs/assertions"), tempfile::tempdir().unwrap());
    let file = folder.path().join("c.toml");
    for (test, wanted, expected) in [("TestOverdrawn", VIOLATION, 1), ("TestCovered", WARNING, 0)] {
        let cluster =
            format!("nodes = 1\nfor = '1s'\nprogram = {{ go_test = {module:?}, args = ['-test.run={test}'] }}");
        std::fs::write(&file, cluster).unwrap();
        for words in [
            &["go", "test", &format!("-C={}", module.display()), "-run", test][..],
            &["cluster", file.to_str().unwrap()],
        ] {
            let (said, code) = command(&[words, &["--seeds=0..2"]].concat());
            assert!(code == expected && said.contains(wanted) && said.contains(NEVER_RUNS), "{said}");
            assert!(!said.contains("antithesis_") && !said.contains("is made"), "{said}");
        }
    }
}

#[test]
fn versions_of_the_sdk_that_need_cgo_or_truncate_their_output_work() {
    needs_go();
    for version in ["v0.4.3", "v0.5.0"] {
        let folder = tempfile::tempdir().unwrap();
        for file in ["go.mod", "bank_test.go"] {
            std::fs::copy(in_checkout("tests/programs/assertions").join(file), folder.path().join(file)).unwrap();
        }
        let sdk = format!("github.com/antithesishq/antithesis-sdk-go@{version}");
        assert_eq!(output(Command::new("go").args(["get", &sdk]).current_dir(&folder)).1, 0);
        let (said, code) = command_in(&folder, "go test -run TestOverdrawn");
        assert!(code == 1 && said.contains(VIOLATION), "{version}: {said}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn the_sdk_for_rust_judges_a_test() {
    let package = in_checkout("tests/programs/rust-assertions");
    let run = |test| command_in(&package, &format!("cargo test --locked --lib {test} --seeds=0..2"));
    let (said, code) = run("overdrawn");
    assert!(code == 1 && said.contains(&VIOLATION.replace("bank_test.go:11", "lib.rs:9")), "{said}");
    let (said, code) = run("covered");
    assert!(code == 0 && said.contains(WARNING) && said.contains(NEVER_RUNS) && !said.contains("is made"), "{said}");
}
