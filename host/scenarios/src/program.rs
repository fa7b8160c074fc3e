//! Programs: what the machines of a cluster run, if they are no Raft guests.

mod added;
mod check;
#[cfg(not(target_family = "wasm"))]
mod pace;
pub(crate) mod start;

pub use added::{AddedClient, AddedClock, AddedDisk, Admin};

use super::mistake::nearest;
use super::plan::Plan;
use super::step::{Act, Name};
use super::{Scenario, Setting};
use raftbox_check::programs::Programs;
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::units::{Ratio, Span};
use raftbox_event::{Endpoint, NodeId};
use raftbox_observe::logs::progress::{self, Progress};
use raftbox_observe::logs::{self, Logs};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// A program, with its arguments and environment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Program {
    /// The folder of a Go package with a program.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub go: Option<PathBuf>,
    /// The folder of a Go package whose tests are the program.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub go_test: Option<PathBuf>,
    /// A module for `wasm32-wasip1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wasm: Option<PathBuf>,
    /// The folder of a Rust package with a program.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rust: Option<PathBuf>,
    /// Flags of `go build` or `cargo build`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub flags: Vec<String>,
    /// The arguments. `{node}` becomes the number of the node.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub args: Vec<String>,
    /// Variables of the environment. `{node}` becomes the number of the node.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, String>,
    /// Files and folders that it finds, each with its source. `{node}` in a source becomes the number of the node.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub files: BTreeMap<String, String>,
    /// [Rules](logs) for the lines in which a Raft server reports its state.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub log: BTreeMap<String, String>,
    /// The kinds of random faults that its machines do not have.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub without: Vec<String>,
    /// The number of clients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub count: Option<u32>,
    /// The protocol of the built-in client, if that is the program.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protocol: Option<String>,
    /// The port that the built-in client connects to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<u32>,
    /// The servers that it uses.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub servers: Vec<Name>,
    /// Its request to read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read: Option<String>,
    /// Its request to write.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub write: Option<String>,
    /// Its request to compare and set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cas: Option<String>,
    /// The number of its operations at a time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub workers: Option<u32>,
    /// The number of its keys.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys: Option<u32>,
    /// The time that it waits for a reply.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Span>,
    /// Programs that some nodes run instead.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other: Vec<Self>,
    /// The nodes of such another program.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<Name>,
    /// The boot from which they run it, from 1. So a node can be upgraded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub boot: Option<u32>,
}

/// The keys of a scenario for programs. The others describe Raft guests, and the clients that raftbox has for them.
const KEYS: [&str; 18] = [
    "about", "client", "clock", "disk", "draw", "expect", "faults", "for", "name", "network", "node", "nodes",
    "profile", "program", "seed", "settle", "setup", "step",
];

/// The key in `log` that switches the built-in rules off.
const BUILT_IN: &str = "built_in";

/// The settings of a schedule, which `[node]` can have.
const SCHEDULE: [&str; 5] = ["interrupt", "late", "look", "order", "oversleep"];

impl Program {
    /// The sources, each with its key.
    pub fn sources(&self) -> impl Iterator<Item = (&'static str, &PathBuf)> {
        let all = [("go", &self.go), ("go_test", &self.go_test), ("rust", &self.rust), ("wasm", &self.wasm)];
        all.into_iter().filter_map(|(key, path)| Some((key, path.as_ref()?)))
    }

    /// Changes the paths of the sources.
    fn change_paths(&mut self, new: &dyn Fn(&Path) -> PathBuf) {
        for path in [&mut self.go, &mut self.go_test, &mut self.rust, &mut self.wasm].into_iter().flatten() {
            *path = new(path);
        }
        self.files.values_mut().for_each(|path| *path = new(Path::new(path)).to_string_lossy().into_owned());
        self.other.iter_mut().for_each(|other| other.change_paths(new));
    }

    /// The program without the places of its sources, which do not change a run.
    pub(super) fn without_sources(self) -> Self {
        let other = self.other.into_iter().map(Self::without_sources).collect();
        Self { go: None, go_test: None, rust: None, wasm: None, files: BTreeMap::new(), other, ..self }
    }
}

impl Program {
    /// The default of `disk.survive` for programs.
    #[doc(hidden)]
    pub const SURVIVE: Ratio = Ratio { times: 1, of: 2 };
}

impl Plan {
    /// Returns the checks of a cluster of programs, before its first event.
    #[must_use]
    pub fn program_checks(&self) -> Programs {
        let Self { scenario, interventions, .. } = self;
        let first = (1..=scenario.nodes).map(|node| scenario.programs_of(node)[0].1).collect();
        let calm = scenario.duration.0..scenario.duration.0 + scenario.settle.0 / 10 * 9;
        // Without a client nothing is healed, and a person can break the cluster again.
        let calm = (scenario.testing_clients() > 0 && interventions.is_empty()).then_some(calm);
        let patience = calm.as_ref().filter(|_| scenario.shows_all_faults()).map(|calm| calm.end - calm.start);
        let programs = Programs::new(first, scenario.logs(), calm).with_starts(scenario.start_checks());
        programs.with_replicas(scenario.progress(), patience)
    }
}

impl Scenario {
    /// Whether the nodes run programs instead of Raft guests.
    #[must_use]
    pub fn has_programs(&self) -> bool {
        self.program.is_some()
    }

    /// The number of clients that are programs.
    #[must_use]
    pub fn client_programs(&self) -> u32 {
        self.client.as_ref().map_or(0, |client| client.count.unwrap_or(1))
    }

    /// The number of clients that steps and links can name.
    #[doc(hidden)]
    pub fn client_count(&self) -> u32 {
        self.clients.count.max(self.client_programs())
    }

    /// The programs, each with its key: that of the servers, that of the clients, and those that some of them run instead.
    pub fn programs(&self) -> impl Iterator<Item = (String, &Program)> {
        let mut all = Vec::new();
        for (place, key, program) in [(0, "program", &self.program), (1, "client", &self.client)] {
            let Some(program) = program else { break };
            all.insert(place, (key.to_owned(), program));
            all.extend(program.other.iter().enumerate().map(|(place, other)| (format!("{key}.other.{place}"), other)));
        }
        all.into_iter().map(|(key, program)| (if program.is_setup() { start::SETUP.into() } else { key }, program))
    }

    /// Which of the [programs](Self::programs) a server or client runs, each with its first boot, in order.
    #[must_use]
    pub fn programs_of(&self, node: NodeId) -> Vec<(u32, usize)> {
        let name = Endpoint::of_node(node);
        let mut boots = vec![(1, usize::from(matches!(name, Endpoint::Client(_))))];
        for (place, (_, other)) in self.programs().enumerate() {
            if other.nodes.contains(&Name(name)) {
                // If several apply, the last one in the file wins.
                let boot = other.boot.unwrap_or(1);
                boots.retain(|(known, _)| *known != boot);
                boots.push((boot, place));
            }
        }
        boots.shared_sort();
        boots
    }

    /// Whether a server never has this kind of random fault, because of a program that it runs.
    #[doc(hidden)]
    pub fn spares(&self, node: NodeId, kind: &str) -> bool {
        let spares = |place| {
            self.programs().nth(place).is_some_and(|(_, program)| program.without.iter().any(|one| one == kind))
        };
        self.has_programs() && self.programs_of(node).into_iter().any(|(_, place)| spares(place))
    }

    /// Returns a reader for the logs of the servers, with the rules of this file.
    #[must_use]
    pub fn logs(&self) -> Logs {
        let mut rules = Vec::new();
        for (_, program) in self.programs() {
            rules.extend(
                logs::KEYS.iter().filter_map(|(key, meaning)| Some((program.log.get(*key)?.clone(), *meaning))),
            );
        }
        Logs::new(self.nodes, rules).with_built_in_rules(self.has_built_in_rules())
    }

    fn has_built_in_rules(&self) -> bool {
        self.programs().all(|(_, program)| program.log.get(BUILT_IN).is_none_or(|switch| switch != "off"))
    }

    /// Returns a reader for the progress of the servers, with the rules of this file.
    #[doc(hidden)]
    #[must_use]
    pub fn progress(&self) -> Progress {
        let own = |program: &Program| progress::KEYS.map(|key| Some((key, program.log.get(key)?.clone())));
        let rules = self.programs().flat_map(|(_, program)| own(program)).flatten().collect();
        let asker = self.programs().find(|(_, program)| program.protocol.is_some()).filter(|_| self.has_added("state"));
        let is_member = |node: &NodeId| match &asker {
            Some((_, client)) => client.servers.is_empty() || client.servers.contains(&Name(Endpoint::Node(*node))),
            None => self.run_by(*node).any(|program| program.log.contains_key(progress::APPLIED)),
        };
        Progress::new(rules, self.has_built_in_rules(), (1..=self.nodes).filter(is_member).collect())
    }

    /// Whether the client tries all servers, and events show each fault. No event shows that a message or a sync waits.
    fn shows_all_faults(&self) -> bool {
        let is_hidden = |act: &Act| matches!(act, Act::Hold(_) | Act::Delay(..) | Act::Stall(_) | Act::Disk(..));
        self.programs().any(|(_, program)| program.protocol.is_some() && program.servers.is_empty())
            && !["jam", "clog", "swizzle", "slow", "stall"].iter().any(|kind| self.faults.has(kind))
            && !self.step.iter().any(|step| is_hidden(&step.act))
    }

    /// Whether a program has `{name}` in its arguments, variables or files.
    #[doc(hidden)]
    #[must_use]
    pub fn passes_on(&self, name: &str) -> bool {
        let texts =
            self.programs().flat_map(|(_, one)| one.args.iter().chain(one.env.values()).chain(one.files.values()));
        let placeholder = format!("{{{name}}}");
        name != "node" && texts.into_iter().any(|text| text.contains(&placeholder))
    }

    /// Returns each text that a seed can make of one with placeholders for settings.
    #[doc(hidden)]
    #[must_use]
    pub fn fillings(&self, text: &str) -> Vec<String> {
        let set = self.node_settings().into_iter().map(|(name, value)| (name, vec![value]));
        set.chain(self.draw.clone()).fold(vec![text.to_owned()], |texts, (name, values)| {
            let name = format!("{{{name}}}");
            let fill = |text: &String| match text.contains(&name) {
                true => values.iter().map(|value| text.replace(&name, &value.to_string())).collect(),
                false => vec![text.clone()],
            };
            texts.iter().flat_map(fill).collect()
        })
    }

    /// Makes the paths of programs relative to the current folder, if the scenario is a file in this one.
    pub fn locate_programs(&mut self, folder: &Path) {
        for program in [&mut self.program, &mut self.client].into_iter().flatten() {
            program.change_paths(&|path| if path.is_absolute() { path.into() } else { folder.join(path) });
        }
    }

    /// Makes the paths of programs relative to the folder of a new file, or absolute if they are elsewhere.
    ///
    /// # Errors
    /// If the current folder is not known.
    pub fn place_programs(&mut self, folder: &Path) -> std::io::Result<()> {
        let folder = std::path::absolute(if folder.as_os_str().is_empty() { Path::new(".") } else { folder })?;
        for program in [&mut self.program, &mut self.client].into_iter().flatten() {
            program.change_paths(&|path| {
                let whole = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
                whole.strip_prefix(&folder).map_or_else(|_| whole.clone(), |rest| Path::new(".").join(rest))
            });
        }
        Ok(())
    }

    /// Checks the keys of a file with programs. Returns the first key that only Raft guests have, and the reason.
    pub(super) fn check_keys_of_programs<'a>(
        keys: impl IntoIterator<Item = &'a String>,
    ) -> Result<(), (String, String)> {
        let Some(key) = keys.into_iter().find(|key| !KEYS.contains(&key.as_str())) else { return Ok(()) };
        let what = match nearest(key, KEYS) {
            Some(near) => format!("unknown key `{key}`; did you mean {near}?"),
            None => format!("a cluster of programs has no key `{key}`; it has {}", KEYS.join(", ")),
        };
        Err((key.clone(), what))
    }

    /// Checks what programs need.
    pub(super) fn check_programs(&self) -> Result<(), (String, String)> {
        if !self.has_programs() {
            let what = "there is no table [program]; it says what the nodes run, for example go = \"./server\"";
            return if self.client.is_some() { Err(("client".into(), what.into())) } else { Ok(()) };
        }
        // A browser opens recorded runs of programs, and begins none.
        if cfg!(target_family = "wasm") {
            return Ok(());
        }
        for (key, program) in self.programs() {
            program.check(&key, self).map_err(|(part, what)| (format!("{key}{part}"), what))?;
        }
        let is_unknown = |key: &&String| !SCHEDULE.contains(&key.as_str()) && !self.passes_on(key);
        for (table, key) in
            [("node", self.node_settings().keys().find(is_unknown)), ("draw", self.draw.keys().find(is_unknown))]
        {
            if let Some(key) = key {
                let own = format!("and those that `args`, `env` or `files` name as {{{key}}}");
                let what = format!("programs have no setting `{key}`; they have {}, {own}", SCHEDULE.join(", "));
                return Err((format!("{table}.{key}"), what));
            }
        }
        Ok(())
    }

    /// Sets a part of the schedule of programs.
    pub fn set_schedule(&mut self, key: &str, value: String) {
        self.node.insert(key.into(), Setting::Text(value));
    }
}
