//! The arguments of `raftbox show`, which `commands/show.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.

const DETAILS: &str = "\
raftbox runs the failure again, with your current code. It prints the path of
the file, and opens it with $BROWSER or, in a terminal, with your usual browser.
For a bug report with that picture, run `raftbox replay --report bug.md`.";

#[derive(clap::Args, Debug)]
#[command(after_help = DETAILS)]
pub(crate) struct Args {
    /// Print the path of the picture, but start no browser
    #[arg(long)]
    pub(crate) no_open: bool,
}
