//! A linearizable key/value store on openraft. It answers clients and peers over HTTP.

mod members;
mod network;
mod records;
mod store;

use std::collections::BTreeMap;
use std::error::Error;
use std::io::Cursor;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::routing::{get, post};
use openraft::{Config, SnapshotPolicy};
use serde::Deserialize;
use tokio::net::TcpListener;
use tokio::time::timeout;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::prelude::*;

use network::Network;
use store::{Command, Log, Reply, StateMachine};

/// The first voters. Any other server waits until a leader adds it.
const FOUNDERS: [u64; 3] = [1, 2, 3];
const TIMEOUT: Duration = Duration::from_millis(300);

openraft::declare_raft_types!(pub Types: D = Command, R = Reply);
type Raft = openraft::Raft<Types>;

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let numbers = std::env::args().skip(1).map(|word| word.parse()).collect::<Result<Vec<u64>, _>>()?;
    let [id, threshold, batch] = numbers[..] else { return Err("expected the arguments of cluster.toml".into()) };

    // openraft prints many lines for each request. Its warnings remain, and its lines about roles and votes.
    let filter = Targets::new()
        .with_default(LevelFilter::WARN)
        .with_target("openraft::engine::handler::server_state_handler", LevelFilter::INFO)
        .with_target("openraft::engine::handler::vote_handler", LevelFilter::INFO);
    let format = tracing_subscriber::fmt::layer().without_time().with_ansi(false);
    tracing_subscriber::registry().with(filter).with(format).init();

    let config = Config {
        heartbeat_interval: 50,
        election_timeout_min: 120,
        election_timeout_max: 240,
        max_payload_entries: batch,
        snapshot_policy: SnapshotPolicy::LogsSinceLast(threshold),
        max_in_snapshot_log_to_keep: threshold / 4,
        ..Config::default()
    };
    let log = Log::open()?;
    let raft =
        Raft::new(id, Arc::new(config.validate()?), Network::new()?, log.clone(), StateMachine::new(log)).await?;
    if FOUNDERS.contains(&id) && !raft.is_initialized().await? {
        // Every founder may do this, because all of them name the same members.
        raft.initialize(BTreeMap::from(FOUNDERS.map(members::node))).await?;
    }

    let app = network::routes()
        .merge(members::routes())
        .route("/kv/{key}", get(read).put(write).delete(remove))
        .route("/elect", post(elect))
        .with_state(raft.clone());
    let listener = TcpListener::bind("0.0.0.0:7000").await?;
    tokio::spawn(axum::serve(listener, app).into_future());

    // Exit if openraft stops, for example after a disk error.
    let metrics = raft.wait(None).metrics(|metrics| metrics.running_state.is_err(), "fatal error").await?;
    Ok(metrics.running_state?)
}

async fn elect(State(raft): State<Raft>) -> Result<(), StatusCode> {
    raft.trigger().elect().await.map_err(|_| StatusCode::SERVICE_UNAVAILABLE)
}

#[derive(Deserialize)]
struct Condition {
    from: Option<String>,
}

async fn read(State(raft): State<Raft>, Path(key): Path<String>) -> Result<String, StatusCode> {
    execute(&raft, Command::Get { key }).await
}

async fn write(
    State(raft): State<Raft>,
    Path(key): Path<String>,
    Query(Condition { from }): Query<Condition>,
    value: String,
) -> Result<String, StatusCode> {
    execute(&raft, Command::Put { key, value, from }).await
}

async fn remove(State(raft): State<Raft>, Path(key): Path<String>) -> Result<String, StatusCode> {
    execute(&raft, Command::Delete { key }).await
}

async fn execute(raft: &Raft, command: Command) -> Result<String, StatusCode> {
    if !raft.metrics().borrow().state.is_leader() {
        return Err(StatusCode::MISDIRECTED_REQUEST);
    }
    // After any error the command may still commit. That includes `ForwardToLeader`: openraft also returns it
    // when this node discards an entry that another node may have.
    let Ok(Ok(response)) = timeout(TIMEOUT, raft.client_write(command)).await else {
        return Err(StatusCode::SERVICE_UNAVAILABLE);
    };
    match response.data {
        Reply::Value(value) => Ok(value),
        Reply::NotFound => Err(StatusCode::NOT_FOUND),
        Reply::Written => Ok(String::new()),
        Reply::Conflict => Err(StatusCode::CONFLICT),
    }
}
