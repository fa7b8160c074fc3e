//! Compiles a crate with its code for Linux or Unix, as in production, wherever that code compiles. Otherwise it gets its code for WASI.
//!
//! The wrapper contains this file, so it uses only the standard library.

use crate::edit::files_below;
use std::io::{self, Write as _};
use std::path::Path;
use std::process::{Command, Output};

/// The file in the folder of the build with `rust/unix.rs`, which takes the place of the crate `libc`.
pub(crate) const LIBC_FILE: &str = "libraftbox_unix.rlib";
/// The words of the warning about code that does not compile.
pub(crate) const LEFT_OUT: &str = "so raftbox leaves out all code and tests of this crate for";
const UNIX: [&str; 3] = ["-Aexplicit_builtin_cfgs_in_flags", "--cfg=unix", "--cfg=target_family=\"unix\""];
const LINUX: &str = "--cfg=target_os=\"linux\"";

/// A system that a crate has code for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum System {
    Linux,
    Unix,
}

/// Returns the systems to try for the package in a folder. A dependency that knows WASI keeps its code for that.
pub(crate) fn wanted(package: &Path, is_own: bool) -> Vec<System> {
    let files = ["src", "tests", "examples"].into_iter().take(if is_own { 3 } else { 1 });
    let files = files.flat_map(|part| files_below(&package.join(part)));
    let texts = files.filter(|file| file.extension().is_some_and(|end| end == "rs")).flat_map(std::fs::read_to_string);
    let texts: Vec<String> = texts.collect();
    let has = |words: &[&str]| texts.iter().any(|text| words.iter().any(|word| text.contains(word)));
    let systems = [
        (System::Linux, has(&["= \"linux\"", "=\"linux\""])),
        (System::Unix, has(&["(unix", " unix)", " unix,", "\"unix\""])),
    ];
    systems.into_iter().filter(|(_, has_code)| *has_code && (is_own || !has(&["\"wasi\""]))).map(|it| it.0).collect()
}

/// Returns the arguments of rustc for a system.
fn arguments(args: &[String], system: System, folder: &Path) -> Vec<String> {
    let mut args = crate::wrapper::without(args.to_vec(), "--extern", |name| name.starts_with("libc="));
    args.push(format!("--extern=libc={}", folder.join(LIBC_FILE).display()));
    args.extend(UNIX.into_iter().chain((system == System::Linux).then_some(LINUX)).map(Into::into));
    args
}

/// Returns the first error among rustc's messages in JSON, after its place.
fn first_error(messages: &[u8]) -> Option<String> {
    let messages = String::from_utf8_lossy(messages);
    let error = messages.lines().find(|line| line.contains("\"level\":\"error\""))?;
    let after = |key: &str| Some(error.split_once(&format!("\"{key}\":"))?.1.trim_start_matches('"'));
    let (file, line) = (after("file_name")?.split('"').next()?, after("line_start")?.split(',').next()?);
    Some(format!("{file}:{line}: {}", after("message")?.split("\",").next()?.replace("\\\"", "\"")))
}

/// Compiles a crate for the first system that works, and returns the exit code. If `warns`, it says which code is left out.
pub(crate) fn compile(
    rustc: &dyn Fn(&[String]) -> Command,
    args: &[String],
    systems: &[System],
    folder: &Path,
    warns: bool,
) -> io::Result<i32> {
    let mut failed: Vec<(System, Output)> = Vec::new();
    for system in systems.iter().copied().map(Some).chain([None]) {
        let output = rustc(&system.map_or_else(|| args.to_vec(), |it| arguments(args, it, folder))).output()?;
        if let Some(system) = system.filter(|_| !output.status.success()) {
            failed.push((system, output));
            continue;
        }
        if let Some((system, first)) = failed.last().filter(|_| warns && output.status.success()) {
            let why = first_error(&first.stderr).unwrap_or_else(|| "a call is missing".into());
            eprintln!("warning: {why}; {LEFT_OUT} {system:?}");
        }
        // If no system works, the fewest errors are nearest to the cause.
        let others = failed.iter().map(|(_, other)| other).filter(|_| !output.status.success());
        let shown = others.chain([&output]).min_by_key(|one| one.stderr.len()).unwrap_or(&output);
        io::stderr().write_all(&shown.stderr)?;
        return Ok(shown.status.code().unwrap_or(1));
    }
    Ok(1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::edit::keep;

    #[test]
    fn a_crate_is_tried_for_the_systems_that_it_names() {
        let folder = tempfile::tempdir().unwrap();
        let of = |text: &str, is_own| {
            keep(&folder.path().join("src/a/b.rs"), text).unwrap();
            wanted(folder.path(), is_own)
        };
        assert_eq!(of("use std::os::unix::fs;", true), []);
        assert_eq!(of("#[cfg(any(windows, unix))]", false), [System::Unix]);
        assert_eq!(of("#[cfg(unix)] #[cfg(target_os = \"linux\")]", false), [System::Linux, System::Unix]);
        let both = "#[cfg(unix)] #[cfg(target_os = \"wasi\")]";
        assert_eq!([of(both, false), of(both, true)], [vec![], vec![System::Unix]]);
    }
}
