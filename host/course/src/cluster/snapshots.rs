//! Follows each snapshot in a student's Raft, from the *service* that takes it to the servers that install it.
//!
//! No rule judges these steps. But if a server later lacks an entry, the explanation for the student names the snapshot
//! as the probable cause. So each server keeps the [`JournalLine`], the line of text, of its last snapshots. The
//! *origin* of a snapshot is the step in which it was first taken, or first sent wrongly.

use super::LabCluster;
use super::rpcs::{PersistedState, RpcRequest, RunningHandler};
use super::server::SnapshotStep;
use crate::journal::{JournalLine, LineKind};
use crate::record::SourcePlace;
use crate::rules::Level;
use raftbox_event::NodeId;

impl LabCluster {
    /// The service calls the Raft's `Snapshot`, whose code is at `place`.
    pub(crate) fn on_compaction(&mut self, id: NodeId, index: u64, place: &SourcePlace) {
        let text = format!("S{id}'s service calls Snapshot for index {index}");
        let line = self.journal.add_line(LineKind::Routine, id, &text).with_place(place);
        self.server_mut(id).compacted = Some(SnapshotStep { index, line, origin: None });
    }

    /// A server sends a request. If that has a snapshot, returns the step from which the snapshot comes.
    pub(super) fn send_snapshot(&mut self, request: &RpcRequest) -> Option<JournalLine> {
        let id = request.from;
        let claimed = request.snapshot?;
        // A snapshot ends with a committed entry (section 7). If the request names another term for that entry, this
        // step is the origin of the mistake.
        let real = self.logs.up_to(self.committed, claimed.index);
        if self.level == Level::Logs && self.numbering.is_confirmed && real.index == claimed.index && real != claimed {
            let text = format!("S{id} sends a snapshot up to {claimed}, but {real} is committed");
            return Some(self.journal.add_suspicious(id, &text, &request.place));
        }

        self.server(id).newest_snapshot()?.lines().next().cloned()
    }

    /// The handler of a snapshot returns.
    pub(super) fn on_snapshot_installed(&mut self, handler: &RunningHandler, saved: PersistedState, line: JournalLine) {
        let request = &handler.request;
        // The server ignores the snapshot of an old leader (figure 13, step 1).
        if request.term < handler.least_term.value {
            return;
        }

        let index = request.snapshot.map_or(0, |last| last.index);
        let server = self.server_mut(request.to);
        // In the lab of 2021 the service decides later whether the Raft installs it. So a new snapshot counts although
        // nothing is saved.
        let is_new = index > server.log.index.max(server.service.highest_index);
        if saved != handler.saved || is_new {
            let origin = request.snapshot_origin.clone();
            server.installed = Some(SnapshotStep { index, line: line.with_place(&handler.place), origin });
        }
    }

    /// Returns the suspect for a wrong or missing entry at `index`. That is the server's newest snapshot that ends at
    /// this index, or that it has installed after the line `since`.
    pub(super) fn snapshot_to_blame(&self, id: NodeId, since: Option<&JournalLine>, index: u64) -> Option<JournalLine> {
        let server = self.server(id);
        let is_recent = |snapshot: &SnapshotStep| since.is_none_or(|since| snapshot.line.is_after(since));
        let installed = server.installed.iter().filter(|snapshot| snapshot.index == index || is_recent(snapshot));
        let compacted = server.compacted.iter().filter(|snapshot| snapshot.index == index);
        let newest = installed.chain(compacted).max_by_key(|snapshot| snapshot.line.number)?;
        match &newest.origin {
            // The snapshot was wrong before it arrived.
            Some(origin) if origin.is_suspect => Some(origin.clone()),
            _ => Some(newest.line.clone().suspected_if(true)),
        }
    }
}
