//! The inputs of a run: scenarios as TOML files, plans, and the mix of faults of a seed. Also facts, lessons and earlier releases.
//!
//! A [`Scenario`] describes a cluster, a network, disks, clients, random faults and scripted [steps](step::Step).
//! Values that a file leaves out come from its profile ([`calm`, `lossy` or `chaos`](PROFILES)), which has the same
//! format. Each mistake is reported with its line. The [guide](GUIDE) explains the format.
//!
//! A run's header, and so its digest, includes the resolved scenario, with all defaults filled in.
//!
//! Share links and run files of earlier releases must keep their digests. So a [new key](AddedKeys) needs `skip_serializing_if` for
//! its default value. Otherwise the identity (`plan/identity.rs`) of old scenarios would change.

mod added;
pub mod builds;
mod declaration;
pub mod expectation;
pub mod fact;
mod faults;
mod guide;
pub mod judgement;
pub mod lesson;
mod library;
#[doc(hidden)]
pub mod mistake;
#[doc(hidden)]
pub mod node_settings;
pub mod plan;
mod program;
pub mod release;
#[doc(hidden)]
pub mod seed;
mod setting;
pub mod setup;
pub mod step;
pub mod swarm;
mod switches;
mod variant;
mod version;

use crate::expectation::Expect;
pub use added::AddedKeys;
pub use declaration::Declaration;
#[doc(hidden)]
pub use declaration::OwnFile;
use faults::DRIFT_MAX;
pub use faults::{
    AddedFaults, AfterLines, ClockFaults, Crashes, Faults, Flaps, Partitions, Rare, Recurring, Sites, Slows,
};
pub use guide::GUIDE;
#[doc(hidden)]
pub use library::Library;
pub use library::{LIBRARY, PROFILES, text_of};
pub use mistake::Mistake;
use mistake::{find, in_words, unknown};
pub use program::{AddedClient, AddedClock, AddedDisk, Admin, Program};
use raftbox_event::units::Ratio;
use raftbox_event::units::{Size, Span, Spans};
use raftbox_event::{Endpoint, Micros, NodeId};
use serde::{Deserialize, Serialize};
pub use setting::Setting;
use std::collections::BTreeMap;
use step::{Step, When};
pub(crate) use variant::whole;
pub use variant::{Variant, parted, variants};
pub use version::Version;

/// The highest number of nodes.
pub const NODES_MAX: u32 = raftbox_event::SERVERS_MAX;
/// The highest number of clients.
pub const CLIENTS_MAX: u32 = 64;

/// The description of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Scenario {
    /// Its name, as the command uses it.
    pub name: String,
    /// A description in one or two sentences.
    pub about: String,
    /// The profile with the defaults.
    pub profile: String,
    /// The number of nodes, S1 to S9 at most.
    pub nodes: u32,
    /// The number of voters at first, from S1 on; by default all nodes. The others are spares until a step makes them
    /// members.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub voters: Option<u32>,
    /// How long clients send requests and faults may happen. After that, all faults are healed, and the auditor reads
    /// every key.
    #[serde(rename = "for")]
    pub duration: Span,
    /// The time limit, after that, for the cluster to recover and to answer the last reads.
    pub settle: Span,
    /// The memory of a guest.
    pub arena: Size,
    /// The settings of all nodes, by their names in the guest. One more entry can hold the [added keys](Self::added).
    pub node: BTreeMap<String, Setting>,
    /// Settings that differ between seeds. Each seed draws one of the values of each setting, unless `node` sets it or there
    /// are none.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub draw: BTreeMap<String, Vec<Setting>>,
    /// The name of the guest that nodes run, if it is not the usual one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub guest: Option<String>,
    /// Additional settings of some nodes, from some boot on.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub version: Vec<Version>,
    /// The program that the nodes run, if they are no Raft guests.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub program: Option<Program>,
    /// The program that uses these nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client: Option<Program>,
    /// The network.
    pub network: Network,
    /// The disks.
    pub disk: Disk,
    /// The clocks.
    pub clock: Clocks,
    /// The clients.
    pub clients: Clients,
    /// Random faults, determined by the seed.
    pub faults: Faults,
    /// Scripted steps.
    pub step: Vec<Step>,
    /// The expected result.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expect: Option<Expect>,
    /// The variants in a file, each a table of differences. A scenario that was read is one of them, and has no
    /// variants itself.
    #[serde(skip_serializing, deserialize_with = "variant::passed_over")]
    pub variant: (),
}

/// The behaviour of the network, for each link and direction separately.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Network {
    /// The latency of a message.
    pub latency: Spans,
    /// Links with a different latency, by direction.
    pub link: Vec<LinkLatency>,
    /// The share of messages that are lost.
    pub loss: Ratio,
    /// The share that arrive twice.
    pub duplicate: Ratio,
    /// The share that later messages overtake; the others of a link arrive in order.
    pub reorder: Ratio,
    /// The additional latency of these.
    pub reorder_delay: Spans,
    /// The share of lost messages that arrive late after all.
    pub late: Ratio,
    /// How late they arrive.
    pub late_delay: Spans,
    /// The share of messages between nodes that arrive with a changed byte. (The client protocol has no checksum.)
    #[serde(skip_serializing_if = "Ratio::is_never")]
    pub corrupt: Ratio,
    /// The share of messages with a latency spike; later messages on the link wait.
    #[serde(skip_serializing_if = "Ratio::is_never")]
    pub spike: Ratio,
    /// The additional latency of these.
    #[serde(skip_serializing_if = "Spans::is_zero")]
    pub spike_delay: Spans,
    /// The bandwidth of each link and direction, in bytes per second; 0 for no limit.
    #[serde(skip_serializing_if = "Size::is_zero")]
    pub bandwidth: Size,
    /// The queue of a link with limited bandwidth, in bytes. A link with a full queue drops messages; 0 for no limit.
    #[serde(skip_serializing_if = "Size::is_zero")]
    pub queue: Size,
}

/// The latency of one direction of one link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LinkLatency {
    /// The sender.
    pub from: step::Name,
    /// The receiver.
    pub to: step::Name,
    /// The latency of a message.
    pub latency: Spans,
}

/// The behaviour of the disks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Disk {
    /// The time of a sync.
    pub sync: Spans,
    /// The share of sectors of unsynced writes that survive a crash, drawn for each sector. In half of the crashes with
    /// a share above 0, the first part of the writes survives instead, as on a disk that writes in order.
    pub survive: Ratio,
    /// Nodes with a different disk.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub node: Vec<NodeDisk>,
}

/// The disk of one node, where it differs from the others.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeDisk {
    /// The node.
    pub node: step::Name,
    /// The time of a sync.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sync: Option<Spans>,
    /// The share of sectors of unsynced writes that survive a crash.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub survive: Option<Ratio>,
}

impl Disk {
    /// The time of a node's syncs, and the share of its unsynced writes that survives a crash. If several tables apply, the
    /// last one in the file wins.
    #[must_use]
    pub fn of(&self, node: NodeId) -> (Spans, Ratio) {
        let own = || self.node.iter().rev().filter(|own| own.node.0 == Endpoint::Node(node));
        let (sync, survive) = (own().find_map(|own| own.sync), own().find_map(|own| own.survive));
        (sync.unwrap_or(self.sync), survive.unwrap_or(self.survive))
    }

    /// The longest time of a sync on any disk, in microseconds.
    #[doc(hidden)]
    pub fn slowest(&self) -> Micros {
        let own = self.node.iter().filter_map(|own| own.sync);
        own.chain([self.sync]).map(|sync| sync.high.0).max().unwrap_or_default()
    }
}

/// The clocks at the start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Clocks {
    /// How far each clock is ahead of virtual time.
    pub ahead: Spans,
    /// The largest drift of each clock in either direction, in parts per million.
    pub drift: u32,
}

/// The behaviour of the clients. Each has one operation at a time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Clients {
    /// The number of clients, from C1 on. One more client, the auditor, reads all keys at the end.
    pub count: u32,
    /// The time between an answer and the client's next operation.
    pub think: Spans,
    /// How long a client waits for an answer before it tries another node.
    pub timeout: Span,
    /// The number of attempts before a client gives up with an unknown outcome.
    pub attempts: u32,
    /// The most operations of each client; 0 for no limit.
    pub operations: u64,
    /// The number of keys in each family: `a` (appends), `c` (counters), `r` (registers).
    pub keys: u32,
    /// The length of the values that clients put.
    pub value: Size,
    /// The weight of each kind of operation: append, increment, get, put, delete, compare-and-set.
    pub mix: [u32; 6],
    /// The weight of each read mode: through the log, by read index, by lease, local.
    #[serde(skip_serializing_if = "is_through_the_log")]
    pub reads: [u32; 4],
    /// Whether clients only read and write digits at the keys `x`, `y` and `z`, for people who watch them. They turn to the first voters.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub simple: bool,
}

/// Whether all reads go through the log, which is the default.
fn is_through_the_log(reads: &[u32; 4]) -> bool {
    reads[1..] == [0; 3]
}

impl Default for Scenario {
    fn default() -> Self {
        Self {
            name: "unnamed".into(),
            about: String::new(),
            profile: "calm".into(),
            nodes: 5,
            voters: None,
            duration: Span(10_000_000),
            settle: Span(20_000_000),
            arena: Size(4 << 20),
            node: BTreeMap::new(),
            draw: BTreeMap::new(),
            guest: None,
            version: Vec::new(),
            program: None,
            client: None,
            network: Network::default(),
            disk: Disk::default(),
            clock: Clocks::default(),
            clients: Clients::default(),
            faults: Faults::default(),
            step: Vec::new(),
            expect: None,
            variant: (),
        }
    }
}

impl Default for Network {
    fn default() -> Self {
        Self {
            latency: Spans::micros(500, 1_500),
            link: Vec::new(),
            loss: Ratio::NEVER,
            duplicate: Ratio::NEVER,
            reorder: Ratio::NEVER,
            reorder_delay: Spans::micros(1_000, 20_000),
            late: Ratio::NEVER,
            late_delay: Spans::micros(100_000, 5_000_000),
            corrupt: Ratio::NEVER,
            spike: Ratio::NEVER,
            spike_delay: Spans::micros(0, 0),
            bandwidth: Size(0),
            queue: Size(0),
        }
    }
}

impl Default for Disk {
    fn default() -> Self {
        Self { sync: Spans::micros(200, 800), survive: Ratio::NEVER, node: Vec::new() }
    }
}

impl Default for Clocks {
    fn default() -> Self {
        Self { ahead: Spans::micros(0, 0), drift: 0 }
    }
}

impl Default for Clients {
    fn default() -> Self {
        Self {
            count: 3,
            think: Spans::micros(20_000, 60_000),
            timeout: Span(500_000),
            attempts: 10,
            operations: 0,
            keys: 3,
            value: Size(16),
            mix: [4, 2, 4, 2, 1, 2],
            reads: [1, 0, 0, 0],
            simple: false,
        }
    }
}

/// Merges `over` into `under`: tables are merged, other values replace the old ones.
fn lay(under: &mut toml::Table, over: &toml::Table) {
    for (key, value) in over {
        match (under.get_mut(key), value) {
            (Some(toml::Value::Table(under)), toml::Value::Table(over)) => lay(under, over),
            _ => drop(under.insert(key.clone(), value.clone())),
        }
    }
}

impl Scenario {
    /// Reads a scenario, and fills in the defaults of its profile, or of the given one. Mistakes are reported with the
    /// name `file`.
    ///
    /// # Errors
    /// The first mistake, with its place.
    pub fn read(file: &str, text: &str, profile: Option<&str>) -> Result<Self, Mistake> {
        Self::read_variant(file, text, None, profile)
    }

    /// Reads a variant of a scenario, or the scenario itself.
    ///
    /// # Errors
    /// The first mistake, with its place, or an unknown variant.
    pub fn read_variant(file: &str, text: &str, variant: Option<&str>, profile: Option<&str>) -> Result<Self, Mistake> {
        Self::read_seeded(file, text, variant, profile).map(|(scenario, _)| scenario)
    }

    /// Reads a variant of a scenario, or the scenario itself, and the seed in the file.
    ///
    /// # Errors
    /// The first mistake, with its place, or an unknown variant.
    pub fn read_seeded(
        file: &str,
        text: &str,
        variant: Option<&str>,
        profile: Option<&str>,
    ) -> Result<(Self, Option<u64>), Mistake> {
        Self::read_over(PROFILES, file, text, variant, profile)
    }

    /// Reads a variant of a scenario, or the scenario itself, with one of these profiles, and the seed.
    fn read_over(
        profiles: &[(&str, &str)],
        file: &str,
        text: &str,
        variant: Option<&str>,
        profile: Option<&str>,
    ) -> Result<(Self, Option<u64>), Mistake> {
        let mistake = |offset: Option<usize>, what: String| Mistake::at(file, text, offset, what);
        let told = |error: &toml::de::Error| Mistake::of_toml(file, text, error);
        // The file is first read without its profile, so that mistakes in a single line are reported with their place.
        let alone = seed::without(text).map_err(|error| told(&error))?;
        let name = profile.unwrap_or(&alone.profile);
        let Some((_, base)) = profiles.iter().find(|(known, _)| *known == name) else {
            let known: Vec<_> = profiles.iter().map(|(known, _)| *known).collect();
            let offset = if profile.is_none() { text.find("profile") } else { None };
            return Err(mistake(offset, unknown("profile", name, &known)));
        };
        let table = |text: &str| toml::from_str::<toml::Table>(text).map_err(|error| told(&error));
        let mut whole = table(base)?;
        let mut own = table(text)?;
        let variants = variant::taken(&mut own).map_err(|what| mistake(find(text, "variant"), what))?;
        let switched = |key: String, kind: &str| {
            let what = format!("the profile does not have {kind}, so true is not enough; describe it with a table");
            mistake(find(text, &format!("{key}faults.{kind}")), what)
        };
        if own.contains_key("program") {
            Self::check_keys_of_programs(own.keys()).map_err(|(key, what)| mistake(find(text, &key), what))?;
            // The settings and clients of a profile are those of Raft guests.
            let count = i64::from(own.contains_key("client"));
            ["node", "draw", "clients"].into_iter().for_each(|key| drop(whole.remove(key)));
            whole.insert("clients".into(), toml::Table::from_iter([("count".to_owned(), count.into())]).into());
            // Real disks keep some of what was not synced, and the recovery of programs must cope with that.
            let disk = whole.entry("disk").or_insert_with(|| toml::Table::new().into());
            if let Some(disk) = disk.as_table_mut() {
                disk.entry("survive").or_insert_with(|| Program::SURVIVE.to_string().into());
            }
        }
        switches::apply(&mut whole, &mut own).map_err(|kind| switched(String::new(), &kind))?;
        lay(&mut whole, &own);
        if let Some(variant) = variant {
            let Some(over) = variants.get(variant) else {
                let known: Vec<_> = variants.keys().map(String::as_str).collect();
                let what = match known.as_slice() {
                    [] => "this scenario has no variants".into(),
                    known => unknown("variant", variant, known),
                };
                return Err(mistake(None, what));
            };
            let mut over = over.clone();
            let key = format!("variant.{variant}.");
            switches::apply(&mut whole, &mut over).map_err(|kind| switched(key, &kind))?;
            variant::lay(&mut whole, &over);
            whole.insert("name".into(), variant::whole(&alone.name, variant).into());
        }
        whole.insert("profile".into(), name.into());
        let within = |what: String| match variant {
            Some(variant) => mistake(find(text, &format!("variant.{variant}")), format!("variant {variant}: {what}")),
            None => mistake(None, what),
        };
        let unfit = |error: toml::de::Error| within(in_words(error.message()));
        let seed = seed::taken(&mut whole).map_err(unfit)?;
        let of_key = |(key, what): (String, String)| match variant {
            Some(_) => within(what),
            None => mistake(find(text, &key), what),
        };
        let added = added::taken(&mut whole).map_err(of_key)?;
        let mut scenario: Self = whole.try_into().map_err(unfit)?;
        scenario.set_added(&added);
        scenario.check().map_err(of_key)?;
        Ok((scenario, seed))
    }

    /// Checks whether the values are valid together. The error has the path of the wrong key, and the mistake.
    ///
    /// # Errors
    /// The first mistake.
    pub fn check(&self) -> Result<(), (String, String)> {
        let no = |key: &str, what: String| Err((key.to_owned(), what));
        if !(1..=NODES_MAX).contains(&self.nodes) {
            return no("nodes", format!("nodes is {}; expected 1 to {NODES_MAX}", self.nodes));
        }
        if let Some(voters) = self.voters.filter(|voters| !(1..=self.nodes).contains(voters)) {
            return no("voters", format!("voters is {voters}; expected 1 to {} (nodes)", self.nodes));
        }
        if self.duration.0 == 0 {
            return no("for", "for is 0s; expected a longer time".into());
        }
        if !(1..=CLIENTS_MAX).contains(&self.clients.count) && !self.has_programs() {
            return no("clients.count", format!("count is {}; expected 1 to {CLIENTS_MAX}", self.clients.count));
        }
        if self.clients.timeout.0 == 0 {
            return no("clients.timeout", "timeout is 0s; expected a longer time".into());
        }
        if !(1..=1000).contains(&self.clients.attempts) {
            return no("clients.attempts", format!("attempts is {}; expected 1 to 1000", self.clients.attempts));
        }
        if !(1..=1000).contains(&self.clients.keys) {
            return no("clients.keys", format!("keys is {}; expected 1 to 1000", self.clients.keys));
        }
        if self.clients.value.0 > 64 << 10 {
            return no("clients.value", format!("value is {}; expected at most 64KiB", self.clients.value));
        }
        if self.clients.mix.iter().all(|weight| *weight == 0) {
            return no("clients.mix", "mix has only zeros; expected at least one higher weight".into());
        }
        if self.clients.reads == [0; 4] {
            return no("clients.reads", "reads has only zeros; expected at least one higher weight".into());
        }
        if !(1 << 20..=256 << 20).contains(&self.arena.0) {
            return no("arena", format!("arena is {}; expected 1MiB to 256MiB", self.arena));
        }
        if self.clock.drift > DRIFT_MAX {
            return no("clock.drift", format!("drift is {}; expected at most {DRIFT_MAX} ppm", self.clock.drift));
        }
        self.check_programs()?;
        self.check_added()?;
        self.node_settings().iter().try_for_each(|(key, setting)| version::check_setting("node", key, setting))?;
        version::check_draws(&self.draw)?;
        self.check_versions()?;
        if let Some(expect) = &self.expect {
            let kinds = || expect.facts.iter().try_for_each(|fact| fact.check_kind(self.has_programs()));
            let checked = kinds().and_then(|()| expect.check(self.nodes, self.client_count()));
            checked.map_err(|what| ("expect".to_owned(), what))?;
        }
        self.faults.check(self.nodes)?;
        if let Some(fact) = &self.faults.once {
            let checked = fact.check_kind(self.has_programs()).and(fact.check(self.nodes, self.client_count()));
            checked.or_else(|what| no("faults.once", what))?;
        }
        self.check_steps("step", &self.step)?;
        for (number, link) in self.network.link.iter().enumerate() {
            for name in [link.from, link.to] {
                name.check(self.nodes, self.client_count())
                    .or_else(|what| no(&format!("network.link.{number}"), what))?;
            }
        }
        for (number, NodeDisk { node, .. }) in self.disk.node.iter().enumerate() {
            let is_node = matches!(node.0, Endpoint::Node(_));
            let exists = if is_node { node.check(self.nodes, 0) } else { Err(format!("{node} is not a node")) };
            exists.or_else(|what| no(&format!("disk.node.{number}"), what))?;
        }
        Ok(())
    }

    /// The warning that a run is too short for its random faults, if it is.
    #[doc(hidden)]
    pub fn faults_begin_too_late(&self) -> Option<String> {
        let (from, duration) = (self.faults.from, self.duration);
        let has_faults = !self.faults.clone().every().is_empty() || !self.added().faults.every().is_empty();
        (has_faults && from >= duration).then(|| {
            format!("no random faults happen: they begin at {from}, and clients write for {duration} only; use a longer --for")
        })
    }

    /// Checks whether the nodes and clients of steps under `key` exist.
    ///
    /// # Errors
    /// The first wrong step.
    pub fn check_steps(&self, key: &str, steps: &[Step]) -> Result<(), (String, String)> {
        let check = |(number, step): (usize, &Step)| {
            let wrong = |what| (format!("{key}.{number}"), format!("step {}: {what}", number + 1));
            if key != "step" && matches!(step.when, When::Then(_) | When::Once(_)) {
                return Err(wrong(
                    "only steps of a scenario take \"then\" or \"once\"; use \"at\" or \"after\"".into(),
                ));
            }
            step.check(self).map_err(wrong)
        };
        steps.iter().enumerate().try_for_each(check)
    }
}
