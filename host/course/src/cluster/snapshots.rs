//! The steps in which a snapshot replaces a part of a log. No rule reads them, but they explain what a server has lost.

use super::calls::{Handler, Place, Request};
use super::{Cluster, Saved, Server};
use crate::journal::{Told, Weight};
use crate::rules::Level;
use raftbox_event::NodeId;

/// A snapshot that a server has got from a leader or from its service.
#[derive(Clone, Debug)]
pub(super) struct Compaction {
    index: u64,
    /// Its line, with the place of the function that got it.
    pub(super) told: Told,
    /// The step in which its sender has taken it, or has sent it with a wrong term.
    pub(super) origin: Option<Told>,
}

impl Compaction {
    /// Returns the lines of its origin and of itself.
    pub(super) fn steps(&self) -> impl Iterator<Item = &Told> {
        self.origin.iter().chain([&self.told])
    }
}

impl Server {
    /// Returns its last snapshot, from a leader or from its service.
    pub(super) fn last_compaction(&self) -> Option<&Compaction> {
        [&self.installed, &self.compacted].into_iter().flatten().max_by_key(|last| last.told.number())
    }
}

impl Cluster {
    /// The service calls `Snapshot`, which has a place.
    pub(crate) fn compact(&mut self, id: NodeId, index: u64, place: &Place) {
        let told =
            self.journal.tell(Weight::Routine, [id, 0], &format!("S{id}'s service calls Snapshot for index {index}"));
        self.server(id).compacted = Some(Compaction { index, told: told.at(place), origin: None });
    }

    /// A server sends a snapshot, whose last entry must be a committed one. Returns its origin.
    pub(super) fn send_snapshot(&mut self, Request { from, snapshot, place, .. }: &Request) -> Option<Told> {
        let (claimed, server) = ((*snapshot)?, self.get(*from));
        let real = self.logs.up_to(self.decided, claimed.index);
        if self.level == Level::Logs && self.numbering.is_confirmed && real.index == claimed.index && real != claimed {
            let text = format!("S{from} sends a snapshot up to {claimed}, but {real} is committed");
            return Some(self.journal.suspect(*from, &text, place));
        }
        let last = server.last_compaction()?;
        Some(last.origin.as_ref().unwrap_or(&last.told).clone())
    }

    /// The handler of a snapshot returns.
    pub(super) fn installed(&mut self, handler: &Handler, saved: Saved, told: Told) {
        let Request { to: id, snapshot, term, .. } = *handler.request;
        if term < handler.least_term.value {
            return;
        }
        let (index, server) = (snapshot.map_or(0, |last| last.index), self.get(id));
        // The service of 2021 decides later whether the Raft installs it.
        let is_new = index > server.log.index.max(server.service.highest);
        if saved != handler.saved || is_new {
            self.server(id).installed =
                Some(Compaction { index, told: told.at(&handler.place), origin: handler.request.origin.clone() });
        }
    }

    /// Returns the snapshot that can have changed a server's log since some evidence. `index` is an entry that is wrong or missing.
    pub(super) fn snapshot_to_blame(&self, id: NodeId, since: Option<&Told>, index: u64) -> Option<Told> {
        let server = self.get(id);
        let installed = server
            .installed
            .iter()
            .filter(|one| one.index == index || since.is_none_or(|since| one.told.is_after(since)));
        let last = installed
            .chain(server.compacted.iter().filter(|one| one.index == index))
            .max_by_key(|one| one.told.number());
        last.map(|one| {
            one.origin.clone().filter(|told| told.is_suspect).unwrap_or_else(|| one.told.clone().suspected())
        })
    }
}
