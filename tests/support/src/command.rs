//! Runs the command `raftbox` inside the test's process. Most tests look at details, so it runs with `--verbose`.

use raftbox::cli::{Environment, main_with};

/// Runs the command, and returns its output with its exit code.
///
/// # Panics
/// If the output is not UTF-8.
#[must_use]
pub fn command(args: &[&str]) -> (String, u8) {
    joined(streams(&environment(), args))
}

/// Like [`command()`], for a command that needs the page or the broken nodes of this checkout.
///
/// # Panics
/// If the output is not UTF-8.
#[must_use]
pub fn complete_command(args: &[&str]) -> (String, u8) {
    joined(streams(&Environment { checkout: Some(crate::in_checkout("")), ..environment() }, args))
}

/// Returns an environment that has only the shared cache.
#[must_use]
pub fn environment() -> Environment {
    Environment { cache: crate::cache(), ..Environment::default() }
}

/// Runs the command, and returns its output, its errors and its exit code.
///
/// # Panics
/// If the output is not UTF-8.
#[must_use]
pub fn streams(environment: &Environment, args: &[&str]) -> (String, String, u8) {
    brief_streams(environment, &[&["--verbose"], args].concat())
}

/// Like [`streams`], without `--verbose`.
///
/// # Panics
/// If the output is not UTF-8.
#[must_use]
pub fn brief_streams(environment: &Environment, args: &[&str]) -> (String, String, u8) {
    let mut out = anstream::StripStream::new(Vec::new());
    let mut err = anstream::StripStream::new(Vec::new());
    let code = main_with([&["raftbox"], args].concat(), environment, &mut out, &mut err);
    let [out, err] = [out, err].map(|stream| String::from_utf8(stream.into_inner()).expect("the output is UTF-8"));

    // Progress lines, such as "after 5 s, still searching", appear only on a busy machine.
    let err = err.split_inclusive('\n').filter(|line| !line.starts_with("after ")).collect();
    (out, err, code)
}

fn joined((out, err, code): (String, String, u8)) -> (String, u8) {
    (out + &err, code)
}
