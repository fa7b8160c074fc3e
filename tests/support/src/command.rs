//! The command `raftbox`, in the process of a test.

use raftbox::cli::{Environment, main_with};

/// Runs the command, and returns its output with its exit code.
///
/// # Panics
/// If the output is not UTF-8.
#[must_use]
pub fn command(args: &[&str]) -> (String, u8) {
    let (mut out, mut err) = (anstream::StripStream::new(Vec::new()), anstream::StripStream::new(Vec::new()));
    let args = [&["raftbox"], args].concat();
    let code = main_with(args, &Environment { cache: crate::cache(), ..Environment::default() }, &mut out, &mut err);
    (String::from_utf8([out.into_inner(), err.into_inner()].concat()).expect("the output is UTF-8"), code)
}
