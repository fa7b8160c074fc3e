//! A worker of the built-in client: it connects, sends one operation at a time, and prints it.

use crate::dialect::Envelope;
use crate::operation::{Action, Operation, Reply};
use crate::orders::OpenOrder;
use crate::readers::Contact;
use crate::workload::Completion;
use crate::{Calls, Client, Config, Etcd, Protocol, REPLY_BYTES_MAX, describe_errno, report};
use raftbox_observe::client_line::{ClientLine, DEFAULT_DELETE};
use raftbox_programs::native::{Errno, Host, NEVER, Nanos, START, SocketId, SyscallError, SyscallResult};
use serde_json::{Value, json};
use std::borrow::Cow;

/// Returns the protocol for a task. An adapter gets its deadline with each call, and an order can have a later one.
fn protocol_for(config: &Config, task: Task) -> Cow<'_, Protocol> {
    match (&config.protocol, task) {
        (&Protocol::Adapter(calls), Task::Order(open)) => {
            let timeout = open.timeout(Nanos::new(calls.timeout)).as_nanos();
            Cow::Owned(Protocol::Adapter(Calls { timeout, ..calls }))
        }
        (protocol, _) => Cow::Borrowed(protocol),
    }
}

fn error_field(text: &str) -> String {
    format!(r#", "error": {}"#, json!(text))
}

/// A request that waits for its reply.
struct Request {
    operation: Operation,
    /// The index of the final step that it attempts, if any.
    final_step: Option<u32>,
    /// The highest revision of etcd at its start.
    floor: u64,
    unsent: Vec<u8>,
    received: Vec<u8>,
}

enum Stage {
    Pausing,
    Connecting(SocketId),
    Asking(SocketId, Request),
}

/// The source of a worker's next operation.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Task {
    Workload,
    /// It reads this key at its server.
    Audit(u32),
    /// It deletes an unused key, to learn whether the servers know the default request. This operation is not in the history.
    TryDelete,
    /// It is one of the [readers](super::readers).
    Reader(Contact),
    /// It sends an [order](super::orders) to its server.
    Order(OpenOrder),
    /// Its order has ended.
    Finished,
}

/// A worker has one connection, and one operation at a time.
pub(crate) struct Worker {
    /// Its number in the history.
    process: u64,
    /// Its server, as an index into the plan's `servers`.
    server: usize,
    /// Its connection during a pause.
    idle: Option<SocketId>,
    stage: Stage,
    /// The end of the pause, or the timeout.
    until: Nanos,
    task: Task,
}

impl Worker {
    pub(crate) fn new(process: u64, server: usize, task: Task) -> Self {
        Self { process, server, idle: None, stage: Stage::Pausing, until: Nanos::ZERO, task }
    }

    pub(crate) fn is_finished(&self) -> bool {
        self.task == Task::Finished
    }

    fn is_resting_reader(&self) -> bool {
        matches!((self.task, &self.stage), (Task::Reader(_), Stage::Pausing))
    }

    /// Returns the next time at which it has work. A reader whose pause is over has no timer: other workers' results wake it.
    pub(crate) fn next_wakeup(&self, now: Nanos) -> Nanos {
        if self.is_resting_reader() && self.until <= now { NEVER } else { self.until }
    }

    /// Ends its pause, because a burst begins.
    pub(crate) fn end_pause(&mut self, now: Nanos) {
        if matches!(self.stage, Stage::Pausing) && !self.is_resting_reader() {
            self.until = now;
        }
    }
}

impl Client<'_> {
    /// Does all that a worker can do without waiting. Returns whether a burst begins.
    pub(crate) fn advance_worker(&mut self, worker: &mut Worker) -> SyscallResult<bool> {
        let now = self.process.now();
        if let (Task::Reader(last), Stage::Pausing) = (worker.task, &worker.stage) {
            let is_needed =
                || now < START + self.plan.heals_after && self.plan.active_server_indexes().contains(&worker.server);
            if !self.readers.is_due(worker.server, worker.until, last) || !is_needed() {
                return Ok(false);
            }
        }
        let result = self.poll(worker);
        if let (Some(watchdog), Stage::Asking(_, request)) = (&mut self.watchdog, &worker.stage) {
            watchdog.observe(self.process, &self.plan, request.operation, &result, worker.until)?;
        }
        let (reply, text, contact) = match result {
            Ok((Reply::Unclear, text)) => {
                let fix = "add its text to `missing`, `mismatch`, `rejected` or `unknown`";
                self.unclear_reply
                    .get_or_insert_with(|| format!("cannot tell whether the reply {text} is a success; {fix}"));
                (Reply::Unknown, text, Contact::Refusal)
            }
            Ok((reply @ Reply::Value(_), text)) => (reply, text, Contact::Value),
            Ok((reply, text)) => (reply, text, Contact::Refusal),
            Err(SyscallError::Failed(Errno::Again)) if now < worker.until => return Ok(false),
            Err(SyscallError::Failed(errno)) => (Reply::Unknown, describe_errno(errno).into(), Contact::None),
            Err(stop) => return Err(stop),
        };
        let was_sent = matches!(worker.stage, Stage::Asking(..));
        match std::mem::replace(&mut worker.stage, Stage::Pausing) {
            Stage::Pausing => {}
            Stage::Connecting(socket) => worker.idle = Some(socket),
            Stage::Asking(socket, request) => {
                worker.idle = Some(socket);
                self.complete(worker, &request, &reply, &text)?;
            }
        }
        if let Task::Order(open) = worker.task {
            self.disconnect(worker);
            let (task, pause) = self.end_attempt(open, &reply, was_sent)?;
            worker.task = task;
            worker.until = now + pause;
            return Ok(false);
        }
        if let Task::Reader(_) = worker.task {
            if contact == Contact::None {
                self.disconnect(worker);
            }
            let (contact, pause) = self.readers.pause(contact);
            worker.task = Task::Reader(contact);
            let pause = if contact == Contact::Value { self.workload.reader_pause(pause) } else { pause };
            worker.until = self.plan.end_of_pause(now, pause);
            return Ok(false);
        }
        Ok(self.schedule_next_operation(worker, &reply, text))
    }

    fn complete(&mut self, worker: &mut Worker, request: &Request, reply: &Reply, text: &str) -> SyscallResult {
        let Request { operation, final_step, floor, ref received, .. } = *request;
        let server = self.plan.servers[worker.server].node;
        match worker.task {
            Task::TryDelete => {
                let succeeds = *reply == Reply::Done;
                if succeeds {
                    self.delete_attempts_left = 0;
                    self.workload.allow_deletes();
                }
                let (name, reply) = (DEFAULT_DELETE.into(), text.into());
                return report(self.process, &ClientLine::Request { name, succeeds, server, reply });
            }
            // Followers may refuse all reads, so this says nothing about the cluster file.
            Task::Reader(_) | Task::Order(_)
                if operation.action == Action::Read && !matches!(reply, Reply::Value(_)) =>
            {
                return self.print(worker, "fail", operation, &Value::Null, &error_field(text));
            }
            _ => {}
        }
        if let Some(etcd) = &mut self.etcd {
            etcd.record_reply(server, operation, &|value| self.workload.value_text(value), floor, received);
        } else if self.config.dialect.is_strict()
            && let Some((_, body)) = self.config.protocol.decode(received, true)
        {
            self.success_forms.record(self.workload.name_and_argument(operation).0, operation.action, reply, &body);
        }
        if *reply == Reply::Done {
            self.readers.written = Some((operation.key, self.process.now()));
        }
        let outcome = self.workload.complete(operation, final_step, reply, text);
        let mut fields = String::new();
        if *reply == Reply::Mismatch {
            fields += self.mismatch_field(operation, received);
        }
        if outcome.has_error {
            fields += &error_field(text);
        }
        self.print(worker, outcome.kind.as_str(), operation, &outcome.value, &fields)?;

        // The write can still happen, so the worker continues as another process.
        worker.process += if outcome.kind == Completion::Info { self.worker_count } else { 0 };
        Ok(())
    }

    /// Returns the field by which the history says that an operation has found another value.
    fn mismatch_field(&self, operation: Operation, received: &[u8]) -> &'static str {
        let Config { protocol, dialect, .. } = &self.config;
        if dialect.quirks.mismatch_is_plain_failure {
            ""
        } else if protocol.only_assumes_mismatch(operation.action, received, dialect) {
            r#", "mismatch": "assumed""#
        } else {
            r#", "mismatch": true"#
        }
    }

    /// Chooses the server, the task and the time of a worker's next operation. Returns whether a burst begins.
    fn schedule_next_operation(&mut self, worker: &mut Worker, reply: &Reply, text: String) -> bool {
        let now = self.process.now();
        if !matches!(reply, Reply::Value(_) | Reply::Done) && worker.task != Task::TryDelete {
            let server = self.plan.servers[worker.server].node;
            self.last_error = format!("s{server}:{}: {text}", self.config.port_of(server));
            if self.is_healed() && !self.config.dialect.quirks.reports_only_last_error {
                self.errors_by_server.insert(server, text);
            }
        }
        self.readers.is_troubled = matches!(reply, Reply::Rejected | Reply::Unknown);
        if self.readers.is_troubled {
            if now < worker.until {
                self.readers.refused = Some((worker.server, now));
            }
            self.disconnect(worker);
            worker.server = self.plan.next_server_index(worker.server);
        }
        let pause = self.workload.pause(self.is_healed(), self.readers.is_troubled);
        worker.task = Task::Workload;
        worker.until = self.plan.end_of_pause(now, pause.duration);
        if self.config.stale_reads && now >= START + self.plan.heals_after {
            self.audit(worker);
        } else if *reply == Reply::Done && self.delete_attempts_left > 0 && !self.is_healed() {
            // This server has just taken a write, so a refusal is about the request itself.
            self.delete_attempts_left -= 1;
            (worker.task, worker.until) = (Task::TryDelete, now);
        }
        pause.starts_burst
    }

    fn disconnect(&mut self, worker: &mut Worker) {
        worker.idle.take().into_iter().for_each(|socket| self.process.close(socket));
    }

    /// Lets stale servers catch up for half of `settle`, and then has a worker read the next key at the next server.
    fn audit(&mut self, worker: &mut Worker) {
        let (now, members) = (self.process.now(), self.plan.active_server_indexes());
        let next = std::iter::from_fn(|| self.audit_reads.pop()).find(|read| members.contains(&read.server_index));
        worker.until =
            if next.is_some() { now } else { worker.until }.max(START + self.plan.heals_after + self.plan.settle / 2);
        worker.task = next.map_or(Task::Workload, |read| Task::Audit(read.key));
        if let Some(read) = next {
            self.disconnect(worker);
            worker.server = read.server_index;
        }
    }

    /// Returns the next reply of a worker, or `Again` if it must wait.
    fn poll(&mut self, worker: &mut Worker) -> SyscallResult<(Reply, String)> {
        let Host { node: number, ip } = self.plan.servers[worker.server];
        loop {
            let (now, timeout) = (self.process.now(), self.config.worker_timeout());
            match &mut worker.stage {
                Stage::Pausing if now < worker.until => return Err(Errno::Again.into()),
                Stage::Pausing => {
                    // An idle connection is readable if the server has closed it.
                    if let Some(closed) = worker.idle.take_if(|socket| self.process.is_readable(*socket)) {
                        self.process.close(closed);
                    }
                    let (ip, port) = self.config.destination(number, ip);
                    let dial = || self.process.connect(ip, port);
                    worker.stage = Stage::Connecting(worker.idle.take().map_or_else(dial, Ok)?);
                    let is_reader = matches!(worker.task, Task::Reader(_));
                    worker.until =
                        now.saturating_add(if is_reader { self.readers.connect_timeout(timeout) } else { timeout });
                }
                &mut Stage::Connecting(socket) => {
                    self.process.check_connected(socket)?;
                    let (operation, final_step) = match worker.task {
                        Task::Workload => self.workload.next(self.is_healed() && self.audit_reads.is_empty()),
                        Task::Audit(key) => (Operation { key, action: Action::Read }, None),
                        Task::TryDelete => (Operation { key: self.config.keys, action: Action::Delete }, None),
                        Task::Order(open) => {
                            worker.until = now.saturating_add(open.timeout(timeout));
                            (open.operation(), None)
                        }
                        Task::Finished => unreachable!("the client drops such a worker"),
                        Task::Reader(last) => {
                            worker.until = now.saturating_add(timeout);
                            (self.readers.next(last), None)
                        }
                    };
                    self.print(worker, "invoke", operation, &self.workload.name_and_argument(operation).1, "")?;
                    let port = self.config.port_of(number);
                    let dialect = &self.config.dialect;
                    let protocol = protocol_for(&self.config, worker.task);
                    let text = &|value| self.workload.value_text(value);
                    self.last_request_id += 1;
                    let (host, ids) = (&format!("s{number}:{port}"), Some([worker.process + 1, self.last_request_id]));
                    let unsent = protocol.encode_operation(operation, text, Envelope { host, ids, dialect });
                    let floor = self.etcd.as_ref().map_or(0, Etcd::revision);
                    worker.stage =
                        Stage::Asking(socket, Request { operation, final_step, floor, unsent, received: Vec::new() });
                }
                Stage::Asking(socket, request) if !request.unsent.is_empty() => {
                    let sent = self.process.send(*socket, &request.unsent)?;
                    request.unsent.drain(..sent);
                }
                Stage::Asking(socket, request) => {
                    let bytes = self.process.receive(*socket, REPLY_BYTES_MAX)?;
                    request.received.extend(&bytes);
                    match self.config.protocol.parse_reply(
                        request.operation,
                        &request.received,
                        bytes.is_empty(),
                        &self.config.dialect,
                    ) {
                        Some(reply) => return Ok(reply),
                        None if bytes.is_empty() => return Err(Errno::Reset.into()),
                        None if request.received.len() > REPLY_BYTES_MAX => {
                            if self.config.dialect.is_strict() {
                                self.unclear_reply =
                                    Some("cannot read a reply of more than 1 MiB; set a shorter `for`".into());
                            }
                            return Ok((Reply::Unknown, "the reply has more than 1 MiB".into()));
                        }
                        None => {}
                    }
                }
            }
        }
    }

    /// Prints an entry of the history. Each of its `more_fields` begins with a comma.
    fn print(
        &mut self,
        worker: &Worker,
        kind: &str,
        operation: Operation,
        value: &Value,
        more_fields: &str,
    ) -> SyscallResult {
        if worker.task == Task::TryDelete {
            return Ok(());
        }
        let (process, name, key) = (worker.process, self.workload.name_and_argument(operation).0, operation.key());
        let line = format!(
            r#"{{"process": {process}, "type": "{kind}", "f": "{name}", "key": "{key}", "value": {value}{more_fields}}}"#
        );
        self.process.print((line + "\n").as_bytes())
    }
}
