//! Chooses the file of an ordinary server that random corruption hits, if the scenario sets `disk.rot`.
//!
//! That key has patterns of paths, but a disk knows its files only by number. So this part follows the events, to learn
//! the path and the durable size of each file.

use raftbox_event::NodeId;
use raftbox_event::draw::Draw;
use raftbox_observe::Observed;
use raftbox_observe::files::Files;
use raftbox_scenario::Scenario;

#[derive(Clone, Debug)]
pub(super) struct RotFiles {
    files: Files,
    patterns: Vec<String>,
}

impl RotFiles {
    /// Returns `None` if the scenario has no patterns.
    pub(super) fn new(scenario: &Scenario) -> Option<Box<Self>> {
        if scenario.disk.rot.is_empty() {
            return None;
        }
        Some(Box::new(Self { files: Files::default(), patterns: scenario.disk.rot.clone() }))
    }

    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        self.files.observe(observed);
    }

    /// Draws one of the matching files that have durable bytes. Returns its number, and the number of these bytes.
    pub(super) fn draw_file(&self, node: NodeId, draw: &mut Draw) -> Option<(u32, u64)> {
        let mut candidates = Vec::new();
        for file in self.files.list(node) {
            let durable_size = file.size.saturating_sub(file.unsynced);
            if durable_size > 0 && self.patterns.iter().any(|pattern| matches(pattern, &file.path)) {
                candidates.push((file.file, durable_size));
            }
        }

        let index = usize::try_from(draw.below(candidates.len().max(1) as u64)).expect("there are few files");
        candidates.get(index).copied()
    }
}

/// Whether the end of a path matches a pattern, in which `*` is any text.
fn matches(pattern: &str, path: &str) -> bool {
    let (earlier_parts, last_part) = pattern.rsplit_once('*').unwrap_or(("", pattern));
    let Some(mut rest) = path.strip_suffix(last_part) else { return false };
    for part in earlier_parts.split('*') {
        let Some((_, after_part)) = rest.split_once(part) else { return false };
        rest = after_part;
    }
    true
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
