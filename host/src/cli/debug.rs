//! `debug`: answers questions about the inside of a run. The crate `raftbox-debug` does the work.
//!
//! | file | contents |
//! |---|---|
//! | `target` | finds the run, and says which build shows it |
//! | `question` | the questions and their flags |
//! | `text` | prints the answers |
//! | `prompt` | asks for questions, and steps through the run |

mod prompt;
mod question;
mod target;
mod text;

use super::{Environment, Error, FormatName, code};
use question::{Asker, Question};
use raftbox_debug::{MomentName, dap};
use std::io::{self, Write};
use target::RunChoice;

const EXAMPLES: &str = "\
Examples:
  raftbox debug at failure
      the stack and the variables behind the last failure
  raftbox debug print raft.go:120 r.term msg.From --node S2
      each visit of a line, with values
  raftbox debug why e4711 r.commitIndex
      the lines that changed a value, up to event 4711
  raftbox debug turn @90210
      the lines of the turn with a position from an earlier answer
  raftbox debug
      a prompt that takes the same questions, and steps in both directions

Looking never changes the run. The first question builds your code again.";

#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(super) struct Args {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    run: RunChoice,
    /// Output format: text for people, or JSON for scripts
    #[arg(long, global = true, value_enum, default_value_t = FormatName::Text, value_name = "FORMAT", help_heading = "Output")]
    format: FormatName,
    #[arg(from_global)]
    verbose: bool,
}

#[derive(clap::Subcommand, Debug)]
#[allow(clippy::large_enum_variant, reason = "a process has one")]
enum Command {
    #[command(flatten)]
    Question(Question),
    /// Serve an editor through the Debug Adapter Protocol, on the standard streams
    Dap,
}

/// Runs the command, and returns its exit code.
pub(super) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    if let Some(Command::Dap) = args.command {
        let open = &mut |folder: Option<&str>| {
            open_for_editor(&args.run, folder, environment).map_err(|error| error.to_string())
        };
        dap::serve(open, &mut io::stdin().lock(), out)?;
        return Ok(code::SUCCESS);
    }

    let session = args.run.open(environment, err)?;
    let command = format!("raftbox debug{} ", args.run.flags());
    let printer = text::Printer { width: environment.width, is_verbose: args.verbose, command };
    let current = session.resolve(MomentName::Failure).map_err(crate::debug::convert)?;
    let mut asker = Asker { session: &session, printer, is_json: args.format == FormatName::Json, current };
    match &args.command {
        Some(Command::Question(question)) => asker.ask(question, out)?,
        _ => prompt::run(asker, &mut io::stdin().lock(), out, err)?,
    }
    Ok(code::SUCCESS)
}

/// Opens the run in the editor's folder. Returns the notes too, which the editor shows in its console.
fn open_for_editor(
    run: &RunChoice,
    folder: Option<&str>,
    environment: &Environment,
) -> Result<(raftbox_debug::Session, String), Error> {
    if let Some(folder) = folder {
        std::env::set_current_dir(folder).map_err(|error| super::wrong(format!("cwd: {folder}: {error}")))?;
    }
    let mut notes = anstream::StripStream::new(Vec::new());
    let session = run.open(environment, &mut notes)?;
    Ok((session, String::from_utf8_lossy(&notes.into_inner()).into_owned()))
}
