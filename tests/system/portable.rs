//! A seed of a cluster gives the same run in any folder and on any machine. The tests set variables, so they start the
//! real command.

#![cfg(target_os = "linux")]

use crate::tools::{needs_go, raftbox, write_files};

use std::path::{Path, PathBuf};

const TEMPORARY: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/portable");
/// Environment variables that differ on another machine, such as a CI runner. They must not change a run.
const ELSEWHERE: [(&str, &str); 3] = [("CI", "true"), ("TZ", "Asia/Tokyo"), ("SSL_CERT_DIR", "/certificates")];

/// Prints what it sees, and fails if the variable `MOOD` is set.
const PROGRAM: &str = r#"package main

import (
	"fmt"
	"os"
	"runtime"
)

func main() {
	folder, _ := os.Getwd()
	_, source, _, _ := runtime.Caller(0)
	_, missing := os.Stat(source)
	text, _ := os.ReadFile("greeting.txt")
	fmt.Printf("%s in %s, CI=%s, source found: %t, heap at %p\n", text, folder, os.Getenv("CI"), missing == nil, &text)
	os.Exit(len(os.Getenv("MOOD")))
}
"#;

/// Runs the cluster of a folder, and returns the output with the digest.
fn cluster(folder: &Path, variables: &[(&str, &str)]) -> String {
    let mut command = raftbox(&["cluster", "cluster.toml", "--seeds=1", "--events"]);
    command.current_dir(folder).env_remove("CI");
    let output = command.envs(variables.iter().copied()).output().unwrap();
    let [said, errors] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert!(said.contains("\ndigest "), "{said}{errors}");
    said
}

/// Writes files to a folder, and returns it.
fn written(name: &str, files: &[(&str, &str)]) -> PathBuf {
    let folder = Path::new(TEMPORARY).join(name);
    write_files(&folder, files);
    folder
}

/// Returns the folder of a cluster that runs [`PROGRAM`] with these flags.
fn go_cluster(name: &str, flags: &str) -> PathBuf {
    let cluster = format!("nodes = 1\nfor = '1s'\n[program]\ngo = 'app'\nflags = [{flags}]\n");
    let module = "module example.com/portable\n\ngo 1.25\n";
    written(
        name,
        &[("cluster.toml", &cluster), ("go.mod", module), ("app/main.go", PROGRAM), ("app/greeting.txt", "hello")],
    )
}

#[test]
fn a_go_program_runs_the_same_in_another_folder_and_with_other_variables() {
    needs_go();
    let folder = go_cluster("go", "");
    let here = cluster(&folder, &[]);
    assert!(here.contains("hello in /src/app, CI=, source found: false") && !here.contains("note:"), "{here}");
    assert_eq!(here, cluster(&go_cluster("another/and/longer/path", ""), &ELSEWHERE));
    assert_eq!(here, cluster(&folder, &[("MOOD", "bad")]));

    let file = folder.join("cluster.toml");
    std::fs::write(&file, std::fs::read_to_string(&file).unwrap() + "pass_env = ['MOOD']\n").unwrap();
    let failed = cluster(&folder, &[("MOOD", "bad")]);
    assert!(
        failed.lines().any(|line| line.starts_with("note: the programs got ") && line.contains("MOOD")),
        "{failed}"
    );
    let real = cluster(&go_cluster("real", "'-trimpath=false'"), &[]);
    assert!(real.contains("hello in /src/app, CI=, source found: true"), "{real}");
}

#[test]
fn a_rust_program_runs_the_same_in_another_folder_and_with_other_variables() {
    let files = [
        ("cluster.toml", "nodes = 1\nfor = '1s'\n[program]\nrust = '.'\n"),
        ("Cargo.toml", "[package]\nname = 'portable'\nedition = '2024'\n[workspace]\n"),
        (
            "build.rs",
            r#"fn main() { std::fs::write(std::env::var("OUT_DIR").unwrap() + "/made.rs", "file!()").unwrap() }"#,
        ),
        (
            "src/main.rs",
            r#"fn main() {
                let (folder, made) = (std::env::current_dir().unwrap(), include!(concat!(env!("OUT_DIR"), "/made.rs")));
                println!("in {}, {:?}, {}, {made}", folder.display(), std::env::var("CI"), file!());
            }"#,
        ),
    ];
    let here = cluster(&written("rust", &files), &[]);
    assert!(here.contains("in /src, Err(NotPresent)"), "{here}");
    assert_eq!(here, cluster(&written("rust-in/a/longer/path", &files), &ELSEWHERE));
}

#[test]
fn a_module_runs_from_its_own_folder() {
    // It has a memory, and a `_start` that does nothing.
    const MODULE: &str = "\0asm\x01\0\0\0\x01\x04\x01`\0\0\x03\x02\x01\0\x05\x03\x01\0\x01\
                          \x07\x13\x02\x06memory\x02\0\x06_start\0\0\n\x04\x01\x02\0\x0b";
    let files = [("cluster.toml", "nodes = 1\nfor = '1s'\n[program]\nwasm = 'a.wasm'\n"), ("a.wasm", MODULE)];
    assert_eq!(cluster(&written("wasm", &files), &[]), cluster(&written("wasm-elsewhere", &files), &ELSEWHERE));
}
