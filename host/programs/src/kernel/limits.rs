//! Reports the limits that the simulated machine has, and a real one has not.
//!
//! A limit is never the program's bug. So each failure after one has no result, and names that limit. There are two
//! kinds, which [`MachineLimit::ends_run`] tells apart:
//!
//! - After [`Kernel::note_limit`], the program goes on, perhaps with an error of its call.
//! - [`Kernel::stop_at_limit`] ends the program, and in a cluster the whole run.
//!
//! A cluster gets a limit as a printed line, and a test in its `Outcome`. The simulator reports its own limits, such as
//! the number of events, with the same line.

use super::Kernel;
use super::machine::DiskData;
use crate::ending::Ending;
use crate::errno::{SyscallError, SyscallResult};
use raftbox_observe::host_line::MachineLimit;

/// The most bytes of data in the files of a test.
const TEST_DATA_BYTES_MAX: u64 = 2 << 30;
/// Measuring the data in all files is slow, so it happens only once in this many written bytes.
const MEASURE_INTERVAL_BYTES: u64 = 4 << 20;
/// The smallest write can take a whole block of a disk.
const BLOCK_BYTES: u64 = 4096;

#[derive(Default)]
pub(crate) struct Limits {
    /// The limits that the programs of this machine have reached, in order.
    pub(crate) reached: Vec<MachineLimit>,
    /// The calls that a limit has made fail, in order.
    pub(crate) refusals: Vec<Refusal>,
    /// It begins at 0, because earlier boots can have filled the disk.
    bytes_until_measure: u64,
}

/// A call that has failed because the simulated machine lacks something. It concerns only the test that made it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The limit of the machine.
    pub limit: MachineLimit,
    /// The Go test that made the call, if the stack has shown it.
    pub test: Option<String>,
}

impl Kernel {
    /// Reports that the program has reached a limit, unless that is known already.
    pub(crate) fn note_limit(&mut self, limit: MachineLimit) {
        let reached = &mut self.limits.reached;
        let is_known = reached.contains(&limit) || (self.quirks.fewer_limits && !reached.is_empty());
        if is_known || self.quirks.limits_are_silent {
            return;
        }
        reached.push(limit);

        match &mut self.machine {
            Some(machine) if !self.quirks.fewer_limits => machine.record_limit(limit),
            // Most tests with such mappings pass, and a line of the host would look like a crash.
            _ if limit == MachineLimit::OverlappingMappings => {}
            _ => self.console.say_limit(limit),
        }
    }

    /// Reports a limit that has made a call of a test fail. The error of that call says enough, so it prints nothing.
    pub(super) fn note_refusal(&mut self, limit: MachineLimit, test: Option<&str>) {
        let refusal = Refusal { limit, test: test.map(str::to_owned) };
        if self.machine.is_none() && !self.quirks.fewer_limits && !self.limits.refusals.contains(&refusal) {
            self.limits.refusals.push(refusal);
        }
    }

    /// Fails a call that the machine lacks with `ENOSYS`. `test` is the test that makes it, if one is on the stack.
    ///
    /// Libraries probe for such calls while they start, and do without them. So only the call of a test is a limit.
    pub(crate) fn refuse_call(&mut self, name: &str, test: Option<&str>) -> SyscallResult {
        if test.is_some() {
            self.note_refusal(MachineLimit::SystemCall, test);
        }
        self.console.refuse(name, test)
    }

    /// Reports a limit that the program cannot get past. Returns the ending of the program.
    pub(crate) fn stop_at_limit(&mut self, limit: MachineLimit) -> Ending {
        assert!(limit.ends_run(), "a cluster does not go on without this machine");
        self.note_limit(limit);
        match self.machine {
            // No further event must suggest that the program has failed.
            Some(_) => Ending::Crash,
            None => Ending::Trap(format!("it needs {limit}")),
        }
    }

    /// Ends the program if a write of `len` bytes would let its files take too much of the host's memory.
    ///
    /// The write does not fail with `ENOSPC`, because the program's disk still has space.
    pub(super) fn check_room_for_data(&mut self, len: usize) -> SyscallResult {
        let len = len as u64;
        if let Some(rest) = self.limits.bytes_until_measure.checked_sub(len.max(BLOCK_BYTES)) {
            self.limits.bytes_until_measure = rest;
            return Ok(());
        }
        self.limits.bytes_until_measure = MEASURE_INTERVAL_BYTES;

        let (data, limit) = match self.machine.as_mut().and_then(|machine| machine.disk_data()) {
            Some(data) => (data, MachineLimit::DiskMemory),
            None => (DiskData { bytes: self.files.data_bytes(), max: TEST_DATA_BYTES_MAX }, MachineLimit::TestFiles),
        };
        if data.bytes + len <= data.max || self.quirks.fewer_limits {
            return Ok(());
        }
        Err(SyscallError::Ended(self.stop_at_limit(limit)))
    }

    /// Reports it if a valid access to one mapping can land in the memory of another. `process::mmap` explains that.
    pub(crate) fn note_overlap(&mut self) {
        if !self.quirks.fewer_limits && self.files.can_reach_other_mapping() {
            self.note_limit(MachineLimit::OverlappingMappings);
        }
    }
}
