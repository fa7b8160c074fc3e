//! Explains a wrong answer of a student's key/value service, which runs on top of the student's Raft.
//!
//! The course's own tester decides whether a test fails. [`Clerks`] gets each RPC of the *clerks*, as the course calls
//! the service's clients, and each reply. After a failure, it turns them into a history, in which the checker of
//! linearizability finds the wrong answer. The result is a [`FailureAccount`]: an explanation for the student, with the
//! operations that prove it.
//!
//! A clerk retries an operation until it succeeds. So calls with the same arguments are one operation, if the arguments
//! identify it, for example by a sequence number. It lasts from the first call to the first success:
//!
//! ```text
//! Append(k, x, seq 1) to S1    no reply          ┐
//! Append(k, x, seq 1) to S2    ErrWrongLeader    │ one operation with 3 calls
//! Append(k, x, seq 1) to S1    OK                ┘
//! Get(k, seq 2) to S1          OK, "xx"          wrong: the Append has taken effect twice
//! ```

use crate::record::{RecordKey, RecordReader, SourcePlace};
use raftbox_check::history::linearizability::{Counterexample, Options, Verdict, check};
use raftbox_check::history::{Answer, Call, History, Operation, shown};
use raftbox_check::{Breach, LINEARIZABILITY};
use raftbox_event::NodeId;
use raftbox_event::units::seconds;
use raftbox_explain::failure::{FailureAccount, LabHints, Lane, Line};
use raftbox_observe::EventRef;
use std::collections::BTreeMap;

const RULE: &str =
    "A Get sees each write that was acknowledged before it began, and each write takes effect once (paper, section 8)";
/// The most operations that an explanation shows beside the wrong answer and a duplicated Append.
const OTHERS_MAX: usize = 6;

/// The checker orders calls and replies by their *positions*. The nth of them has the position `n << 24`. The gaps let
/// a repeated Get begin right after its first call.
const POSITION_GAP_BITS: u32 = 24;

/// The part of a key's state that a check of the history compares.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Compared {
    ValuesAndVersions,
    OnlyVersions,
}

/// The fields of a request or a reply, by their names in lower case, such as `key: "k1"` and `seq: "7"`.
///
/// Students define these structs themselves, so the meaning of a field is guessed from its name.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ClerkFields(BTreeMap<String, String>);

impl ClerkFields {
    pub(crate) fn read(record: &mut RecordReader<'_>) -> Self {
        Self(std::iter::from_fn(|| Some((record.text()?.to_lowercase(), record.text()?.into()))).collect())
    }

    fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    fn version(&self) -> Option<u64> {
        self.get("version")?.parse().ok()
    }

    /// Whether a request has more than its key, value and kind, such as a version or a number.
    fn identifies_operation(&self) -> bool {
        self.0.keys().any(|name| !["key", "value", "op"].contains(&name.as_str()))
    }

    /// Returns the ID of the clerk, if a request has a field for it.
    fn clerk(&self) -> Option<&str> {
        let is_clerk = |name: &str| {
            ["clerk", "client", "cid", "ckid"].iter().any(|word| name.contains(word)) && !name.contains("seq")
        };
        self.0.iter().find(|(name, _)| is_clerk(name)).map(|(_, id)| id.as_str())
    }
}

/// The server of a call at one moment, as far as its RPCs show.
#[derive(Clone, Debug)]
pub(crate) struct ServerStatus {
    pub(crate) cluster: usize,
    pub(crate) id: NodeId,
    pub(crate) moment: EventRef,
    /// The number of commands that its Raft has accepted so far.
    pub(crate) commands_started: u64,
    /// Its role, such as "it leads term 3".
    pub(crate) role: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum ClerkVerb {
    Get,
    Put,
    Append,
}

/// The first call of an operation.
#[derive(Clone, Debug)]
struct ClerkRequest {
    kind: ClerkVerb,
    method: String,
    arguments: ClerkFields,
    clerk: usize,
    /// Its position among all calls and replies.
    position: u64,
    /// Its event in the run, with the time.
    began: EventRef,
}

/// An operation, with the number of its calls and its first success.
#[derive(Debug)]
struct ClerkOperation {
    request: ClerkRequest,
    calls: u32,
    success: Option<ClerkSuccess>,
}

#[derive(Debug)]
struct ClerkSuccess {
    position: u64,
    server: ServerStatus,
    reply: ClerkFields,
    /// Whether the server's Raft has accepted a command during the call.
    raft_got_command: bool,
}

/// A call that has not returned.
#[derive(Debug)]
struct ClerkCall {
    /// An index into `Clerks::operations`.
    operation: usize,
    /// The number of commands that its server had accepted at its start.
    commands_started: u64,
}

/// The operations of all clerks on one simulated network.
#[derive(Debug, Default)]
pub(crate) struct Clerks {
    operations: Vec<ClerkOperation>,
    /// For each kind and arguments, the index of the latest such operation in `operations`.
    by_arguments: BTreeMap<(ClerkVerb, ClerkFields), usize>,
    pending: BTreeMap<RecordKey, ClerkCall>,
    /// The number of each clerk, by its ID or else by its goroutine.
    clerk_numbers: BTreeMap<String, usize>,
    /// The number of calls and replies so far.
    events: u64,
    /// Whether a call is of an unknown kind, so that a write may be missing.
    has_unknown_calls: bool,
}

impl Clerks {
    /// Records that a goroutine calls a method, such as `KVServer.Get`. `key` identifies the RPC until it returns.
    pub(crate) fn call(
        &mut self,
        key: RecordKey,
        goroutine: u64,
        method: &str,
        arguments: ClerkFields,
        server: &ServerStatus,
    ) {
        // One method can serve two kinds, such as `PutAppend`. Its field `Op` then decides.
        let method = method.rsplit('.').next().unwrap_or(method);
        let kind = match arguments.get("op").unwrap_or(method).to_lowercase().as_str() {
            "get" => ClerkVerb::Get,
            "put" => ClerkVerb::Put,
            "append" => ClerkVerb::Append,
            _ => {
                self.has_unknown_calls = true;
                return;
            }
        };

        // Number the clerks from 1, for names such as `C2`.
        let (process, _) = key;
        let name = arguments.clerk().map_or_else(|| format!("{process} {goroutine}"), str::to_owned);
        let next_number = self.clerk_numbers.len() + 1;
        let clerk = *self.clerk_numbers.entry(name).or_insert(next_number);

        let position = self.next_position();
        let operation = self.find_or_add_operation(ClerkRequest {
            kind,
            method: method.into(),
            arguments,
            clerk,
            position,
            began: server.moment,
        });
        self.operations[operation].calls += 1;
        self.pending.insert(key, ClerkCall { operation, commands_started: server.commands_started });
    }

    /// Returns the operation that a request retries, or else adds one.
    fn find_or_add_operation(&mut self, mut request: ClerkRequest) -> usize {
        let arguments = (request.kind, request.arguments.clone());
        if request.arguments.identifies_operation()
            && let Some(&number) = self.by_arguments.get(&arguments)
        {
            let earlier = &self.operations[number];
            if request.kind != ClerkVerb::Get || earlier.success.is_none() {
                return number;
            }
            // A server can repeat its earlier answer to a Get, so this read can be as old as the first call.
            request.position = earlier.request.position + 1;
            request.began = earlier.request.began;
        }
        self.by_arguments.insert(arguments, self.operations.len());
        self.operations.push(ClerkOperation { request, calls: 0, success: None });
        self.operations.len() - 1
    }

    /// Returns a new position. It leaves a gap for repeated reads, which need positions right after their first call.
    fn next_position(&mut self) -> u64 {
        self.events += 1;
        self.events << POSITION_GAP_BITS
    }

    /// Records that an RPC has returned. `reply` is `None` if the RPC has failed.
    pub(crate) fn returned(&mut self, key: RecordKey, reply: Option<ClerkFields>, server: ServerStatus) {
        let Some(call) = self.pending.remove(&key) else { return };
        let Some(reply) = reply else { return };
        let position = self.next_position();
        let operation = &mut self.operations[call.operation];

        // A missing key is a valid answer to a Get. Any other error leaves the operation open.
        let is_success = match reply.get("err") {
            Some("OK") => true,
            Some("ErrNoKey") => operation.request.kind == ClerkVerb::Get,
            _ => false,
        };
        if is_success && reply.get("wrongleader") != Some("true") && operation.success.is_none() {
            let raft_got_command = server.commands_started > call.commands_started;
            operation.success = Some(ClerkSuccess { position, server, reply, raft_got_command });
        }
    }

    /// Returns the number of a cluster and the explanation of its wrong answer, if the RPCs show one. `methods` has the
    /// source line of each RPC handler.
    pub(crate) fn explain(&mut self, methods: &BTreeMap<String, SourcePlace>) -> Option<(usize, FailureAccount)> {
        if self.has_unknown_calls {
            return None;
        }
        // A read without an answer has no effect.
        self.operations.retain(|operation| operation.request.kind != ClerkVerb::Get || operation.success.is_some());
        self.operations.sort_by_key(|operation| operation.request.position);

        let mut found = self.counterexample(Compared::ValuesAndVersions);
        // In the lab of 2025 a Put names the version that it replaces. Two successes for one version show only in this
        // second check.
        if found.is_none() && self.operations.iter().any(|operation| operation.request.arguments.version().is_some()) {
            found = self.counterexample(Compared::OnlyVersions);
        }
        self.account(&found?, methods)
    }

    fn counterexample(&self, compared: Compared) -> Option<Counterexample> {
        let operations = self.operations.iter().map(|operation| operation.for_checker(compared)).collect();
        match check(&History { operations, empty_is_absent: true }, Options::default()).verdict {
            Verdict::Not(found) => Some(found),
            _ => None,
        }
    }

    /// Puts a counterexample into words, and returns them with the number of the cluster. It blames the operation with
    /// the wrong answer.
    fn account(
        &self,
        found: &Counterexample,
        methods: &BTreeMap<String, SourcePlace>,
    ) -> Option<(usize, FailureAccount)> {
        let culprit = &self.operations[found.culprit];
        let ClerkSuccess { server, reply, raft_got_command, .. } = culprit.success.as_ref()?;
        let value = reply.get("value").unwrap_or_default();
        let mut others =
            Vec::from_iter(found.conflict.iter().chain(&found.seen).map(|number| &self.operations[*number]));
        others.sort_by_key(|other| other.success.as_ref().map(|success| success.position));

        // The two usual bugs: a retried Append takes effect twice, or a read misses a write.
        let duplicate = self.operations.iter().find(|other| other.key() == culprit.key() && other.is_twice_in(value));
        let why = match (duplicate, others.iter().rfind(|other| other.may_be_missing_in(value))) {
            (Some(append), _) => format!("but that has {} twice", append.name()),
            (None, Some(write)) if culprit.request.kind == ClerkVerb::Get => {
                format!("but that misses {}", write.name())
            }
            (None, Some(write)) => format!("but {} has succeeded too", write.name()),
            (None, None) => "which no order of the operations explains".into(),
        };

        // Show the latest of the other operations, the duplicated Append, and the wrong answer.
        others.retain(|other| duplicate.is_none_or(|duplicate| !std::ptr::eq(*other, duplicate)));
        let shown = others.into_iter().rev().take(OTHERS_MAX).chain(duplicate);
        let mut lines = Vec::from_iter(shown.map(ClerkOperation::line));
        let mut answer = culprit.line().marked_as_violation(false);
        if !raft_got_command {
            answer.text += "; its Raft accepted no command during the call";
        }
        lines.push(answer);
        lines.sort_by_key(|line| line.at);

        // Point the student to the handlers, and to the advice for this kind of bug.
        let handler_line =
            |operation: &ClerkOperation| methods.get(&operation.request.method).map_or("", |place| place);
        let hints = match duplicate {
            Some(append) => LabHints::new(handler_line(culprit), handler_line(append), "duplicate-request"),
            None => LabHints::new(handler_line(culprit), "", "stale-read"),
        };
        let broken = format!("S{} answered {}{}, {why}", server.id, culprit.name(), culprit.answer());
        let breach = Breach::new(LINEARIZABILITY, server.moment, broken).by(server.id);
        Some((server.cluster, FailureAccount::of_lines(breach, RULE, lines, Some(hints))))
    }
}

impl ClerkOperation {
    fn key(&self) -> &str {
        self.request.arguments.get("key").unwrap_or_default()
    }

    fn value(&self) -> &str {
        self.request.arguments.get("value").unwrap_or_default()
    }

    /// Whether it is a retried Append whose text is more than once in a value.
    fn is_twice_in(&self, value: &str) -> bool {
        let is_retried_append = self.request.kind == ClerkVerb::Append && self.calls > 1;
        is_retried_append && !self.value().is_empty() && value.matches(self.value()).count() > 1
    }

    /// Whether it is a write that a read of this value may have missed. A Put always counts.
    fn may_be_missing_in(&self, value: &str) -> bool {
        match self.request.kind {
            ClerkVerb::Get => false,
            ClerkVerb::Put => true,
            ClerkVerb::Append => !value.contains(self.value()),
        }
    }

    /// Converts it for the checker. There, the state of a key is its version and its value, or only its version. It is
    /// empty if the key is absent. For a Put of `x` that replaces version 2:
    ///
    /// ```text
    /// ValuesAndVersions   Put("3 x")
    /// OnlyVersions        CompareAndSet("2 ", "3 "), which cannot succeed twice
    /// ```
    fn for_checker(&self, compared: Compared) -> Operation {
        let only_versions = compared == Compared::OnlyVersions;
        let state = |value: &str, version: Option<u64>| match version {
            Some(version @ 1..) => format!("{version} {}", if only_versions { "" } else { value }).into_bytes(),
            _ => value.as_bytes().to_vec(),
        };
        let if_present = |state: Vec<u8>| if state.is_empty() { None } else { Some(state) };

        let version = self.request.arguments.version();
        let new = state(self.value(), version.map(|version| version.saturating_add(1)));
        let (call, answer) = match self.request.kind {
            ClerkVerb::Get => {
                let reply = self.success.as_ref().map(|success| &success.reply);
                let found = reply.map(|reply| state(reply.get("value").unwrap_or_default(), reply.version()));
                (Call::Get, Answer::Value(found.and_then(if_present)))
            }
            ClerkVerb::Put if only_versions => {
                (Call::CompareAndSet(if_present(state("", version)), new), Answer::Swapped(true))
            }
            ClerkVerb::Put => (Call::Put(new), Answer::Done),
            ClerkVerb::Append => (Call::Append(new), Answer::Done),
        };

        let asked = self.request.position;
        let answered = self.success.as_ref().map(|success| (success.position, answer));
        // A clerk's operations can overlap here, so each is a process of its own.
        Operation { process: asked, key: self.key().into(), call, asked, answered }
    }

    /// Returns its name, such as `C2's Put "7" of "k1"`.
    fn name(&self) -> String {
        let ClerkRequest { kind, clerk, arguments, .. } = &self.request;
        let value =
            if *kind == ClerkVerb::Get { String::new() } else { format!(" {}", shown(self.value().as_bytes())) };
        let version =
            arguments.version().map(|version| format!(" as version {}", version.saturating_add(1))).unwrap_or_default();
        format!("C{clerk}'s {kind:?}{value} of {}{version}", shown(self.key().as_bytes()))
    }

    /// Returns its answer, to follow its name.
    fn answer(&self) -> String {
        let reply = match &self.success {
            Some(success) if self.request.kind == ClerkVerb::Get => &success.reply,
            _ => return " with OK".into(),
        };
        let version = reply.version().map(|version| format!(" at version {version}")).unwrap_or_default();
        format!(" with {}{version}", shown(reply.get("value").unwrap_or_default().as_bytes()))
    }

    /// Returns its line in an explanation: at the server that has answered, or else among the clients.
    fn line(&self) -> Line {
        let name = self.name();
        let began = self.request.began;
        let calls = if self.calls > 1 { format!(", {} calls", self.calls) } else { String::new() };
        let (moment, lane, text) = match &self.success {
            Some(ClerkSuccess { server: ServerStatus { id, moment, role, .. }, .. }) => {
                let text =
                    format!("S{id} answers {name} (sent at {}{calls}){}; {role}", seconds(began.at), self.answer());
                (*moment, Lane::Server(*id), text)
            }
            None => (began, Lane::Clients, format!("{name} begins, and never succeeds")),
        };
        let mut line = Line::new(moment, '·', &text);
        line.lane = Some(lane);
        line
    }
}
