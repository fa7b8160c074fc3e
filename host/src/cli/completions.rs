//! `completions`: prints the script that completes commands, options and files in a shell.

use super::{Cli, Error, code};
use clap::CommandFactory as _;
use clap_complete::Shell;
use std::io::Write;

const EXAMPLES: &str = "\
Examples:
  raftbox completions bash > ~/.local/share/bash-completion/completions/raftbox
  raftbox completions zsh > ~/.zfunc/_raftbox
      a folder of your $fpath
  raftbox completions fish > ~/.config/fish/completions/raftbox.fish

Start a new shell afterwards.";

#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(super) struct Args {
    /// Shell that reads the script
    #[arg(value_enum)]
    shell: Shell,
}

/// Prints the script for a shell.
pub(super) fn print(args: &Args, out: &mut dyn Write) -> Result<u8, Error> {
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut Cli::command(), "raftbox", &mut script);
    out.write_all(&script)?;
    Ok(code::SUCCESS)
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::ValueEnum as _;

    #[test]
    fn every_shell_completes_every_command() {
        for shell in Shell::value_variants() {
            let mut script = Vec::new();
            assert_eq!(print(&Args { shell: *shell }, &mut script).unwrap(), code::SUCCESS);
            let script = String::from_utf8(script).unwrap();
            for command in Cli::command().get_subcommands() {
                assert!(script.contains(command.get_name()), "{shell} does not know `{}`", command.get_name());
            }
        }
    }
}
