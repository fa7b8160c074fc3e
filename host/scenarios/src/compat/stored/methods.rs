//! The methods that earlier releases exported on `Scenario`, `Plan` and others, so that users' code still compiles.
//!
//! The types here are the *stored* ones, which never change. raftbox itself works on their *open* counterparts, such as
//! [`crate::Scenario`]. Each method converts with `load`, calls the open method, and converts back with `store`.
//!
//! A *guest* is a Raft node written for raftbox. A *program* is an ordinary server or client, in Go or Rust.

use super::{Clocks, Disk, Faults, Header, Plan, Program, Scenario, Step, load_steps};
use crate::compat::kept_releases::Release;
use crate::setup::Setup;
use crate::{Declaration, Library, Mistake, Setting};
use raftbox_check::programs::Programs;
use raftbox_event::NodeId;
use raftbox_event::units::{Ratio, Spans};
use raftbox_observe::builds::Builds;
use raftbox_observe::logs::Logs;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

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
        Ok(crate::Scenario::read_variant(file, text, variant, profile)?.store())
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
        crate::Scenario::read_seeded(file, text, variant, profile).map(|(scenario, seed)| (scenario.store(), seed))
    }

    /// A built-in scenario, or a variant such as `figure-8:by-count`, with its own profile or the given one.
    ///
    /// # Errors
    /// If the scenario, variant or profile does not exist.
    pub fn built_in(whole: &str, profile: Option<&str>) -> Result<Self, Mistake> {
        Ok(crate::Scenario::built_in(whole, profile)?.store())
    }

    /// Checks whether the values are valid together. The error has the path of the wrong key, and the mistake.
    ///
    /// # Errors
    /// The first mistake.
    pub fn check(&self) -> Result<(), (String, String)> {
        self.load_checked().map(drop).map_err(|wrong| (wrong.key, wrong.what))
    }

    /// Checks whether the nodes and clients of steps under `key` exist.
    ///
    /// # Errors
    /// The first wrong step.
    pub fn check_steps(&self, key: &str, steps: &[Step]) -> Result<(), (String, String)> {
        self.load().check_steps(key, &load_steps(steps)).map_err(|wrong| (wrong.key, wrong.what))
    }

    /// Returns the settings of all nodes: [`node`](Self::node) without the added keys.
    #[must_use]
    pub fn node_settings(&self) -> BTreeMap<String, Setting> {
        self.load().node
    }

    /// The settings of a node, each set with its first boot, in order.
    #[must_use]
    pub fn settings(&self, node: NodeId) -> Vec<(u32, BTreeMap<String, Setting>)> {
        self.load().settings(node)
    }

    /// The modules that nodes run, by their names.
    pub fn modules(&self) -> impl Iterator<Item = &str> {
        self.guests().into_iter().flatten().filter(|name| crate::builds::is_module(name))
    }

    /// The names of all guests in the scenario, each once; `None` for the usual one. The first is that of S1.
    #[must_use]
    pub fn guests(&self) -> Vec<Option<&str>> {
        self.load().guests().into_iter().map(|name| self.own_guest_name(name)).collect()
    }

    /// The name of the guest with which a node starts; `None` for the usual one.
    #[must_use]
    pub fn guest_of(&self, node: NodeId) -> Option<&str> {
        self.own_guest_name(self.load().guest_of(node))
    }

    /// The names of a node's guests, each with the first boot that it runs, in order.
    #[must_use]
    pub fn guests_of(&self, node: NodeId) -> Vec<(u32, Option<&str>)> {
        self.load().guests_of(node).into_iter().map(|(boot, name)| (boot, self.own_guest_name(name))).collect()
    }

    /// The names of the nodes' builds, if they run different ones.
    #[must_use]
    pub fn builds(&self) -> Builds {
        self.load().builds()
    }

    /// Fits a built-in scenario to a guest with this declaration: seeds draw the settings of this guest, and only
    /// faults happen that it survives.
    pub fn fit_guest(&mut self, declaration: &Declaration) {
        self.edit_open_form(|scenario| scenario.fit_guest(declaration));
    }

    /// Gives nodes the memory that a node written as a script needs.
    pub fn fit_script(&mut self) {
        self.edit_open_form(crate::Scenario::fit_script);
    }

    /// Whether the nodes run programs instead of Raft guests.
    #[must_use]
    pub fn has_programs(&self) -> bool {
        self.program.is_some()
    }

    /// The number of clients that are programs.
    #[must_use]
    pub fn client_programs(&self) -> u32 {
        self.load().client_machines()
    }

    /// The programs, each with its key: that of the servers, that of the clients, and those that some of them run
    /// instead.
    pub fn programs(&self) -> impl Iterator<Item = (String, &Program)> {
        let keys = Vec::from_iter(self.load().programs().map(|(key, _)| key.to_string()));
        let tables = self.program.iter().chain(&self.client);
        keys.into_iter().zip(tables.clone().chain(tables.flat_map(|program| &program.other)))
    }

    /// Which of the [programs](Self::programs) a server or client runs, each with its first boot, in order.
    #[must_use]
    pub fn programs_of(&self, node: NodeId) -> Vec<(u32, usize)> {
        self.load().programs_of(node)
    }

    /// Returns a reader for the logs of the servers, with the rules of this file.
    #[must_use]
    pub fn logs(&self) -> Logs {
        self.load().logs()
    }

    /// Makes the paths of programs relative to the current folder. `folder` is that of the scenario file.
    pub fn locate_programs(&mut self, folder: &Path) {
        self.edit_open_form(|scenario| scenario.locate_programs(folder));
    }

    /// Makes the paths of programs relative to the folder of a new file, or absolute if they are elsewhere.
    ///
    /// # Errors
    /// If the current folder is not known.
    pub fn place_programs(&mut self, folder: &Path) -> std::io::Result<()> {
        self.edit_open_form(|scenario| scenario.place_programs(folder))
    }

    /// Sets a part of the schedule of programs.
    pub fn set_schedule(&mut self, key: &str, value: String) {
        self.node.insert(key.into(), Setting::Text(value));
    }

    /// Changes the open form, and stores it again.
    fn edit_open_form<T>(&mut self, change: impl FnOnce(&mut crate::Scenario) -> T) -> T {
        let mut open = self.load();
        let result = change(&mut open);
        *self = open.store();
        result
    }

    /// Returns this scenario's own copy of the name of a guest. A name from `load` would not outlive the call.
    fn own_guest_name(&self, name: Option<&str>) -> Option<&str> {
        let all = self.version.iter().map(|version| &version.guest).chain([&self.guest]);
        all.map(Option::as_deref).find(|own| *own == name).flatten()
    }
}

impl Program {
    /// The sources, each with its key.
    pub fn sources(&self) -> impl Iterator<Item = (&'static str, &PathBuf)> {
        let all = [("go", &self.go), ("go_test", &self.go_test), ("rust", &self.rust), ("wasm", &self.wasm)];
        all.into_iter().filter_map(|(key, path)| Some((key, path.as_ref()?)))
    }
}

impl Disk {
    /// The time of a node's syncs, and the share of its unsynced writes that survives a crash. If several tables apply,
    /// the last one in the file wins.
    #[must_use]
    pub fn of(&self, node: NodeId) -> (Spans, Ratio) {
        self.load_common().of(node)
    }
}

impl Faults {
    /// Switches a kind off, if the scenario has it.
    ///
    /// # Errors
    /// If there is no such kind. The message has the names of all kinds, or the similar one.
    pub fn switch_off(&mut self, kind: &str) -> Result<(), String> {
        let mut open = self.load_common();
        open.switch_off(kind)?;
        self.without = open.without;
        Ok(())
    }
}

impl Plan {
    /// Returns the checks of a cluster of programs, before its first event.
    #[must_use]
    pub fn program_checks(&self) -> Programs {
        self.load().program_checks()
    }
}

impl Header {
    /// The header of a plan that one guest runs on every node.
    #[must_use]
    pub fn new(plan: Plan, guest_sha256: String) -> Self {
        Self::by(plan, vec![guest_sha256])
    }

    /// The header of a plan with these guests, in the order of [`Scenario::guests`]. A single guest runs on all nodes.
    #[must_use]
    pub fn by(plan: Plan, guests: Vec<String>) -> Self {
        Self { abi: raftbox_abi::VERSION, guests, plan }
    }

    /// The identity of the run, with which its digest starts: the JSON of everything that determines the run. It has no
    /// names, descriptions or expectations, so these do not change a digest.
    #[must_use]
    pub fn bytes(&self) -> Vec<u8> {
        self.load().bytes()
    }

    /// The identity in format 3, with the rules of release 0.1.2.
    #[must_use]
    pub fn bytes_of_format_3(&self) -> Vec<u8> {
        self.load().identity(3)
    }

    /// The identity in format 2, of release 0.1.1, which does not name the rules of the scheduler.
    #[must_use]
    pub fn bytes_of_format_2(&self) -> Vec<u8> {
        self.load().bytes_of_format_2()
    }

    /// The identity in format 1, of release 0.1.0: the JSON of the whole header, descriptions included.
    #[must_use]
    pub fn bytes_of_format_1(&self) -> Vec<u8> {
        self.load().bytes_of_format_1()
    }

    /// The number of clients, including the auditor.
    #[must_use]
    pub fn clients(&self) -> u32 {
        self.load().clients()
    }

    /// The format of run files and links that first had this form of identity.
    #[must_use]
    pub fn format_of(&self, identity: &[u8]) -> u8 {
        self.load().format_of(identity)
    }

    /// The world that the plan runs in.
    ///
    /// # Panics
    /// If a setting of the scenario has no value, which its check excludes.
    #[must_use]
    pub fn setup(&self) -> Setup {
        self.load().setup()
    }
}

impl Release {
    /// Returns a scenario as this release has it: the built-in scenario of the same name in this release, with the
    /// changes that `scenario` makes to today's. A user's own scenario gets the profile of this release instead.
    /// Returns `None` if this release cannot read the result.
    #[must_use]
    pub fn version_of(&self, scenario: &Scenario) -> Option<Scenario> {
        self.version_from(Library::CURRENT, &scenario.load()).map(|then| then.store())
    }

    /// The SHA-256 of its guests for a scenario, in the order of [`Scenario::guests`]. `None` if it lacks one of them.
    #[must_use]
    pub fn guests_of(&self, scenario: &Scenario) -> Option<Vec<String>> {
        self.guest_hashes(&scenario.load())
    }
}

impl Step {
    /// The verb and its object: `crash S1`.
    #[must_use]
    pub fn sentence(&self) -> String {
        self.load().sentence()
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.load().fmt(f)
    }
}

impl Serialize for Step {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        self.load().serialize(to)
    }
}

impl<'de> Deserialize<'de> for Step {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Ok(crate::step::Step::deserialize(from)?.store())
    }
}

impl Default for Scenario {
    fn default() -> Self {
        crate::Scenario::default().store_common()
    }
}

impl Default for Disk {
    fn default() -> Self {
        crate::Disk::default().store_common()
    }
}

impl Default for Clocks {
    fn default() -> Self {
        crate::Clocks::default().store_common()
    }
}
