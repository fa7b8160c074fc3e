//! `debug`: answers questions about the inside of a run. The crate `raftbox-debug` does the work.
//!
//! | file | contents |
//! |---|---|
//! | `target` | finds the run, and says which build shows it |
//! | `question` | answers one question |
//! | `prompt` | asks for questions, and steps through the run |

mod prompt;
mod question;
mod target;

use crate::Error;
use crate::cli::arguments::debug::{Args, Command, RunChoice};
use crate::cli::arguments::output_options::FormatName;
use crate::cli::exit_code;
use crate::cli::output::debug;
use crate::environment::Environment;
use crate::progress::Wait;
use question::Answerer;
use raftbox_debug::{MomentName, dap};
use raftbox_tools::error::wrong;
use std::io::{self, Write};

/// Runs the command, and returns its exit code.
pub(crate) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    if let Some(Command::Dap) = args.command {
        let open = &mut |folder: Option<&str>| {
            open_for_editor(&args.run, folder, environment).map_err(|error| error.to_string())
        };
        let _waiting_for_editor = Wait::without_lines();
        return match dap::serve(open, &mut io::stdin().lock(), out) {
            Ok(()) => Ok(exit_code::SUCCESS),
            Err(error) if error.kind() == io::ErrorKind::InvalidData => Err(wrong(error.to_string())),
            Err(error) => Err(error.into()),
        };
    }

    let opening = Wait::with_lines("opening the run");
    let session = target::open(&args.run, environment, err)?;
    drop(opening);

    let command = format!("raftbox debug{} ", args.run.flags());
    let printer = debug::Printer { width: environment.width, is_verbose: args.verbose, command };
    let is_json = args.format == FormatName::Json;
    let mut answerer = Answerer { session: &session, printer, is_json, current: MomentName::Failure };
    match &args.command {
        Some(Command::Question(question)) => answerer.answer(question, out, err)?,
        _ => prompt::run(answerer, &mut io::stdin().lock(), out, err)?,
    }
    Ok(exit_code::SUCCESS)
}

/// Opens the run in the editor's folder. Returns the notes too, which the editor shows in its console.
fn open_for_editor(
    run: &RunChoice,
    folder: Option<&str>,
    environment: &Environment,
) -> Result<(raftbox_debug::Session, String), Error> {
    if let Some(folder) = folder {
        std::env::set_current_dir(folder).map_err(|error| wrong(format!("cwd: {folder}: {error}")))?;
    }
    let mut notes = anstream::StripStream::new(Vec::new());
    let session = target::open(run, environment, &mut notes)?;
    Ok((session, String::from_utf8_lossy(&notes.into_inner()).into_owned()))
}
