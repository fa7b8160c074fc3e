//! A server that uses openraft 0.10 in many legal and some broken ways, to test the tap. Leaders propose their own commands.

#[cfg(feature = "custom")]
mod custom;
mod journal;
#[cfg(not(feature = "custom"))]
mod members;
mod network;
mod old_data;
mod store;
mod switches;
mod types;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use openraft::{Config, ReadPolicy, SnapshotPolicy, StepDownPolicy};
use tokio::runtime::Builder;
use tokio::task::{JoinSet, LocalSet};
use tokio::time::sleep;

use network::Network;
use store::Store;
use switches::{is_on, node_id, own_server};
use types::{Membership, Types};

type Raft = openraft::Raft<Types, Store>;
type AnyResult<T = ()> = Result<T, Box<dyn std::error::Error>>;

const TICK: Duration = Duration::from_millis(100);

fn main() -> AnyResult {
    let mut runtime = if is_on("threads") { Builder::new_multi_thread() } else { Builder::new_current_thread() };
    let runtime = runtime.worker_threads(2).enable_all().build()?;

    // With the library's feature `single-threaded`, no task can move to another thread.
    LocalSet::new().block_on(&runtime, async {
        if is_on("groups") {
            tokio::try_join!(run_group(0), run_group(1))?;
            return Ok(());
        }
        run_group(0).await
    })
}

async fn run_group(group: u8) -> AnyResult {
    if is_on("reopen") {
        run_node(group, 4 + 2 * own_server()).await?;
    }
    run_node(group, u64::MAX).await
}

/// Starts a node from its files, and shuts it down after `tick_count` ticks.
async fn run_node(group: u8, tick_count: u64) -> AnyResult {
    let store = Store::open(group)?;
    let id = node_id(group, own_server());
    let raft = Raft::new(id, Arc::new(config(group).validate()?), Network { group }, store.clone(), store).await?;
    if !raft.is_initialized().await? {
        initialize(&raft, group).await?;
    }

    let mut tasks = JoinSet::new();
    tasks.spawn_local(network::serve(network::listen(group).await?, raft.clone()));
    #[cfg(not(feature = "custom"))]
    tasks.spawn_local(members::keep_changing(raft.clone(), group));
    for tick in 1..tick_count {
        sleep(TICK).await;
        if raft.is_leader() {
            lead(&raft, group, tick).await?;
            tasks.spawn_local(read(raft.clone()));
        } else if is_on("elect") && tick % 15 == 4 * own_server() {
            raft.trigger().elect(is_on("pre-vote")).await?;
        }
    }
    tasks.shutdown().await;
    Ok(raft.shutdown().await?)
}

fn config(group: u8) -> Config {
    let defaults = Config::default();
    Config {
        cluster_name: format!("group-{group}"),
        heartbeat_interval: 50,
        election_timeout_min: 150,
        election_timeout_max: 250,
        backoff: Some("100ms".into()),
        snapshot_policy: if is_on("snapshots") { SnapshotPolicy::LogsSinceLast(3) } else { SnapshotPolicy::Never },
        max_in_snapshot_log_to_keep: 0,
        enable_pre_vote: Some(is_on("pre-vote")),
        enable_leader_restore: Some(!is_on("no-restore")),
        enable_local_lease_read: Some(is_on("lease-read")),
        enable_relaxed_read: Some(is_on("relaxed-read")),
        allow_log_reversion: Some(is_on("reversion")),
        broadcast_submitted_on_append: Some(is_on("burst")),
        quorum_loss_probe_interval: is_on("quorum-probe").then_some(600),
        removed_leader_step_down: if is_on("stay") {
            StepDownPolicy::Never
        } else {
            defaults.removed_leader_step_down.clone()
        },
        ..defaults
    }
}

/// Returns the first members.
fn founders(group: u8) -> Membership {
    let count = if is_on("founder") || is_on("learners") { 1 } else { 3 };
    let voters: BTreeSet<_> = (1..=count).map(|server| node_id(group, server)).collect();
    types::membership(vec![voters])
}

async fn initialize(raft: &Raft, group: u8) -> AnyResult {
    if is_on("import") {
        raft.install_full_snapshot(old_data::vote(), store::snapshot(old_data::backup(group))).await?;
    } else if own_server() == 1 || is_on("all-initialize") {
        raft.initialize(founders(group)).await?;
    }
    Ok(())
}

/// Does the work of a leader in one tick.
async fn lead(raft: &Raft, group: u8, tick: u64) -> AnyResult {
    let write_count = if is_on("burst") { 4 } else { 1 };
    for _ in 0..write_count {
        raft.client_write_ff(tick, None).await?;
    }
    if is_on("transfer") && tick.is_multiple_of(6) {
        raft.trigger().transfer_leader(node_id(group, own_server() % 3 + 1)).await?;
    }
    Ok(())
}

/// A read fails if the node loses its leadership or its lease.
async fn read(raft: Raft) {
    if is_on("read-index") {
        raft.ensure_linearizable(ReadPolicy::ReadIndex).await.ok();
    }
    if is_on("lease-read") {
        raft.ensure_linearizable(ReadPolicy::LeaseRead).await.ok();
    }
}
