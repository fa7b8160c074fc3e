//! The programs of a cluster: built from their sources, or read from a run file.

use super::{Built, source};
use crate::cli::programs::compile;
use crate::cli::{CliError, Environment, files, wrong};
use crate::event::SERVERS_MAX;
use crate::event::trace::Keep;
use crate::scenario::Scenario;
use crate::scenario::plan::{Header, Plan, sha256};
use crate::sim::engine::programs::{Kind, Programs};
use crate::sim::simulation::Simulation;
use crate::tools::run_file::{PackedGuest, RunFile};
use raftbox_programs::interrupt::Choice;
use raftbox_programs::{Disk, Recording, Settings};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::OnceLock;

/// The programs of a cluster, in the order of [`Scenario::programs`].
pub(in crate::cli) struct Servers {
    kinds: Vec<Kind>,
    modules: Vec<Vec<u8>>,
    /// The same, compressed.
    packed: OnceLock<Vec<PackedGuest>>,
    /// Whether the client is a Go test.
    pub(super) is_tested: bool,
    /// The names of the variables that the programs get from the user's shell.
    pub(super) inherited: BTreeSet<String>,
}

/// The environment of the programs on the machine that recorded a run. It follows the modules in the run file.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Surroundings {
    /// The settings of each program.
    settings: Vec<Settings>,
    /// Whether the client is a Go test.
    is_tested: bool,
    machine: Recording,
    /// The files that the programs read, with their sizes. Their contents follow.
    files: Vec<(PathBuf, usize)>,
}

impl Servers {
    /// Builds the programs of a scenario.
    pub(super) fn build(
        scenario: &Scenario,
        environment: &Environment,
        is_text: bool,
        out: &mut dyn Write,
    ) -> Result<Self, CliError> {
        if let Some(value) = scenario.node.get("interrupt").and_then(|setting| setting.value().ok())
            && !matches!(value.parse(), Ok(Choice::Drawn(_)))
        {
            return Err(wrong(format!(
                "interrupt is {value:?}; a cluster takes none, priorities, sites, pairs, or a rate such as 1/5"
            )));
        }
        let (mut kinds, mut modules, mut inherited) = (Vec::new(), Vec::new(), BTreeSet::new());
        for (_, program) in scenario.programs() {
            let Built { program, settings, module, inherited: names } =
                source::build(program, environment, is_text, out)?;
            kinds.push(Kind { program, settings });
            modules.push(module);
            inherited.extend(names);
        }
        let is_tested = scenario.programs().any(|(_, program)| program.go_test.is_some());
        Ok(Self { kinds, modules, packed: OnceLock::new(), is_tested, inherited })
    }

    /// Returns an engine for one run. It reads the files of the machine from `disk`.
    pub(super) fn engine(&self, disk: &Disk) -> Programs {
        let kind = |kind: &Kind| {
            let settings = Settings { disk: disk.clone(), ..kind.settings.clone() };
            Kind { program: kind.program.clone(), settings }
        };
        Programs::new(self.kinds.iter().map(kind).collect())
    }

    /// Runs a plan, and returns its events as a run file without the programs.
    pub(super) fn record(&self, plan: Plan, disk: &Disk) -> Result<RunFile, CliError> {
        let header = Header::by(plan, self.sha256());
        let mut simulation = Simulation::new(Rc::new(self.engine(disk)), &header, Keep::All)?;
        simulation.run()?;
        Ok(RunFile::of(header, &simulation.record().trace))
    }

    /// Returns the SHA-256 of each module.
    pub(super) fn sha256(&self) -> Vec<String> {
        self.modules.iter().map(|module| sha256(module)).collect()
    }

    /// Compresses the modules, and what the programs found on this machine.
    pub(super) fn packed(&self, disk: &Disk) -> Result<Vec<PackedGuest>, CliError> {
        let mut machine = disk.take_recording();
        let read = std::mem::take(&mut machine.files);
        let surroundings = Surroundings {
            settings: self.kinds.iter().map(|kind| kind.settings.clone()).collect(),
            is_tested: self.is_tested,
            machine,
            files: read.iter().map(|(path, bytes)| (path.clone(), bytes.len())).collect(),
        };
        let mut bytes = serde_json::to_vec(&surroundings).map_err(|error| wrong(format!("--out: {error}")))?;
        bytes.push(b'\n');
        read.values().for_each(|part| bytes.extend(part));
        let modules = self.packed.get_or_init(|| self.modules.iter().map(|module| PackedGuest::new(module)).collect());
        Ok(modules.iter().cloned().chain([PackedGuest::new(&bytes)]).collect())
    }

    /// Returns the programs in a run file, and the machine on which they ran.
    pub(in crate::cli) fn recorded(
        name: &Path,
        file: &RunFile,
        environment: &Environment,
    ) -> Result<(Self, Disk), CliError> {
        let damaged = || wrong(format!("{}: this run file lacks a program; copy it again", name.display()));
        let mut unpacked = Vec::new();
        for packed in file.guests() {
            unpacked.push(packed.unpack().ok_or_else(damaged)?);
        }
        let surroundings = unpacked.pop().ok_or_else(damaged)?;
        let end = surroundings.iter().position(|byte| *byte == b'\n').ok_or_else(damaged)?;
        let (line, mut rest) = (&surroundings[..end], &surroundings[end + 1..]);
        let Surroundings { settings, is_tested, mut machine, files } =
            serde_json::from_slice(line).map_err(|_| damaged())?;
        for (path, size) in files {
            let (content, after) = rest.split_at_checked(size).ok_or_else(damaged)?;
            machine.files.insert(path, content.to_vec());
            rest = after;
        }
        let is_whole = unpacked.iter().map(|module| sha256(module)).eq(file.head.header.guests.iter().cloned());
        if !is_whole || settings.len() != unpacked.len() {
            return Err(damaged());
        }
        let mut kinds = Vec::new();
        for (module, settings) in unpacked.iter().zip(settings) {
            let program = compile(&name.to_string_lossy(), module, environment)?;
            kinds.push(Kind { program, settings });
        }
        let servers = Self { kinds, modules: unpacked, packed: OnceLock::new(), is_tested, inherited: BTreeSet::new() };
        Ok((servers, Disk::replay(machine)))
    }

    /// Returns an engine for a recorded run.
    pub(in crate::cli) fn replay(name: &Path, file: &RunFile, environment: &Environment) -> Result<Programs, CliError> {
        let (servers, disk) = Self::recorded(name, file, environment)?;
        Ok(servers.engine(&disk))
    }
}

/// Whether this is the path of a file that describes a cluster of programs. A file with a mistake is none.
pub(in crate::cli) fn describes(name: &str) -> bool {
    let path = Path::new(name);
    let is_file = path.extension().is_some_and(|extension| extension == "toml");
    let table = || files::read_scenario(path).ok()?.parse::<toml::Table>().ok();
    is_file && table().is_some_and(|table| table.contains_key("program"))
}

/// Refuses the first of these flags that is given. Only Raft guests have them.
pub(in crate::cli) fn refuse<'a>(file: &str, given: impl IntoIterator<Item = &'a str>) -> Result<(), CliError> {
    match given.into_iter().next() {
        None => Ok(()),
        Some(flag) => Err(wrong(format!("{flag} is for Raft guests, and {file} describes a cluster of programs"))),
    }
}

/// Reads the scenario of a cluster, with the seed in its file.
pub(super) fn read(path: &Path) -> Result<(Scenario, Option<u64>), CliError> {
    use crate::scenario::mistake::{Mistake, find};
    let (name, text) = (path.to_string_lossy(), files::read_scenario(path)?);
    let mistake = |key: &str, what: String| wrong(Mistake::at(&name, &text, find(&text, key), what).to_string());
    let (mut scenario, seed) =
        Scenario::read_seeded(&name, &text, None, None).map_err(|mistake| wrong(mistake.to_string()))?;
    if !scenario.has_programs() {
        let what = "there is no table [program]; it says what the nodes run, for example go = \"./server\"";
        return Err(wrong(Mistake::at(&name, &text, None, what.into()).to_string()));
    }
    if scenario.name == Scenario::default().name {
        scenario.name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    }
    let folder = path.parent().unwrap_or(Path::new(""));
    scenario.locate_programs(folder);
    let clients = (1..=scenario.client_programs()).map(|client| (SERVERS_MAX + client, client));
    let machines: Vec<_> = (1..=scenario.nodes).map(|node| (node, node)).chain(clients).collect();
    for (place, (key, program)) in scenario.programs().enumerate() {
        let own =
            machines.iter().filter(|(node, _)| scenario.programs_of(*node).iter().any(|(_, runs)| *runs == place));
        let mut files = own.flat_map(|(_, number)| {
            program.files.values().map(move |file| file.replace("{node}", &number.to_string()))
        });
        if let Some(file) = files.find(|file| !Path::new(file).exists()) {
            return Err(mistake(
                &format!("{key}.files"),
                format!("there is no {file}; the path is relative to this file"),
            ));
        }
        for (kind, source) in program.sources().filter(|(kind, _)| *kind != "wasm") {
            if !source.is_dir() {
                let what = format!("there is no folder {}; the path is relative to this file", source.display());
                return Err(mistake(&format!("{key}.{kind}"), what));
            }
        }
    }
    Ok((scenario, seed))
}
