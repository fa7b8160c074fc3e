//! Collects the output of a machine: that of its programs, and the messages of the host, raftbox itself.
//!
//! A test takes the output at its end, and a node of a cluster whenever it waits. A [`HostLine`] has a mark, by which
//! later readers tell it from the program's lines.

use crate::ending::Ending;
use crate::errno::{Errno, SyscallError, SyscallResult};
use raftbox_observe::host_line::{HostLine, MachineLimit, UnsupportedCall};
use std::collections::BTreeSet;
use std::sync::mpsc::Sender;

/// The most bytes of output. A program that prints more is ended.
const BYTES_MAX: usize = 64 << 20;

pub(crate) struct Console {
    output: Vec<u8>,
    /// Gets the output while the program runs.
    listener: Option<Sender<Vec<u8>>>,
    /// The unsupported calls that were reported.
    unsupported: BTreeSet<String>,
    /// Whether the output already says how the host has ended the program.
    is_explained: bool,
}

impl Console {
    pub(super) fn new(listener: Option<Sender<Vec<u8>>>) -> Self {
        Self { output: Vec::new(), listener, unsupported: BTreeSet::new(), is_explained: false }
    }

    /// Takes the output so far.
    pub(crate) fn take(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.output)
    }

    /// Prints bytes of a program.
    pub(super) fn print(&mut self, bytes: &[u8]) -> SyscallResult {
        if self.output.len() + bytes.len() > BYTES_MAX {
            return Err(SyscallError::Ended(Ending::Output));
        }
        self.append(bytes);
        Ok(())
    }

    /// Prints why the host has ended the program, unless the output has a reason already.
    pub(crate) fn explain(&mut self, reason: &str) {
        if !std::mem::replace(&mut self.is_explained, true) {
            self.say(reason);
        }
    }

    fn append(&mut self, bytes: &[u8]) {
        self.output.extend_from_slice(bytes);
        // The listener may have gone, which changes no run.
        if let Some(listener) = &self.listener {
            drop(listener.send(bytes.to_vec()));
        }
    }

    /// Prints a line of the host, on a line of its own.
    pub(crate) fn say(&mut self, line: &str) {
        self.append_line(HostLine::Other(line));
    }

    fn append_line(&mut self, line: HostLine<'_>) {
        if !self.output.is_empty() && !self.output.ends_with(b"\n") {
            self.append(b"\n");
        }
        self.append(format!("{line}\n").as_bytes());
    }

    /// Prints that a program has reached a limit.
    pub(super) fn say_limit(&mut self, limit: MachineLimit) {
        self.append_line(HostLine::Limit(limit));
    }

    /// Prints a warning at the first use of an unsupported call, with the `test` that makes it. Returns `ENOSYS`.
    pub(super) fn refuse(&mut self, name: &str, test: Option<&str>) -> SyscallResult {
        if self.unsupported.insert(name.to_owned()) {
            self.append_line(HostLine::Unsupported(UnsupportedCall { name, test }));
        }
        Err(Errno::NotSupported.into())
    }
}
