//! Reads and writes *packs*. A pack holds a built cluster or built tests, for machines without sources or a compiler.
//!
//! A pack has a [`Head`], and a list of *parts*: the bytes of modules or files. [`pack_file`] has their encoding.
//!
//! It has only the name of a hidden or ignored file, or of a variable of the shell, unless a cluster file names that.

use crate::environment::variables;
use crate::test_binary::Binary;
use crate::{Error, private_files};
use raftbox_programs::{Disk, Recording};
use raftbox_scenario::Scenario;
use raftbox_scenario::compat::formats::migrate;
use raftbox_toolchain::surroundings::{remove_inherited_values, restore_inherited_values};
use raftbox_tools::error::wrong;
use raftbox_tools::files::{self, PACK_MARK};
use raftbox_tools::pack_file::{self, Unreadable};
use raftbox_tools::scope::Scope;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The most bytes of the files that the programs see.
const FILES_MAX: u64 = 256 << 20;

/// Describes the content of a pack.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Head {
    /// For Raft nodes written for raftbox (*guests*), the parts are their modules. For ordinary programs, they are the
    /// modules and then the host's state, as in a saved run.
    Cluster {
        scenario: Box<Scenario>,
        seed: Option<u64>,
        #[serde(default, skip_serializing_if = "Scope::is_empty")]
        scope: Scope,
    },
    /// The parts are the module of each test program, and then the files with these paths.
    /// `machine` has the rest of what the programs can see of the host's file system, such as its folders.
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
    check(file)?;
    files::write_private("--pack", file, &bytes)
}

pub(crate) fn damaged_error(file: &Path) -> Error {
    wrong(format!("{}: this pack is damaged or incomplete; copy it again", file.display()))
}

fn read(file: &Path) -> Result<(Head, Vec<Vec<u8>>), Error> {
    let bytes = files::read(file, "pack")?;
    pack_file::decode(&bytes).map_err(|reason| match reason {
        Unreadable::Newer => wrong(format!("{}: a newer raftbox wrote this pack; use that version", file.display())),
        Unreadable::Damaged => damaged_error(file),
    })
}

/// Returns a copy of `disk`, the programs' view of the host's files, that has recorded every file below these paths.
///
/// Any seed can run from a pack, so it needs all files that a program could read.
pub(crate) fn record_all_files(disk: &Disk, paths: impl IntoIterator<Item = PathBuf>) -> Result<Disk, Error> {
    let recorder = disk.recorder();

    // A path inside another one needs its own visit, because the outer folder may withhold it.
    let mut bytes_left = FILES_MAX;
    for path in &BTreeSet::from_iter(paths) {
        if let Err(file) = recorder.visit(path, &mut bytes_left) {
            let limit_mib = FILES_MAX >> 20;
            let what = format!("the programs see more than {limit_mib} MiB of files, such as {}", file.display());
            return Err(wrong(format!("--pack: {what}; move large files out of their folder")));
        }
    }
    recorder.check().map_err(|what| wrong(format!("--pack: {what}")))?;
    Ok(recorder)
}

/// Writes a cluster, and returns the size of the file. `scope` lists what a search of it must test.
pub(crate) fn write_cluster(
    file: &Path,
    scenario: &Scenario,
    seed: Option<u64>,
    scope: &Scope,
    parts: &[&[u8]],
) -> Result<u64, Error> {
    write(file, &Head::Cluster { scenario: Box::new(scenario.clone()), seed, scope: scope.clone() }, parts)
}

/// The nodes of a cluster in a pack, before their compilation.
pub(crate) struct PackedNodes {
    pub(crate) file: PathBuf,
    /// If the parts are Raft guests, the name of each in the scenario. The default guest has none.
    pub(crate) guest_names: Vec<Option<String>>,
    pub(crate) parts: Vec<Vec<u8>>,
    pub(crate) scope: Scope,
}

/// Reads a cluster: its scenario, the seed in its file, and its nodes.
pub(crate) fn read_cluster(file: &Path) -> Result<(Scenario, Option<u64>, PackedNodes), Error> {
    let (Head::Cluster { scenario, seed, scope }, parts) = read(file)? else {
        let path = file.display();
        return Err(wrong(format!("{path}: this pack has tests, not a cluster; run it with `raftbox test`")));
    };
    // Only the scenario of format 1 has packed keys. Any other stays as it is.
    let mut scenario = migrate(*scenario).map_err(|_| damaged_error(file))?;
    scenario.check().map_err(|_| damaged_error(file))?;
    scenario.drop_schedule_flags();

    let guest_names = scenario.guests().into_iter().map(|name| name.map(str::to_owned)).collect();
    Ok((scenario, seed, PackedNodes { file: file.to_owned(), guest_names, parts, scope }))
}

/// Writes test programs, and returns the size of the file.
pub(crate) fn write_tests(file: &Path, binaries: &[Binary]) -> Result<u64, Error> {
    let disk = binaries.first().map(|first| first.settings.disk.clone()).unwrap_or_default();
    let mut packages = private_files::Packages::default();
    for binary in binaries {
        packages.add(&binary.settings, Path::new("."));
    }
    let disk = private_files::withheld_from(&disk, packages);
    let mounts = binaries.iter().flat_map(|binary| &binary.settings.mounts);
    let mut machine = record_all_files(&disk, mounts.map(|(_, host_path)| host_path.clone()))?.take_recording();

    // The contents of the files become parts, because JSON would inflate them.
    let (files, contents): (_, Vec<_>) = std::mem::take(&mut machine.files).into_iter().unzip();
    let modules = binaries.iter().map(|binary| binary.module.as_slice());
    let parts: Vec<&[u8]> = modules.chain(contents.iter().map(Vec::as_slice)).collect();

    let shell = variables();
    let mut stored_binaries = binaries.to_vec();
    for binary in &mut stored_binaries {
        remove_inherited_values(&mut binary.settings, &shell);
    }
    write(file, &Head::Tests { binaries: stored_binaries, machine, files }, &parts)
}

/// Reads test programs. They see the files in the pack, and none of this host. They inherit from its shell.
pub(crate) fn read_tests(file: &Path) -> Result<Vec<Binary>, Error> {
    let (Head::Tests { mut binaries, mut machine, files }, parts) = read(file)? else {
        let path = file.display();
        return Err(wrong(format!("{path}: this pack has a cluster, not tests; run it with `raftbox test`")));
    };

    let mut parts = parts.into_iter();
    for (binary, module) in binaries.iter_mut().zip(&mut parts) {
        binary.module = module;
    }
    machine.files = files.into_iter().zip(parts).collect();

    let disk = Disk::replay(machine);
    let shell = variables();
    for binary in &mut binaries {
        binary.settings.disk = disk.clone();
        binary.settings.use_current_machine();
        restore_inherited_values(&mut binary.settings, &shell);
    }
    Ok(binaries)
}
