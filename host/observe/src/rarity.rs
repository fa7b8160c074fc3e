//! Notices when a server does something for the first time in a run. The fault `rare` aims at such moments, because
//! code that seldom runs is the least tested. Nothing here knows a library or the name of a file.
//!
//! An *action* is a write, truncation, naming, removal or sync of a file, or a report of the server's Raft state (a
//! *fact*). Two actions on files count as the same if their paths differ only in numbers, and if they follow the same
//! action within their *turn*, the server's response to one input:
//!
//! ```text
//! turn 1   name /own/1.tmp (rare), name /data (rare)
//! turn 2   name /own/2.tmp, name /data
//! turn 3   name /received/1.tmp (rare), name /data (rare, because it follows another action than before)
//! ```
//!
//! So saving a received snapshot differs from saving one's own. If a crash interrupts a rare sequence of actions, the
//! next attempt gets one action further.

use crate::facts::{self, Change, RaftFact};
use raftbox_abi::hash;
use raftbox_event::{Cause, Effect, Event, FileName, NAMES_FILE, NodeId};
use std::collections::{BTreeMap, BTreeSet};

/// The verb of an action, and a hash of its object.
type Action = (&'static str, u64);

/// The kinds of actions in a run.
#[derive(Clone, Debug, Default)]
pub struct Rarity {
    /// The [`path_shape`] of each file, by its machine and its number.
    files: BTreeMap<(NodeId, u32), u64>,
    /// The pending syncs, by machine and number. When one completes, it counts as the previous action of that turn.
    syncs: BTreeMap<(NodeId, u64), Action>,
    /// The last action on a file in this turn.
    previous_action: Option<Action>,
    /// Each action so far, after the one that preceded it.
    seen: BTreeSet<(Option<Action>, Action)>,
}

/// Returns a hash of those words of a path that have no digits. So `/own/1.tmp` and `/own/2.tmp` have the same hash.
fn path_shape(path: &str) -> u64 {
    let words = path.split(|one: char| !one.is_alphanumeric()).filter(|word| !word.contains(char::is_numeric));
    hash(String::from_iter(words).as_bytes())
}

impl Rarity {
    /// Processes the next event. Returns whether it is the first action of its kind in the run, on any machine.
    pub fn observe(&mut self, event: &Event<'_>) -> bool {
        match *event {
            // This is a fault in the middle of a turn. Any other cause begins a new turn.
            Event::Cause(Cause::Decide { .. }) => false,
            Event::Cause(Cause::Synced { node, sync, .. }) => {
                self.previous_action = self.syncs.remove(&(node, sync));
                false
            }
            Event::Cause(_) => {
                self.previous_action = None;
                false
            }
            _ if let Some((_, text)) = facts::text(event) => {
                let Some(action) = fact_action(text) else { return false };
                self.seen.insert((None, action))
            }
            Event::Effect(ref effect) => {
                let Some(action) = self.file_action(effect) else { return false };
                let previous_action = self.previous_action.replace(action);
                self.seen.insert((previous_action, action))
            }
        }
    }

    /// Returns the action on a file in an effect, and records new paths and syncs.
    fn file_action(&mut self, effect: &Effect<'_>) -> Option<Action> {
        let shape_of = |node, file| self.files.get(&(node, file)).copied().unwrap_or(0);
        match *effect {
            // A write of directory entries is no action: its `FileName` note already counts.
            Effect::Write { file: NAMES_FILE, .. } => None,
            Effect::Write { node, file, .. } => Some(("write", shape_of(node, file))),
            Effect::Truncate { node, file, .. } => Some(("truncate", shape_of(node, file))),
            Effect::Sync { node, sync, .. } | Effect::SyncFile { node, sync, .. } => {
                let action = ("sync", effect.sync_scope().map_or(0, |scope| shape_of(node, scope.file())));
                self.syncs.insert((node, sync), action);
                Some(action)
            }
            _ => match FileName::of(effect)? {
                (node, FileName::Given { file, path, .. }) => {
                    self.files.insert((node, file), path_shape(path));
                    Some(("name", path_shape(path)))
                }
                (node, FileName::Found { file, path, .. }) => {
                    self.files.insert((node, file), path_shape(path));
                    None
                }
                (_, FileName::Removed { path }) => Some(("remove", path_shape(path))),
                _ => None,
            },
        }
    }
}

/// Returns the action of a fact. Only the kind of the fact matters, such as `leader` or `truncate`.
fn fact_action(text: &str) -> Option<Action> {
    let fact = RaftFact::read(text).ok()?;
    if let Change::Role { role, .. } = fact.change {
        return Some((role.word(), 0));
    }
    let kind = text.split_whitespace().nth(2)?;
    Some(("fact", hash(kind.as_bytes())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_usual_action_is_rare_after_an_unusual_one() {
        let mut rarity = Rarity::default();
        let mut turn = |paths: [&str; 2]| {
            rarity.observe(&Event::Cause(Cause::Resume { node: 1 }));
            paths.map(|path| {
                let (kind, body) = FileName::Given { file: 1, size: 0, path }.encode();
                rarity.observe(&Event::Effect(Effect::Note { node: 1, kind, body: &body }))
            })
        };
        for number in 1..10 {
            assert_eq!(turn([&format!("/own/{number}f.tmp"), "/data"]), [number == 1; 2]);
        }
        assert_eq!(turn(["/received/1f.tmp", "/data"]), [true; 2]);
    }
}
