//! Notices the rare moments of programs, at which the fault `rare` aims. Nothing here knows a library or the name of a file.
//!
//! An *action* is a write, truncation, naming, removal or sync of a file, or a fact about Raft. Two actions on files are of one kind if
//! their paths differ only in numbers, and if they follow the same action. So saving a received snapshot differs from saving one's own.
//! Only the first action of a kind counts as rare, so frequent kinds drop out early. If a crash interrupts a rare sequence of
//! actions, the next attempt gets one action further.

use crate::facts::{self, Change, RaftFact};
use raftbox_abi::hash;
use raftbox_event::{Cause, Effect, Event, FileName, NAMES_FILE, NodeId};
use std::collections::{BTreeMap, BTreeSet};

/// The verb of an action, and a hash of its object.
type Action = (&'static str, u64);

/// The kinds of actions in a run.
#[derive(Clone, Debug, Default)]
pub struct Rarity {
    /// The `shape` of each file's path: a hash that ignores numbers.
    files: BTreeMap<(NodeId, u32), u64>,
    /// The pending syncs. When one completes, it counts as the previous action of that turn.
    syncs: BTreeMap<(NodeId, u64), Action>,
    /// The last action on a file in this turn.
    last: Option<Action>,
    seen: BTreeSet<(Option<Action>, Action)>,
}

/// Returns a hash of the words of a path that have no digits.
fn shape(path: &str) -> u64 {
    let words = path.split(|one: char| !one.is_alphanumeric()).filter(|word| !word.contains(char::is_numeric));
    hash(String::from_iter(words).as_bytes())
}

impl Rarity {
    /// Takes the next event into account. Returns whether it is the first action of its kind in the run, on any machine.
    pub fn observe(&mut self, event: &Event<'_>) -> bool {
        let kind = match *event {
            Event::Cause(Cause::Decide { .. }) => None,
            Event::Cause(Cause::Synced { node, sync, .. }) => {
                self.last = self.syncs.remove(&(node, sync));
                None
            }
            Event::Cause(_) => {
                self.last = None;
                None
            }
            _ if let Some((_, text)) = facts::text(event) => of_fact(text).map(|action| (None, action)),
            Event::Effect(ref effect) => self.on_file(effect).map(|action| (self.last.replace(action), action)),
        };
        kind.is_some_and(|kind| self.seen.insert(kind))
    }

    fn on_file(&mut self, effect: &Effect<'_>) -> Option<Action> {
        let of = |node, file| self.files.get(&(node, file)).copied().unwrap_or(0);
        match *effect {
            // A write of directory entries is no action: its `FileName` note already counts.
            Effect::Write { file: NAMES_FILE, .. } => None,
            Effect::Write { node, file, .. } => Some(("write", of(node, file))),
            Effect::Truncate { node, file, .. } => Some(("truncate", of(node, file))),
            Effect::Sync { node, sync, .. } | Effect::SyncFile { node, sync, .. } => {
                let action = ("sync", effect.sync_scope().map_or(0, |scope| of(node, scope.file())));
                self.syncs.insert((node, sync), action);
                Some(action)
            }
            _ => match FileName::of(effect)? {
                (node, FileName::Given { file, path, .. }) => {
                    self.files.insert((node, file), shape(path));
                    Some(("name", shape(path)))
                }
                (node, FileName::Found { file, path, .. }) => {
                    self.files.insert((node, file), shape(path));
                    None
                }
                (_, FileName::Removed { path }) => Some(("remove", shape(path))),
                _ => None,
            },
        }
    }
}

fn of_fact(text: &str) -> Option<Action> {
    Some(match RaftFact::read(text).ok()?.change {
        Change::Role { role, .. } => (role.word(), 0),
        _ => ("fact", hash(text.split_whitespace().nth(2)?.as_bytes())),
    })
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
