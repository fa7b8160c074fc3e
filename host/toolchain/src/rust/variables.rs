//! Finds the environment variables that cargo gives a test: those of its package, its build script and `[env]`.
//!
//! Only cargo knows them all. So `artifacts` runs `cargo test` with a runner that prints its environment, and starts no
//! test. This file parses that output, which has one record for each test program:
//!
//! ```text
//! /path/of/test \0 CARGO_PKG_NAME=kv \0 PATH=/usr/bin \0 \0
//! ```
//!
//! `PATH` is inherited from raftbox's own environment, so only `CARGO_PKG_NAME` counts.

use std::collections::BTreeMap;
use std::process::Command;

/// The starts of the variables that cargo and rustup set for the user's machine.
const MACHINE_PREFIXES: [&str; 5] = ["DYLD_", "LD_", "RUSTUP_", "RUST_RECURSION_COUNT", "SSL_CERT_"];

/// Names and values.
pub(super) type Variables = Vec<(String, String)>;

/// Returns the variables that cargo has added, by the path of each test. `cargo` is the command that printed `output`.
pub(super) fn read(output: &str, cargo: &Command) -> BTreeMap<String, Variables> {
    let mut variables_by_test = BTreeMap::new();
    for record in output.split("\0\0") {
        let Some((test_path, assignments)) = record.split_once('\0') else { continue };
        let mut variables = Variables::new();
        for (name, value) in assignments.split('\0').filter_map(|assignment| assignment.split_once('=')) {
            if is_added_by_cargo(name, value, cargo) {
                variables.push((name.to_owned(), value.to_owned()));
            }
        }
        variables_by_test.insert(test_path.to_owned(), variables);
    }
    variables_by_test
}

fn is_added_by_cargo(name: &str, value: &str, cargo: &Command) -> bool {
    let is_set_by_raftbox = cargo.get_envs().any(|(set_name, _)| set_name == name);
    let is_inherited = std::env::var_os(name).is_some_and(|inherited| inherited == value);
    let describes_machine = MACHINE_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
    !is_set_by_raftbox && !is_inherited && !describes_machine
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_gets_only_the_additions_of_cargo() {
        let mut cargo = Command::new("cargo");
        cargo.env("OURS", "1");
        let path = std::env::var_os("PATH").unwrap().into_string().unwrap();
        let all = read(&format!("/a\0OURS=1\0PATH={path}\0LD_LIBRARY_PATH=/\0X=a=b\n\0\0/b\0Y=\0\0"), &cargo);
        assert_eq!(all["/a"], [("X".into(), "a=b\n".into())]);
        assert_eq!(all["/b"], [("Y".into(), String::new())]);
    }
}
