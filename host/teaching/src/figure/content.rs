//! Labels the log entries in a figure, such as `x=9`, `no-op` or `+S4`.
//!
//! A server reports only the index, the term and the hash of each entry that it appends. The hash leads to the request
//! of a client, which gives the label. Index and term normally identify an entry. But a broken server can make two
//! different entries with the same index and term. Then this file looks up the hash that each server has reported.

use super::clients::entry_label;
use super::model::{Entry, EntryState};
use super::scene::{Appended, Scene};
use raftbox_abi::client::{self, Operation};
use raftbox_abi::note::{Body, EntryKind};
use raftbox_event::NodeId;
use raftbox_event::sorted::Map;
use raftbox_explain::view::entry::Request;
use raftbox_observe::members::{Members, NodeSet};
use raftbox_scenario::teaching::Detail;

impl Appended {
    fn collect(scene: &Scene<'_>) -> Self {
        let mut appended = Self::default();
        // The hash of each entry with a configuration, by server and index, and the last configuration of each server.
        let mut configuration_hashes = Map::default();
        let mut last_members = Map::default();

        for (id, body) in scene.notes(0..scene.events) {
            match body {
                Body::Append { index, term, kind, hash } => {
                    if scene.recording.tables().entries.get(index, term).is_some_and(|entry| entry.differs) {
                        appended.hashes.insert((id, index), hash);
                    }
                    if kind == EntryKind::Config {
                        configuration_hashes.insert((id, index), hash);
                    }
                }
                // The first server that uses a configuration gives its label.
                Body::Config { index, .. } if let Some(new) = Members::of(&body) => {
                    if let Some(old) = last_members.insert(id, new)
                        && let Some(&hash) = configuration_hashes.get(&(id, index))
                        && appended.changes.get(&(hash, index)).is_none()
                    {
                        appended.changes.insert((hash, index), describe_change(old, new));
                    }
                }
                _ => {}
            }
        }
        appended
    }
}

/// Returns the label of a configuration after another one.
fn describe_change(old: Members, new: Members) -> String {
    if !new.outgoing.is_empty() {
        return "old+new".into();
    }
    if !old.outgoing.is_empty() {
        return "new".into();
    }

    let only_node = |nodes: NodeSet| if nodes.len() == 1 { nodes.iter().next() } else { None };
    let new_voter = only_node(new.voters - old.voters);
    let removed = only_node(old.all() - new.all());
    let new_learner = only_node(new.learners - old.learners);
    match (new_voter, removed, new_learner) {
        (Some(id), None, None) => format!("+S{id}"),
        (None, Some(id), None) => format!("−S{id}"),
        (None, None, Some(id)) => format!("S{id} learns"),
        _ => "members".into(),
    }
}

impl<'a> Scene<'a> {
    fn appended(&self) -> &Appended {
        self.appended.get_or_init(|| Appended::collect(self))
    }

    fn hash(&self, id: NodeId, index: u64, term: u64) -> Option<u64> {
        let entry = self.recording.tables().entries.get(index, term)?;
        if entry.differs
            && let Some(own_hash) = self.appended().hashes.get(&(id, index))
        {
            return Some(*own_hash);
        }
        Some(entry.hash)
    }

    /// Returns the request behind a server's entry.
    pub(super) fn request_at(&self, id: NodeId, index: u64, term: u64) -> Option<&'a Request> {
        self.recording.tables().entries.request(self.hash(id, index, term)?)
    }

    /// Whether an index is committed, and no log has an entry of another term there.
    pub(super) fn is_undisputed(&self, index: u64, term: u64) -> bool {
        let agrees = |other_term| other_term == 0 || other_term == term;
        index <= self.view.commit && self.view.nodes().all(|(id, _)| agrees(self.log(id).term(index)))
    }

    /// Returns a server's entry with its label. Its state is `Stored`, or `Folded` if it only registers a session.
    pub(super) fn entry(&self, id: NodeId, index: u64, term: u64) -> Entry {
        let entries = &self.recording.tables().entries;
        let request = self.request_at(id, index, term);
        let shows_sessions = self.parts.has(Detail::Sessions);
        let command =
            request.and_then(|request| Some((request.number, client::Request::decode(&request.body)?.operation)));
        let kind = entries.get(index, term).map(|entry| entry.kind);

        let label = match command {
            _ if self.parts.has(Detail::Terms) => String::new(),
            Some((_, Operation::Register)) if shows_sessions || self.parts.entry == Some(index) => "session".into(),
            Some((_, Operation::Register)) if self.is_undisputed(index, term) => return Entry::folded(term),
            Some((_, Operation::Register)) => String::new(),
            Some((number, command)) if shows_sessions => format!("{} #{number}", entry_label(&command)),
            Some((_, command)) => entry_label(&command),
            None if !self.is_live && kind == Some(EntryKind::Config) => {
                let change = self.hash(id, index, term).and_then(|hash| self.appended().changes.get(&(hash, index)));
                change.cloned().unwrap_or_else(|| "members".into())
            }
            None if kind == Some(EntryKind::Noop) => "no-op".into(),
            None => entries.known_label(index, term).unwrap_or_default(),
        };
        Entry { term, label, state: EntryState::Stored }
    }
}
