//! The arguments of `raftbox site`, which `commands/site.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.

use super::help_texts::EXIT_CODES;
use crate::site::address::SiteAddress;
use crate::site::repository::Repository;
use clap::ValueHint;
use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  raftbox site public
      write the web app into the folder public
  raftbox site public my.toml my-raft
      add your own lesson, and your own node
  raftbox site public course
      add all lessons and nodes in the folder course
  raftbox site public --no-answers
      leave out the answers, for a class with homework
  raftbox run tour --share --site https://example.org/raft/
      print a link that opens a run in your site";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(crate) struct Args {
    /// Folder of the site; raftbox replaces only the files that it has written there, and that nobody has changed
    #[arg(value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub(crate) folder: PathBuf,
    /// Your own lessons (.toml) and nodes (.wasm or a crate), or folders with them
    #[arg(value_name = "FILE", value_hint = ValueHint::AnyPath)]
    pub(crate) own: Vec<PathBuf>,
    /// Public address of the folder, for the printed links and for their previews
    #[arg(long, value_name = "URL", value_hint = ValueHint::Url)]
    pub(crate) url: Option<SiteAddress>,
    /// Address of the repository of raftbox or of your fork; the pages link to it, and their install commands name it
    #[arg(long, value_name = "URL", value_hint = ValueHint::Url)]
    pub(crate) repository: Option<Repository>,
    /// Leave out the answers of exercises, the solutions of tasks, and the hints of challenges
    #[arg(long)]
    pub(crate) no_answers: bool,
}
