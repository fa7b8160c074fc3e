//! Finds the share of this machine in an array of jobs.

use std::io::Write;
use std::ops::Range;
use std::path::{Path, PathBuf};

/// The variable with the number of shards, for a scheduler that does not give it.
const SHARDS: &str = "RAFTBOX_SHARDS";

/// The number of a shard from 1, and the number of shards.
type Shard = (u64, u64);

/// Returns the scheduler that runs this process, and its shard. The error says why it is unknown.
fn find(variable: &dyn Fn(&str) -> Option<u64>) -> Option<(&'static str, Result<Shard, String>)> {
    let counted = |index: u64, count: Option<u64>| match count {
        Some(count) if index < count => Ok((index + 1, count)),
        Some(count) => Err(format!("its index is {index}, but there are only {count} shards")),
        None => Err(format!("it does not say how many there are; set {SHARDS}")),
    };
    if let Some(id) = variable("SLURM_ARRAY_TASK_ID") {
        let regular = || {
            let [min, max, count] = ["MIN", "MAX", "COUNT"].map(|name| variable(&format!("SLURM_ARRAY_TASK_{name}")));
            let (min, step) = (min?, variable("SLURM_ARRAY_TASK_STEP").unwrap_or(1).max(1));
            let is_regular = max?.checked_sub(min)? / step == count?.checked_sub(1)?;
            Some(counted(id.checked_sub(min)? / step, count)).filter(|_| is_regular)
        };
        return Some((
            "a Slurm array",
            regular().unwrap_or_else(|| Err("its numbers have gaps, or its first and last one are unknown".into())),
        ));
    }
    if let Some(index) = variable("AWS_BATCH_JOB_ARRAY_INDEX") {
        return Some(("an AWS Batch array", counted(index, variable("AWS_BATCH_JOB_ARRAY_SIZE").or(variable(SHARDS)))));
    }
    variable("JOB_COMPLETION_INDEX").map(|index| ("a Kubernetes Indexed Job", counted(index, variable(SHARDS))))
}

/// Returns the shard of this process, and says so in `notes`. A single seed has no shards, so that each task can repeat it.
pub fn of_this_process(seeds: &Range<u64>, notes: &mut dyn Write) -> (u64, u64) {
    let variable = |name: &str| std::env::var_os(name)?.to_str()?.trim().parse().ok();
    let Some((scheduler, shard)) = find(&variable).filter(|_| seeds.end.saturating_sub(seeds.start) > 1) else {
        return (1, 1);
    };
    drop(match &shard {
        Ok((index, count)) => {
            writeln!(notes, "note: this is task {index} of {count} in {scheduler}, so it runs that shard")
        }
        Err(why) => writeln!(notes, "warning: this task of {scheduler} runs all seeds: {why}. Pass --shard I/N"),
    });
    shard.unwrap_or((1, 1))
}

/// Replaces `{shard}` in a path with the number of a shard.
#[must_use]
pub fn fill(path: &Path, (index, _): (u64, u64)) -> PathBuf {
    path.to_str().map_or_else(|| path.to_owned(), |path| path.replace("{shard}", &index.to_string()).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shard(variables: &str) -> Option<Option<(u64, u64)>> {
        let variables = variables.replace('~', "SLURM_ARRAY_TASK_");
        let value =
            |name: &str| variables.split(' ').find_map(|one| one.strip_prefix(name)?.strip_prefix('=')?.parse().ok());
        find(&value).map(|(_, shard)| shard.ok())
    }

    #[test]
    fn each_scheduler_gives_its_shard() {
        for (variables, expected) in [
            ("~ID=1 ~MIN=1 ~MAX=4 ~COUNT=4", Some((1, 4))),
            ("~ID=3 ~MIN=0 ~MAX=3 ~COUNT=4", Some((4, 4))),
            ("~ID=15 ~MIN=10 ~MAX=20 ~COUNT=3 ~STEP=5", Some((2, 3))),
            ("~ID=2 ~MIN=1 ~MAX=9 ~COUNT=3", None),
            ("AWS_BATCH_JOB_ARRAY_INDEX=0 AWS_BATCH_JOB_ARRAY_SIZE=8", Some((1, 8))),
            ("AWS_BATCH_JOB_ARRAY_INDEX=7 RAFTBOX_SHARDS=8", Some((8, 8))),
            ("JOB_COMPLETION_INDEX=2 RAFTBOX_SHARDS=3", Some((3, 3))),
            ("JOB_COMPLETION_INDEX=3 RAFTBOX_SHARDS=3", None),
            ("JOB_COMPLETION_INDEX=0", None),
        ] {
            assert_eq!(shard(variables), Some(expected), "{variables}");
        }
        assert_eq!(shard("SLURM_JOB_ID=7 RAFTBOX_SHARDS=3"), None);
    }
}
