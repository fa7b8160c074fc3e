//! The arguments of `raftbox completions`, which `commands/completions.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.

use clap_complete::Shell;

const EXAMPLES: &str = "\
Examples:
  raftbox completions bash > ~/.local/share/bash-completion/completions/raftbox
  raftbox completions zsh > ~/.zfunc/_raftbox
      a folder of your $fpath
  raftbox completions fish > ~/.config/fish/completions/raftbox.fish

Start a new shell afterwards.";

#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Args {
    /// Shell that reads the script
    #[arg(value_enum)]
    pub(crate) shell: Shell,
}
