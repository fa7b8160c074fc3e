//! Explains a wrong answer of a key/value service from the RPCs of its clerks. The lab's tester decides whether a test fails.
//!
//! The calls with the same arguments are one operation, if the arguments identify it. It lasts from the first call to the first success.

use crate::cluster::Place;
use crate::record::Record;
use raftbox_check::history::linearizability::{Counterexample, Options, Verdict, check};
use raftbox_check::history::{Answer, Call, History, Operation, shown};
use raftbox_check::{Breach, LINEARIZABILITY};
use raftbox_event::NodeId;
use raftbox_event::units::seconds;
use raftbox_explain::failure::{FailureAccount, LabHints, Lane, Line};
use raftbox_explain::view::EventRef;
use std::collections::BTreeMap;

const RULE: &str =
    "A Get sees each write that was acknowledged before it began, and each write takes effect once (paper, section 8)";
/// The most other operations in an account.
const OTHERS_MAX: usize = 6;

/// The numbers, texts and flags of a message, by their names in lower case.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Fields(BTreeMap<String, String>);

impl Fields {
    pub(crate) fn read(record: &mut Record<'_>) -> Self {
        Self(std::iter::from_fn(|| Some((record.text()?.to_lowercase(), record.text()?.into()))).collect())
    }

    fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    fn version(&self) -> Option<u64> {
        self.get("version")?.parse().ok()
    }

    /// Whether a request has more than its key, value and kind, such as a version or a number.
    fn identifies(&self) -> bool {
        self.0.keys().any(|name| !["key", "value", "op"].contains(&name.as_str()))
    }

    fn clerk(&self) -> Option<&str> {
        let is_clerk = |name: &str| {
            ["clerk", "client", "cid", "ckid"].iter().any(|word| name.contains(word)) && !name.contains("seq")
        };
        self.0.iter().find(|(name, _)| is_clerk(name)).map(|(_, id)| id.as_str())
    }
}

/// The server of a call, as the watcher sees it at one moment.
#[derive(Clone, Debug)]
pub(crate) struct Seen {
    pub(crate) cluster: usize,
    pub(crate) id: NodeId,
    pub(crate) moment: EventRef,
    /// The number of commands that its Raft has accepted so far.
    pub(crate) starts: u64,
    /// Its role, as a clause.
    pub(crate) role: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Get,
    Put,
    Append,
}

/// The first call of an operation.
#[derive(Clone, Debug)]
struct Request {
    kind: Kind,
    method: String,
    arguments: Fields,
    clerk: usize,
    /// Its place among all calls and replies, and its time.
    place: u64,
    began: EventRef,
}

/// A request, with its success.
#[derive(Debug)]
struct Asked {
    request: Request,
    calls: u32,
    success: Option<Success>,
}

#[derive(Debug)]
struct Success {
    place: u64,
    server: Seen,
    reply: Fields,
    /// Whether the server's Raft has accepted a command during the call.
    has_started: bool,
}

/// The operations on one network.
#[derive(Debug, Default)]
pub(crate) struct Clerks {
    all: Vec<Asked>,
    by_arguments: BTreeMap<(Kind, Fields), usize>,
    /// The operation of each call that has not returned, and the number of its server's commands at its start.
    pending: BTreeMap<(u32, u64), (usize, u64)>,
    /// The number of each clerk, by its id or its goroutine.
    numbers: BTreeMap<String, usize>,
    places: u64,
    /// Whether a call with a key is of an unknown kind, so that a write may be missing.
    is_partial: bool,
}

impl Clerks {
    /// A goroutine calls a method, such as `KVServer.Get`.
    pub(crate) fn call(&mut self, key: (u32, u64), goroutine: u64, method: &str, arguments: Fields, server: &Seen) {
        let method = method.rsplit('.').next().unwrap_or(method);
        let kind = match arguments.get("op").unwrap_or(method).to_lowercase().as_str() {
            "get" => Kind::Get,
            "put" => Kind::Put,
            "append" => Kind::Append,
            _ => return self.is_partial = true,
        };
        let (name, count) =
            (arguments.clerk().map_or_else(|| format!("{} {goroutine}", key.0), str::to_owned), self.numbers.len());
        let clerk = *self.numbers.entry(name).or_insert(count + 1);
        let (first, place) = (self.by_arguments.get(&(kind, arguments.clone())).copied(), self.next_place());
        let mut request = Request { kind, method: method.into(), arguments, clerk, place, began: server.moment };
        let own = match first.filter(|_| request.arguments.identifies()) {
            Some(first) if kind != Kind::Get || self.all[first].success.is_none() => first,
            earlier => {
                // A server can repeat its earlier answer to a Get, so such a read can be as old as the first call.
                if let Some(first) = earlier.map(|first| &self.all[first].request) {
                    (request.place, request.began) = (first.place + 1, first.began);
                }
                self.by_arguments.insert((kind, request.arguments.clone()), self.all.len());
                self.all.push(Asked { request, calls: 0, success: None });
                self.all.len() - 1
            }
        };
        self.all[own].calls += 1;
        self.pending.insert(key, (own, server.starts));
    }

    /// Returns a new place. Repeated reads take those between two of them.
    fn next_place(&mut self) -> u64 {
        self.places += 1;
        self.places << 24
    }

    /// A call returns, with its reply if it has one.
    pub(crate) fn returned(&mut self, key: (u32, u64), reply: Option<Fields>, server: Seen) {
        let (Some((own, starts)), Some(reply)) = (self.pending.remove(&key), reply) else { return };
        let (place, asked) = (self.next_place(), &mut self.all[own]);
        let is_success =
            reply.get("err") == Some("OK") || reply.get("err") == Some("ErrNoKey") && asked.request.kind == Kind::Get;
        if is_success && reply.get("wrongleader") != Some("true") && asked.success.is_none() {
            asked.success = Some(Success { place, has_started: server.starts > starts, server, reply });
        }
    }

    /// Returns the account of a wrong answer and its cluster, if the RPCs show one. `handlers` has the place of each method.
    pub(crate) fn explain(&mut self, handlers: &BTreeMap<String, Place>) -> Option<(usize, FailureAccount)> {
        self.all.retain(|asked| asked.request.kind != Kind::Get || asked.success.is_some());
        self.all.sort_by_key(|asked| asked.request.place);
        let has_versions = self.all.iter().any(|asked| asked.request.arguments.version().is_some());
        let wrong = |of_versions: bool| {
            let operations = self.all.iter().map(|asked| asked.operation(of_versions)).collect();
            let verdict = check(&History { operations, empty_is_absent: true }, Options::default()).verdict;
            if let Verdict::Not(found) = verdict { Some(found) } else { None }
        };
        let found = (!self.is_partial).then(|| wrong(false).or_else(|| wrong(has_versions.then_some(true)?)))??;
        self.account(&found, handlers)
    }

    fn account(&self, found: &Counterexample, handlers: &BTreeMap<String, Place>) -> Option<(usize, FailureAccount)> {
        let (culprit, others) = (&self.all[found.culprit], found.conflict.iter().chain(&found.seen));
        let Success { server, reply, has_started, .. } = culprit.success.as_ref()?;
        let mut others = Vec::from_iter(others.map(|place| &self.all[*place]));
        others.sort_by_key(|asked| asked.success.as_ref().map(|success| success.place));
        let (value, id) = (reply.get("value").unwrap_or_default(), server.id);
        let appends =
            self.all.iter().filter(|asked| asked.request.kind == Kind::Append && asked.key() == culprit.key());
        let twice = appends
            .into_iter()
            .find(|asked| asked.calls > 1 && value.matches(asked.value()).count() > 1 && !asked.value().is_empty());
        let is_missed = |asked: &&&Asked| {
            asked.request.kind == Kind::Put || asked.request.kind == Kind::Append && !value.contains(asked.value())
        };
        let why = match (twice, others.iter().rfind(is_missed)) {
            (Some(twice), _) => format!("but that has {} twice", twice.name()),
            (None, Some(missed)) if culprit.request.kind == Kind::Get => format!("but that misses {}", missed.name()),
            (None, Some(other)) => format!("but {} has succeeded too", other.name()),
            (None, None) => "which no order of the operations explains".into(),
        };
        others.retain(|asked| twice.is_none_or(|twice| !std::ptr::eq(*asked, twice)));
        let shown = others.iter().rev().take(OTHERS_MAX).copied().chain(twice);
        let mut chain = Vec::from_iter(shown.map(Asked::line));
        let mut own = culprit.line().showing(false);
        own.text += if *has_started { "" } else { "; its Raft accepted no command during the call" };
        chain.push(own);
        chain.sort_by_key(|line| line.at);
        let breach = Breach::new(
            LINEARIZABILITY,
            server.moment,
            format!("S{id} answered {}{}, {why}", culprit.name(), culprit.answer()),
        );
        let place = |asked: &Asked| handlers.get(&asked.request.method).map_or("", |place| place);
        let lab = match twice {
            Some(twice) => LabHints::new(place(culprit), place(twice), "duplicate-request"),
            None => LabHints::new(place(culprit), "", "stale-read"),
        };
        Some((server.cluster, FailureAccount::of_lines(breach.by(id), RULE, chain, Some(lab))))
    }
}

impl Asked {
    fn key(&self) -> &str {
        self.request.arguments.get("key").unwrap_or_default()
    }

    fn value(&self) -> &str {
        self.request.arguments.get("value").unwrap_or_default()
    }

    /// Returns it for the checker. A key has its value with its version, or `of_versions` only its version.
    fn operation(&self, of_versions: bool) -> Operation {
        let state = |value: &str, version: Option<u64>| match version.filter(|version| *version > 0) {
            Some(version) => format!("{version} {}", if of_versions { "" } else { value }).into_bytes(),
            None => value.as_bytes().to_vec(),
        };
        let version = self.request.arguments.version();
        let new = state(self.value(), version.map(|version| version.saturating_add(1)));
        let (call, answer) = match (self.request.kind, self.success.as_ref().map(|success| &success.reply)) {
            (Kind::Get, reply) => {
                let found = reply.map(|reply| state(reply.get("value").unwrap_or_default(), reply.version()));
                (Call::Get, Answer::Value(found.filter(|found| !found.is_empty())))
            }
            (Kind::Put, _) if of_versions => (
                Call::CompareAndSet(Some(state("", version)).filter(|old| !old.is_empty()), new),
                Answer::Swapped(true),
            ),
            (Kind::Put, _) => (Call::Put(new), Answer::Done),
            (Kind::Append, _) => (Call::Append(new), Answer::Done),
        };
        let (asked, answered) = (self.request.place, self.success.as_ref().map(|success| (success.place, answer)));
        Operation { process: asked, key: self.key().into(), call, asked, answered }
    }

    /// Returns its name, such as `C2's Put "7" of "k1"`.
    fn name(&self) -> String {
        let Request { kind, clerk, arguments, .. } = &self.request;
        let value = if *kind == Kind::Get { String::new() } else { format!(" {}", shown(self.value().as_bytes())) };
        let version =
            arguments.version().map(|version| format!(" as version {}", version.saturating_add(1))).unwrap_or_default();
        format!("C{clerk}'s {kind:?}{value} of {}{version}", shown(self.key().as_bytes()))
    }

    /// Returns its answer, to follow its name.
    fn answer(&self) -> String {
        let reply = self.success.as_ref().map(|success| &success.reply).filter(|_| self.request.kind == Kind::Get);
        let Some(reply) = reply else { return " with OK".into() };
        let version = reply.version().map(|version| format!(" at version {version}")).unwrap_or_default();
        format!(" with {}{version}", shown(reply.get("value").unwrap_or_default().as_bytes()))
    }

    fn line(&self) -> Line {
        let (name, began) = (self.name(), self.request.began);
        let calls = if self.calls > 1 { format!(", {} calls", self.calls) } else { String::new() };
        let (moment, text) = match &self.success {
            Some(Success { server: Seen { id, moment, role, .. }, .. }) => (
                *moment,
                format!("S{id} answers {name} (sent at {}{calls}){}; {role}", seconds(began.at), self.answer()),
            ),
            None => (began, format!("{name} begins, and never succeeds")),
        };
        let mut line = Line::new(moment, '·', &text);
        line.lane = Some(self.success.as_ref().map_or(Lane::Clients, |success| Lane::Server(success.server.id)));
        line
    }
}
