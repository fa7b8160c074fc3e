//! Recognizes a partition of the network in a set of cut links.

use raftbox_event::Endpoint;
use raftbox_observe::links::Cuts;
use std::collections::BTreeSet;

/// A network in which all links between the sides are cut, and all links within a side work.
pub(crate) struct Partition {
    /// The sides. An endpoint without any cut link is on none of them.
    pub(crate) sides: Vec<BTreeSet<Endpoint>>,
    /// The sides as a text, such as `S1 | S2 S3`.
    pub(crate) label: String,
}

impl Partition {
    /// Returns `None` if no link is cut, or if the cuts form no sides, as when a link is cut in one direction only.
    pub(crate) fn find(cuts: &Cuts) -> Option<Self> {
        Some(Self { sides: cuts.groups()?, label: cuts.sides()? })
    }
}
