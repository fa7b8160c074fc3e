//! Remembers the last failure in each folder, for a bare `show`, `shrink` and `replay`.
//!
//! The record is the command that repeats the failure, as raftbox has printed it. So it runs today's code, and the
//! record cannot change what a seed means. It lies in the cache, because programs see their own folder: a file there
//! could change their runs. For a cluster, [`last_events`] also keeps the events of the failure.

use super::brief::print_next;
use super::deferred::DeferredErrors;
use super::plan::{PreparedRun, RunSource};
use super::words::Words;
use super::{Cli, Command, Environment, Error, code, execute_in_place, help, interrupts, last_events, wrong};
use crate::Summary;
use crate::cluster::Built;
use clap::Parser as _;
use raftbox_scenario::judgement::Failure;
use raftbox_scenario::plan::Header;
use raftbox_sim::cache;
use raftbox_tools::hunt::ledger::short_hash;
use serde::{Deserialize, Serialize};
use std::fs;
use std::io::{self, Write};
use std::path::PathBuf;

/// The advice if the seed of the last failure passes.
pub(super) const PASSES_NOW: &str =
    "the last failure does not repeat. Changed code gives a seed another run, so repeat the whole search";

/// The kind of a failure, which decides how raftbox shrinks and draws it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum FailureKind {
    /// A cluster violates a property.
    Violation,
    /// A cluster fails in a way that has no account, such as an unmet expectation.
    Unexplained,
    /// A Go, Rust or WASI test fails.
    Test,
    /// A test of a course's Raft lab fails.
    Lab,
}

/// A failure that the next command can take.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct LastFailure {
    pub(super) kind: FailureKind,
    /// The command that repeats it.
    pub(super) command: String,
    /// Its property or its test.
    pub(super) property: String,
    /// The SHA-256 of the program, for a test. The events of a cluster have those of its programs.
    #[serde(default)]
    pub(super) program: Option<String>,
    /// The kept file whose search has found it.
    #[serde(default)]
    pub(super) kept_file: Option<String>,
}

/// Returns a name for the current folder, for files in the cache.
pub(super) fn folder_hash() -> String {
    short_hash(std::env::current_dir().unwrap_or_default().as_os_str().as_encoded_bytes())
}

fn file(environment: &Environment) -> Option<PathBuf> {
    Some(environment.cache.as_ref()?.join(format!("failure-{}.memo", folder_hash())))
}

/// Returns the failure of a chosen seed. Without one, returns the example of the commonest cause, which the output has first.
pub(super) fn example(summary: &Summary, chosen: Option<u64>) -> Option<(u64, &Failure)> {
    if let Some(seed) = chosen {
        return Some((seed, summary.failures.get(&seed)?.first()?));
    }
    let cause = *summary.causes_by_frequency().first()?;
    Some((cause.seed, &cause.first))
}

/// Builds the cluster of a command that runs one seed, and returns it with its plan. Returns `None` for other commands.
pub(super) fn build_cluster(
    words: &Words,
    environment: &Environment,
    err: &mut dyn Write,
) -> Result<Option<(Built, Header)>, Error> {
    match Cli::try_parse_from(words.arguments()).ok().and_then(|cli| cli.command) {
        Some(Command::Run(args)) => {
            let PreparedRun { built, header, .. } = RunSource::of(&args)?.build(&args, environment, err)?;
            Ok(Some((built, header)))
        }
        Some(Command::Cluster(args)) => {
            let built = args.recipe()?.build(environment, err)?;
            let header = built.header(args.flags.options.single_seed().unwrap_or(built.default_seed()));
            Ok(Some((built, header)))
        }
        _ => Ok(None),
    }
}

impl LastFailure {
    /// Returns the record of a cluster's failure. An undecided property is none.
    pub(super) fn of_cluster(failure: &Failure, command: String) -> Option<Self> {
        failure.event?;
        let kind = if failure.breach.is_some() { FailureKind::Violation } else { FailureKind::Unexplained };
        Some(Self { kind, command, property: failure.property.clone(), program: None, kept_file: None })
    }

    /// Returns the record of the [`example`] of a search.
    pub(super) fn of_search(summary: &Summary, chosen: Option<u64>) -> Option<Self> {
        let (seed, failure) = example(summary, chosen)?;
        Self::of_cluster(failure, summary.about.reproduction_command(seed)?)
    }

    /// Stores it, and prints the commands that take it.
    pub(super) fn remember(&self, environment: &Environment, out: &mut dyn Write) -> io::Result<()> {
        last_events::forget(environment);
        if let Some(file) = file(environment) {
            cache::keep(&file, &serde_json::to_vec(self)?);
        }

        // The cache can be missing or read-only. A bare command would then take nothing, or an older failure.
        if !Self::recall(environment).is_ok_and(|stored| stored.command == self.command) {
            return print_next(&[(&self.command, "repeats the failure")], out);
        }
        if self.kind == FailureKind::Unexplained {
            return print_next(&[("raftbox replay --verbose", "prints the whole run")], out);
        }

        let help = format!("raftbox help {}", self.property);
        let mut next = vec![("raftbox show", "opens its picture")];
        if self.kind == FailureKind::Violation {
            next.push(("raftbox shrink", "prints a small scenario"));
            next.extend(help::knows(&self.property).then_some((help.as_str(), "explains the rule")));
        } else {
            next.push(("raftbox shrink", "prints the few steps that it needs"));
            // Only these two commands build their tests from sources.
            if ["raftbox go ", "raftbox cargo "].iter().any(|start| self.command.contains(start)) {
                next.push(("raftbox debug at failure", "prints its stack with the variables"));
            }
        }
        if self.can_be_kept() {
            next.push(("raftbox keep", "writes a regression test"));
        }
        print_next(&next, out)
    }

    /// Whether `keep` can take it. A link brings its own code, and `test` of a module has no sources.
    fn can_be_kept(&self) -> bool {
        let words = self.words();
        self.kept_file.is_none() && !words.has_flag("--link") && !words.has_verb("test")
    }

    /// Reads the one of the current folder.
    pub(super) fn recall(environment: &Environment) -> Result<Self, Error> {
        let bytes = file(environment).and_then(|file| fs::read(file).ok()).unwrap_or_default();
        let stored = cache::intact(&bytes).and_then(|json| serde_json::from_slice(json).ok());
        stored.ok_or_else(|| wrong("raftbox knows no failure in this folder; `raftbox test` searches for one"))
    }

    pub(super) fn words(&self) -> Words {
        Words::of_printed(&self.command)
    }

    /// Builds the cluster of a violation, and returns it with the plan that has failed.
    pub(super) fn build(&self, environment: &Environment, err: &mut dyn Write) -> Result<(Built, Header), Error> {
        if self.kind == FailureKind::Violation
            && let Some(cluster) = build_cluster(&self.words(), environment, err)?
        {
            return Ok(cluster);
        }
        Err(wrong(format!(
            "the last failure ({}) violates no property, so it has no account; this repeats it:\n  {}",
            self.property, self.command
        )))
    }

    /// Runs its command with more flags. After an edit of a cluster, it also says where the events first differ.
    pub(super) fn repeat(
        &self,
        flags: &Words,
        environment: &Environment,
        out: &mut DeferredErrors<'_>,
        err: &mut dyn Write,
    ) -> Result<u8, Error> {
        // If the seed fails again, its events replace these.
        let earlier_events = last_events::recall(environment);
        let words = self.words().with(flags);
        let exit_code = execute_in_place(&words, environment, out, err)?;
        out.flush()?;

        // The command has printed the warnings of this build already.
        let has_result = exit_code != code::INVALID_INPUT && interrupts::received().is_none();
        if let Some(earlier_events) = earlier_events.filter(|_| has_result)
            && let Some((built, header)) = build_cluster(&words, environment, &mut io::sink())?
            && (exit_code != code::FAILURE || header.bytes() != earlier_events.identity())
        {
            last_events::compare(&earlier_events, &built.nodes, &header, environment, err)?;
        }

        if exit_code == code::SUCCESS {
            writeln!(err, "note: {PASSES_NOW}")?;
        }
        Ok(exit_code)
    }
}
