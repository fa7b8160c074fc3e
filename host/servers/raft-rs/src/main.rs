//! A linearizable key/value store on raft-rs. It answers clients and peers over HTTP.

mod members;
mod network;
mod records;
mod store;

use std::collections::BTreeMap;
use std::error::Error;
use std::time::Duration;

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::routing::{get, post};
use protobuf::Message as _;
use raft::eraftpb::{ConfChange, Entry, EntryType, Message, MessageType, Snapshot};
use raft::{Config, GetEntriesContext, INVALID_ID, RawNode, SnapshotStatus, StateRole, Storage};
use serde::Deserialize;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{MissedTickBehavior, interval, timeout};

use network::Network;
use store::{Command, Log, Reply, Values};

const TIMEOUT: Duration = Duration::from_millis(300);

enum Event {
    Message(Message),
    Request(Command, Responder),
    Change(ConfChange, Responder),
    List(Responder),
    Transfer(u64),
}

type Events = mpsc::UnboundedSender<Event>;
type Responder = oneshot::Sender<Result<Reply, StatusCode>>;

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let numbers = std::env::args().skip(1).map(|word| word.parse()).collect::<Result<Vec<u64>, _>>()?;
    let [id, threshold, batch] = numbers[..] else { return Err("expected the arguments of cluster.toml".into()) };

    let config = Config {
        heartbeat_tick: 2,
        election_tick: 10,
        check_quorum: true,
        pre_vote: true,
        max_size_per_msg: batch,
        ..Config::new(id)
    };
    let log = Log::open()?;
    let values = restored(&log.snapshot)?;
    let node = RawNode::new(&config, log, &slog::Logger::root(Printer, slog::o!()))?;
    let mut server =
        Server { node, network: Network::new()?, values, threshold, has_changed: false, pending: BTreeMap::new() };

    let (sender, mut events) = mpsc::unbounded_channel();
    let app = network::routes()
        .merge(members::routes())
        .route("/kv/{key}", get(read).put(write).delete(remove))
        .route("/transfer/{node}", post(transfer))
        .with_state(sender);
    let listener = TcpListener::bind("0.0.0.0:7000").await?;
    tokio::spawn(axum::serve(listener, app).into_future());

    let mut ticks = interval(Duration::from_millis(15));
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
    node: RawNode<Log>,
    network: Network,
    values: Values,
    /// The number of entries between two snapshots.
    threshold: u64,
    /// Whether the members have changed since the last snapshot.
    has_changed: bool,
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
            Event::Transfer(to) => self.node.transfer_leader(to),
            Event::Request(command, responder) => {
                let data = serde_json::to_vec(&command)?;
                self.propose(responder, |node| node.propose(Vec::new(), data).is_ok());
            }
            // While a change is pending, raft-rs would turn another one into an empty entry.
            Event::Change(change, responder) => self.propose(responder, |node| {
                !node.raft.has_pending_conf() && node.propose_conf_change(Vec::new(), change).is_ok()
            }),
            Event::List(responder) => {
                let list = members::list(&self.node.raft.prs().conf().to_conf_state());
                let _ = responder.send(Ok(Reply::Value(list)));
            }
        }
        Ok(())
    }

    /// Lets a leader append an entry. The client gets its answer when that entry is applied.
    fn propose(&mut self, responder: Responder, append: impl FnOnce(&mut RawNode<Log>) -> bool) {
        if self.node.raft.state == StateRole::Leader && append(&mut self.node) {
            self.pending.insert((self.node.raft.raft_log.last_index(), self.node.raft.term), responder);
        } else {
            // The request never entered the log.
            let _ = responder.send(Err(StatusCode::MISDIRECTED_REQUEST));
        }
    }

    /// Saves the vote and new entries first. Then sends messages and applies committed entries.
    fn advance(&mut self) -> Result<(), Box<dyn Error>> {
        let (mut ready, state) = (self.node.ready(), self.node.raft.hard_state());
        let about = ready.snapshot().get_metadata();
        if about.index > 0 {
            self.values = restored(ready.snapshot())?;
            let members = about.get_conf_state().clone();
            self.node.mut_store().restart((about.index, about.term), members, &self.values, &state, ready.entries())?;
        } else if ready.must_sync() {
            self.node.mut_store().save(&state, ready.entries())?;
        }
        if ready.hs().is_some() && ready.must_sync() {
            println!("saved term {}", state.term);
        }
        let mut messages = [ready.take_messages(), ready.take_persisted_messages()].concat();
        self.apply(ready.committed_entries())?;

        let mut rest = self.node.advance(ready);
        messages.extend(rest.take_messages());
        self.apply(rest.committed_entries())?;
        self.node.advance_apply();
        // If a snapshot gets lost, the follower rejects the next entries, and gets it again.
        for snapshot in messages.iter().filter(|message| message.msg_type == MessageType::MsgSnapshot) {
            self.node.report_snapshot(snapshot.to, SnapshotStatus::Finish);
        }
        self.network.send(messages)?;
        Ok(self.compact()?)
    }

    fn apply(&mut self, entries: &[Entry]) -> Result<(), Box<dyn Error>> {
        for entry in entries {
            // Each new leader appends an empty entry.
            if !entry.data.is_empty() {
                let reply = match entry.entry_type {
                    EntryType::EntryConfChange => self.change(&ConfChange::parse_from_bytes(&entry.data)?),
                    _ => self.values.apply(serde_json::from_slice(&entry.data)?),
                };
                if let Some(responder) = self.pending.remove(&(entry.index, entry.term)) {
                    let _ = responder.send(Ok(reply));
                }
            }
            self.values.report(entry.index);
        }
        Ok(())
    }

    /// Applies a change of the members. A repeated one has no effect, and the removal of the last voter fails.
    fn change(&mut self, change: &ConfChange) -> Reply {
        let Ok(members) = self.node.apply_conf_change(change) else { return Reply::Conflict };
        self.has_changed = true;
        // raft-rs lets a removed or demoted leader go on.
        let raft = &mut self.node.raft;
        if raft.state == StateRole::Leader && !members.voters.contains(&raft.id) {
            raft.become_follower(raft.term, INVALID_ID);
        }
        Reply::Written
    }

    /// Replaces the applied entries by a snapshot, if there are enough or if the members have changed.
    /// A new member rejects a snapshot that does not list it.
    fn compact(&mut self) -> raft::Result<()> {
        let (applied, state) = (self.node.raft.raft_log.applied, self.node.raft.hard_state());
        if !self.has_changed && applied < self.node.store().first_index()? + self.threshold {
            return Ok(());
        }
        self.has_changed = false;
        let members = self.node.raft.prs().conf().to_conf_state();
        let log = self.node.mut_store();
        let entries = log.entries(applied, log.last_index()? + 1, None, GetEntriesContext::empty(false))?;
        log.restart((applied, entries[0].term), members, &self.values, &state, &entries[1..])
    }
}

/// Returns the values in a snapshot.
fn restored(snapshot: &Snapshot) -> serde_json::Result<Values> {
    let values = if snapshot.is_empty() { Values::default() } else { serde_json::from_slice(&snapshot.data)? };
    values.report(snapshot.get_metadata().index);
    Ok(values)
}

async fn transfer(State(events): State<Events>, Path(node): Path<u64>) -> Result<(), StatusCode> {
    events.send(Event::Transfer(node)).map_err(|_| StatusCode::SERVICE_UNAVAILABLE)
}

#[derive(Deserialize)]
struct Condition {
    from: Option<String>,
}

async fn read(State(events): State<Events>, Path(key): Path<String>) -> Result<String, StatusCode> {
    execute(&events, |responder| Event::Request(Command::Get { key }, responder)).await
}

async fn write(
    State(events): State<Events>,
    Path(key): Path<String>,
    Query(Condition { from }): Query<Condition>,
    value: String,
) -> Result<String, StatusCode> {
    execute(&events, |responder| Event::Request(Command::Put { key, value, from }, responder)).await
}

async fn remove(State(events): State<Events>, Path(key): Path<String>) -> Result<String, StatusCode> {
    execute(&events, |responder| Event::Request(Command::Delete { key }, responder)).await
}

async fn execute(events: &Events, request: impl FnOnce(Responder) -> Event) -> Result<String, StatusCode> {
    let (responder, response) = oneshot::channel();
    let _ = events.send(request(responder));
    let reply = match timeout(TIMEOUT, response).await {
        Ok(Ok(result)) => result?,
        // The request may still commit.
        _ => return Err(StatusCode::SERVICE_UNAVAILABLE),
    };
    match reply {
        Reply::Value(value) => Ok(value),
        Reply::NotFound => Err(StatusCode::NOT_FOUND),
        Reply::Written => Ok(String::new()),
        Reply::Conflict => Err(StatusCode::CONFLICT),
    }
}

/// Prints the log of raft-rs, without its lines for debugging.
struct Printer;

impl slog::Drain for Printer {
    type Ok = ();
    type Err = slog::Never;

    fn log(&self, record: &slog::Record, _: &slog::OwnedKVList) -> Result<(), slog::Never> {
        if record.level().is_at_least(slog::Level::Info) {
            println!("{}", record.msg());
        }
        Ok(())
    }
}
