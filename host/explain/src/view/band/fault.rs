//! The faults that last for a time, such as "S2 is down", and their names. The web page draws each as a band along its
//! timeline.

use crate::phrases::clock;
use raftbox_event::{Endpoint, NodeId};
use raftbox_observe::EventRef;
use raftbox_observe::links::Link;

/// A clock that is wrong by fewer parts per million is not worth a note.
const NOTABLE_DRIFT_PPM: i32 = 10_000;

/// A fault.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// A node is down: it crashed, halted or trapped.
    Down(NodeId),
    /// A node is paused.
    Paused(NodeId),
    /// A node's clock runs fast or slow, by this many parts per million.
    Clock(NodeId, i32),
    /// A node's disk reports syncs as done, and saves nothing.
    Lies(NodeId),
    /// The network is split into these sides, such as `S1 | S2 S3`.
    Split(String),
    /// A link is cut in one direction.
    Cut(Link),
    /// A node's disk does not answer a sync.
    Stalled(NodeId),
    /// Messages on a link take long.
    Late(Link),
}

impl Fault {
    /// Its name, such as `S1's disk lies`.
    #[must_use]
    pub fn name(&self) -> String {
        let Some(node) = self.node() else { return self.label() };
        let possessive = if matches!(self, Self::Down(_) | Self::Paused(_)) { "" } else { "'s" };
        format!("{}{possessive} {}", Endpoint::of_node(node), self.label())
    }

    /// Its name without its node, for a drawing that has a line for each node.
    #[must_use]
    pub fn label(&self) -> String {
        match self {
            Self::Down(_) => "is down".into(),
            Self::Paused(_) => "is paused".into(),
            Self::Clock(_, ppm) => format!("clock {}", clock(0, *ppm)),
            Self::Lies(_) => "disk lies".into(),
            Self::Split(sides) => format!("the network is split: {sides}"),
            Self::Cut((from, to)) => format!("{from}→{to} is cut"),
            Self::Stalled(_) => "disk does not answer".into(),
            Self::Late((from, to)) => format!("{from}→{to} is slow"),
        }
    }

    /// The remark beside a node in a figure, if this is a fault of its disk or its clock.
    #[must_use]
    pub fn row_note(&self, id: NodeId) -> Option<&'static str> {
        match *self {
            Self::Stalled(node) if node == id => Some("disk hangs"),
            Self::Lies(node) if node == id => Some("disk lies"),
            Self::Clock(node, ppm) if node == id && ppm.abs() >= NOTABLE_DRIFT_PPM => {
                Some(if ppm > 0 { "fast clock" } else { "slow clock" })
            }
            _ => None,
        }
    }

    /// The node with the fault; `None` if the fault is in the network.
    #[must_use]
    pub fn node(&self) -> Option<NodeId> {
        match self {
            Self::Down(node) | Self::Paused(node) | Self::Clock(node, _) | Self::Lies(node) | Self::Stalled(node) => {
                Some(*node)
            }
            Self::Split(_) | Self::Cut(_) | Self::Late(_) => None,
        }
    }
}

/// A span of time with a fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Band {
    /// The fault.
    pub fault: Fault,
    /// Its first event.
    pub from: EventRef,
    /// The event that ended it; `None` if it has not ended.
    pub until: Option<EventRef>,
}
