//! Reads the *records* with which a student's Raft (a *lab*) reports its steps, and passes each to its [`LabCluster`].
//!
//! That cluster checks the rules of Raft. This file only decodes, and finds out which server a record is about. A test
//! can have several clusters, and several processes. A *boot* is one start of a server, by a call of `Make`.
//!
//! The lab's network has *ends*: a server calls a peer through an end that the course's *tester* has connected to that
//! peer. So the ends that a server gets in `Make` show its cluster, and a disabled end is a cut link.
//!
//! Each record begins with its kind and a number. The code reads the other fields in the order in which they follow. To
//! keep records short, the lab defines a number for each message type (*shape*) and each source line (*place*) first.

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

/// A line in the student's code, and the name of its function.
struct FunctionPlace {
    function: String,
    place: SourcePlace,
}

/// The types and places that later records name by a number.
#[derive(Default)]
struct Definitions {
    shapes: BTreeMap<RecordKey, LabShape>,
    places: BTreeMap<RecordKey, FunctionPlace>,
}

impl Definitions {
    /// Reads the number of a place, and returns its definition. The number 0 stands for no place.
    fn read_function(&self, process: u32, record: &mut RecordReader<'_>) -> Option<&FunctionPlace> {
        match record.number()? {
            0 => None,
            number => self.places.get(&(process, number)),
        }
    }

    /// Does the same, without the name of the function.
    fn read_place(&self, process: u32, record: &mut RecordReader<'_>) -> Option<SourcePlace> {
        Some(self.read_function(process, record)?.place.clone())
    }

    /// Reads the number of a type, and then the values of a message of that type.
    fn read_message(&self, process: u32, record: &mut RecordReader<'_>) -> Option<(&LabShape, LabMessage)> {
        let shape = self.shapes.get(&(process, record.number()?))?;
        Some((shape, shape.read(record)?))
    }
}

/// Judges the clusters of one test.
#[derive(Default)]
pub struct Watcher {
    options: Options,
    definitions: Definitions,
    clusters: Vec<LabCluster>,
    /// The name of the first server, S1, of each cluster.
    first_servers: Vec<ServerName>,
    /// The cluster and the ID of each server.
    servers: BTreeMap<ServerName, (usize, NodeId)>,
    /// The boots by their numbers, and by the addresses of their `Raft` values.
    boots: BTreeMap<RecordKey, ServerBoot>,
    boots_by_address: BTreeMap<RecordKey, ServerBoot>,
    ends: BTreeMap<String, ClientEnd>,
    /// The operations of the *clerks*, the clients of the lab's key/value service, on each network.
    clerks: BTreeMap<u64, Clerks>,
    /// The source line of each method that serves the clerks, by its name.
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

    /// Takes output, from a goroutine of a server or from the tester. The tester's output belongs to the newest
    /// cluster.
    pub fn printed(&mut self, now: Micros, server: Option<RecordKey>, bytes: &[u8]) {
        if !self.options.records || self.clusters.is_empty() {
            return;
        }
        let server = server.and_then(|key| self.boots.get(&key));
        let index = server.map_or(self.clusters.len() - 1, |server| server.cluster);
        let cluster = &mut self.clusters[index];
        cluster.advance_to(now);
        if server.is_some_and(|server| !cluster.is_alive(server.id, server.boot)) {
            return;
        }
        for line in bytes.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()) {
            cluster.on_print(server.map(|server| server.id), line);
        }
    }

    /// Takes output of a process, which can be the report of a panic.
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

    /// If a server has panicked, makes its cluster record an explanation, and returns `true`.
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

    /// If a key/value service has given a wrong answer, records an explanation in its cluster, and returns `true`.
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
                let name = record.text()?;
                let fields = record.text()?;
                self.definitions.shapes.insert(key, LabShape::new(&name, &fields, &self.options.names));
            }
            RecordKind::Place => {
                let line = record.number()?;
                let full_name = record.text()?;
                let file = record.text()?;
                let (function, place) = source_place(&full_name, &file, line);
                let place = if full_name == "sync.(*Cond).Wait" { "the end of a Cond.Wait".into() } else { place };
                self.definitions.places.insert(key, FunctionPlace { function, place });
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
            RecordKind::Stray => {
                self.unwatched.insert("another function than Make has created a Raft");
            }
            RecordKind::Kill => {
                let ServerBoot { cluster, id, boot } = *self.boots.get(&key)?;
                self.clusters[cluster].on_kill(now, id, boot);
            }
            RecordKind::Made => {
                let address = record.number()?;
                self.boots_by_address.insert((process, address), *self.boots.get(&key)?);
            }
            RecordKind::Serve => {
                if let Some(FunctionPlace { function, place }) = self.definitions.places.get(&key) {
                    self.service_methods.insert(function.clone(), place.clone());
                }
            }
            RecordKind::ClerkCall | RecordKind::ClerkReturn => self.read_clerk(now, kind, key, record)?,
            _ => self.read_server(now, kind, key, record, saved)?,
        }
        Some(())
    }

    /// The tester enables or disables an end.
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

    /// Processes a call or a return of a *clerk*, a client of the lab's key/value service.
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
            let goroutine = record.number()?;
            let method = record.text()?;
            clerks.call(key, goroutine, &method, ClerkFields::read(record), &server);
        } else {
            let has_reply = record.number()? != 0;
            let reply = if has_reply { Some(ClerkFields::read(record)) } else { None };
            clerks.returned(key, reply, server);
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

        // The first peer identifies the cluster. A test can also begin a new cluster under the same names.
        let index = match self.servers.get(&peers[0]) {
            Some(&(known, _)) if self.clusters[known].is_continued_by(id, count, saved) => known,
            Some(&(known, _)) => {
                self.clusters[known].on_end();
                self.add_cluster(count, peers)
            }
            None => self.add_cluster(count, peers),
        };

        let cluster = &mut self.clusters[index];
        cluster.advance_to(now);
        let server = ServerBoot { cluster: index, id, boot: cluster.on_boot(id, saved) };
        for (to, name) in (1..).zip(ends) {
            let end = self.ends.get_mut(&*name)?;
            end.link = Some((server, to));
            // The tester connects the servers only after their first start.
            cluster.on_link_change(id, to, end.is_enabled || server.boot == 1);
        }
        self.boots.insert(key, server);
        Some(())
    }

    /// Adds a cluster, and returns its index.
    fn add_cluster(&mut self, count: NodeId, servers: Vec<ServerName>) -> usize {
        let index = self.clusters.len();
        self.clusters.push(LabCluster::new(count, self.options.records));
        self.first_servers.push(servers[0].clone());
        self.servers.extend(servers.into_iter().zip(1..).map(|(name, id)| (name, (index, id))));
        index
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
        let definitions = &self.definitions;
        match kind {
            RecordKind::Shared => cluster.on_shared_channel(),
            RecordKind::Snapshot => {
                cluster.on_compaction(id, record.number()?, &definitions.read_place(process, record)?);
            }
            RecordKind::Refusal => cluster.on_service_refusal(id, &record.text()?),
            RecordKind::Stuck => cluster.stuck = Some((id, record.number()?)),
            RecordKind::Start => {
                let index = record.number()?;
                let term = record.number()?;
                let command_hash = record.number()?;
                cluster.on_start_command(id, Tip { term, index }, command_hash, &record.text()?);
            }
            RecordKind::Send => {
                let goroutine = record.number()?;
                let place = definitions.read_place(process, record);
                let lock = definitions.read_place(process, record);
                cluster.on_channel_send(id, goroutine, place, lock);
            }
            RecordKind::Apply => {
                let (shape, message) = definitions.read_message(process, record)?;
                cluster.on_apply(id, shape, &message);
            }
            RecordKind::Call | RecordKind::Return | RecordKind::Handle | RecordKind::Reply => {
                RpcRecord { kind, process, id, boot, saved }.read(record, definitions, cluster)?;
            }
            _ => {}
        }
        self.has_found |= cluster.finding.is_some();
        Some(())
    }
}

/// The known part of a record about one of the four steps of an RPC.
struct RpcRecord<'a> {
    kind: RecordKind,
    process: u32,
    /// The server that takes the step, its boot, and the bytes in its persister.
    id: NodeId,
    boot: u32,
    saved: &'a [u8],
}

impl RpcRecord<'_> {
    /// Reads the remaining fields, and passes the step to the cluster.
    fn read(self, record: &mut RecordReader<'_>, definitions: &Definitions, cluster: &mut LabCluster) -> Option<()> {
        let Self { kind, process, id, boot, saved } = self;
        // The number of the call, or of the handler.
        let number = record.number()?;
        match kind {
            RecordKind::Call => {
                let to = record.server()?;
                let caller = definitions.read_function(process, record);
                let outer = definitions.read_function(process, record);
                let lock = definitions.read_place(process, record);
                let method = record.text()?;
                let (shape, message) = definitions.read_message(process, record)?;
                if !cluster.has_server(to) {
                    return None;
                }

                let place = place_of_call(&method, caller, outer);
                let call = ReportedCall { key: (process, number), to, boot, method: &method, place, lock };
                cluster.on_call(id, call, shape, &message);
            }
            RecordKind::Return => {
                let has_reply = record.number()? != 0;
                cluster.on_return((process, number), has_reply);
            }
            RecordKind::Handle => {
                let (method, place) = match definitions.read_function(process, record) {
                    Some(FunctionPlace { function, place }) => (function.as_str(), place.clone()),
                    None => ("", SourcePlace::default()),
                };
                let lock = definitions.read_place(process, record);
                let (_, message) = definitions.read_message(process, record)?;
                let handler = ReportedHandler { number, method, place, lock };
                cluster.on_handler_start(id, handler, &message, PersistedState::of(saved));
            }
            RecordKind::Reply => {
                let (shape, message) = definitions.read_message(process, record)?;
                cluster.on_reply(id, number, shape, &message, PersistedState::of(saved));
            }
            _ => {}
        }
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

/// Returns the place that the student would look at for an RPC. The lab's skeleton has wrappers such as
/// `sendRequestVote` that only make the call. So the `outer` function that calls a wrapper counts, unless the wrapper
/// is a goroutine of its own.
fn place_of_call(method: &str, caller: Option<&FunctionPlace>, outer: Option<&FunctionPlace>) -> SourcePlace {
    let Some(caller) = caller else { return SourcePlace::default() };
    let wrapper = format!("send{}", method.rsplit('.').next().unwrap_or_default().to_lowercase());
    match outer {
        // In Go's stacks, `goexit` calls the first function of each goroutine.
        Some(outer) if caller.function.to_lowercase() == wrapper && outer.function != "goexit" => outer.place.clone(),
        _ => caller.place.clone(),
    }
}
