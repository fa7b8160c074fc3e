//! `test PROGRAM`: runs a WASI command, or a pack of built tests, under one seed or many.
//!
//! A *pack* is the file that `--pack` writes. A [`Session`] runs the seeds, as it does for `go test` and `cargo test`.

use super::session::Session;
use crate::Error;
use crate::cli::arguments::test::Args;
use crate::cli::output::deferred::DeferredErrors;
use crate::environment::{Environment, quoted, spaced};
use crate::test::build;
use crate::tool::Tool;
use raftbox_tools::error::wrong;
use std::io::Write;
use std::path::Path;

/// Runs a WASI command or a pack of tests, and returns the exit code.
pub(crate) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let program = args.program.as_deref().ok_or_else(|| wrong("expected a program"))?;
    if !args.of_clusters.is_empty() {
        let why = "a test runs alone until it ends, without faults or events; its seed repeats it";
        return Err(wrong(format!("--for, --nodes, --without, --history, --out and --html are for clusters: {why}")));
    }

    let mut session = Session::new(Tool::Test, &args.options, &args.shrink, environment, err)?;
    let binaries = build::read_command_or_pack(program, &args.args, &args.env, &args.dir)?;
    if !args.dir.is_dir() {
        return Err(wrong(format!("--dir {}: there is no such folder", args.dir.display())));
    }

    session.run_all(binaries, &repeat_command(program, args), out, err)?;
    session.finish(out)
}

/// Returns the command that repeats a run: its words before the seed, and those after it.
fn repeat_command(program: &Path, args: &Args) -> [String; 2] {
    let mut words = Vec::new();
    if args.dir.as_os_str() != "." {
        words.extend(["--dir".into(), args.dir.to_string_lossy().into_owned()]);
    }
    for (name, value) in &args.env {
        words.extend(["--env".into(), format!("{name}={value}")]);
    }
    if !args.args.is_empty() {
        words.push("--".into());
        words.extend(args.args.iter().cloned());
    }
    [format!("test {}", quoted(&program.to_string_lossy())), spaced(&words)]
}
