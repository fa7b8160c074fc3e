//! The list of all commands. `clap` turns its doc comments into the text of `raftbox --help`.
//!
//! Each variant of [`Command`] has the arguments of one command. `dispatch.rs` calls the code for it.

use super::help_texts::{self, EXIT_CODES, VERBOSE};
use super::{
    cache, cargo, check, cluster, completions, conformance, debug, diff, edits, go, help, hunt, init, keep, lesson,
    lint, merge, new, replay, run, scenarios, serve, show, shrink, site, test, workshop,
};
use clap::builder::styling::{AnsiColor, Styles};
use clap::{Parser, Subcommand};

const STYLES: Styles = Styles::styled()
    .header(AnsiColor::White.on_default().bold())
    .usage(AnsiColor::White.on_default().bold())
    .literal(AnsiColor::Cyan.on_default())
    .placeholder(AnsiColor::Yellow.on_default());

/// Tests Raft nodes, servers and test suites by deterministic simulation.
///
/// The same seed always gives the same run. Without a command, raftbox runs the scenario `tour`.
#[derive(Parser, Debug)]
#[command(name = "raftbox", version, styles = STYLES, max_term_width = 100)]
#[command(after_help = help_texts::START, after_long_help = format!("{}\n\n{EXIT_CODES}", help_texts::USES))]
#[command(disable_help_subcommand = true)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
    #[arg(long, short, global = true, help = VERBOSE)]
    pub(crate) verbose: bool,
}

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Create a small Raft node, or a cluster of real servers
    New(new::Args),
    /// Write the cluster file for the servers in this folder
    Init(init::Args),
    /// Test the cluster, guest, or Go or Rust tests in this folder
    Test(test::Args),
    /// Open the picture of the last failure
    Show(show::Args),
    /// Look inside the last failure: lines, values, and who changed them
    Debug(Box<debug::Args>),
    /// Reduce the last failure, or a run file, to a few steps
    Shrink(shrink::Args),
    /// Turn the last failure into a regression test that survives edits
    Keep(keep::Args),
    /// Repeat the last failure, or a run file
    #[command(after_help = EXIT_CODES)]
    Replay(replay::Args),
    /// Run one seed of a scenario, and print what happens
    #[command(after_help = format!("{}\n\n{EXIT_CODES}", run::EXAMPLES))]
    Run(run::Args),
    /// Run many seeds of a scenario, and print each cause of failure
    Hunt(Box<hunt::Args>),
    /// Run your own servers on a simulated network with faults
    Cluster(Box<cluster::Args>),
    /// Run Go tests under many schedules: `raftbox go test`
    #[command(disable_help_flag = true)]
    Go(go::Args),
    /// Run Rust tests under many schedules: `raftbox cargo test`
    #[command(disable_help_flag = true)]
    Cargo(cargo::Args),
    /// Run your node in all situations that raftbox knows
    Conformance(conformance::Args),
    /// Check whether histories of a key/value store are linearizable
    Check(check::Args),
    /// Serve the web app, to watch runs in a browser
    #[command(after_help = format!("{}\n\n{EXIT_CODES}", serve::EXAMPLES))]
    Serve(serve::Args),
    /// Explain a Raft situation with a real run
    Lesson(lesson::Args),
    /// Check Rafts in JavaScript against the stages of the workshop
    Workshop(workshop::Args),
    /// Write the web app for a static web host, with your own lessons
    Site(site::Args),
    /// List or print the built-in scenarios, or their guide
    #[command(after_help = format!("{}\n\n{EXIT_CODES}", scenarios::EXAMPLES))]
    Scenarios(scenarios::Args),
    /// Print one report for the searches of several machines
    Merge(merge::Args),
    /// Print the first event in which two run files differ
    #[command(after_help = EXIT_CODES)]
    Diff(diff::Args),
    /// Check whether a module can run as a guest
    #[command(after_help = EXIT_CODES)]
    Lint(lint::Args),
    /// List the edits of raftbox that miss a Go, a Rust or a library
    #[command(hide = true)]
    Edits(edits::Args),
    /// Show or empty the cache of compiled modules
    Cache(cache::Args),
    /// Print the script that completes commands in your shell
    Completions(completions::Args),
    /// Explain a command, a property, a fault or a term
    Help(help::Args),
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory as _;

    #[test]
    fn the_arguments_are_well_formed() {
        Cli::command().debug_assert();
    }

    #[test]
    fn a_cluster_parses_the_flags_of_guests_and_does_not_list_them() {
        let help = Cli::try_parse_from(["raftbox", "cluster", "--help"]).unwrap_err().to_string();
        for flag in ["--guest", "--old", "--arena"] {
            assert!(!help.contains(flag), "{help}");
            Cli::try_parse_from(["raftbox", "cluster", "cluster.toml", flag, "4MiB"]).unwrap();
        }
    }
}
