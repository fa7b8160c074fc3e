//! Shows the cut links of the network in a figure, which has one row for each server, in the order of their numbers.
//!
//! If all links between the rows above and the rows below some point are cut, the figure draws a line there. Other cuts
//! need words in the rows:
//!
//! | links that are cut, in both directions | the figure shows |
//! |---|---|
//! | S1 S2 from S3 S4 S5 | a line below S2 |
//! | S2 from all others | "cut off" at S2 |
//! | S1 S4 from S2 S3 S5 | "reaches only S4" at S1, and "reaches only S1" at S4 |
//! | only S1 from S2 | "can’t reach S2" at S1, and "can’t reach S1" at S2 |

use crate::figure::model::Token;
use crate::figure::scene::Scene;
use raftbox_event::{Endpoint, NodeId};

/// The links between the servers that have a row.
pub(super) struct Network<'a> {
    pub(super) scene: &'a Scene<'a>,
    /// In ascending order.
    pub(super) servers: &'a [NodeId],
}

impl Network<'_> {
    /// Whether the figure draws a line below the row of this server.
    pub(super) fn is_split_below(&self, id: NodeId) -> bool {
        let (above, below) = self.servers.split_at(self.servers.partition_point(|server| *server <= id));
        let reaches_none_below = |upper: &NodeId| below.iter().all(|lower| self.scene.are_apart(*upper, *lower));
        !below.is_empty() && above.iter().all(reaches_none_below)
    }

    /// Describes those cut links of a running server that no line shows.
    pub(super) fn describe_cuts(&self, id: NodeId) -> Option<Token> {
        let needs_words = |other: &NodeId| *other != id && self.scene.is_cut(id, *other) && !self.has_line(id, *other);
        let unreachable: Vec<NodeId> = self.servers.iter().copied().filter(needs_words).collect();
        if unreachable.is_empty() || !self.scene.view.is_up(id) {
            return None;
        }
        if self.is_cut_off(id) {
            return Some(Token::Fault("cut off".into()));
        }

        if !self.is_partition() {
            // A server that is cut off says so in its own row.
            if unreachable.iter().all(|other| self.is_cut_off(*other)) {
                return None;
            }
            return Some(Token::Fault(format!("can’t reach {}", list_names(&unreachable))));
        }

        // The smaller sides of a partition describe it. Of equal sides, the first counts as the largest.
        let largest_side = self.servers.iter().rev().map(|server| self.reached_by(*server)).max_by_key(Vec::len)?;
        if largest_side.contains(&id) {
            return None;
        }
        let mut reached = self.reached_by(id);
        reached.retain(|other| *other != id);
        Some(Token::Fault(format!("reaches only {}", list_names(&reached))))
    }

    /// Whether the figure draws a line between the rows of two servers.
    fn has_line(&self, one: NodeId, other: NodeId) -> bool {
        (one.min(other)..one.max(other)).any(|upper| self.is_split_below(upper))
    }

    /// Whether all links of a server are cut in both directions.
    fn is_cut_off(&self, id: NodeId) -> bool {
        self.servers.iter().all(|other| *other == id || self.scene.are_apart(id, *other))
    }

    /// Returns the servers that get the messages of this one, itself included.
    fn reached_by(&self, id: NodeId) -> Vec<NodeId> {
        self.servers.iter().copied().filter(|other| *other == id || !self.scene.is_cut(id, *other)).collect()
    }

    /// Whether the servers form sides, so that each server reaches exactly its own side.
    fn is_partition(&self) -> bool {
        self.servers.iter().all(|server| {
            let side = self.reached_by(*server);
            side.iter().all(|other| self.reached_by(*other) == side)
        })
    }
}

fn list_names(servers: &[NodeId]) -> String {
    Vec::from_iter(servers.iter().map(|id| format!("S{id}"))).join(", ")
}

/// Whether all links between servers work again.
pub(in crate::figure) fn has_healed(now: &Scene<'_>, before: &Scene<'_>) -> bool {
    let has_cuts =
        |scene: &Scene<'_>| scene.view.cuts.iter().any(|link| matches!(link, (Endpoint::Node(_), Endpoint::Node(_))));
    has_cuts(before) && !has_cuts(now)
}
