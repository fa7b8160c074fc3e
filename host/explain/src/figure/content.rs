//! Labels the entries in a figure, such as `x=9`, `no-op` or `+S4`.
//!
//! Index and term identify an entry. But a broken node can make two entries with the same index and term, and then their hashes decide.

use super::clients::label;
use super::model::{Entry, EntryState};
use super::scene::{Appended, Scene};
use crate::view::entry::Request;
use raftbox_abi::client::{self, Operation};
use raftbox_abi::note::{Body, EntryKind};
use raftbox_event::NodeId;
use raftbox_event::sorted::Map;
use raftbox_observe::members::{Members, NodeSet};
use raftbox_scenario::teaching::Detail;

impl Appended {
    fn of(scene: &Scene<'_>) -> Self {
        let (mut all, mut configurations, mut members) = (Self::default(), Map::default(), Map::default());
        for (id, body) in scene.notes(0..scene.events) {
            match body {
                Body::Append { index, term, kind, hash } => {
                    if scene.recording.tables().entries.get(index, term).is_some_and(|entry| entry.differs) {
                        all.hashes.insert((id, index), hash);
                    }
                    if kind == EntryKind::Config {
                        configurations.insert((id, index), hash);
                    }
                }
                Body::Config { index, .. } if let Some(new) = Members::of(&body) => {
                    if let (Some(old), Some(hash)) = (members.insert(id, new), configurations.get(&(id, index)))
                        && all.changes.get(&(*hash, index)).is_none()
                    {
                        all.changes.insert((*hash, index), change(old, new));
                    }
                }
                _ => {}
            }
        }
        all
    }
}

/// Returns the label of a configuration after another one.
fn change(old: Members, new: Members) -> String {
    let only = |nodes: NodeSet| if nodes.len() == 1 { nodes.iter().next() } else { None };
    match (only(new.voters - old.voters), only(old.all() - new.all()), only(new.learners - old.learners)) {
        _ if !new.outgoing.is_empty() => "old+new".into(),
        _ if !old.outgoing.is_empty() => "new".into(),
        (Some(id), None, None) => format!("+S{id}"),
        (None, Some(id), None) => format!("−S{id}"),
        (None, None, Some(id)) => format!("S{id} learns"),
        _ => "members".into(),
    }
}

impl<'a> Scene<'a> {
    fn appended(&self) -> &Appended {
        self.appended.get_or_init(|| Appended::of(self))
    }

    fn hash(&self, id: NodeId, index: u64, term: u64) -> Option<u64> {
        let entry = self.recording.tables().entries.get(index, term)?;
        Some(if entry.differs { *self.appended().hashes.get(&(id, index)).unwrap_or(&entry.hash) } else { entry.hash })
    }

    /// Returns the request behind a server's entry.
    pub(super) fn request_at(&self, id: NodeId, index: u64, term: u64) -> Option<&'a Request> {
        self.recording.tables().entries.request(self.hash(id, index, term)?)
    }

    /// Whether an index is committed, and no log has an entry of another term there.
    pub(super) fn is_settled(&self, index: u64, term: u64) -> bool {
        index <= self.view.commit && self.view.nodes().all(|(id, _)| [0, term].contains(&self.log(id).term(index)))
    }

    /// Returns a server's entry as one that is only stored.
    pub(super) fn entry(&self, id: NodeId, index: u64, term: u64) -> Entry {
        let (entries, request) = (&self.recording.tables().entries, self.request_at(id, index, term));
        let has_sessions = self.parts.has(Detail::Sessions);
        let command =
            request.and_then(|request| Some((request.number, client::Request::decode(&request.body)?.operation)));
        let kind = entries.get(index, term).map(|entry| entry.kind);
        let label = match command {
            _ if self.parts.has(Detail::Terms) => String::new(),
            Some((_, Operation::Register)) if has_sessions || self.parts.entry == Some(index) => "session".into(),
            Some((_, Operation::Register)) if self.is_settled(index, term) => return Entry::folded(term),
            Some((_, Operation::Register)) => String::new(),
            Some((number, command)) if has_sessions => format!("{} #{number}", label(&command)),
            Some((_, command)) => label(&command),
            None if !self.is_live && kind == Some(EntryKind::Config) => {
                let change = self.hash(id, index, term).and_then(|hash| self.appended().changes.get(&(hash, index)));
                change.map_or_else(|| "members".into(), Clone::clone)
            }
            None if kind == Some(EntryKind::Noop) => "no-op".into(),
            None => entries.known_label(index, term).unwrap_or_default(),
        };
        Entry { term, label, state: EntryState::Stored }
    }
}
