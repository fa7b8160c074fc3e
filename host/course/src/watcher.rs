//! Reads the records of a test, and passes each to its cluster. A test can have several clusters, and several processes.
//!
//! The lab's network has *ends*: a server calls a peer through an end that the tester has connected to that peer. So the ends that a
//! server gets in `Make` show its cluster, and a disabled end is a cut link.

use crate::clerks::{ClerkFields, Clerks};
use crate::cluster::{LabCluster, PersistedState, ReportedCall, ReportedHandler};
use crate::fields::{LabMessage, LabShape, Names};
use crate::logs::Tip;
use crate::panics::PanicReport;
use crate::record::{RecordKey, RecordKind, RecordReader, SourcePlace, source_place};
use crate::report::{Report, RulesOff};
use raftbox_event::{Micros, NodeId, SERVERS_MAX, printable};
use std::collections::{BTreeMap, BTreeSet};

/// The options of a watcher.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// The names of fields that the user has given.
    pub names: Names,
    /// Whether the report has all events.
    pub records: bool,
}

/// One boot of a server.
#[derive(Clone, Copy)]
struct ServerBoot {
    cluster: usize,
    id: NodeId,
    boot: u32,
}

/// A server as the tester names it.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct ServerName {
    network: u64,
    name: String,
}

/// The lab's `ClientEnd`.
#[derive(Default)]
struct ClientEnd {
    target: ServerName,
    is_enabled: bool,
    /// The server that got it in `Make`, and the ID of the target in that server's cluster.
    link: Option<(ServerBoot, NodeId)>,
}

/// The types and places that later records name by a number.
#[derive(Default)]
struct Definitions {
    shapes: BTreeMap<RecordKey, LabShape>,
    /// Each place has the name of its function before it.
    places: BTreeMap<RecordKey, (String, SourcePlace)>,
}

/// Judges the clusters of one test.
#[derive(Default)]
pub struct Watcher {
    options: Options,
    definitions: Definitions,
    clusters: Vec<LabCluster>,
    /// The S1 of each cluster.
    first_servers: Vec<ServerName>,
    /// The cluster and the ID of each server.
    servers: BTreeMap<ServerName, (usize, NodeId)>,
    /// The boots by their numbers, and by the addresses of their `Raft` values.
    boots: BTreeMap<RecordKey, ServerBoot>,
    boots_by_address: BTreeMap<RecordKey, ServerBoot>,
    ends: BTreeMap<String, ClientEnd>,
    /// The operations of the clerks on each network, and the place of each method that serves them.
    clerks: BTreeMap<u64, Clerks>,
    service_methods: BTreeMap<String, SourcePlace>,
    panic: PanicReport,
    has_found: bool,
    /// The reasons for which servers belong to no cluster.
    unwatched: BTreeSet<&'static str>,
}

impl Watcher {
    /// Creates a watcher. It does nothing until a program sends a record.
    #[must_use]
    pub fn new(options: Options) -> Self {
        Self { options, ..Self::default() }
    }

    /// Whether it has seen a wrong step.
    #[must_use]
    pub fn has_found(&self) -> bool {
        self.has_found
    }

    /// Takes a record of a process, with the saved state of its server. Returns whether that server is alive.
    pub fn record(&mut self, now: Micros, process: u32, record: &[u8], saved: &[u8]) -> bool {
        self.read(now, process, &mut RecordReader(record), saved).is_some()
    }

    /// Takes output, from a goroutine of a server or from the tester. The tester's output belongs to the newest cluster.
    pub fn printed(&mut self, now: Micros, server: Option<RecordKey>, bytes: &[u8]) {
        if !self.options.records || self.clusters.is_empty() {
            return;
        }
        let server = server.and_then(|key| self.boots.get(&key));
        let place = server.map_or(self.clusters.len() - 1, |server| server.cluster);
        let cluster = &mut self.clusters[place];
        cluster.advance_to(now);
        if server.is_some_and(|server| !cluster.is_alive(server.id, server.boot)) {
            return;
        }
        for line in bytes.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()) {
            cluster.on_print(server.map(|server| server.id), line);
        }
    }

    /// Takes output of a process, which can be the report of a panic.
    #[doc(hidden)]
    pub fn note_output(&mut self, process: u32, bytes: &[u8]) {
        self.panic.add(process, bytes);
    }

    /// Returns the report at the end of a test.
    pub fn finish(&mut self, now: Micros, has_failed: bool) -> Report {
        if has_failed && !self.has_found {
            self.has_found = self.explain_panic(now) || self.explain_wrong_answer();
        }
        let mut sum = Report::default();
        sum.off.extend(self.unwatched.iter().map(|why| RulesOff::several("all rules for some servers", why)));
        for (cluster, first) in std::mem::take(&mut self.clusters).into_iter().zip(&self.first_servers) {
            let mut report = cluster.report(now, has_failed && !self.has_found);
            let has_others = self.first_servers.iter().any(|other| other.network == first.network && other != first);
            if has_others && let Some(finding) = &mut report.finding {
                finding.broken += &format!(" (in the group whose S1 is {})", printable(&first.name));
            }
            sum.add(report);
        }
        sum
    }

    /// If a server has panicked, gives its cluster the account of that, and returns `true`.
    fn explain_panic(&mut self, now: Micros) -> bool {
        let Some((message, calls)) = self.panic.read() else { return false };
        let mut receivers = calls.iter().filter_map(|call| call.receiver);
        let Some(server) = receivers.find_map(|address| self.boots_by_address.get(&(self.panic.process, address)))
        else {
            return false;
        };
        let cluster = &mut self.clusters[server.cluster];
        cluster.finish_network_change();
        cluster.advance_to(now);
        cluster.on_panic(server.id, &message, &calls);
        true
    }

    /// Does the same for a wrong answer of a key/value service.
    fn explain_wrong_answer(&mut self) -> bool {
        let found = self.clerks.values_mut().find_map(|clerks| clerks.explain(&self.service_methods));
        let Some((cluster, account)) = found else { return false };
        self.clusters[cluster].finding = Some(account);
        true
    }

    /// Processes a record. Returns `None` if it is invalid, or belongs to a server or a cluster that has ended.
    fn read(&mut self, now: Micros, process: u32, record: &mut RecordReader<'_>, saved: &[u8]) -> Option<()> {
        let kind = record.kind()?;
        // The meaning of this number depends on the kind: a network, a flag, or the key of a type, place, boot or call.
        let number = record.number()?;
        let key = (process, number);
        match kind {
            RecordKind::Shape => {
                self.definitions
                    .shapes
                    .insert(key, LabShape::new(&record.text()?, &record.text()?, &self.options.names));
            }
            RecordKind::Place => {
                let (line, function, file) = (record.number()?, record.text()?, record.text()?);
                let (name, place) = source_place(&function, &file, line);
                let place = if function == "sync.(*Cond).Wait" { "the end of a Cond.Wait".into() } else { place };
                self.definitions.places.insert(key, (name, place));
            }
            RecordKind::Connect => {
                let end = self.ends.entry(record.text()?.into()).or_default();
                end.target = ServerName { network: number, name: record.text()?.into() };
            }
            RecordKind::Enable => self.enable(now, &record.text()?, number != 0)?,
            RecordKind::Delete => {
                let (cluster, id) = *self.servers.get(&ServerName { network: number, name: record.text()?.into() })?;
                let cluster = &mut self.clusters[cluster];
                if cluster.is_over {
                    return None;
                }
                cluster.advance_to(now);
                cluster.on_crash(id);
            }
            RecordKind::Cleanup => {
                for (_, (cluster, _)) in self.servers.extract_if(.., |server, _| server.network == number) {
                    self.clusters[cluster].advance_to(now);
                    self.clusters[cluster].on_end();
                }
            }
            RecordKind::Make => {
                if self.make(now, key, record, PersistedState::of(saved)).is_none() {
                    self.unwatched.insert("a Raft has more than 9 peers, or its ends did not pass Network.Connect");
                }
            }
            RecordKind::Stray => _ = self.unwatched.insert("another function than Make has created a Raft"),
            RecordKind::Kill => {
                let ServerBoot { cluster, id, boot } = *self.boots.get(&key)?;
                self.clusters[cluster].on_kill(now, id, boot);
            }
            RecordKind::Made => _ = self.boots_by_address.insert((process, record.number()?), *self.boots.get(&key)?),
            RecordKind::Serve => self.service_methods.extend(self.definitions.places.get(&key).cloned()),
            RecordKind::ClerkCall | RecordKind::ClerkReturn => self.read_clerk(now, kind, key, record)?,
            _ => self.read_server(now, kind, key, record, saved)?,
        }
        Some(())
    }

    fn enable(&mut self, now: Micros, end: &str, is_enabled: bool) -> Option<()> {
        let end = self.ends.get_mut(end)?;
        end.is_enabled = is_enabled;
        let (from, to) = end.link?;
        let cluster = &mut self.clusters[from.cluster];
        // A restarted server has new ends, and only those are its links.
        if !cluster.is_latest_boot(from.id, from.boot) {
            return None;
        }
        cluster.advance_to(now);
        cluster.on_link_change(from.id, to, is_enabled);
        Some(())
    }

    fn read_clerk(
        &mut self,
        now: Micros,
        kind: RecordKind,
        key: RecordKey,
        record: &mut RecordReader<'_>,
    ) -> Option<()> {
        let target = &self.ends.get(&*record.text()?)?.target;
        let (cluster, id) = *self.servers.get(target)?;
        let server = self.clusters[cluster].status(now, cluster, id);
        let clerks = self.clerks.entry(target.network).or_default();
        if kind == RecordKind::ClerkCall {
            let (goroutine, method) = (record.number()?, record.text()?);
            clerks.call(key, goroutine, &method, ClerkFields::read(record), &server);
        } else {
            let has_reply = record.number()? != 0;
            clerks.returned(key, has_reply.then(|| ClerkFields::read(record)), server);
        }
        Some(())
    }

    /// A server starts. The record has its ID, and its ends to all peers.
    fn make(
        &mut self,
        now: Micros,
        key: RecordKey,
        record: &mut RecordReader<'_>,
        saved: PersistedState,
    ) -> Option<()> {
        let id = record.server()?;
        let count = NodeId::try_from(record.signed()?).ok()?;
        if id > count || count > SERVERS_MAX {
            return None;
        }
        let ends: Vec<_> = (0..count).map(|_| record.text()).collect::<Option<_>>()?;
        let peers: Vec<_> =
            ends.iter().map(|end| Some(self.ends.get(&**end)?.target.clone())).collect::<Option<_>>()?;
        let place = match self.servers.get(&peers[0]) {
            Some(&(known, _)) if self.clusters[known].is_continued_by(id, count, saved) => known,
            Some(&(known, _)) => {
                self.clusters[known].on_end();
                self.add_cluster(count, peers)
            }
            None => self.add_cluster(count, peers),
        };
        let cluster = &mut self.clusters[place];
        cluster.advance_to(now);
        let server = ServerBoot { cluster: place, id, boot: cluster.on_boot(id, saved) };
        for (to, name) in (1..).zip(ends) {
            let end = self.ends.get_mut(&*name)?;
            end.link = Some((server, to));
            // The tester connects the servers only after their first start.
            cluster.on_link_change(id, to, end.is_enabled || server.boot == 1);
        }
        self.boots.insert(key, server);
        Some(())
    }

    fn add_cluster(&mut self, count: NodeId, servers: Vec<ServerName>) -> usize {
        let place = self.clusters.len();
        self.clusters.push(LabCluster::new(count, self.options.records));
        self.first_servers.push(servers[0].clone());
        self.servers.extend(servers.into_iter().zip(1..).map(|(name, id)| (name, (place, id))));
        place
    }

    /// Processes a step of the server whose boot has this key.
    fn read_server(
        &mut self,
        now: Micros,
        kind: RecordKind,
        key: RecordKey,
        record: &mut RecordReader<'_>,
        saved: &[u8],
    ) -> Option<()> {
        let ServerBoot { cluster, id, boot } = *self.boots.get(&key)?;
        let cluster = &mut self.clusters[cluster];
        if kind == RecordKind::Call && cluster.is_over {
            cluster.on_call_after_end(now, id);
        }
        if !step_counts(cluster, kind, id, boot) {
            return None;
        }
        if matches!(kind, RecordKind::Call | RecordKind::Handle) {
            cluster.finish_network_change();
        }
        cluster.advance_to(now);
        let (process, _) = key;
        let function = |record: &mut RecordReader<'_>| match record.number()? {
            0 => None,
            number => self.definitions.places.get(&(process, number)),
        };
        let place = |record: &mut RecordReader<'_>| function(record).map(|(_, place)| place.clone());
        let message = |record: &mut RecordReader<'_>| -> Option<(&LabShape, LabMessage)> {
            let shape = self.definitions.shapes.get(&(process, record.number()?))?;
            Some((shape, shape.read(record)?))
        };
        match kind {
            RecordKind::Shared => cluster.on_shared_channel(),
            RecordKind::Snapshot => cluster.on_compaction(id, record.number()?, &place(record)?),
            RecordKind::Refusal => cluster.on_service_refusal(id, &record.text()?),
            RecordKind::Stuck => cluster.stuck = Some((id, record.number()?)),
            RecordKind::Start => {
                let (index, term, hash) = (record.number()?, record.number()?, record.number()?);
                cluster.on_start_command(id, Tip { term, index }, hash, &record.text()?);
            }
            RecordKind::Call => {
                let (key, to) = ((process, record.number()?), record.server()?);
                let (caller, outer, lock, method) = (function(record), function(record), place(record), record.text()?);
                let (shape, message) = message(record)?;
                if !cluster.has_server(to) {
                    return None;
                }
                let place = place_of_call(&method, caller, outer);
                cluster.on_call(id, ReportedCall { key, to, boot, method: &method, place, lock }, shape, &message);
            }
            RecordKind::Return => cluster.on_return((process, record.number()?), record.number()? != 0),
            RecordKind::Handle => {
                let (number, function, lock) = (record.number()?, function(record), place(record));
                let (method, place) = function.map(|(name, place)| (name.as_str(), place.clone())).unwrap_or_default();
                let (_, message) = message(record)?;
                let handler = ReportedHandler { number, method, place, lock };
                cluster.on_handler_start(id, handler, &message, PersistedState::of(saved));
            }
            RecordKind::Reply => {
                let (number, (shape, message)) = (record.number()?, message(record)?);
                cluster.on_reply(id, number, shape, &message, PersistedState::of(saved));
            }
            RecordKind::Send => cluster.on_channel_send(id, record.number()?, place(record), place(record)),
            RecordKind::Apply => {
                let (shape, message) = message(record)?;
                cluster.on_apply(id, shape, &message);
            }
            _ => {}
        }
        self.has_found |= cluster.finding.is_some();
        Some(())
    }
}

/// Whether a step from this boot of a server still belongs to its cluster.
fn step_counts(cluster: &LabCluster, kind: RecordKind, id: NodeId, boot: u32) -> bool {
    match kind {
        // The goroutines of a crashed server go on running, and their calls can still arrive.
        RecordKind::Call | RecordKind::Return | RecordKind::Refusal | RecordKind::Stuck => !cluster.is_over,
        // The tester cuts a server off before it copies its state, so a handler can still save something.
        RecordKind::Handle => cluster.is_latest_boot(id, boot),
        _ => cluster.is_alive(id, boot),
    }
}

/// Returns the place that the student would look at for an RPC. The lab's skeleton has wrappers such as `sendRequestVote` that only
/// make the call. So the `outer` function that calls a wrapper counts, unless the wrapper is a goroutine of its own.
fn place_of_call(
    method: &str,
    caller: Option<&(String, SourcePlace)>,
    outer: Option<&(String, SourcePlace)>,
) -> SourcePlace {
    let Some((name, place)) = caller else { return SourcePlace::default() };
    let wrapper = format!("send{}", method.rsplit('.').next().unwrap_or_default().to_lowercase());
    match outer {
        Some((outer_name, outer_place)) if name.to_lowercase() == wrapper && outer_name != "goexit" => {
            outer_place.clone()
        }
        _ => place.clone(),
    }
}
