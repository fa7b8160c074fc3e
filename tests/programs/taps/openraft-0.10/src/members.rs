//! Lets the leader change the members again and again.

use std::collections::BTreeSet;

use openraft::async_runtime::WatchReceiver;
use openraft::{EmptyNode, EntryPayload};
use tokio::time::sleep;

use crate::switches::{is_on, node_id, own_server};
use crate::types::{Membership, NodeId};
use crate::{AnyResult, Raft, TICK};

pub async fn keep_changing(raft: Raft, group: u8) {
    while ["founder", "learners", "joint", "remove", "direct", "three-sets"].into_iter().any(is_on) {
        sleep(2 * TICK).await;
        if raft.is_leader() {
            // A change fails if the node loses its leadership, or if another change is pending.
            change(&raft, group).await.ok();
        }
    }
}

async fn change(raft: &Raft, group: u8) -> AnyResult {
    let members = raft.metrics().borrow_watched().membership_config.membership().clone();
    let everyone: BTreeSet<NodeId> = (1..=3).map(|server| node_id(group, server)).collect();
    for &id in &everyone {
        if members.get_node(&id).is_none() {
            raft.add_learner(id, EmptyNode {}, false).await?;
        }
    }

    let is_complete = members.voter_ids().count() == 3;
    if is_on("learners") || (is_on("founder") && is_complete) {
        return Ok(());
    }
    let mut voters = everyone.clone();
    if is_complete {
        let leaving_server = if is_on("leader-leaves") { own_server() } else { own_server() % 3 + 1 };
        voters.remove(&node_id(group, leaving_server));
    }

    if is_on("direct") || is_on("three-sets") {
        let mut voter_sets = vec![voters];
        if is_on("three-sets") {
            voter_sets.extend([everyone.clone(), BTreeSet::from([node_id(group, own_server())])]);
        }
        raft.append_membership(Membership::new_with_defaults(voter_sets, everyone), EntryPayload::Blank, []).await?;
    } else if is_on("joint") && is_complete {
        // Majorities of two and of three voters always meet, so the library would skip the joint configuration.
        let last_voter = voters.pop_first();
        raft.change_membership(BTreeSet::from_iter(last_voter), true).await?;
    } else {
        let keeps_learner = !is_on("remove");
        raft.change_membership(voters, keeps_learner).await?;
    }
    Ok(())
}
