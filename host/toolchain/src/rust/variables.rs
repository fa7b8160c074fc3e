//! The variables that cargo gives a test: those of its package, of its build script and of `[env]`. Cargo itself says which they are,
//! because it starts the wrapper in place of each test.

use std::collections::BTreeMap;
use std::process::Command;

/// The starts of the variables that cargo and rustup set for the user's machine.
const OF_MACHINE: [&str; 5] = ["DYLD_", "LD_", "RUSTUP_", "RUST_RECURSION_COUNT", "SSL_CERT_"];

/// Names and values.
pub(super) type Variables = Vec<(String, String)>;

/// Returns the variables that a command of cargo has added, by the path of each test. The wrapper has printed a record for each.
pub(super) fn read(output: &str, cargo: &Command) -> BTreeMap<String, Variables> {
    let is_added = |(name, value): &(&str, &str)| {
        cargo.get_envs().all(|(own, _)| own != *name)
            && std::env::var_os(name).is_none_or(|inherited| inherited != *value)
            && !OF_MACHINE.iter().any(|start| name.starts_with(start))
    };
    let test = |record: &str| {
        let (path, all) = record.split_once('\0')?;
        let added = all.split('\0').filter_map(|variable| variable.split_once('=')).filter(is_added);
        Some((path.to_owned(), added.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()))
    };
    output.split("\0\0").filter_map(test).collect()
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
