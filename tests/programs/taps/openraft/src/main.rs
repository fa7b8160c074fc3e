//! A server that uses openraft in many legal and some broken ways, to test the tap. Leaders propose their own commands.

mod network;
mod store;
mod switches;

use std::collections::BTreeSet;
use std::io::Cursor;
use std::sync::Arc;
use std::time::Duration;

use openraft::{Config, EmptyNode, SnapshotPolicy, Vote};
use tokio::task::JoinSet;
use tokio::time::sleep;

use network::Network;
use store::Store;
use switches::{is_on, node_id, own_server};

openraft::declare_raft_types!(pub Types: D = u64, R = (), Node = EmptyNode);

type Raft = openraft::Raft<Types>;
type AnyResult<T = ()> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

const TICK: Duration = Duration::from_millis(100);

#[tokio::main(flavor = "current_thread")]
async fn main() -> AnyResult {
    if is_on("groups") {
        tokio::try_join!(run_group(0), run_group(1))?;
        return Ok(());
    }
    run_group(0).await
}

async fn run_group(group: u8) -> AnyResult {
    if is_on("reopen") {
        run_node(group, 4 + 2 * own_server()).await?;
    }
    run_node(group, u64::MAX).await
}

/// Starts a node from its file, and shuts it down after `tick_count` ticks.
async fn run_node(group: u8, tick_count: u64) -> AnyResult {
    let store = Store::open(group)?;
    let id = node_id(group, own_server());
    let raft = Raft::new(id, Arc::new(config(group).validate()?), Network { group }, store.clone(), store).await?;
    if !raft.is_initialized().await? {
        initialize(&raft, group).await?;
    }

    let mut tasks = JoinSet::new();
    tasks.spawn(network::serve(network::listen(group).await?, raft.clone()));
    tasks.spawn(keep_changing_members(raft.clone(), group));
    for tick in 1..tick_count {
        sleep(TICK).await;
        if is_leader(&raft) {
            drop(raft.client_write_ff(tick).await?);
            if is_on("read-index") {
                let raft = raft.clone();
                tasks.spawn(async move { drop(raft.ensure_linearizable().await) });
            }
        } else if is_on("elect") && tick % 15 == 4 * own_server() {
            raft.trigger().elect().await?;
        }
    }
    tasks.shutdown().await;
    Ok(raft.shutdown().await?)
}

fn config(group: u8) -> Config {
    Config {
        cluster_name: format!("group-{group}"),
        heartbeat_interval: 60,
        // The library draws a timeout only once. Separate ranges prevent endless split votes.
        election_timeout_min: 100 + 40 * own_server(),
        election_timeout_max: 110 + 40 * own_server(),
        snapshot_policy: if is_on("snapshots") { SnapshotPolicy::LogsSinceLast(3) } else { SnapshotPolicy::Never },
        snapshot_max_chunk_size: 4,
        max_in_snapshot_log_to_keep: 0,
        ..Config::default()
    }
}

fn is_leader(raft: &Raft) -> bool {
    raft.metrics().borrow().state.is_leader()
}

/// Returns the first voters.
fn founders(group: u8) -> BTreeSet<u64> {
    let count = if is_on("founder") || is_on("learners") { 1 } else { 3 };
    (1..=count).map(|server| node_id(group, server)).collect()
}

async fn initialize(raft: &Raft, group: u8) -> AnyResult {
    if is_on("import") {
        let vote = Vote::new_committed(store::OLD_TERM, store::OLD_LEADER);
        raft.install_full_snapshot(vote, store::snapshot(store::backup(group))).await?;
    } else if own_server() == 1 || is_on("all-initialize") {
        raft.initialize(founders(group)).await?;
    }
    Ok(())
}

async fn keep_changing_members(raft: Raft, group: u8) {
    while ["founder", "learners", "joint", "remove"].into_iter().any(is_on) {
        sleep(2 * TICK).await;
        if is_leader(&raft) {
            // A change fails if the node loses its leadership, or if another change is pending.
            change_members(&raft, group).await.ok();
        }
    }
}

async fn change_members(raft: &Raft, group: u8) -> AnyResult {
    let members = raft.metrics().borrow().membership_config.membership().clone();
    let mut voters: BTreeSet<u64> = (1..=3).map(|server| node_id(group, server)).collect();
    for &id in &voters {
        if members.get_node(&id).is_none() {
            raft.add_learner(id, EmptyNode {}, false).await?;
        }
    }
    if is_on("learners") {
        return Ok(());
    }

    if members.voter_ids().count() == 3 {
        if is_on("founder") {
            return Ok(());
        }
        let leaving_server = if is_on("demote-leader") { own_server() } else { own_server() % 3 + 1 };
        voters.remove(&node_id(group, leaving_server));
    }
    let keeps_learner = !is_on("remove");
    raft.change_membership(voters, keeps_learner).await?;
    Ok(())
}
