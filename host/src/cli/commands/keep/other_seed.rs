//! Finds the failure for `keep --seed`: that of the last failure's command, with another seed.

use crate::Error;
use crate::cli::results::last_failure::{FailureKind, LastFailure};
use crate::cli::work::last_failure::build_cluster;
use crate::cli::work::last_test::LastTest;
use crate::cluster::with_engine;
use crate::environment::Environment;
use raftbox_tools::error::wrong;
use raftbox_tools::hunt::judge;
use std::io;

/// Runs `seed` with the command of the `last` failure, and returns its failure. The stored record does not change.
pub(crate) fn failure_of(seed: u64, last: &LastFailure, environment: &Environment) -> Result<LastFailure, Error> {
    let runs = last.runs.only(seed);
    let _progress = environment.show_progress("running the chosen seed");

    let failure = match last.kind {
        FailureKind::Test | FailureKind::Lab => {
            let tests = LastTest::build(last, Some(seed), environment)?.ok_or_else(|| {
                wrong(format!("a kept file refers to sources in Go or Rust, and `{}` has none", last.runs))
            })?;
            tests.test.map(|property| LastFailure { runs: runs.clone(), property, ..last.clone() })
        }
        FailureKind::Violation | FailureKind::Unexplained => {
            let (built, header) = build_cluster(&runs, environment, &mut io::sink())?
                .ok_or_else(|| wrong(format!("--seed: raftbox cannot give `{}` another seed", last.runs)))?;
            let failures = with_engine!(built.nodes.engine()?, |engine| judge(engine, &header))?.broken;
            let mut violations = failures.iter().filter(|failure| failure.breach.is_some());
            violations.find_map(|failure| LastFailure::of_cluster(failure, runs.clone()))
        }
    };
    failure.ok_or_else(|| wrong(format!("--seed {seed}: `{runs}` has no violation or failed test to keep")))
}
