//! Tests that the programs of a cluster get only the variables and the private files that their cluster file names.
//!
//! A file is *private* if it is hidden, or if a `.gitignore` of the project lists it. In a command line and its output,
//! `@` stands for the test's temporary folder.

use raftbox_test_support::folder::Folder;
use raftbox_test_support::wasi::module_with;

/// A variable that cargo sets for each test, and its value.
const SHELL_VARIABLE: &str = "CARGO_PKG_NAME=raftbox-tests";

/// Returns a program that prints its environment.
fn prints_variables() -> Vec<u8> {
    let imports = r#"
        (import "wasi_snapshot_preview1" "environ_sizes_get" (func $sizes (param i32 i32) (result i32)))
        (import "wasi_snapshot_preview1" "environ_get" (func $environ (param i32 i32) (result i32)))"#;
    let start = r#"(data (i32.const 300) "\0a") (func (export "_start")
        (drop (call $sizes (i32.const 16) (i32.const 20)))
        (drop (call $environ (i32.const 1024) (i32.const 4096)))
        (call $print (i32.const 4096) (i32.load (i32.const 20)))
        (call $print (i32.const 300) (i32.const 1))
        (call $sleep (i64.const 3600000000000)))"#;
    module_with(imports, start)
}

#[test]
fn a_program_gets_a_variable_of_the_shell_only_if_its_table_names_it() {
    let folder = Folder::new();
    folder.write("server.wasm", prints_variables());
    let run = |keys: &str| {
        folder.write("c.toml", format!("nodes = 2\nfor = '1s'\n[program]\nwasm = 'server.wasm'\n{keys}"));
        folder.command("run @c.toml --events")
    };
    assert!(!run("").0.contains(SHELL_VARIABLE));

    let (said, code) = run("pass_env = ['CARGO_PKG_NAME', 'NOT_SET']\nenv = { CARGO_PKG_NAME = 'a', NOT_SET = 'b' }");
    assert!(code == 0 && said.contains(SHELL_VARIABLE) && said.contains("NOT_SET=b"), "{said}");

    // Another table takes the key over, unless it has its own value.
    let other = "pass_env = ['CARGO_PKG_NAME']\n[[program.other]]\nnodes = ['S1', 'S2']\n";
    assert!(run(other).0.contains(SHELL_VARIABLE));
    assert!(!run(&format!("{other}env.CARGO_PKG_NAME = 'own'")).0.contains(SHELL_VARIABLE));

    for (keys, why) in [
        ("pass_env = ['NOT_SET']", "`pass_env` names NOT_SET, but your shell has no such variable"),
        ("pass_env = ['AWS_*']", "expected a whole name"),
        ("[client]\nprotocol = 'http'\npass_env = ['A']", "only a program of your own has `pass_env`"),
    ] {
        let (said, code) = run(keys);
        assert!(code == 2 && said.contains(why), "{keys}: {said}");
    }
}
