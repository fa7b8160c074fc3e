//! A built-in client: it writes, reads and compare-and-sets some keys, and prints the history.
//!
//! It runs on a machine of the cluster and uses its TCP, like any program. When the faults have ended, it reads every key and
//! writes once more. It fails if the servers do not answer these operations.

mod http;
mod protocol;

use crate::Ending;
use crate::chance::{Chance, Purpose};
use crate::clock::START;
use crate::errno::{Answer, Errno, Stop};
use crate::process::Process;
use crate::program::{EndOfTurn, Ended, Execution};
use crate::tcp::{Address, SocketId};
pub use protocol::Protocol;
use protocol::{Action, Operation, Reply};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The start of an encoded client. Run files contain it, so a client that behaves differently needs another number.
const MARK: &[u8] = b"raftbox client 1\n";
/// The pause between two operations of a worker, in nanoseconds.
const PAUSE: (u64, u64) = (5_000_000, 200_000_000);
/// The size above which a reply is not read.
const REPLY_BYTES_MAX: usize = 1 << 20;
/// The values and the process numbers of a client begin at its number times this, so that no two clients share one.
const RANGE: u64 = 1_000_000;

/// The settings of a client.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Config {
    /// The form of requests and replies.
    pub protocol: Protocol,
    /// The port of the servers.
    pub port: u16,
    /// The numbers of the servers that it uses. It uses all if there are none.
    pub servers: Vec<u32>,
    /// The number of operations at a time.
    pub workers: u32,
    /// The number of keys.
    pub keys: u32,
    /// The time that it waits for a reply, in nanoseconds.
    pub timeout: u64,
}

impl Config {
    /// Returns bytes that take the place of a module.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        [MARK, json!(self).to_string().as_bytes()].concat()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        serde_json::from_slice(bytes.strip_prefix(MARK)?).ok().filter(|config: &Self| config.keys > 0)
    }
}

/// The part of a run that a client knows. Times are in nanoseconds.
#[derive(Clone, Debug, Default)]
pub struct Plan {
    /// The number of the client, from 1.
    pub client: u32,
    /// The number and the address of each server.
    pub servers: Vec<(u32, u32)>,
    /// The time at which the faults end.
    pub healed: u64,
    /// The time from then until the end of the run.
    pub settle: u64,
}

/// A request that waits for its reply.
struct Request {
    operation: Operation,
    /// Its place among the final operations, if it is one of them.
    last: Option<u32>,
    unsent: Vec<u8>,
    received: Vec<u8>,
}

enum Stage {
    Pausing,
    Connecting(SocketId),
    Asking(SocketId, Request),
}

/// A worker has one connection, and one operation at a time.
struct Worker {
    /// Its number in the history.
    process: u64,
    /// Its server, as a place in the plan.
    server: usize,
    /// Its connection during a pause.
    idle: Option<SocketId>,
    stage: Stage,
    /// The end of the pause, or the timeout.
    until: u64,
}

struct Client<'a> {
    config: Config,
    plan: Plan,
    process: &'a mut Process,
    chance: Chance,
    /// The last value that was used. No value is written twice.
    value: u64,
    /// The value that each key had at its last reply, for compare-and-set.
    seen: Vec<Option<u64>>,
    /// The number of final operations that have succeeded: a read of each key, then a write.
    finished: u32,
    /// The reason of the last failure.
    error: String,
}

/// Starts a client.
pub(crate) fn start(config: Config, mut plan: Plan, mut process: Process) -> Execution {
    Box::pin(async move {
        plan.servers.retain(|(number, _)| config.servers.is_empty() || config.servers.contains(number));
        let mut seed = [0; 8];
        process.fill(&mut seed);
        let mut client = Client {
            chance: Chance::new(u64::from_le_bytes(seed), Purpose::Program),
            value: u64::from(plan.client.saturating_sub(1)) * RANGE,
            seen: vec![None; config.keys as usize],
            finished: 0,
            error: "no server answered".into(),
            process: &mut process,
            config,
            plan,
        };
        let ending = match client.run().await {
            Ok(()) => Ending::Exit(0),
            Err(Stop::Exit(code)) => Ending::Exit(code),
            Err(Stop::Ended(ending)) => ending,
            Err(Stop::Failed(errno)) => Ending::Trap(describe(errno).into()),
        };
        Ok(Ended { ending, process, memory: 0, memory_bytes: 0 })
    })
}

fn describe(errno: Errno) -> &'static str {
    match errno {
        Errno::Refused => "connection refused; does the server listen on this port, and on 0.0.0.0?",
        Errno::Again | Errno::TimedOut => "timeout",
        _ => "connection lost",
    }
}

impl Client<'_> {
    async fn run(&mut self) -> Answer {
        let workers = (self.value..).zip((0..self.plan.servers.len()).cycle()).take(self.config.workers as usize);
        let worker = |(process, server)| Worker { process, server, idle: None, stage: Stage::Pausing, until: 0 };
        let mut workers: Vec<Worker> = workers.map(worker).collect();
        // The reason must be printed before the run ends.
        let end = START + self.plan.healed + self.plan.settle / 100 * 99;
        loop {
            for worker in &mut workers {
                self.advance(worker)?;
            }
            if self.finished > self.config.keys {
                return Ok(());
            }
            if self.process.clock.now >= end {
                let what = if self.finished < self.config.keys { "read" } else { "write" };
                self.process
                    .say(&format!("no {what} succeeds at the end, without any fault; last error: {}", self.error));
                return Err(Stop::Exit(1));
            }
            let until = workers.iter().map(|worker| worker.until).fold(end, u64::min);
            self.process.suspend(until)?;
            EndOfTurn::default().await;
            self.process.resume(until)?;
        }
    }

    /// Does all that a worker can do without waiting.
    fn advance(&mut self, worker: &mut Worker) -> Answer {
        let now = self.process.clock.now;
        let reply = match self.poll(worker) {
            Ok(reply) => reply,
            Err(Stop::Failed(Errno::Again)) if now < worker.until => return Ok(()),
            Err(Stop::Failed(errno)) => Reply::Unknown(describe(errno).into()),
            Err(stop) => return Err(stop),
        };
        worker.until = now + self.chance.within(PAUSE);
        match std::mem::replace(&mut worker.stage, Stage::Pausing) {
            Stage::Pausing => {}
            Stage::Connecting(socket) => worker.idle = Some(socket),
            Stage::Asking(socket, request) => {
                worker.idle = Some(socket);
                self.complete(worker, &request, &reply)?;
            }
        }
        if let Reply::Rejected(why) | Reply::Unknown(why) = reply {
            self.error = format!("s{}:{}: {why}", self.plan.servers[worker.server].0, self.config.port);
            worker.idle.take().into_iter().for_each(|socket| self.process.network().0.close(socket, now));
            worker.server = (worker.server + 1) % self.plan.servers.len();
        }
        Ok(())
    }

    /// Returns the next reply of a worker, or `Again` if it must wait.
    fn poll(&mut self, worker: &mut Worker) -> Answer<Reply> {
        let (number, ip) = self.plan.servers[worker.server];
        loop {
            let (network, clock) = self.process.network();
            let now = clock.now;
            match &mut worker.stage {
                Stage::Pausing if now < worker.until => return Err(Errno::Again.into()),
                Stage::Pausing => {
                    // An idle connection is readable if the server has closed it.
                    if let Some(closed) = worker.idle.take_if(|socket| network.is_ready(*socket, false)) {
                        network.close(closed, now);
                    }
                    let dial = || network.dial(Address::default(), Address { ip, port: self.config.port }, now);
                    worker.stage = Stage::Connecting(worker.idle.take().map_or_else(dial, Ok)?);
                    worker.until = now.saturating_add(self.config.timeout);
                }
                &mut Stage::Connecting(socket) => {
                    network.connected(socket)?;
                    let (operation, last) = self.next_operation();
                    self.print(worker, "invoke", operation, &operation.value())?;
                    let unsent = self.config.protocol.request(operation, &format!("s{number}:{}", self.config.port));
                    worker.stage = Stage::Asking(socket, Request { operation, last, unsent, received: Vec::new() });
                }
                Stage::Asking(socket, request) if !request.unsent.is_empty() => {
                    let sent = network.send(*socket, &request.unsent, clock)?;
                    request.unsent.drain(..sent);
                }
                Stage::Asking(socket, request) => {
                    let bytes = network.receive(*socket, REPLY_BYTES_MAX, now)?;
                    request.received.extend(&bytes);
                    match self.config.protocol.reply(request.operation.action, &request.received, bytes.is_empty()) {
                        Some(reply) => return Ok(reply),
                        None if bytes.is_empty() => return Err(Errno::Reset.into()),
                        None if request.received.len() > REPLY_BYTES_MAX => {
                            return Ok(Reply::Unknown("the reply has more than 1 MiB".into()));
                        }
                        None => {}
                    }
                }
            }
        }
    }

    /// Returns the next operation, with its place among the final ones.
    fn next_operation(&mut self) -> (Operation, Option<u32>) {
        self.value += 1;
        let (keys, write) = (self.config.keys, Action::Write(self.value));
        if self.process.clock.now >= START + self.plan.healed {
            let action = if self.finished < keys { Action::Read } else { write };
            return (Operation { key: self.finished % keys, action }, Some(self.finished));
        }
        let key = u32::try_from(self.chance.below(keys.into())).expect("it is below a number of 32 bits");
        let action = match (self.chance.below(4), self.seen[key as usize]) {
            (0 | 1, _) => Action::Read,
            (2, Some(old)) if self.config.protocol.has_cas() => Action::Cas(old, self.value),
            _ => write,
        };
        (Operation { key, action }, None)
    }

    /// Prints the end of an operation.
    fn complete(&mut self, worker: &mut Worker, request: &Request, reply: &Reply) -> Answer {
        let operation = request.operation;
        let (value, seen) = match (reply, operation.action) {
            (Reply::Value(text), _) => {
                let number = text.as_ref().and_then(|text| text.parse::<u64>().ok());
                (number.map_or_else(|| json!(text), Value::from), number)
            }
            (Reply::Done, Action::Write(new) | Action::Cas(_, new)) => (operation.value(), Some(new)),
            (Reply::Unknown(_), Action::Write(_) | Action::Cas(..)) => {
                self.print(worker, "info", operation, &operation.value())?;
                // The write can still happen, so the worker continues as another process.
                worker.process += u64::from(self.config.workers);
                return Ok(());
            }
            _ => return self.print(worker, "fail", operation, &operation.value()),
        };
        self.seen[operation.key as usize] = seen;
        self.finished += u32::from(request.last == Some(self.finished));
        self.print(worker, "ok", operation, &value)
    }

    fn print(&mut self, worker: &Worker, kind: &str, operation: Operation, value: &Value) -> Answer {
        let (process, name, key) = (worker.process, operation.name(), operation.key());
        let line =
            format!(r#"{{"process": {process}, "type": "{kind}", "f": "{name}", "key": "{key}", "value": {value}}}"#);
        self.process.print((line + "\n").as_bytes())
    }
}
