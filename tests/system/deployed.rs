//! Programs that use the machine as deployed services do: its folders, its limits, and their own exits.
//!
//! raftbox exits with 0 for a pass, 1 for a failure, 2 for an error, and 3 for a run without a result. An *account* is
//! the explanation that raftbox prints for a failure.

use crate::tools::{command_in, folder_with, needs_go, on_cluster, output, with_caches};
use raftbox_test_support::in_checkout;
use std::process::Command;

const SOURCE: &str = "tests/programs/deployed";

/// Runs one server of `SOURCE`, with more keys for `[program]`. `mode` is one of these:
///
/// - `starts` prints the results of a service's usual first steps.
/// - `maps` maps 4.5 GiB of addresses, which is more than a WebAssembly program has.
/// - `fails-before-maps` exits with an error at once.
/// - `fails-twice` exits with "no seed node answers" at its first boot, and with "the index is corrupt" later.
fn run(mode: &str, program_keys: &str) -> (String, i32) {
    needs_go();
    let source = in_checkout(SOURCE);
    let text = format!(
        "nodes = 1\nfor = '2s'\ndisk.names = 'ext4'\n[program]\ngo = {source:?}\nargs = ['{mode}']\n{program_keys}"
    );
    on_cluster(&text, "cluster c.toml")
}

#[test]
#[cfg(target_os = "linux")]
fn the_first_steps_of_a_service_have_the_results_of_linux() {
    let steps =
        |text: &str| Vec::from_iter(text.lines().filter_map(|line| Some(line.split_once("step ")?.1.to_owned())));

    let (in_raftbox, _) = run("starts", "");
    let (on_linux, code) =
        output(with_caches(Command::new("go")).args(["run", ".", "starts"]).current_dir(in_checkout(SOURCE)));
    assert!(code == 0 && steps(&on_linux).len() > 30, "{on_linux}");
    assert_eq!(steps(&in_raftbox), steps(&on_linux), "{in_raftbox}");
}

#[test]
fn a_failure_after_a_limit_of_the_machine_gives_no_result() {
    let (said, code) = run("maps", "");
    assert!(code == 3 && said.contains("S1 needs more than 4 GiB of addresses"), "{said}");

    let (said, code) = run("fails-before-maps", "");
    assert!(code == 1 && !said.contains("4 GiB"), "{said}");
}

#[test]
fn the_account_has_the_exit_that_violated_the_property() {
    let (said, code) = run("fails-twice", "restart = '100ms'");
    let (_, account) = said.split_once("Account of").expect(&said);
    assert!(code == 1 && account.contains("the index is corrupt") && !account.contains("no seed node"), "{said}");
}

/// Each of the following programs appends a durable byte to a file in each folder of its arguments, and prints the
/// size.
const GO_APPENDER: [(&str, &str); 2] = [
    ("go.mod", "module appender\n\ngo 1.25\n"),
    (
        "main.go",
        r#"package main

import (
	"fmt"
	"os"
	"time"
)

func main() {
	for _, folder := range os.Args[1:] {
		os.MkdirAll(folder, 0o700)
		file, _ := os.OpenFile(folder+"/boots", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		file.WriteString(".")
		file.Sync()
		info, _ := os.Stat(folder + "/boots")
		fmt.Println("boot", info.Size(), "in", folder)
	}
	time.Sleep(time.Hour)
}
"#,
    ),
];

const RUST_APPENDER: [(&str, &str); 2] = [
    ("Cargo.toml", "[package]\nname = 'appender'\nedition = '2024'\n[workspace]\n"),
    (
        "src/main.rs",
        r#"use std::{fs, io::Write};

fn main() {
    for folder in std::env::args().skip(1) {
        let path = format!("{folder}/boots");
        fs::create_dir_all(&folder).unwrap();
        let mut file = fs::File::options().create(true).append(true).open(&path).unwrap();
        file.write_all(b".").unwrap();
        file.sync_all().unwrap();
        println!("boot {} in {folder}", fs::metadata(&path).unwrap().len());
    }
    std::thread::sleep(std::time::Duration::from_secs(3600));
}
"#,
    ),
];

fn check_that_each_folder_survives(language: &str, sources: &[(&str, &str)]) {
    const FOLDERS: &str = "/ /bin /consul/data /etc/app /home/app /mnt/a /opt/app /root /srv/app /tmp /usr/local/var /usr/bin \
                           /var/lib/etcd /var/log /var/tmp data ../beside";
    let folders = Vec::from_iter(FOLDERS.split(' '));
    let step = |at: &str, act: &str| format!("{{ at = '{at}', do = '{act}', node = 'S1' }}");
    let steps = [step("1s", "kill"), step("2s", "restart"), step("3s", "crash"), step("4s", "restart")].join(", ");
    let cluster = format!(
        "nodes = 1\nfor = '5s'\ndisk.names = 'ext4'\nstep = [{steps}]\nprogram = {{ {language} = '.', args = {folders:?} }}"
    );

    let folder = folder_with(&[sources, &[("c.toml", &cluster)]].concat());
    let (said, code) = command_in(&folder, "cluster c.toml");
    let has_three_boots = |folder: &&str| said.contains(&format!("boot 3 in {folder}\n"));
    assert!(code == 0 && folders.iter().all(has_three_boots), "{said}");
}

#[test]
fn a_restart_keeps_the_files_of_go_in_each_folder() {
    needs_go();
    check_that_each_folder_survives("go", &GO_APPENDER);
}

#[test]
fn a_restart_keeps_the_files_of_rust_in_each_folder() {
    check_that_each_folder_survives("rust", &RUST_APPENDER);
}
