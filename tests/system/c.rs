//! A Rust crate with C code, from `tests/programs/c`.

#![cfg(target_os = "linux")]

use crate::tools::{self, output, plain_target};
use raftbox_test_support::in_checkout;

use std::process::Command;

fn run(command: &mut Command) -> (String, i32) {
    output(command.current_dir(in_checkout("tests/programs/c")).env("CARGO_TARGET_DIR", plain_target("c")))
}

fn raftbox(args: &[&str]) -> (String, i32) {
    run(tools::raftbox(&["cargo", "test", "--locked"]).args(args).env("RAFTBOX_ZIG", tools::zig()))
}

#[test]
fn c_code_runs_as_on_linux_or_has_a_clear_end() {
    // Another thread could map the page that a test has just unmapped.
    let (plain, code) = run(Command::new(env!("CARGO")).args(["test", "--locked", "--", "--test-threads=1"]));
    assert!(code == 0 && plain.contains("9 passed"), "{plain}");

    let folder = tempfile::tempdir().unwrap();
    let ledger = folder.path().join("ledger").display().to_string();
    let search =
        ["-Fmimalloc", "--seeds=0..5", "--twice", "--ledger", &ledger, "--", "--skip=lacks", "--test-threads=1"];
    let (said, code) = raftbox(&search);
    assert!(code == 0 && said.contains("with_c needs C functions that raftbox lacks: getppid, longjmp;"), "{said}");
    for report in [said, tools::command(&["merge", &ledger]).0] {
        assert!(report.contains("built with zig 0.") && report.contains("for the C code of with-c"), "{report}");
        assert!(report.contains("built with the system's allocator in place of mimalloc"), "{report}");
    }

    for (test, reason) in [("lacks_a_function", "calls the C function `getppid`"), ("lacks_a_call", "other types")] {
        let (said, code) = raftbox(&["-Fmimalloc", test]);
        assert!(code == 3 && said.contains(reason) && !said.contains("FAILED"), "{said}");
    }
    for (feature, reason) in [("-Fvariable", "undefined symbol: error_message_count"), ("-Fcxx", "does not build C++")]
    {
        let (said, code) = raftbox(&[feature]);
        assert!(code == 1 && said.contains(reason) && said.contains("To do without a crate"), "{said}");
    }
}
