//! The programs of a cluster: built from their sources, or read from a run file or a pack.

use super::source;
use crate::Error;
use crate::environment::{ENDS_SEEDS, Environment};
use raftbox_event::{names, printable};
use raftbox_programs::compat::Version;
use raftbox_programs::engine::{Kind, Programs};
use raftbox_programs::{Disk, Recording, Settings};
use raftbox_scenario::placeholder::fill_node;
use raftbox_scenario::plan::sha256;
use raftbox_scenario::{CLIENTS_MAX, Scenario};
use raftbox_toolchain::go::WORK_MAX;
use raftbox_tools::error::wrong;
use raftbox_tools::run_file::{PackedGuest, RunFile};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::io::Write;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::OnceLock;

/// The most bytes of the programs in a run file and of the files that they read, unpacked.
const SAVED_BYTES_MAX: usize = 1 << 30;

/// The programs of a cluster, in the order of [`Scenario::programs`].
pub(crate) struct Servers {
    kinds: Vec<Kind>,
    pub(crate) modules: Vec<Vec<u8>>,
    pub(crate) sha256: Vec<String>,
    /// The modules, compressed.
    packed: OnceLock<Vec<PackedGuest>>,
    /// The files of the host that the programs can read.
    pub(crate) disk: Disk,
    is_tested: bool,
    /// The version of the simulated machine: the current one, or the one that saved the run.
    pub(crate) version: Version,
    /// The names of the variables that the programs get from the user's shell.
    pub(crate) inherited: BTreeSet<String>,
}

/// The environment of the programs on the machine that recorded a run. It follows the modules in the run file.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Surroundings {
    /// The settings of each program.
    settings: Vec<Settings>,
    /// Whether the client is a Go test.
    is_tested: bool,
    /// The version of the simulated machine.
    #[serde(default = "unnumbered")]
    version: Version,
    machine: Recording,
    /// The files that the programs read, with their sizes. Their contents follow.
    files: Vec<(PathBuf, usize)>,
}

fn unnumbered() -> Version {
    Version::V0_1_2
}

/// Programs that are not compiled yet.
pub(crate) struct PackedServers {
    modules: Vec<Vec<u8>>,
    surroundings: Surroundings,
}

impl PackedServers {
    /// Reads the parts of a run file or a pack: the modules, and then their `Surroundings`. Returns `None` if they are damaged.
    pub(crate) fn read(mut modules: Vec<Vec<u8>>) -> Option<Self> {
        let last = modules.pop()?;
        let (line, mut rest) = last.split_at(last.iter().position(|byte| *byte == b'\n')? + 1);
        let mut surroundings: Surroundings = serde_json::from_slice(line).ok()?;
        for (path, size) in std::mem::take(&mut surroundings.files) {
            surroundings.machine.files.insert(path, rest.split_off(..size)?.to_vec());
        }
        // The file may come from a stranger, so it cannot allow more work than a build does.
        surroundings.settings.iter_mut().for_each(|settings| settings.work = settings.work.min(WORK_MAX));
        (surroundings.settings.len() == modules.len()).then_some(Self { modules, surroundings })
    }

    pub(crate) fn compile(self, environment: &Environment) -> Result<Servers, Error> {
        let Surroundings { settings, is_tested, version, machine, .. } = self.surroundings;
        let servers = Servers::new(self.modules.into_iter().zip(settings).collect(), is_tested, environment)?;
        Ok(Servers { disk: Disk::replay(machine), version, ..servers })
    }
}

impl Servers {
    fn new(programs: Vec<(Vec<u8>, Settings)>, is_tested: bool, environment: &Environment) -> Result<Self, Error> {
        let (mut kinds, mut modules) = (Vec::new(), Vec::new());
        for (module, settings) in programs {
            let name = settings.args.first().map_or("", |name| name.trim_end_matches(".test"));
            kinds.push(Kind { program: environment.compile(name, &module)?, settings });
            modules.push(module);
        }
        let (sha256, disk) = (modules.iter().map(|module| sha256(module)).collect(), Disk::default());
        Ok(Self {
            kinds,
            modules,
            sha256,
            packed: OnceLock::new(),
            disk,
            is_tested,
            version: Version::CURRENT,
            inherited: BTreeSet::new(),
        })
    }

    /// Passes the forecast of a search to each program.
    pub(super) fn forecast(&self, started_seeds: u64, remaining_seeds: u64) {
        for kind in &self.kinds {
            kind.program.forecast(started_seeds, remaining_seeds);
        }
    }

    /// Whether a program has failpoints of gofail.
    pub(super) fn has_failpoints(&self) -> bool {
        self.modules.iter().any(|module| raftbox_programs::has_failpoints(module))
    }

    /// Builds the programs of a scenario.
    pub(crate) fn build(
        scenario: &Scenario,
        environment: &Environment,
        warnings: &mut dyn Write,
    ) -> Result<Self, Error> {
        let (mut programs, mut inherited) = (Vec::new(), BTreeSet::new());
        for (_, program) in scenario.programs() {
            programs.push(source::build(program, scenario, &mut inherited, environment, warnings)?);
        }
        let is_tested = scenario.programs().any(|(_, program)| program.go_test.is_some());
        Ok(Self { inherited, ..Self::new(programs, is_tested, environment)? })
    }

    /// Returns the programs in a run file.
    pub(super) fn recorded(file: &RunFile, environment: &Environment) -> Result<Self, Error> {
        let hashes =
            file.guests().split_last().into_iter().flat_map(|(_, modules)| modules).map(|module| &module.sha256);
        let mut room = SAVED_BYTES_MAX;
        let unpack = |part: &PackedGuest| part.unpack_within(room).inspect(|bytes| room -= bytes.len());
        let is_complete = hashes.eq(&file.head.header.guests)
            && file.guests().len() <= file.header().plan.scenario.programs().count() + 1;
        let packed =
            is_complete.then(|| file.guests().iter().map(unpack).collect()).flatten().and_then(PackedServers::read);
        let servers =
            packed.ok_or_else(|| wrong("this run file lacks a program; copy it again"))?.compile(environment)?;
        Ok(Self { packed: file.guests()[..servers.modules.len()].to_vec().into(), ..servers })
    }

    /// Returns an engine. It reads the files of the machine from `disk`.
    pub(super) fn engine(&self, disk: &Disk) -> Rc<Programs> {
        Rc::new(Programs::new(self.kinds(disk)))
    }

    /// Returns the programs with the settings of a run, which reads the files of the machine from `disk`.
    pub(crate) fn kinds(&self, disk: &Disk) -> Vec<Kind> {
        let kind = |kind: &Kind| {
            let settings = Settings {
                disk: disk.clone(),
                cancel_flag: Some(&ENDS_SEEDS),
                version: self.version,
                ..kind.settings.clone()
            };
            Kind { program: kind.program.clone(), settings }
        };
        self.kinds.iter().map(kind).collect()
    }

    /// Returns the variables of all programs as a text. They determine a run as the modules do.
    pub(super) fn variables(&self) -> String {
        serde_json::json!(Vec::from_iter(self.kinds.iter().map(|kind| &kind.settings.environment))).to_string()
    }

    /// Returns a cache key: the hashes and the settings of the programs. The plan and the host's files also determine a run.
    pub(crate) fn key(&self) -> String {
        serde_json::json!((&self.sha256, Vec::from_iter(self.kinds.iter().map(|kind| &kind.settings)))).to_string()
    }

    /// Returns the files and folders that any machine can see.
    pub(crate) fn sources<'a>(&'a self, scenario: &'a Scenario) -> impl Iterator<Item = PathBuf> {
        let mounts = self.kinds.iter().flat_map(|kind| &kind.settings.mounts);
        let sources = mounts.flat_map(|(_, source)| scenario.expand_settings(&source.to_string_lossy()));
        sources.flat_map(|source| (1..=CLIENTS_MAX).map(move |node| fill_node(&source, node).into()))
    }

    /// Serializes the `Surroundings`: the settings of the programs, and the host's files that `disk` has recorded.
    pub(crate) fn surroundings(&self, disk: &Disk) -> Result<Vec<u8>, Error> {
        let mut machine = disk.take_recording();
        let read = std::mem::take(&mut machine.files);
        let surroundings = Surroundings {
            settings: self.kinds.iter().map(|kind| kind.settings.clone()).collect(),
            is_tested: self.is_tested,
            version: self.version,
            machine,
            files: read.iter().map(|(path, bytes)| (path.clone(), bytes.len())).collect(),
        };
        let mut bytes = serde_json::to_vec(&surroundings).map_err(|error| wrong(format!("--out: {error}")))?;
        bytes.push(b'\n');
        read.values().for_each(|part| bytes.extend(part));
        Ok(bytes)
    }

    /// Names the variables and files of the user that a saved run contains, if it contains any.
    pub(crate) fn private_parts(&self, disk: &Disk) -> Option<String> {
        let files: Vec<_> =
            disk.files_read().iter().map(|file| printable(&file.to_string_lossy()).into_owned()).collect();
        let variables = self.kinds.iter().flat_map(|kind| &kind.settings.environment).map(|(name, _)| name);
        let variables: BTreeSet<_> = variables.filter(|name| self.inherited.contains(*name)).collect();
        let parts = [
            (!variables.is_empty()).then(|| format!("these variables of your shell: {}", names(variables))),
            (!files.is_empty()).then(|| format!("these files: {}", names(files))),
        ];
        parts.into_iter().flatten().reduce(|variables, files| format!("{variables}; and {files}"))
    }

    /// Compresses the modules and their surroundings for a run file.
    pub(super) fn packed(&self, disk: &Disk) -> Result<Vec<PackedGuest>, Error> {
        let surroundings = self.surroundings(disk)?;
        let bytes = self.modules.iter().chain([&surroundings]).map(Vec::len).sum::<usize>();
        if bytes > SAVED_BYTES_MAX {
            let (has, most) = (bytes >> 20, SAVED_BYTES_MAX >> 20);
            return Err(Error::File(format!(
                "--out: the programs and the files that they read have {has} MiB; the maximum is {most}"
            )));
        }
        let modules = self.packed.get_or_init(|| self.modules.iter().map(|module| PackedGuest::new(module)).collect());
        Ok(modules.iter().cloned().chain([PackedGuest::new(&surroundings)]).collect())
    }
}
