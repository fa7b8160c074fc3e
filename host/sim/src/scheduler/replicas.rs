//! Follows the progress and the files of programs. The scheduler waits for replicas that lag, and chooses files for `rot`.

use super::Scheduler;
use raftbox_event::draw::Draw;
use raftbox_event::{Micros, NodeId};
use raftbox_observe::Observed;
use raftbox_observe::files::Files;
use raftbox_observe::logs::progress::{APPLIED, Goal, Progress};
use raftbox_scenario::Scenario;

/// The time between two checks whether lagging replicas have caught up.
pub(super) const LOOK: Micros = 100_000;

#[derive(Clone, Debug)]
pub(super) struct Replicas {
    /// The progress, if the run waits for it, and the entries that were applied when the clients had ended.
    progress: Option<(Progress, Option<Goal>)>,
    /// The files, if `disk.rot` chooses among them, and its patterns.
    files: Option<(Files, Vec<String>)>,
}

/// Whether the end of a path matches a pattern, in which `*` is any text.
fn matches(pattern: &str, path: &str) -> bool {
    let (start, end) = pattern.rsplit_once('*').unwrap_or(("", pattern));
    let rest = |rest: &str| start.split('*').try_fold(rest, |rest, part| Some(rest.split_once(part)?.1)).is_some();
    path.strip_suffix(end).is_some_and(rest)
}

impl Replicas {
    /// Returns `None` if the scenario needs neither the progress nor the files.
    pub(super) fn new(scenario: &Scenario) -> Option<Box<Self>> {
        let progress = Some(scenario.progress()).filter(|all| all.has_rule(APPLIED) && scenario.client_programs() > 0);
        let patterns = Some(scenario.disk.rot.clone()).filter(|patterns| !patterns.is_empty());
        let (progress, files) = (progress.map(|all| (all, None)), patterns.map(|all| (Files::default(), all)));
        (progress.is_some() || files.is_some()).then(|| Box::new(Self { progress, files }))
    }

    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        self.progress.iter_mut().for_each(|(progress, _)| drop(progress.observe(observed.event)));
        self.files.iter_mut().for_each(|(files, _)| drop(files.observe(observed)));
    }

    /// Draws one of the files that `disk.rot` names, and returns it with its durable bytes. Returns `None` without that key.
    pub(super) fn rotting(&self, node: NodeId, draw: &mut Draw) -> Option<Vec<(u32, u64)>> {
        let (files, patterns) = self.files.as_ref()?;
        let named =
            files.list(node).into_iter().filter(|file| patterns.iter().any(|pattern| matches(pattern, &file.path)));
        let all = Vec::from_iter(
            named.map(|file| (file.file, file.size.saturating_sub(file.unsynced))).filter(|(_, size)| *size > 0),
        );
        let place = usize::try_from(draw.below(all.len().max(1) as u64)).expect("there are few files");
        Some(all.into_iter().skip(place).take(1).collect())
    }
}

impl Scheduler {
    /// Whether a running member lacks entries that any server had applied at the first call of this function.
    pub(super) fn has_lagging_replica(&mut self) -> bool {
        let Some((progress, goal)) = self.replicas.as_mut().and_then(|all| all.progress.as_mut()) else { return false };
        let lagging = Vec::from_iter(progress.lags(goal.get_or_insert_with(|| progress.goal())).map(|lag| lag.node));
        let roster = self.roster();
        let mut members = lagging.into_iter().filter(|node| roster.server(*node).is_member());
        members.any(|node| !self.node(node).has_exited && (self.node(node).up || !self.healed))
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_pattern_matches_the_end_of_a_path() {
        let matches = |pattern| super::matches(pattern, "/tmp/js/msgs/12.blk");
        assert!(["*.blk", "12.blk", "msgs/*", "/tmp/*/msgs/*.blk"].into_iter().all(matches));
        assert!(!["*.bl", "msgs", "snap/*.blk"].into_iter().any(matches));
    }
}
