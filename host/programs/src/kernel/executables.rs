//! The programs that a test can start. Each has a small file, which names it. So a copy of that file starts the same program.

use super::Kernel;
use super::family::{CHILDREN_MAX, FIRST_PID};
use crate::errno::{Errno, SyscallResult};
use crate::files::{InodeId, ROOT, ResolvedPath};
use crate::settings::Settings;
use raftbox_observe::host_line::MachineLimit;
use std::collections::BTreeSet;

/// The start of the file of a program. Its name follows.
const MARK: &str = "\x7fELF for raftbox: ";
/// The folder in which raftbox knows every file. Elsewhere, the user's machine can have programs that a test does not see.
const OWN_FOLDER: &str = "/tmp/";

/// A program that a test can start.
pub(crate) struct Executable {
    pub(crate) name: String,
    /// The errors of the compiler, if it does not build.
    pub(crate) errors: Option<String>,
}

/// The programs of a machine.
#[derive(Default)]
pub(crate) struct Executables {
    /// The test itself, and then the programs of its module. A machine of a cluster has none.
    all: Vec<Executable>,
    has_files: bool,
    /// The paths that are no program, and were reported.
    unknown: BTreeSet<String>,
}

fn base(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

impl Executables {
    /// Whether the test has other programs than itself.
    pub(crate) fn has_others(&self) -> bool {
        self.all.len() > 1
    }

    /// Returns the number of the program whose name ends a path.
    pub(crate) fn find(&self, path: &str) -> Option<usize> {
        self.all.iter().rposition(|executable| executable.name == base(path))
    }
}

impl Kernel {
    /// Sets the programs of a test. They get files if its own path is in [`Settings::PROGRAMS`].
    pub(crate) fn install(&mut self, path: &str, others: impl Iterator<Item = Executable>) -> SyscallResult {
        let all = Vec::from_iter([Executable { name: base(path).into(), errors: None }].into_iter().chain(others));
        let (has_files, now) = (path.starts_with(Settings::PROGRAMS), self.date());
        for Executable { name, .. } in all.iter().filter(|_| has_files) {
            let path = format!("{}{name}", Settings::PROGRAMS);
            self.files.provide(&path, format!("{MARK}{name}").as_bytes(), now)?;
            let file = self.files.find(ROOT, &path, true)?.inode()?;
            self.files.set_mode(file, 0o755);
        }
        if has_files {
            self.files.provide_executable(FIRST_PID, path, now)?;
        }
        self.executables = Executables { all, has_files, unknown: BTreeSet::new() };
        Ok(())
    }

    /// Returns the program that a file names.
    fn program_in(&mut self, place: &ResolvedPath) -> Option<usize> {
        // No file of the user's machine is read for this.
        let inode = place.inode.filter(|inode| self.files.size(*inode) < 512 && self.files.is_loaded(*inode))?;
        let name = self.files.bytes(inode).ok()?.strip_prefix(MARK.as_bytes())?;
        self.executables.find(str::from_utf8(name).ok()?)
    }

    /// Returns the number of a program that can start now, and the path of its file if it has one. If it never can, this prints the
    /// reason once.
    pub(crate) fn check_executable(&mut self, folder: InodeId, path: &str) -> SyscallResult<(usize, Option<String>)> {
        let place = self.files.find(folder, path, true).ok();
        let (in_file, inode) = place.as_ref().map_or((None, None), |place| (self.program_in(place), place.inode));
        let file = place.map(|place| self.files.path_of(&place));
        let program = in_file.or_else(|| self.executables.find(path));
        if in_file.is_some() || program.is_none() && file.as_deref().unwrap_or(path).starts_with(OWN_FOLDER) {
            let inode = inode.ok_or(Errno::NoEntry)?;
            if self.files.is_folder(inode) { Err(Errno::Access.into()) } else { self.files.check_access(inode, 1) }?;
        }
        let why = match program.map(|program| (program, &self.executables.all[program].errors)) {
            Some((_, None)) if self.family.running() >= CHILDREN_MAX => {
                self.note_limit(MachineLimit::Children);
                return Err(Errno::Again.into());
            }
            Some((program, None)) => {
                let installed = || format!("{}{}", Settings::PROGRAMS, self.executables.all[program].name);
                return Ok((program, in_file.and(file).or(self.executables.has_files.then(installed))));
            }
            Some((_, Some(errors))) => format!("it does not build:\n{errors}"),
            None => "only the test itself, and programs of its module that its sources name, can start".into(),
        };
        let tells = self.executables.has_others() || self.executables.has_files;
        if tells && self.executables.unknown.insert(path.to_owned()) {
            self.console.say(&format!("the test starts {path}, but {why}"));
        }
        Err(Errno::NotSupported.into())
    }
}
