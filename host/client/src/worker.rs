//! Drives one *worker* of the built-in client. A worker has one TCP connection, and sends one operation at a time.
//!
//! The client's event loop calls [`Client::advance_worker`] for each worker in each turn. It never blocks: a call that
//! would block returns `EAGAIN`, and the worker continues from its [`Stage`] in a later turn.
//!
//! ```text
//! Pausing ──▶ Connecting ──▶ Requesting ──▶ Pausing ──▶ …
//!                         │              │
//!              prints "invoke"        prints "ok", "fail" or "info"
//! ```
//!
//! The printed lines are the *history*, in Jepsen's format, which the checker of linearizability reads:
//!
//! ```text
//! {"process": 2, "type": "invoke", "f": "write", "key": "k0", "value": 17}
//! {"process": 2, "type": "info", "f": "write", "key": "k0", "value": 17, "error": "timeout"}
//! ```
//!
//! A worker's [`Task`] says where its operations come from. Most take them from the workload. These keep their
//! connection while all goes well, and move to the next server after a failure.

use crate::dialect::Envelope;
use crate::operation::{Action, Operation, Reply};
use crate::orders::OpenOrder;
use crate::place::{self, Parts};
use crate::readers::ReadState;
use crate::workload::{Completion, PAUSE};
use crate::{Calls, Client, Config, Protocol, REPLY_BYTES_MAX, describe_errno, report};
use raftbox_observe::client_line::{ClientLine, DEFAULT_DELETE};
use raftbox_observe::host_line::MachineLimit;
use raftbox_programs::native::{Errno, Host, NEVER, Nanos, START, SocketId, SyscallError, SyscallResult};
use raftbox_scenario::Workload;
use serde_json::{Value, json};
use std::borrow::Cow;

pub(crate) struct Worker {
    /// Its `process` in the history.
    process_number: u64,
    /// An index into `RunInfo::servers`.
    server_index: usize,
    /// The connection that it keeps open during a pause.
    idle_socket: Option<SocketId>,
    stage: Stage,
    /// The end of the pause, or the timeout of the attempt.
    deadline: Nanos,
    task: Task,
    /// The number of its next pauses that keep their usual length, because of a rush.
    rushed_pauses: u32,
}

enum Stage {
    Pausing,
    Connecting(SocketId),
    Requesting(SocketId, Request),
}

/// A request that waits for its reply.
struct Request {
    operation: Operation,
    /// The index of the workload's final step that it attempts, if the faults have ended.
    final_step: Option<u32>,
    /// The highest revision of etcd that the client knew when the request began.
    revision_at_start: u64,
    unsent: Vec<u8>,
    received: Vec<u8>,
}

/// The source of a worker's next operation.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Task {
    Workload,
    /// It reads this key after the faults, to check that its server has caught up.
    Audit(u32),
    /// It deletes an unused key, to learn whether the servers know the default request for that. This operation is not
    /// in the history.
    TryDelete,
    /// It is a [reader](super::readers): it only reads, always at the same server, to catch stale reads.
    Reader(ReadState),
    /// It sends an [order](super::orders): one operation that the scenario has asked for.
    Order(OpenOrder),
    /// It sends the writes of a [flood](super::flood), which are not in the history.
    Flood,
    /// Its order or its flood has ended, so the client drops it.
    Finished,
}

impl Worker {
    pub(crate) fn new(process_number: u64, server_index: usize, task: Task) -> Self {
        Self {
            process_number,
            server_index,
            idle_socket: None,
            stage: Stage::Pausing,
            deadline: Nanos::ZERO,
            task,
            rushed_pauses: 0,
        }
    }

    pub(crate) fn is_finished(&self) -> bool {
        self.task == Task::Finished
    }

    fn is_pausing_reader(&self) -> bool {
        matches!((self.task, &self.stage), (Task::Reader(_), Stage::Pausing))
    }

    /// Returns the next time at which it has work. A reader whose pause is over waits for other workers' results.
    pub(crate) fn next_wakeup(&self, now: Nanos) -> Nanos {
        if self.is_pausing_reader() && self.deadline <= now { NEVER } else { self.deadline }
    }

    /// Ends its pause, because a burst begins.
    pub(crate) fn end_pause(&mut self, now: Nanos) {
        if matches!(self.stage, Stage::Pausing) && !self.is_pausing_reader() {
            self.deadline = now;
        }
    }

    /// Begins a *rush*: it sends this many operations at its full speed, the first of them at once. An operation that
    /// is under way counts as the first.
    pub(crate) fn rush(&mut self, now: Nanos, operations: u32) {
        if !matches!(self.task, Task::Workload | Task::Reader(_)) {
            return;
        }
        self.rushed_pauses = operations.saturating_sub(1);
        if matches!(self.stage, Stage::Pausing) {
            self.deadline = self.deadline.min(now);
        }
    }

    /// Begins a pause, which lasts until `usual_end` in a rush, and otherwise until `slow_end`.
    fn begin_pause(&mut self, usual_end: Nanos, slow_end: Nanos) {
        if self.rushed_pauses > 0 {
            self.rushed_pauses -= 1;
            self.deadline = usual_end;
        } else {
            self.deadline = slow_end;
        }
    }
}

impl Client<'_> {
    /// Does all that a worker can do without waiting.
    ///
    /// Returns whether a *burst* begins, in which all workers race for one key.
    pub(crate) fn advance_worker(&mut self, worker: &mut Worker) -> SyscallResult<bool> {
        let now = self.process.now();
        if let (Task::Reader(state), Stage::Pausing) = (worker.task, &worker.stage)
            && !self.is_reader_due(worker, state, now)
        {
            return Ok(false);
        }

        let result = self.poll(worker);
        if let (Some(watchdog), Stage::Requesting(_, request)) = (&mut self.watchdog, &worker.stage)
            && let Protocol::Adapter(calls) = self.config.protocol
        {
            watchdog.observe(
                self.process,
                &self.run_info,
                &calls.function(request.operation),
                &result,
                worker.deadline,
            )?;
        }
        let (reply, text, read_state) = match result {
            Ok((Reply::Unclear, text)) => {
                self.unclear_reply.get_or_insert_with(|| describe_unclear_reply(&worker.stage, &text));
                (Reply::Unknown, text, ReadState::Refused)
            }
            Ok((reply, text)) if reply.has_values() => (reply, text, ReadState::GotValue),
            Ok((reply, text)) => (reply, text, ReadState::Refused),
            Err(SyscallError::Failed(Errno::Again)) if now < worker.deadline => return Ok(false),
            Err(SyscallError::Failed(errno)) => (Reply::Unknown, describe_errno(errno).into(), ReadState::NoReply),
            Err(fatal) => return Err(fatal),
        };

        // The attempt has ended. It is in the history only if it got as far as a request.
        let was_sent = matches!(worker.stage, Stage::Requesting(..));
        match std::mem::replace(&mut worker.stage, Stage::Pausing) {
            Stage::Pausing => {}
            Stage::Connecting(socket) => worker.idle_socket = Some(socket),
            Stage::Requesting(socket, request) => {
                worker.idle_socket = Some(socket);
                self.record_reply(worker, &request, &reply, &text)?;
            }
        }

        match worker.task {
            Task::Order(order) => self.retry_or_finish_order(worker, order, &reply, was_sent, now)?,
            Task::Reader(_) => self.schedule_next_read(worker, read_state, now),
            Task::Flood => self.continue_flood(worker, &reply, now),
            _ => return Ok(self.schedule_next_operation(worker, &reply, text)),
        }
        Ok(false)
    }

    /// Readers work only during the faults, and only at servers that can be members.
    fn is_reader_due(&self, reader: &Worker, state: ReadState, now: Nanos) -> bool {
        self.readers.is_due(reader.server_index, reader.deadline, state)
            && now < START + self.run_info.heals_after
            && self.run_info.active_server_indexes().contains(&reader.server_index)
    }

    /// Moves a worker through its stages. Returns the meaning and the text of its reply, or `Again` if it must wait.
    fn poll(&mut self, worker: &mut Worker) -> SyscallResult<(Reply, String)> {
        loop {
            let now = self.process.now();
            match &mut worker.stage {
                Stage::Pausing if now < worker.deadline => return Err(Errno::Again.into()),
                Stage::Pausing => self.start_connecting(worker, now)?,
                &mut Stage::Connecting(socket) => {
                    self.process.check_connected(socket)?;
                    worker.stage = Stage::Requesting(socket, self.start_request(worker, now)?);
                }
                Stage::Requesting(socket, request) if !request.unsent.is_empty() => {
                    let sent = self.process.send(*socket, &request.unsent)?;
                    request.unsent.drain(..sent);
                }
                Stage::Requesting(socket, request) => {
                    if let Some(reply) = self.receive(*socket, request)? {
                        return Ok(reply);
                    }
                }
            }
        }
    }

    /// Reuses the worker's connection or opens a new one, and starts the timeout of the attempt.
    fn start_connecting(&mut self, worker: &mut Worker, now: Nanos) -> SyscallResult {
        // An idle connection is readable if the server has closed it.
        if let Some(closed) = worker.idle_socket.take_if(|socket| self.process.is_readable(*socket)) {
            self.process.close(closed);
        }
        let socket = if let Some(socket) = worker.idle_socket.take() {
            socket
        } else {
            let Host { node, ip } = self.run_info.servers[worker.server_index];
            let (ip, port) = self.config.destination(node, ip);
            self.process.connect(ip, port)?
        };
        worker.stage = Stage::Connecting(socket);

        let timeout = match worker.task {
            Task::Reader(_) => self.readers.draw_connect_timeout(self.config.worker_timeout()),
            _ => self.config.worker_timeout(),
        };
        worker.deadline = now.saturating_add(timeout);
        Ok(())
    }

    /// Chooses the operation of a connected worker, prints its invocation, and encodes it.
    fn start_request(&mut self, worker: &mut Worker, now: Nanos) -> SyscallResult<Request> {
        self.workload.set_time(now);
        let (operation, final_step) = match worker.task {
            Task::Workload => self.workload.next(self.is_healed() && self.audit_reads.is_empty()),
            Task::Audit(key) => (Operation { key, action: Action::Read }, None),
            Task::TryDelete => {
                let unused_key = self.config.keys;
                (Operation { key: unused_key, action: Action::Delete }, None)
            }
            Task::Order(order) => (order.operation(), None),
            Task::Flood => (self.flood.next_write(), None),
            Task::Reader(state) => (self.workload.widen_read(self.readers.next_read(state)), None),
            Task::Finished => unreachable!("the client drops such a worker"),
        };
        let (_, argument) = self.workload.name_and_argument(operation);
        self.print_entry(worker, "invoke", operation, &argument, "")?;

        let timeout = self.start_timeout(worker, operation, now);
        let unsent = self.encode(worker, operation, timeout);
        Ok(Request { operation, final_step, revision_at_start: self.etcd_revision(), unsent, received: Vec::new() })
    }

    /// Sets the deadline of a worker's request. Returns the timeout of its operation, which an adapter gets too.
    fn start_timeout(&mut self, worker: &mut Worker, operation: Operation, now: Nanos) -> Nanos {
        let usual = Nanos::new(self.config.timeout);
        if let Task::Order(order) = worker.task {
            worker.deadline = now.saturating_add(order.timeout(self.config.worker_timeout()));
            return order.timeout(usual);
        }

        // The usual timeout has begun with the connection. Only a reader connects with a shorter one.
        let timeout = self.workload.timeout(operation, self.is_healed(), usual);
        if timeout != usual || matches!(worker.task, Task::Reader(_)) {
            worker.deadline = now.saturating_add(timeout).saturating_add(self.config.grace());
        }
        timeout
    }

    fn encode(&mut self, worker: &Worker, operation: Operation, timeout: Nanos) -> Vec<u8> {
        let server = self.run_info.servers[worker.server_index].node;
        let mut captured = self.process.setup_state().captured_for(server);
        let (old, _) = operation.action.old_and_new();
        let fields_of = |number| self.workload.captured(number).cloned().unwrap_or_default();
        captured.extend(fields_of(old));

        self.last_request_id += 1;
        let client_id = worker.process_number + 1;
        let envelope = Envelope {
            host: &format!("s{server}:{}", self.config.port_of(server)),
            ids: Some([client_id, self.last_request_id]),
            captured: &captured,
            dialect: &self.config.dialect,
        };
        let value_text = |value| self.workload.value_text(value);
        with_timeout(&self.config.protocol, timeout).encode_operation(operation, &value_text, &fields_of, envelope)
    }

    /// Reads from the socket once. Returns the reply if it is now complete.
    fn receive(&mut self, socket: SocketId, request: &mut Request) -> SyscallResult<Option<(Reply, String)>> {
        let bytes = self.process.receive(socket, REPLY_BYTES_MAX)?;
        let is_closed = bytes.is_empty();
        request.received.extend(&bytes);

        let Config { protocol, dialect, .. } = &self.config;
        match protocol.parse_reply(request.operation, &request.received, is_closed, dialect) {
            None if is_closed => Err(Errno::Reset.into()),
            None if request.received.len() > REPLY_BYTES_MAX => {
                if !dialect.quirks.accepts_cut_replies {
                    return Err(self.process.stop_at_limit(MachineLimit::Reply));
                }
                if dialect.is_strict() {
                    self.unclear_reply = Some("cannot read a reply of more than 1 MiB; set a shorter `for`".into());
                }
                Ok(Some((Reply::Unknown, "the reply has more than 1 MiB".into())))
            }
            reply => Ok(reply),
        }
    }

    /// Passes the result of a request to all parts of the client that need it, and prints it in the history.
    fn record_reply(&mut self, worker: &mut Worker, request: &Request, reply: &Reply, text: &str) -> SyscallResult {
        let Request { operation, final_step, revision_at_start, ref received, .. } = *request;
        let server = self.run_info.servers[worker.server_index].node;
        let is_failed_read = operation.action.is_read() && !reply.has_values();
        match worker.task {
            Task::TryDelete => {
                let succeeds = *reply == Reply::Done;
                if succeeds {
                    self.delete_attempts_left = 0;
                    self.workload.allow_deletes();
                }
                let line = ClientLine::Request { name: DEFAULT_DELETE.into(), succeeds, server, reply: text.into() };
                return report(self.process, &line);
            }
            Task::Flood => return Ok(()),
            // Followers may refuse all reads. The workload would take that for a mistake in the user's cluster file.
            Task::Reader(_) | Task::Order(_) if is_failed_read => {
                return self.print_entry(worker, "fail", operation, &operation.value(), &error_field(text));
            }
            _ => {}
        }

        // Some checks need the whole response, of which `text` is only an excerpt. No more bytes of it will come.
        let is_closed = true;
        if let Some(etcd) = &mut self.etcd {
            etcd.record_reply(server, operation, &|value| self.workload.value_text(value), revision_at_start, received);
        } else if self.config.dialect.is_strict()
            && let Some((_, body)) = self.config.protocol.decode(received, is_closed)
        {
            let name = match operation.action {
                // Its replies have other forms than those of the other transactions.
                Action::Batch(_) if operation.action.is_conditional() => "cas_many",
                _ => self.workload.name_and_argument(operation).0,
            };
            self.success_forms.record(name, operation.action, reply, &body);
            self.capture(operation, reply, Parts { body: &body, bytes: received });
        }
        if *reply == Reply::Done || (reply.has_values() && !operation.action.is_read()) {
            self.readers.record_write(operation.key, self.process.now());
        }

        self.workload.set_time(self.process.now());
        let outcome = self.workload.complete(operation, final_step, reply, text);
        if outcome.kind == Completion::Ok {
            self.last_success_at = self.process.now();
        }
        let mut fields = String::new();
        if *reply == Reply::Mismatch {
            fields += self.mismatch_field(operation, received);
        }
        if matches!(reply, Reply::Rejected | Reply::Mismatch) {
            fields += &self.assumed_status_field(operation, received);
        }
        if outcome.has_error {
            fields += &error_field(text);
        }
        self.print_entry(worker, outcome.kind.as_str(), operation, &outcome.value, &fields)?;

        // In the history, a process has one operation at a time, and this operation can still take effect. So the
        // worker continues under a new process number.
        if outcome.kind == Completion::Info {
            worker.process_number += self.worker_count;
        }
        Ok(())
    }

    /// Keeps the version of a value that was read, or the token of a lock that was acquired.
    fn capture(&mut self, operation: Operation, reply: &Reply, parts: Parts<'_>) {
        let places = &self.config.dialect.capture;
        let has_fields = matches!(
            (operation.action, reply),
            (Action::Read, Reply::Value(Some(_))) | (Action::Acquire(_), Reply::Done)
        );
        if places.is_empty() || !has_fields {
            return;
        }
        match place::capture(places, &operation.key(), parts) {
            Ok(fields) => {
                self.has_captured = true;
                self.workload.record_capture(operation, reply, fields);
            }
            Err(error) => self.capture_error = Some(error),
        }
    }

    /// Returns the field by which the history says that a compare-and-set has found another value.
    fn mismatch_field(&self, operation: Operation, received: &[u8]) -> &'static str {
        let Config { protocol, dialect, .. } = &self.config;
        // The mismatch of a batch does not say which key had another value.
        if dialect.quirks.mismatch_is_plain_failure || matches!(operation.action, Action::Batch(_)) {
            ""
        } else if protocol.only_assumes_mismatch(operation.action, received, dialect) {
            r#", "mismatch": "assumed""#
        } else {
            r#", "mismatch": true"#
        }
    }

    /// Returns the field by which the history says that a write has failed only by the usual meaning of its status.
    fn assumed_status_field(&self, operation: Operation, received: &[u8]) -> String {
        let Config { protocol, dialect, kind, .. } = &self.config;
        // The read of a queue removes an element.
        let is_write = !operation.action.is_read() || *kind == Workload::Queue;
        if !is_write || dialect.quirks.trusts_statuses {
            return String::new();
        }
        match protocol.unlisted_client_error(operation.action, received, dialect) {
            Some(status) => format!(r#", "assumed_status": {status}"#),
            None => String::new(),
        }
    }

    fn retry_or_finish_order(
        &mut self,
        worker: &mut Worker,
        mut order: OpenOrder,
        reply: &Reply,
        was_sent: bool,
        now: Nanos,
    ) -> SyscallResult {
        self.disconnect(worker);
        if let Some(pause) = order.retry_after(reply) {
            worker.task = Task::Order(order);
            worker.deadline = now + pause;
        } else {
            order.report_reply(self.process, reply, was_sent)?;
            worker.task = Task::Finished;
            worker.deadline = now;
        }
        Ok(())
    }

    fn continue_flood(&mut self, worker: &mut Worker, reply: &Reply, now: Nanos) {
        worker.deadline = now;
        if *reply == Reply::Done {
            self.flood.record_success();
        } else {
            self.disconnect(worker);
            worker.server_index = self.run_info.next_server_index(worker.server_index);
            let (_, longest_pause) = PAUSE;
            worker.deadline = self.run_info.end_of_background_pause(now, longest_pause);
        }

        if self.flood.is_complete() || worker.deadline >= START + self.run_info.heals_after {
            self.disconnect(worker);
            worker.task = Task::Finished;
        }
    }

    fn schedule_next_read(&mut self, reader: &mut Worker, state: ReadState, now: Nanos) {
        if state == ReadState::NoReply {
            self.disconnect(reader);
        }
        let (state, mut pause) = self.readers.draw_pause(state);
        if state == ReadState::GotValue {
            pause = self.workload.reader_pause(pause);
        }
        reader.task = Task::Reader(state);
        reader.begin_pause(now + pause, self.run_info.end_of_reader_pause(now, pause));
    }

    /// Chooses the server, the task and the time of a worker's next operation. Returns whether a burst begins.
    fn schedule_next_operation(&mut self, worker: &mut Worker, reply: &Reply, text: String) -> bool {
        let now = self.process.now();

        // Keep the error, for the message if the cluster never recovers.
        if !reply.has_values() && *reply != Reply::Done && worker.task != Task::TryDelete {
            let server = self.run_info.servers[worker.server_index].node;
            self.last_error = format!("s{server}:{}: {text}", self.config.port_of(server));
            if self.is_healed() && !self.config.dialect.quirks.reports_only_last_error {
                self.errors_by_server.insert(server, text);
            }
        }

        // After a failure, try the next server.
        let has_failed = matches!(reply, Reply::Rejected | Reply::Unknown);
        self.readers.is_cluster_failing = has_failed;
        if has_failed {
            if now < worker.deadline {
                self.readers.record_early_failure(worker.server_index, now);
            }
            self.disconnect(worker);
            worker.server_index = self.run_info.next_server_index(worker.server_index);
        }

        let pause = self.workload.pause(self.is_healed(), has_failed);
        worker.task = Task::Workload;
        let slow_end = self.run_info.end_of_pause(now, pause.duration, self.last_success_at);
        worker.begin_pause(now + pause.duration, slow_end.min(now.saturating_add(self.workload.longest_pause())));

        // Two other tasks have priority over the workload.
        if self.config.stale_reads && now >= START + self.run_info.heals_after {
            self.schedule_audit_read(worker, now);
        } else if *reply == Reply::Done && self.delete_attempts_left > 0 && !self.is_healed() {
            // This server has just taken a write, so a refusal is about the request itself.
            self.delete_attempts_left -= 1;
            worker.task = Task::TryDelete;
            worker.deadline = now;
        }
        pause.starts_burst
    }

    /// Gives a worker the next read that checks whether a server has caught up, if one remains.
    fn schedule_audit_read(&mut self, worker: &mut Worker, now: Nanos) {
        let active_servers = self.run_info.active_server_indexes();
        while let Some(read) = self.audit_reads.pop() {
            if active_servers.contains(&read.server_index) {
                self.disconnect(worker);
                worker.server_index = read.server_index;
                worker.task = Task::Audit(read.key);
                worker.deadline = now;
                break;
            }
        }

        // Stale servers get half of the time after the faults to catch up.
        let caught_up_at = START + self.run_info.heals_after + self.run_info.settle / 2;
        worker.deadline = worker.deadline.max(caught_up_at);
    }

    fn disconnect(&mut self, worker: &mut Worker) {
        if let Some(socket) = worker.idle_socket.take() {
            self.process.close(socket);
        }
    }

    /// Prints an entry of the history. Each of its `more_fields` begins with a comma.
    fn print_entry(
        &mut self,
        worker: &Worker,
        kind: &str,
        operation: Operation,
        value: &Value,
        more_fields: &str,
    ) -> SyscallResult {
        if matches!(worker.task, Task::TryDelete | Task::Flood) {
            return Ok(());
        }
        let process = worker.process_number;
        let (name, _) = self.workload.name_and_argument(operation);
        let mut fields = match operation.action {
            Action::Batch(_) => format!(r#""value": {value}"#),
            _ => format!(r#""key": "{}", "value": {value}"#, operation.key()),
        };
        if let Some(lease) = self.config.lease {
            fields += &format!(r#", "lease": {lease}, "time": {}"#, (self.process.now() - START).as_nanos());
        }
        let line = format!(r#"{{"process": {process}, "type": "{kind}", "f": "{name}", {fields}{more_fields}}}"#);
        self.process.print((line + "\n").as_bytes())
    }
}

/// Returns the protocol for one operation. The user's adapter gets a timeout with each call.
fn with_timeout(protocol: &Protocol, timeout: Nanos) -> Cow<'_, Protocol> {
    match *protocol {
        Protocol::Adapter(calls) => Cow::Owned(Protocol::Adapter(Calls { timeout: timeout.as_nanos(), ..calls })),
        _ => Cow::Borrowed(protocol),
    }
}

/// Returns the message for a reply that the client has not understood, with the remedy.
fn describe_unclear_reply(stage: &Stage, text: &str) -> String {
    let fix = "add its text to `missing`, `mismatch`, `rejected` or `unknown`";
    if let Stage::Requesting(_, request) = stage
        && let Action::Batch(batch) = request.operation.action
        && request.operation.action.is_read()
    {
        let kind = batch.kind;
        return format!("cannot find each key in the reply {text}; set `{kind}.answer`, or if it is an error, {fix}");
    }
    format!("cannot tell whether the reply {text} is a success; {fix}")
}

fn error_field(text: &str) -> String {
    format!(r#", "error": {}"#, json!(text))
}
