//! `test PROGRAM`: runs a WASI command, or a pack of built tests, under one seed or many.
//!
//! A *pack* is the file that `--pack` writes. A [`Session`] runs the seeds, as it does for `go test` and `cargo test`.

use super::session::Session;
use crate::Error;
use crate::cli::arguments::request::Request;
use crate::cli::output::deferred::DeferredErrors;
use crate::environment::Environment;
use crate::subject::Module;
use crate::test::{Binary, build};
use crate::tool::Tool;
use raftbox_tools::error::wrong;
use std::io::Write;
use std::path::Path;

/// Runs a WASI command or a pack of tests, and returns the exit code.
pub(crate) fn run(
    module: &Module,
    request: &Request,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let mut session = Session::new(Tool::Test, request, environment, err)?;
    session.run_all(read(module)?, &request.runs.subject, out, err)?;
    session.finish(out)
}

/// Reads the program of a module, or those of a pack.
pub(crate) fn read(module: &Module) -> Result<Vec<Binary>, Error> {
    let root = module.root.as_deref().unwrap_or(Path::new("."));
    let binaries = build::read_command_or_pack(&module.file, &module.args, &module.env, root)?;
    if !root.is_dir() {
        return Err(wrong(format!("--dir {}: there is no such folder", root.display())));
    }
    Ok(binaries)
}
