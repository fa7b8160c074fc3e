//! Finds the shard of a search that this process should run, if a job scheduler has started it as one task of an array.
//!
//! A *shard* is one machine's share of the seeds. Each scheduler names the task in environment variables. All of these
//! mean shard 3 of 4:
//!
//! ```text
//! Slurm        SLURM_ARRAY_TASK_ID=2, with _MIN=0, _MAX=3 and _COUNT=4
//! AWS Batch    AWS_BATCH_JOB_ARRAY_INDEX=2 AWS_BATCH_JOB_ARRAY_SIZE=4
//! Kubernetes   JOB_COMPLETION_INDEX=2 RAFTBOX_SHARDS=4
//! ```

use std::io::Write;
use std::ops::Range;
use std::path::{Path, PathBuf};

/// The variable with the number of shards, for a scheduler that does not give it.
const SHARDS: &str = "RAFTBOX_SHARDS";

/// The number of a shard from 1, and the number of shards.
type Shard = (u64, u64);

const ALL_SEEDS: Shard = (1, 1);

/// Returns the number in an environment variable.
type ReadVariable<'a> = &'a dyn Fn(&str) -> Option<u64>;

/// This process, as a task of an array.
struct ArrayTask {
    /// The kind of the array, for messages.
    scheduler: &'static str,
    /// The error says why the shard is unknown.
    shard: Result<Shard, String>,
}

fn find_task(variable: ReadVariable<'_>) -> Option<ArrayTask> {
    if let Some(id) = variable("SLURM_ARRAY_TASK_ID") {
        let shard = match slurm_index_and_count(id, variable) {
            Some((index, count)) => shard_at(index, Some(count)),
            None => Err("its numbers have gaps, or its first and last one are unknown".into()),
        };
        return Some(ArrayTask { scheduler: "a Slurm array", shard });
    }
    if let Some(index) = variable("AWS_BATCH_JOB_ARRAY_INDEX") {
        let count = variable("AWS_BATCH_JOB_ARRAY_SIZE").or(variable(SHARDS));
        return Some(ArrayTask { scheduler: "an AWS Batch array", shard: shard_at(index, count) });
    }
    let index = variable("JOB_COMPLETION_INDEX")?;
    Some(ArrayTask { scheduler: "a Kubernetes Indexed Job", shard: shard_at(index, variable(SHARDS)) })
}

/// Returns the index of a Slurm task from 0, and the number of tasks, if their IDs are evenly spaced like 10, 15, 20.
fn slurm_index_and_count(id: u64, variable: ReadVariable<'_>) -> Option<(u64, u64)> {
    let first_id = variable("SLURM_ARRAY_TASK_MIN")?;
    let last_id = variable("SLURM_ARRAY_TASK_MAX")?;
    let count = variable("SLURM_ARRAY_TASK_COUNT")?;
    let step = variable("SLURM_ARRAY_TASK_STEP").unwrap_or(1).max(1);

    let index_of = |id: u64| Some(id.checked_sub(first_id)? / step);
    if index_of(last_id)? != count.checked_sub(1)? {
        return None;
    }
    Some((index_of(id)?, count))
}

/// Returns the shard of the task with an index from 0.
fn shard_at(index: u64, count: Option<u64>) -> Result<Shard, String> {
    match count {
        Some(count) if index < count => Ok((index + 1, count)),
        Some(count) => Err(format!("its index is {index}, but there are only {count} shards")),
        None => Err(format!("it does not say how many there are; set {SHARDS}")),
    }
}

/// Returns the shard of this process, and says so in `notes`.
pub fn of_this_process(seeds: &Range<u64>, notes: &mut dyn Write) -> (u64, u64) {
    // A single seed is not divided into shards, so a command that reproduces it works in any task.
    if seeds.end.saturating_sub(seeds.start) <= 1 {
        return ALL_SEEDS;
    }

    let variable = |name: &str| std::env::var_os(name)?.to_str()?.trim().parse().ok();
    let Some(ArrayTask { scheduler, shard }) = find_task(&variable) else { return ALL_SEEDS };
    match shard {
        Ok((number, count)) => {
            drop(writeln!(notes, "note: this is task {number} of {count} in {scheduler}, so it runs that shard"));
            (number, count)
        }
        Err(why) => {
            drop(writeln!(notes, "warning: this task of {scheduler} runs all seeds: {why}. Pass --shard I/N"));
            ALL_SEEDS
        }
    }
}

/// Replaces `{shard}` in a path with the number of a shard.
#[must_use]
pub fn fill(path: &Path, (index, _): (u64, u64)) -> PathBuf {
    path.to_str().map_or_else(|| path.to_owned(), |path| path.replace("{shard}", &index.to_string()).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes `NAME=value` pairs, in which `~` stands for `SLURM_ARRAY_TASK_`. Returns `None` outside an array, and
    /// `Some(None)` for a task whose shard is unknown.
    fn shard(variables: &str) -> Option<Option<(u64, u64)>> {
        let variables = variables.replace('~', "SLURM_ARRAY_TASK_");
        let value =
            |name: &str| variables.split(' ').find_map(|one| one.strip_prefix(name)?.strip_prefix('=')?.parse().ok());
        find_task(&value).map(|task| task.shard.ok())
    }

    #[test]
    fn each_scheduler_gives_its_shard() {
        for (variables, expected) in [
            ("~ID=1 ~MIN=1 ~MAX=4 ~COUNT=4", Some((1, 4))),
            ("~ID=3 ~MIN=0 ~MAX=3 ~COUNT=4", Some((4, 4))),
            ("~ID=15 ~MIN=10 ~MAX=20 ~COUNT=3 ~STEP=5", Some((2, 3))),
            // Three IDs from 1 to 9 have gaps.
            ("~ID=2 ~MIN=1 ~MAX=9 ~COUNT=3", None),
            ("AWS_BATCH_JOB_ARRAY_INDEX=0 AWS_BATCH_JOB_ARRAY_SIZE=8", Some((1, 8))),
            ("AWS_BATCH_JOB_ARRAY_INDEX=7 RAFTBOX_SHARDS=8", Some((8, 8))),
            ("JOB_COMPLETION_INDEX=2 RAFTBOX_SHARDS=3", Some((3, 3))),
            // The index is out of range. In the next row, the number of shards is missing.
            ("JOB_COMPLETION_INDEX=3 RAFTBOX_SHARDS=3", None),
            ("JOB_COMPLETION_INDEX=0", None),
        ] {
            assert_eq!(shard(variables), Some(expected), "{variables}");
        }
        assert_eq!(shard("SLURM_JOB_ID=7 RAFTBOX_SHARDS=3"), None);
    }
}
