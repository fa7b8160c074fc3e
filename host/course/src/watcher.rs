//! Finds the cluster and the server of each record. A test can have several clusters, and several processes.

use crate::clerks::{Clerks, Fields};
use crate::cluster::{Cluster, Place, ReportedCall, Saved};
use crate::fields::{Message, Shape};
use crate::panics::{self, Panic};
use crate::record::{Record, RecordKind};
use crate::{Options, Report};
use raftbox_event::{Micros, NodeId, SERVERS_MAX, printable};
use std::collections::{BTreeMap, BTreeSet};

/// A number that one process has given out, with that process.
pub(crate) type Key = (u32, u64);

/// One start of a server.
#[derive(Clone, Copy)]
struct Instance {
    cluster: usize,
    id: NodeId,
    boot: u32,
}

/// The end from which one server calls another.
#[derive(Default)]
struct End {
    /// The network and the name of the receiver.
    target: (u64, String),
    is_enabled: bool,
    link: Option<(Instance, NodeId)>,
}

/// Judges the clusters of one test.
pub struct Watcher {
    options: Options,
    clusters: Vec<Cluster>,
    instances: BTreeMap<Key, Instance>,
    ends: BTreeMap<String, End>,
    /// The cluster and the number of each server, by its network and its name there.
    names: BTreeMap<(u64, String), (usize, NodeId)>,
    shapes: BTreeMap<Key, Shape>,
    /// The name of each function, and its place.
    places: BTreeMap<Key, (String, Place)>,
    /// The server that has each address.
    rafts: BTreeMap<Key, Instance>,
    /// The operations of the clerks on each network, and the place of each method that serves them.
    clerks: BTreeMap<u64, Clerks>,
    handlers: BTreeMap<String, Place>,
    /// The name of each cluster's first server in its network.
    groups: Vec<(u64, String)>,
    panic: Panic,
    has_found: bool,
    /// The reasons for which servers belong to no cluster.
    strays: BTreeSet<&'static str>,
}

impl Watcher {
    /// Creates a watcher. It does nothing until a program sends a record.
    #[must_use]
    pub fn new(options: Options) -> Self {
        let (clusters, instances, ends, names, shapes, places, strays) = Default::default();
        let (rafts, clerks, handlers, groups, panic, has_found) = Default::default();
        Self {
            options,
            clusters,
            instances,
            ends,
            names,
            shapes,
            places,
            rafts,
            clerks,
            handlers,
            groups,
            panic,
            has_found,
            strays,
        }
    }

    /// Whether it has seen a wrong step.
    #[must_use]
    pub fn has_found(&self) -> bool {
        self.has_found
    }

    /// Takes a record of a process, with the saved state of its server. Returns whether that server is alive.
    pub fn record(&mut self, now: Micros, process: u32, record: &[u8], saved: &[u8]) -> bool {
        self.read(now, process, &mut Record(record), saved).is_some()
    }

    /// Takes output, from a goroutine of a server or from the tester.
    pub fn printed(&mut self, now: Micros, server: Option<Key>, bytes: &[u8]) {
        let instance = server.and_then(|key| self.instances.get(&key));
        let place = instance.map(|instance| instance.cluster).or(self.clusters.len().checked_sub(1));
        if let Some(cluster) = place.filter(|_| self.options.records).map(|place| &mut self.clusters[place]) {
            cluster.advance(now, false);
            let id =
                instance.filter(|instance| cluster.is_alive(instance.id, instance.boot)).map(|instance| instance.id);
            let lines = bytes.split(|byte| *byte == b'\n').filter(|line| !line.is_empty());
            lines.filter(|_| id.is_some() || instance.is_none()).for_each(|line| cluster.printed(id, line));
        }
    }

    /// Takes output of a process, which can be the report of a panic.
    #[doc(hidden)]
    pub fn note_output(&mut self, process: u32, bytes: &[u8]) {
        self.panic.add(process, bytes);
    }

    /// Gives a cluster the account of a panic in one of its servers, or of a wrong answer of their service.
    fn explain(&mut self, now: Micros) -> Option<()> {
        if let Some((message, calls)) = self.panic.read()
            && let Some(server) = calls.iter().find_map(|call| self.rafts.get(&(self.panic.process, call.receiver?)))
        {
            self.clusters[server.cluster].advance(now, true);
            self.clusters[server.cluster].panicked(server.id, &message, &calls);
            return Some(());
        }
        let (cluster, account) = self.clerks.values_mut().find_map(|clerks| clerks.explain(&self.handlers))?;
        self.clusters[cluster].finding = Some(account);
        Some(())
    }

    /// Returns the report at the end of a test.
    pub fn finish(&mut self, now: Micros, has_failed: bool) -> Report {
        let mut sum = Report::default();
        sum.off.extend(self.strays.iter().map(|why| format!("all rules for some servers are off: {why}")));
        self.has_found = self.has_found || has_failed && self.explain(now).is_some();
        for (cluster, (network, name)) in std::mem::take(&mut self.clusters).into_iter().zip(&self.groups) {
            let mut report = cluster.report(now, has_failed && !self.has_found);
            let has_others = self.groups.iter().any(|other| other.0 == *network && other.1 != *name);
            if let Some(finding) = report.finding.as_mut().filter(|_| has_others) {
                finding.broken += &format!(" (in the group whose S1 is {})", printable(name));
            }
            sum.add(report);
        }
        sum
    }

    fn read(&mut self, now: Micros, process: u32, record: &mut Record<'_>, saved: &[u8]) -> Option<()> {
        let (kind, key) = (record.kind()?, (process, record.number()?));
        match kind {
            RecordKind::Shape => {
                self.shapes.insert(key, Shape::new(&record.text()?, &record.text()?, &self.options.names));
            }
            RecordKind::Place => {
                let (line, function, file) = (record.number()?, record.text()?, record.text()?);
                let (name, place) = panics::place(&function, &file, line);
                let place = if function == "sync.(*Cond).Wait" { "the end of a Cond.Wait".into() } else { place };
                self.places.insert(key, (name, place));
            }
            RecordKind::Connect => {
                let end = self.ends.entry(record.text()?.into()).or_default();
                end.target = (key.1, record.text()?.into());
            }
            RecordKind::Enable => {
                let end = self.ends.get_mut(&*record.text()?)?;
                end.is_enabled = key.1 != 0;
                let (from, to) = end.link?;
                let cluster =
                    Some(&mut self.clusters[from.cluster]).filter(|cluster| cluster.is_latest(from.id, from.boot))?;
                cluster.advance(now, false);
                cluster.link(from.id, to, end.is_enabled);
            }
            RecordKind::Delete => {
                let (cluster, id) = *self.names.get(&(key.1, record.text()?.into()))?;
                let cluster = Some(&mut self.clusters[cluster]).filter(|cluster| !cluster.is_over)?;
                cluster.advance(now, false);
                cluster.crash(id);
            }
            RecordKind::Cleanup => {
                for (_, (cluster, _)) in self.names.extract_if(.., |(network, _), _| *network == key.1) {
                    self.clusters[cluster].advance(now, false);
                    self.clusters[cluster].end();
                }
            }
            RecordKind::Make => {
                if self.make(now, key, record, Saved::of(saved)).is_none() {
                    self.strays.insert("a Raft has more than 9 peers, or its ends did not pass Network.Connect");
                }
            }
            RecordKind::Stray => drop(self.strays.insert("another function than Make has created a Raft")),
            RecordKind::Kill => {
                let Instance { cluster, id, boot } = *self.instances.get(&key)?;
                self.clusters[cluster].kill(now, id, boot);
            }
            RecordKind::Made => _ = self.rafts.insert((process, record.number()?), *self.instances.get(&key)?),
            RecordKind::Serve => self.handlers.extend(self.places.get(&key).cloned()),
            RecordKind::ClerkCall | RecordKind::ClerkReturn => self.of_clerk(now, kind, key, record)?,
            _ => self.of_server(now, kind, key, record, saved)?,
        }
        Some(())
    }

    fn of_clerk(&mut self, now: Micros, kind: RecordKind, key: Key, record: &mut Record<'_>) -> Option<()> {
        let target = &self.ends.get(&*record.text()?)?.target;
        let (cluster, id) = *self.names.get(target)?;
        let (server, clerks) =
            (self.clusters[cluster].seen(now, cluster, id), self.clerks.entry(target.0).or_default());
        match (kind, record.number()?) {
            (RecordKind::ClerkCall, goroutine) => {
                clerks.call(key, goroutine, &record.text()?, Fields::read(record), &server);
            }
            (_, has_reply) => clerks.returned(key, (has_reply != 0).then(|| Fields::read(record)), server),
        }
        Some(())
    }

    fn make(&mut self, now: Micros, key: Key, record: &mut Record<'_>, saved: Saved) -> Option<()> {
        let id = NodeId::try_from(record.size()?).ok()?.checked_add(1)?;
        let count = NodeId::try_from(record.size()?).ok().filter(|count| (id..=SERVERS_MAX).contains(count))?;
        let ends: Vec<_> = (0..count).map(|_| record.text()).collect::<Option<_>>()?;
        let targets: Vec<_> =
            ends.iter().map(|end| Some(self.ends.get(&**end)?.target.clone())).collect::<Option<_>>()?;
        let known = self.names.get(&targets[0]).map(|(cluster, _)| *cluster);
        let place = known.filter(|known| self.clusters[*known].continues(id, count, saved)).unwrap_or_else(|| {
            known.into_iter().for_each(|known| self.clusters[known].end());
            self.clusters.push(Cluster::new(count, &self.options));
            self.groups.push(targets[0].clone());
            self.names.extend(targets.into_iter().zip((1..).map(|id| (self.clusters.len() - 1, id))));
            self.clusters.len() - 1
        });
        let cluster = &mut self.clusters[place];
        cluster.advance(now, false);
        let instance = Instance { cluster: place, id, boot: cluster.boot(id, saved) };
        for (to, name) in (1..).zip(ends) {
            let end = self.ends.get_mut(&*name)?;
            end.link = Some((instance, to));
            // The tester connects the servers only after their first start.
            cluster.link(id, to, end.is_enabled || instance.boot == 1);
        }
        self.instances.insert(key, instance);
        Some(())
    }

    fn of_server(
        &mut self,
        now: Micros,
        kind: RecordKind,
        key: Key,
        record: &mut Record<'_>,
        saved: &[u8],
    ) -> Option<()> {
        let (Instance { cluster, id, boot }, process) = (*self.instances.get(&key)?, key.0);
        let cluster = &mut self.clusters[cluster];
        let counts = match kind {
            RecordKind::Call if cluster.is_over => {
                cluster.calls_after_end(now, id);
                false
            }
            RecordKind::Call | RecordKind::Return | RecordKind::Refusal | RecordKind::Stuck => !cluster.is_over,
            // The tester cuts a server off before it copies its state, so a handler can still save something.
            RecordKind::Handle => cluster.is_latest(id, boot),
            _ => cluster.is_alive(id, boot),
        };
        if !counts {
            return None;
        }
        cluster.advance(now, matches!(kind, RecordKind::Call | RecordKind::Handle));
        let named = |record: &mut Record<'_>| {
            record.number().filter(|site| *site != 0).and_then(|site| self.places.get(&(process, site)))
        };
        let place = |record: &mut Record<'_>| named(record).map(|(_, place)| place.clone());
        let message = |record: &mut Record<'_>| -> Option<(&Shape, Message)> {
            let shape = self.shapes.get(&(process, record.number()?))?;
            Some((shape, shape.read(record)?))
        };
        match kind {
            RecordKind::Shared => cluster.shares_channel(),
            RecordKind::Snapshot => cluster.compact(id, record.number()?, &place(record)?),
            RecordKind::Refusal => cluster.refuse(id, &record.text()?),
            RecordKind::Stuck => cluster.stuck = Some((id, record.number()?)),
            RecordKind::Start => {
                cluster.start(id, [record.number()?, record.number()?, record.number()?], &record.text()?);
            }
            RecordKind::Call => {
                let (key, to) = ((process, record.number()?), NodeId::try_from(record.size()?).ok()?.checked_add(1)?);
                let (inner, outer, lock, method) = (named(record), named(record), place(record), record.text()?);
                // The skeleton has a function around each call that does nothing else.
                let is_wrapper = |name: &str| {
                    name.to_lowercase()
                        == format!("send{}", method.rsplit('.').next().unwrap_or_default().to_lowercase())
                };
                let outer =
                    outer.filter(|(name, _)| inner.is_some_and(|(name, _)| is_wrapper(name)) && name != "goexit");
                let (place, (shape, message)) =
                    (outer.or(inner).map(|(_, place)| place.clone()).unwrap_or_default(), message(record)?);
                cluster.has(to).then(|| {
                    cluster.call(id, ReportedCall { key, to, boot, method: &method, place, lock }, shape, &message);
                })?;
            }
            RecordKind::Return => cluster.returned((process, record.number()?), record.number()? != 0),
            RecordKind::Handle => {
                let (number, function, lock) = (record.number()?, named(record), place(record));
                let function = function.map(|(name, place)| (name.as_str(), place.clone())).unwrap_or_default();
                cluster.handle(id, number, function, lock, &message(record)?.1, Saved::of(saved));
            }
            RecordKind::Reply => {
                let (number, (shape, message)) = (record.number()?, message(record)?);
                cluster.reply(id, number, shape, &message, Saved::of(saved));
            }
            RecordKind::Send => cluster.send_on_channel(id, record.number()?, place(record), place(record)),
            RecordKind::Apply => message(record).map(|(shape, message)| cluster.apply(id, shape, &message))?,
            _ => {}
        }
        self.has_found |= cluster.finding.is_some();
        Some(())
    }
}
