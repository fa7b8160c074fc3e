//! A linearizable key/value store on raft-rs. It answers clients and peers over HTTP.

mod network;
mod store;

use std::collections::BTreeMap;
use std::error::Error;
use std::time::Duration;

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::routing::get;
use raft::eraftpb::{Entry, Message};
use raft::storage::MemStorage;
use raft::{Config, RawNode, StateRole};
use serde::Deserialize;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{MissedTickBehavior, interval, timeout};

use network::Network;
use store::{Command, Log, Reply};

const NODES: [u64; 3] = [1, 2, 3];
const FOLDER: &str = "/tmp/data";
const TIMEOUT: Duration = Duration::from_secs(1);

enum Event {
    Message(Message),
    Request(Command, Responder),
}

type Events = mpsc::UnboundedSender<Event>;
type Responder = oneshot::Sender<Result<Reply, StatusCode>>;

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let id = std::env::args().nth(1).and_then(|id| id.parse().ok()).filter(|id| NODES.contains(id));
    let id = id.ok_or("expected the node id as the argument: 1, 2 or 3")?;

    let config = Config {
        heartbeat_tick: 2,
        election_tick: 10,
        check_quorum: true,
        pre_vote: true,
        max_size_per_msg: 64 * 1024,
        ..Config::new(id)
    };
    let log = Log::open(FOLDER.as_ref())?;
    let node = RawNode::new(&config, log.memory.clone(), &slog::Logger::root(RoleChanges, slog::o!()))?;
    let mut server =
        Server { node, log, network: Network::new(id)?, values: BTreeMap::new(), pending: BTreeMap::new() };

    let (sender, mut events) = mpsc::unbounded_channel();
    let app = network::routes().route("/kv/{key}", get(read).put(write)).with_state(sender);
    let listener = TcpListener::bind("0.0.0.0:7000").await?;
    tokio::spawn(axum::serve(listener, app).into_future());

    let mut ticks = interval(Duration::from_millis(50));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            _ = ticks.tick() => server.tick(),
            Some(event) = events.recv() => server.handle(event)?,
        }
        while server.node.has_ready() {
            server.advance()?;
        }
    }
}

struct Server {
    node: RawNode<MemStorage>,
    log: Log,
    network: Network,
    values: BTreeMap<String, String>,
    /// The waiting clients, by the index and term of their entry. Another leader can reuse the index.
    pending: BTreeMap<(u64, u64), Responder>,
}

impl Server {
    fn tick(&mut self) {
        self.node.tick();
        self.pending.retain(|_, responder| !responder.is_closed());
    }

    fn handle(&mut self, event: Event) -> serde_json::Result<()> {
        match event {
            // An error only means that raft-rs ignored the message.
            Event::Message(message) => _ = self.node.step(message),
            Event::Request(command, responder) => {
                let data = serde_json::to_vec(&command)?;
                if self.node.raft.state == StateRole::Leader && self.node.propose(Vec::new(), data).is_ok() {
                    self.pending.insert((self.node.raft.raft_log.last_index(), self.node.raft.term), responder);
                } else {
                    // The command never entered the log.
                    let _ = responder.send(Err(StatusCode::MISDIRECTED_REQUEST));
                }
            }
        }
        Ok(())
    }

    /// Saves the vote and new entries first. Then sends messages and applies committed entries.
    fn advance(&mut self) -> Result<(), Box<dyn Error>> {
        let mut ready = self.node.ready();
        if ready.must_sync() {
            self.log.save(self.node.raft.term, self.node.raft.vote, ready.entries())?;
        }
        self.network.send(ready.take_messages())?;
        self.network.send(ready.take_persisted_messages())?;
        self.apply(ready.committed_entries())?;

        let mut rest = self.node.advance(ready);
        self.network.send(rest.take_messages())?;
        self.apply(rest.committed_entries())?;
        self.node.advance_apply();
        Ok(())
    }

    fn apply(&mut self, entries: &[Entry]) -> serde_json::Result<()> {
        // Each new leader appends an empty entry.
        for entry in entries.iter().filter(|entry| !entry.data.is_empty()) {
            let reply = serde_json::from_slice::<Command>(&entry.data)?.apply(&mut self.values);
            if let Some(responder) = self.pending.remove(&(entry.index, entry.term)) {
                let _ = responder.send(Ok(reply));
            }
        }
        Ok(())
    }
}

#[derive(Deserialize)]
struct Condition {
    from: Option<String>,
}

async fn read(State(events): State<Events>, Path(key): Path<String>) -> Result<String, StatusCode> {
    execute(&events, Command::Get { key }).await
}

async fn write(
    State(events): State<Events>,
    Path(key): Path<String>,
    Query(Condition { from }): Query<Condition>,
    value: String,
) -> Result<String, StatusCode> {
    execute(&events, Command::Put { key, value, from }).await
}

async fn execute(events: &Events, command: Command) -> Result<String, StatusCode> {
    let (responder, response) = oneshot::channel();
    let _ = events.send(Event::Request(command, responder));
    let reply = match timeout(TIMEOUT, response).await {
        Ok(Ok(result)) => result?,
        // The command may still commit.
        _ => return Err(StatusCode::SERVICE_UNAVAILABLE),
    };
    match reply {
        Reply::Value(value) => Ok(value),
        Reply::NotFound => Err(StatusCode::NOT_FOUND),
        Reply::Written => Ok(String::new()),
        Reply::Conflict => Err(StatusCode::CONFLICT),
    }
}

/// Prints only the lines of raft-rs about roles, such as "became leader at term 3".
struct RoleChanges;

impl slog::Drain for RoleChanges {
    type Ok = ();
    type Err = slog::Never;

    fn log(&self, record: &slog::Record, _: &slog::OwnedKVList) -> Result<(), slog::Never> {
        let line = record.msg().to_string();
        if line.starts_with("became ") {
            println!("{line}");
        }
        Ok(())
    }
}
