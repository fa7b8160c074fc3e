//! The state of a run from which a figure is made. A figure is a picture of the cluster, with a row for each server.
//!
//! A [`Scene`] combines the whole [`Recording`] of a run with the [`View`], its state after a number of events. The
//! recording also has later events, so each search in it stops at that number. This file has the basic questions about
//! servers and links. The files `clients`, `content`, `exchange` and `judge` add the methods for their subjects.

use raftbox_check::Breach;
use raftbox_event::sorted::Map;
use raftbox_event::{Endpoint, Micros, NodeId};
use raftbox_explain::view::node::Node;
use raftbox_explain::view::{Recording, View};
use raftbox_observe::nodes::Log;
use raftbox_scenario::teaching::{Detail, FigureParts};
use std::borrow::Cow;
use std::cell::OnceCell;

/// The facts about entries that only a pass over all reports of the servers finds.
#[derive(Default)]
pub(super) struct Appended {
    /// The hash of each server's last entry at an index, by server and index. It is stored only where broken servers
    /// have different entries with the same index and term.
    pub(super) hashes: Map<(NodeId, u64), u64>,
    /// The label of each change of the members, such as `+S4`, by the hash of its entry and its index.
    pub(super) changes: Map<(u64, u64), String>,
}

/// A state of a run, with the parts that its figure should have.
pub(super) struct Scene<'a> {
    pub(super) recording: &'a Recording,
    /// The servers, the clients and the details that the figure should show.
    pub(super) parts: &'a FigureParts,
    pub(super) view: Cow<'a, View>,
    /// The steps of the run that break a rule.
    pub(super) breaches: &'a [Breach],
    /// Whether each frame needs a new figure. Then there is no time to search the run for an unsaved vote, or for a
    /// change of members.
    pub(super) is_live: bool,
    /// The number of events that have happened.
    pub(super) events: u64,
    /// The time of the figure. It can be later than the last event.
    pub(super) at: Micros,
    /// Computed on its first use.
    pub(super) appended: OnceCell<Appended>,
}

impl<'a> Scene<'a> {
    /// Returns the state after this number of events. Without `at`, its time is that of the last one.
    pub(super) fn new(recording: &'a Recording, parts: &'a FigureParts, events: u64, at: Option<Micros>) -> Self {
        let scene = Self::of_view(recording, parts, Cow::Owned(recording.before(events)));
        Self { at: at.unwrap_or(scene.at), ..scene }
    }

    pub(super) fn of_view(recording: &'a Recording, parts: &'a FigureParts, view: Cow<'a, View>) -> Self {
        let events = view.event_count();
        let at = view.at();
        Self { recording, parts, view, breaches: &[], is_live: false, events, at, appended: OnceCell::new() }
    }

    /// Whether the figure has a row for a server.
    pub(super) fn shows(&self, id: NodeId) -> bool {
        self.parts.servers.is_empty() || self.parts.servers.contains(&id)
    }

    pub(super) fn node(&self, id: NodeId) -> &Node {
        self.view.node(id).expect("a figure has only the servers of its run")
    }

    pub(super) fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.view.cuts.is_cut(Endpoint::Node(from), Endpoint::Node(to))
    }

    /// Whether a server is down, and its disk has been erased.
    pub(super) fn is_wiped(&self, id: NodeId) -> bool {
        self.recording.tables().bands.is_wiped(id, self.events.saturating_sub(1))
    }

    /// Whether the figure shows that an entry of a server is not on its disk.
    pub(super) fn is_unsaved(&self, id: NodeId, index: u64) -> bool {
        index > self.node(id).noted.durable && self.parts.has(Detail::Disks)
    }

    pub(super) fn log(&self, id: NodeId) -> &Log {
        &self.node(id).noted.log
    }

    /// Whether the link between two servers is cut in both directions.
    pub(super) fn are_apart(&self, one: NodeId, other: NodeId) -> bool {
        self.is_cut(one, other) && self.is_cut(other, one)
    }
}
