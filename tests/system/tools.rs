//! Starts external programs for the system tests: the `raftbox` binary, Go, the shell and others. If a program is
//! missing, the test fails and names it.

use raftbox_test_support::in_checkout;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use tempfile::TempDir;

/// Runs a program. Returns its stdout followed by its stderr, and its exit code.
pub(crate) fn output(command: &mut Command) -> (String, i32) {
    let name = command.get_program().display().to_string();
    let output =
        command.output().unwrap_or_else(|error| panic!("this test needs `{name}`, which does not start: {error}"));
    let mut text = String::from_utf8(output.stdout).unwrap();
    let errors = String::from_utf8(output.stderr).unwrap();
    text.extend(errors.split_inclusive('\n').filter(|line| !is_progress(line)));
    let code = output.status.code().unwrap_or_else(|| panic!("{name}: {}: {text}", output.status));
    (text, code)
}

/// Whether a line only says that the command is still at work. Such lines depend on the speed of the machine.
fn is_progress(line: &str) -> bool {
    line.starts_with("after ") && line.contains(" s, still ")
}

/// Go's build cache, if Go is installed. Go would move it with `XDG_CACHE_HOME`, and compile its library again.
static GO_CACHE: LazyLock<Option<String>> = LazyLock::new(|| {
    let output = Command::new("go").args(["env", "GOCACHE"]).output().ok()?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
});

/// Fails the test unless Go is installed.
pub(crate) fn needs_go() {
    assert!(GO_CACHE.is_some(), "this test needs `go` on the path; install it from https://go.dev/dl");
}

/// Makes a program use the caches that all tests share.
pub(crate) fn with_caches(mut command: Command) -> Command {
    command.env("XDG_CACHE_HOME", env!("CARGO_TARGET_TMPDIR"));
    // With the user's C compiler, programs would differ from those of CI.
    command.env("RAFTBOX_ZIG", "off");
    command.envs(GO_CACHE.iter().map(|cache| ("GOCACHE", cache)));
    command
}

/// Returns `RAFTBOX_ZIG` for a test with C code: the zig that `.ci/run` installs, or an empty path, which selects the
/// user's.
pub(crate) fn zig() -> PathBuf {
    let installed = in_checkout("target/tools/zig/bin/python-zig");
    if installed.exists() { installed } else { PathBuf::new() }
}

/// The path of the `raftbox` binary.
pub(crate) const RAFTBOX: &str = env!("CARGO_BIN_EXE_raftbox-under-test");

/// Prepares `raftbox --verbose`, because most tests look at details.
pub(crate) fn raftbox(args: &[&str]) -> Command {
    brief_raftbox(&[&["--verbose"], args].concat())
}

/// Prepares `raftbox` with only these arguments. It chooses its WebAssembly compiler itself, as it does for users.
pub(crate) fn brief_raftbox(args: &[&str]) -> Command {
    let mut command = with_caches(Command::new(RAFTBOX));
    command.args(args).env_remove("RAFTBOX_COMPILER");
    command
}

/// Like [`raftbox()`], in a folder. `line` is split into arguments at each space.
pub(crate) fn raftbox_in(folder: impl AsRef<Path>, line: &str) -> Command {
    let mut command = raftbox(&Vec::from_iter(line.split_whitespace()));
    command.current_dir(folder);
    command
}

/// Runs [`raftbox_in`], and returns its output and its exit code.
pub(crate) fn command_in(folder: impl AsRef<Path>, line: &str) -> (String, i32) {
    output(&mut raftbox_in(folder, line))
}

/// Like [`command_in`], in a new folder whose cluster file `c.toml` has this text.
pub(crate) fn on_cluster(text: &str, line: &str) -> (String, i32) {
    let folder = folder_with(&[("c.toml", text)]);
    command_in(&folder, line)
}

/// The variable that chooses the optimising compiler.
pub(crate) const OPTIMIZING: [(&str, &str); 1] = [("RAFTBOX_COMPILER", "optimizing")];

/// Returns a new temporary folder with these files.
pub(crate) fn folder_with(files: &[(&str, &str)]) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    write_files(folder.path(), files);
    folder
}

/// Writes files, and creates their folders.
pub(crate) fn write_files(folder: &Path, files: &[(&str, &str)]) {
    for (name, text) in files {
        fs::create_dir_all(folder.join(name).parent().unwrap()).unwrap();
        fs::write(folder.join(name), text).unwrap();
    }
}

/// A folder of shell wrappers that shadow programs on the `PATH`, so that a test can observe or change their calls.
#[cfg(unix)]
pub(crate) struct Shims(TempDir);

#[cfg(unix)]
impl Shims {
    pub(crate) fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    /// Adds a wrapper that runs a line of shell code, and then the program itself, whose path is in `$real`.
    pub(crate) fn add(&self, program: &str, line: &str) {
        let (real, _) = output(Command::new("sh").args(["-c", &format!("command -v {program}")]));
        let script = format!("#!/bin/sh\nreal='{}'\n{line}\nexec \"$real\" \"$@\"\n", real.trim());
        write_files(self.0.path(), &[(program, &script)]);
        assert_eq!(output(Command::new("chmod").arg("+x").arg(self.path_of(program))).1, 0);
    }

    /// Returns the path of a wrapper, or of another file in their folder.
    pub(crate) fn path_of(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Returns a value for `PATH` in which the wrappers come first.
    #[allow(clippy::disallowed_methods, reason = "the other programs are those of the user")]
    pub(crate) fn path_variable(&self) -> String {
        format!("{}:{}", self.0.path().display(), std::env::var("PATH").unwrap())
    }
}

/// Returns the target folder for a build with plain cargo.
pub(crate) fn plain_target(name: &str) -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join("plain").join(name)
}

/// Runs `raftbox --verbose`, and returns its output and its exit code.
pub(crate) fn command(args: &[&str]) -> (String, i32) {
    output(&mut raftbox(args))
}

#[test]
#[should_panic(expected = "this test needs `no-such-tool`")]
fn a_missing_program_is_named() {
    output(&mut Command::new("no-such-tool"));
}
