//! The flags of all commands that run many seeds. `work/seeds.rs` applies them.
//!
//! A *shard* is one machine's part of the seeds: shard 2/4 of `0..10` has the seeds 1, 5 and 9. A *ledger* is a file
//! with the result of each seed. A later search continues from it, and `merge` joins those of several shards.

use super::reports::ReportOptions;
use super::values::parse_quantity;
use clap::ValueHint;
use raftbox_event::units::Span;
use raftbox_tools::hunt::cores;
use std::path::PathBuf;
use std::time::Duration;

/// The options of a command that runs many seeds.
#[derive(clap::Args, Clone, Debug, Default)]
pub(crate) struct Execution {
    #[command(flatten)]
    pub(crate) jobs: Jobs,
    /// Search for this much real time, not counting builds: 90s, 10m. A failure leaves a quarter of it for the
    /// explanation. With --seeds, the search also ends with its last seed
    #[arg(long, value_name = "DURATION", value_parser = parse_quantity::<Span>, help_heading = "Execution")]
    pub(crate) budget: Option<Span>,
    /// Run one of N parts of the seeds: every N-th seed, starting with the I-th [default: from Slurm, Kubernetes or AWS
    /// Batch; otherwise all seeds]
    #[arg(long, value_name = "I/N", value_parser = parse_shard, help_heading = "Execution")]
    pub(crate) shard: Option<(u64, u64)>,
    /// Stop after the first failure; seeds that already run are finished. An inconclusive seed does not stop the search
    #[arg(long, help_heading = "Execution")]
    pub(crate) fail_fast: bool,
    /// Run each seed to its end. By default, a search ends a run of servers soon after a certain violation
    #[arg(long, help_heading = "Execution")]
    pub(crate) run_to_end: bool,
    /// Run each seed twice, and fail if the events, the output or the memory differ
    #[arg(long, help_heading = "Execution")]
    pub(crate) twice: bool,

    #[command(flatten)]
    pub(crate) reports: ReportOptions,
    /// Save the result of each seed in this file. A later search with the same file runs failed seeds first, and skips
    /// seeds that passed. {shard} becomes the number of the shard
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(crate) ledger: Option<PathBuf>,
    /// Write the lines of your code that ran, and name the functions that never did. FILE.info is lcov, and FILE.out is
    /// Go's profile. {shard} becomes the number of the shard
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(crate) cover: Option<PathBuf>,
    /// Run nothing, but write the built programs to this file, for machines without Go and Rust
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    #[arg(conflicts_with_all = ["ledger", "shard", "cover"])]
    pub(crate) pack: Option<PathBuf>,
}

#[derive(clap::Args, Clone, Debug, Default)]
pub(crate) struct Jobs {
    /// Number of threads, 1 to 1024 [default: the number of cores]
    #[arg(long, value_name = "N", value_parser = parse_jobs, help_heading = "Execution")]
    pub(crate) jobs: Option<usize>,
}

impl Jobs {
    pub(crate) fn threads(&self) -> usize {
        self.jobs.unwrap_or_else(cores)
    }
}

impl Execution {
    /// Returns the number of this shard, from 1, and the number of shards.
    pub(crate) fn shard(&self) -> (u64, u64) {
        self.shard.unwrap_or((1, 1))
    }

    pub(crate) fn threads(&self) -> usize {
        self.jobs.threads()
    }

    pub(crate) fn time_limit(&self) -> Option<Duration> {
        self.budget.map(real_time)
    }

    /// Whether this process runs the first seed exactly once: it belongs to this shard, and no ledger can skip it.
    pub(crate) fn runs_first_seed_once(&self) -> bool {
        !self.twice && self.ledger.is_none() && self.has_first_seed()
    }

    /// Whether the first seed of the range belongs to this shard.
    pub(crate) fn has_first_seed(&self) -> bool {
        self.shard.is_none_or(|(shard, _)| shard == 1)
    }
}

/// Converts the value of `--budget`.
pub(crate) fn real_time(Span(micros): Span) -> Duration {
    Duration::from_micros(micros)
}

fn parse_jobs(text: &str) -> Result<usize, String> {
    match text.parse() {
        Ok(jobs @ 1..=1024) => Ok(jobs),
        _ => Err("expected a whole number from 1 to 1024".into()),
    }
}

fn parse_shard(text: &str) -> Result<(u64, u64), String> {
    if let Some((shard, shard_count)) = text.split_once('/')
        && let Ok(shard) = shard.parse()
        && let Ok(shard_count) = shard_count.parse()
        && (1..=shard_count).contains(&shard)
    {
        return Ok((shard, shard_count));
    }
    Err("expected I/N, for example 2/4".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shards_are_read() {
        assert_eq!(parse_shard("2/4"), Ok((2, 4)));
        assert!(["0/4", "5/4", "2", "/"].into_iter().all(|text| parse_shard(text).is_err()));
    }
}
