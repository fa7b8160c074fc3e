//! Finds the program that a test wants to start as a child process, as `execve` would.
//!
//! The machine cannot run arbitrary files. It knows a fixed list of compiled programs: the test itself, and the other
//! programs of its Go module that the test's sources name. Each has a stub file in [`Settings::PROGRAMS`], which
//! contains only its name. A path selects a program by that content, or else by its last component:
//!
//! ```text
//! /usr/local/bin/kv   starts kv, whose stub file this is
//! /tmp/copy-of-kv     starts kv, if it is a copy of that file
//! ./bin/kv            starts kv, even if the file does not exist
//! /bin/sh             fails, and prints the reason
//! ```

use super::Kernel;
use super::family::{CHILDREN_MAX, FIRST_PID};
use crate::errno::{Errno, SyscallResult};
use crate::files::{InodeId, ROOT, X_OK};
use crate::settings::Settings;
use raftbox_observe::host_line::MachineLimit;
use std::collections::BTreeSet;

/// The start of a stub file. The name of its program follows.
const STUB_PREFIX: &str = "\x7fELF for raftbox: ";
/// The folder in which raftbox knows every file. Elsewhere, a real machine can have programs that a test cannot see.
const TEMP_FOLDER: &str = "/tmp/";
/// No stub file has this many bytes.
const STUB_BYTES_LIMIT: u64 = 512;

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
    has_stub_files: bool,
    /// The paths that are no program, and were reported.
    reported_paths: BTreeSet<String>,
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

impl Executables {
    /// Whether the test has other programs than itself.
    pub(crate) fn has_others(&self) -> bool {
        self.all.len() > 1
    }

    /// Returns the index of the program whose name ends a path.
    pub(crate) fn find(&self, path: &str) -> Option<usize> {
        self.all.iter().rposition(|executable| executable.name == file_name(path))
    }
}

impl Kernel {
    /// Sets the programs of a test. They get stub files if the test's own path is in [`Settings::PROGRAMS`].
    pub(crate) fn install(&mut self, test_path: &str, others: impl Iterator<Item = Executable>) -> SyscallResult {
        let mut all = vec![Executable { name: file_name(test_path).into(), errors: None }];
        all.extend(others);

        let has_stub_files = test_path.starts_with(Settings::PROGRAMS);
        if has_stub_files {
            let now = self.date();
            for Executable { name, .. } in &all {
                let path = stub_path(name);
                self.files.provide(&path, format!("{STUB_PREFIX}{name}").as_bytes(), now)?;
                let file = self.files.find(ROOT, &path, true)?.inode()?;
                self.files.set_mode(file, 0o755);
            }
            self.files.provide_executable(FIRST_PID, test_path, now)?;
        }
        self.executables = Executables { all, has_stub_files, reported_paths: BTreeSet::new() };
        Ok(())
    }

    /// Returns the index of the program that a file names, if it is a stub file.
    fn read_stub_file(&mut self, inode: InodeId) -> Option<usize> {
        // A mounted file of the user is no stub file, and reading it would make the run depend on it.
        if self.files.size(inode) >= STUB_BYTES_LIMIT || !self.files.is_loaded(inode) {
            return None;
        }
        let name = self.files.bytes(inode).ok()?.strip_prefix(STUB_PREFIX.as_bytes())?;
        self.executables.find(str::from_utf8(name).ok()?)
    }

    /// Checks that the program at a path can start now. Returns its index, and the path of its stub file if it has one.
    pub(crate) fn check_executable(
        &mut self,
        cwd: InodeId,
        path: &str,
        test: Option<&str>,
    ) -> SyscallResult<(usize, Option<String>)> {
        let resolved = self.files.find(cwd, path, true).ok();
        let inode = resolved.as_ref().and_then(|resolved| resolved.inode);
        let program_in_stub = inode.and_then(|inode| self.read_stub_file(inode));
        let absolute_path = resolved.map(|resolved| self.files.path_of(&resolved));
        let program = program_in_stub.or_else(|| self.executables.find(path));

        // Where raftbox knows the file, or knows that there is none, the call gets the errors of Linux.
        let is_in_temp_folder = absolute_path.as_deref().unwrap_or(path).starts_with(TEMP_FOLDER);
        if program_in_stub.is_some() || (program.is_none() && is_in_temp_folder) {
            let inode = inode.ok_or(Errno::NoEntry)?;
            if self.files.is_folder(inode) {
                return Err(Errno::Access.into());
            }
            self.files.check_access(inode, X_OK)?;
        }

        let Some(program) = program else {
            let reason = "only the test itself, and programs of its module that its sources name, can start";
            self.note_refusal(MachineLimit::OtherProgram, test);
            return self.refuse_start(path, reason);
        };
        let Executable { name, errors } = &self.executables.all[program];
        if let Some(errors) = errors {
            let reason = format!("it does not build:\n{errors}");
            return self.refuse_start(path, &reason);
        }
        if self.family.running() >= CHILDREN_MAX {
            self.note_limit(MachineLimit::Children);
            return Err(Errno::Again.into());
        }

        let stub_file = match program_in_stub {
            Some(_) => absolute_path,
            None if self.executables.has_stub_files => Some(stub_path(name)),
            None => None,
        };
        Ok((program, stub_file))
    }

    /// Fails with `ENOSYS` for a path that can never start. Prints the reason once, if the test has any programs.
    fn refuse_start<T>(&mut self, path: &str, reason: &str) -> SyscallResult<T> {
        let has_programs = self.executables.has_others() || self.executables.has_stub_files;
        if has_programs && self.executables.reported_paths.insert(path.to_owned()) {
            self.console.say(&format!("the test starts {path}, but {reason}"));
        }
        Err(Errno::NotSupported.into())
    }
}

fn stub_path(name: &str) -> String {
    format!("{}{name}", Settings::PROGRAMS)
}
