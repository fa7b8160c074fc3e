//! The arguments of `raftbox cache`, which `commands/cache.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.

use super::help_texts::EXIT_CODES;

const EXAMPLES: &str = "\
Examples:
  raftbox cache
      show the folder of the cache, and the size of its contents
  raftbox cache --clear
      empty it; raftbox makes its contents again when it needs them

The cache has at most 4GiB. raftbox removes the files that were unused for the
longest time. To change the limit, set the environment variable
RAFTBOX_CACHE_MAX, for example to 10GiB.";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(crate) struct Args {
    /// Empty the cache
    #[arg(long)]
    pub(crate) clear: bool,
}
