//! Finds the failure for `keep --seed`: that of the last failure's command, with another seed.

use crate::Error;
use crate::cli::results::last_failure::{FailureKind, LastFailure};
use crate::cli::words::Words;
use crate::cli::work::last_failure::build_cluster;
use crate::cli::work::last_test::LastTest;
use crate::cluster::with_engine;
use crate::environment::Environment;
use raftbox_tools::error::wrong;
use raftbox_tools::hunt::judge;
use std::io;

/// Runs `seed` with the command of the `last` failure, and returns its failure. The stored record does not change.
pub(crate) fn failure_of(seed: u64, last: &LastFailure, environment: &Environment) -> Result<LastFailure, Error> {
    let words = with_seed(last.words(), seed);
    let command = words.to_string();
    let _progress = environment.show_progress("running the chosen seed");

    let failure = match last.kind {
        FailureKind::Test | FailureKind::Lab => {
            let tests = LastTest::build(last, Some(seed), environment)?.ok_or_else(|| {
                wrong(format!("a kept file refers to sources in Go or Rust, and `{}` has none", last.command))
            })?;
            tests.test.map(|property| LastFailure { command: command.clone(), property, ..last.clone() })
        }
        FailureKind::Violation | FailureKind::Unexplained => {
            let (built, header) = build_cluster(&words, environment, &mut io::sink())?
                .ok_or_else(|| wrong(format!("--seed: raftbox cannot give `{}` another seed", last.command)))?;
            let failures = with_engine!(built.nodes.engine()?, |engine| judge(engine, &header))?.failures;
            let mut violations = failures.iter().filter(|failure| failure.breach.is_some());
            violations.find_map(|failure| LastFailure::of_cluster(failure, command.clone()))
        }
    };
    failure.ok_or_else(|| wrong(format!("--seed {seed}: `{command}` has no violation or failed test to keep")))
}

/// Replaces the seed of a command. `run` calls its flag `--seed`, and the commands that search call it `--seeds`.
fn with_seed(mut words: Words, seed: u64) -> Words {
    let flag = if words.has_verb("run") { "--seed" } else { "--seeds" };
    words.take_flags(&["--seed", "--seeds"]);
    words.with(&Words::new(&[flag, &seed.to_string()]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_seed_of_a_command_changes() {
        for (command, expected) in [
            ("raftbox run chaos --seed 1 --nodes 3", "raftbox run chaos --nodes 3 --seed 7"),
            ("raftbox cluster cluster.toml --seeds 1", "raftbox cluster cluster.toml --seeds 7"),
            ("raftbox cargo test --seeds 1 -- --exact", "raftbox cargo test --seeds 7 -- --exact"),
        ] {
            assert_eq!(with_seed(Words::of_printed(command), 7).to_string(), expected);
        }
    }
}
