//! A pack holds a built cluster or built tests, for machines that have neither the sources nor a compiler.
//!
//! A pack has a [`Head`] and a list of parts. [`pack_file`] turns them into bytes.

use crate::Error;
use crate::cluster::guests::Guests;
use crate::cluster::{Built, Nodes, PackedServers};
use crate::environment::Environment;
use crate::test::Binary;
use raftbox_programs::{Disk, Recording};
use raftbox_scenario::Scenario;
use raftbox_scenario::compat::stored;
use raftbox_tools::error::wrong;
use raftbox_tools::files::{self, PACK_MARK};
use raftbox_tools::pack_file::{self, Unreadable};
use raftbox_tools::scope::Scope;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};

/// The most bytes of the files that the programs see.
const FILES_MAX: u64 = 256 << 20;

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Head {
    /// The parts are its guests. For programs they are those of a run file.
    Cluster {
        scenario: Box<stored::Scenario>,
        seed: Option<u64>,
        #[serde(default, skip_serializing_if = "Scope::is_empty")]
        scope: Scope,
    },
    /// The parts are the module of each test program, and then the files with these paths.
    Tests { binaries: Vec<Binary>, machine: Recording, files: Vec<PathBuf> },
}

/// Whether a file is a pack.
pub(crate) fn is_one(file: &Path) -> bool {
    files::starts_with(file, PACK_MARK)
}

/// Whether a file is a pack with a cluster, and not with tests.
pub(crate) fn has_cluster(file: &Path) -> bool {
    is_one(file) && matches!(read(file), Ok((Head::Cluster { .. }, _)))
}

/// Checks before the build whether a pack can be written.
pub(crate) fn check(file: &Path) -> Result<(), Error> {
    files::check_new("--pack", file, PACK_MARK, "pack")
}

fn write(file: &Path, head: &Head, parts: &[&[u8]]) -> Result<u64, Error> {
    let bytes = pack_file::encode(head, parts).map_err(|error| wrong(format!("--pack: {error}")))?;
    files::write_new("--pack", file, &bytes)
}

fn damaged(file: &Path) -> Error {
    wrong(format!("{}: this pack is damaged or incomplete; copy it again", file.display()))
}

fn read(file: &Path) -> Result<(Head, Vec<Vec<u8>>), Error> {
    let bytes = files::read(file, "pack")?;
    pack_file::decode(&bytes).map_err(|reason| match reason {
        Unreadable::Newer => wrong(format!("{}: a newer raftbox wrote this pack; use that version", file.display())),
        Unreadable::Damaged => damaged(file),
    })
}

/// Returns a disk that has recorded every file below these paths.
fn everything(disk: &Disk, paths: impl IntoIterator<Item = PathBuf>) -> Result<Disk, Error> {
    let (disk, mut room, mut paths) = (disk.recorder(), FILES_MAX, Vec::from_iter(paths));
    paths.sort();
    paths.dedup_by(|inner, outer| inner.starts_with(outer));
    paths.iter().try_for_each(|path| disk.visit(path, &mut room)).map_err(|file| {
        let what = format!("the programs see more than {} MiB of files, such as {}", FILES_MAX >> 20, file.display());
        wrong(format!("--pack: {what}; move large files out of their folder"))
    })?;
    disk.check().map_err(|what| wrong(format!("--pack: {what}")))?;
    Ok(disk)
}

/// Writes a cluster, and returns the size of the file.
pub(crate) fn write_cluster(file: &Path, built: &Built) -> Result<u64, Error> {
    let head =
        Head::Cluster { scenario: Box::new(built.scenario.store()), seed: built.seed, scope: built.scope.clone() };
    match &built.nodes {
        Nodes::Guests(guests, _) => write(file, &head, &guests.modules()),
        Nodes::Programs(servers) => {
            let surroundings = servers.surroundings(&everything(&servers.disk, servers.sources(&built.scenario))?)?;
            let parts: Vec<&[u8]> = servers.modules.iter().chain([&surroundings]).map(Vec::as_slice).collect();
            write(file, &head, &parts)
        }
    }
}

/// The nodes of a cluster in a pack.
pub(crate) struct Packed {
    file: PathBuf,
    /// The names of the guests in its scenario.
    names: Vec<Option<String>>,
    parts: Vec<Vec<u8>>,
    pub(crate) scope: Scope,
}

/// Reads a cluster: its scenario, the seed in its file, and its nodes.
pub(crate) fn read_cluster(file: &Path) -> Result<(Scenario, Option<u64>, Packed), Error> {
    let (Head::Cluster { scenario, seed, scope }, parts) = read(file)? else {
        return Err(wrong(format!(
            "{}: this pack has tests, not a cluster; run it with `raftbox test`",
            file.display()
        )));
    };
    let scenario = scenario.load_checked().map_err(|_| damaged(file))?;
    let names = scenario.guests().into_iter().map(|name| name.map(str::to_owned)).collect();
    Ok((scenario, seed, Packed { file: file.to_owned(), names, parts, scope }))
}

impl Packed {
    /// Compiles the nodes for their scenario, which can have changed.
    pub(crate) fn compile(self, scenario: &Scenario, environment: &Environment) -> Result<Nodes, Error> {
        let Self { file, names, parts, .. } = self;
        if scenario.has_programs() {
            let servers = PackedServers::read(parts).ok_or_else(|| damaged(&file))?;
            return servers.compile(environment).map(Nodes::Programs);
        }
        let module = |name: Option<&str>| {
            let module = names.iter().zip(&parts).find(|(known, _)| known.as_deref() == name);
            module.map(|(_, bytes)| (name.map(str::to_owned), bytes.clone()))
        };
        let modules = scenario.guests().into_iter().map(module).collect::<Option<Vec<_>>>();
        let modules =
            modules.ok_or_else(|| wrong(format!("{}: this pack lacks a guest for these nodes", file.display())))?;
        Nodes::compile_guests(Guests::from_pack(modules, &file), scenario, environment)
    }
}

/// Writes test programs, and returns the size of the file.
pub(crate) fn write_tests(file: &Path, binaries: &[Binary]) -> Result<u64, Error> {
    let disk = binaries.first().map(|first| first.settings.disk.clone()).unwrap_or_default();
    let sources = binaries.iter().flat_map(|binary| &binary.settings.mounts).map(|(_, source)| source.clone());
    let mut machine = everything(&disk, sources)?.take_recording();
    let (files, contents): (_, Vec<_>) = std::mem::take(&mut machine.files).into_iter().unzip();
    let modules = binaries.iter().map(|binary| binary.module.as_slice());
    let parts: Vec<&[u8]> = modules.chain(contents.iter().map(Vec::as_slice)).collect();
    write(file, &Head::Tests { binaries: binaries.to_vec(), machine, files }, &parts)
}

/// Reads test programs.
pub(crate) fn read_tests(file: &Path) -> Result<Vec<Binary>, Error> {
    let (Head::Tests { mut binaries, mut machine, files }, parts) = read(file)? else {
        return Err(wrong(format!(
            "{}: this pack has a cluster, not tests; run it with `raftbox hunt`",
            file.display()
        )));
    };
    let mut parts = parts.into_iter();
    binaries.iter_mut().zip(&mut parts).for_each(|(binary, module)| binary.module = module);
    machine.files = files.into_iter().zip(parts).collect();
    let disk = Disk::replay(machine);
    binaries.iter_mut().for_each(|binary| binary.settings.disk = disk.clone());
    Ok(binaries)
}
