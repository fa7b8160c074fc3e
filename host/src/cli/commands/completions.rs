//! `completions`: prints the script that completes commands, options and files in a shell.

use crate::Error;
use crate::cli::arguments::command_line::Cli;
use crate::cli::arguments::completions::Args;
use crate::cli::exit_code;
use clap::CommandFactory as _;
use std::io::Write;

/// Prints the script for a shell.
pub(crate) fn run(args: &Args, out: &mut dyn Write) -> Result<u8, Error> {
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut Cli::command(), "raftbox", &mut script);
    out.write_all(&script)?;
    Ok(exit_code::SUCCESS)
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap_complete::Shell;

    use clap::ValueEnum as _;

    #[test]
    fn every_shell_completes_every_command() {
        for shell in Shell::value_variants() {
            let mut script = Vec::new();
            assert_eq!(run(&Args { shell: *shell }, &mut script).unwrap(), exit_code::SUCCESS);
            let script = String::from_utf8(script).unwrap();
            for command in Cli::command().get_subcommands() {
                assert!(script.contains(command.get_name()), "{shell} does not know `{}`", command.get_name());
            }
        }
    }
}
