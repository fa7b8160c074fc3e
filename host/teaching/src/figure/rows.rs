//! Builds the rows of a figure. A figure shows a cluster as the Raft paper does, with one row for each server:
//!
//! ```text
//!                term  vote  1        2        3
//! S1  leader     2     S1    [1 x=1]  [2 y=2]  (2 x=3)*
//! S2  follower   2     S1    [1 x=1]  (2 y=2)            slow clock
//! ╌╌╌ network split ╌╌╌
//! S3  crashed*   1     –     [1 x=1]
//! ```
//!
//! `Figure::new` calls [`build`] with two states of the run, each a [`Scene`]. It builds each row for both, and marks
//! the differences, here with `*`.
//!
//! | file | part of a row |
//! |---|---|
//! | `server` | the role, the term, the vote and the log |
//! | `details` | timers, data, members, leases, and faults of the disk or the clock |
//! | `network` | splits and cut links |
//! | `changes` | the marks of changes, and deleted entries |
//!
//! In the example, `[2 y=2]` is a committed entry of term 2, and `(2 y=2)` is one that is only stored.

mod changes;
mod details;
mod network;
mod server;

pub(super) use network::has_healed;
pub(super) use server::basic_row;

use super::model::{Column, Marked, Row};
use super::scene::Scene;
use network::Network;
use raftbox_event::NodeId;

/// Returns the rows of these servers in the state `now`, with the changes since the state `before`.
pub(super) fn build(now: &Scene<'_>, before: &Scene<'_>, servers: &[NodeId], columns: &[Column]) -> Vec<Row> {
    let mut rows = Vec::new();
    for &id in servers {
        let mut row = full_row(now, id, servers, columns);
        changes::mark_changes(&mut row, full_row(before, id, servers, columns), columns);
        rows.push(row);
    }
    rows
}

/// Returns the row of one of `servers`, without marks.
fn full_row(scene: &Scene<'_>, id: NodeId, servers: &[NodeId], columns: &[Column]) -> Row {
    let mut row = basic_row(scene, id, columns);
    for &detail in &scene.parts.details {
        if let Some(tokens) = details::describe_detail(scene, id, detail) {
            row.details.push(Marked::from(tokens));
        }
    }

    let network = Network { scene, servers };
    for fault in details::describe_faults(scene, id).into_iter().chain(network.describe_cuts(id)) {
        row.details.push(Marked::from(vec![fault]));
    }
    row.split = network.is_split_below(id).into();
    row
}
