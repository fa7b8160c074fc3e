//! The command `raftbox`, in the process of a test.

use raftbox::cli::{Environment, main_with};

/// Runs the command, and returns its output with its exit code.
///
/// # Panics
/// If the output is not UTF-8.
#[must_use]
pub fn command(args: &[&str]) -> (String, u8) {
    command_in(&Environment { cache: crate::cache(), ..Environment::default() }, args)
}

/// Does the same for a command that needs the page or the broken nodes of this checkout.
///
/// # Panics
/// If the output is not UTF-8.
#[must_use]
pub fn complete_command(args: &[&str]) -> (String, u8) {
    command_in(
        &Environment { cache: crate::cache(), checkout: Some(crate::in_checkout("")), ..Environment::default() },
        args,
    )
}

fn command_in(environment: &Environment, args: &[&str]) -> (String, u8) {
    let (mut out, mut err) = (anstream::StripStream::new(Vec::new()), anstream::StripStream::new(Vec::new()));
    let args = [&["raftbox"], args].concat();
    let code = main_with(args, environment, &mut out, &mut err);
    (String::from_utf8([out.into_inner(), err.into_inner()].concat()).expect("the output is UTF-8"), code)
}
