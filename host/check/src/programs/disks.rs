//! Follows the disk faults that excuse the failure of a program, or add a caveat to a violation.
//!
//! A correct server may give up when its disk fails. So the checkers of exits, assertions and replicas ask [`Disks`]
//! for an *excuse*, which keeps a failure from counting. A *caveat* is weaker: the violation counts, and its message
//! names the fault.
//!
//! A process encounters a fault when a call returns an error, or when it reads damaged data. That excuses it until it
//! has written and synced new data. A sync alone shows no recovery: a server that gives up often syncs while it closes
//! its files, as etcd does.
//!
//! ```text
//! a write fails      excused
//! sync 4 begins      excused
//! a write succeeds   excused; sync 5 is the first that can save this data
//! sync 4 succeeds    excused
//! sync 5 succeeds    recovered: a failure counts again
//! ```
//!
//! After a failed read or `open`, a process may exit even then. Its writes still work, and so they show no recovery: a
//! server that gives up during its start often saves other files first, as dragonboat does. The same holds after a read
//! of damaged data, because a server can map or load a whole file, and check a record only when it needs that.
//!
//! After a failed write, a process may exit until it has saved that same file again, with a write in a later turn.
//! Until the task that got the error ends the process, other tasks go on writing. In NATS, those are its other Raft
//! groups. After a failed sync any file counts, but the write must also be in a later turn: the task that gets the lock
//! of a store next can write before the error has ended the process.
//!
//! Each of these excuses also ends when the process *goes on* with its work, even if it never syncs. It has gone on if
//! it still works more than an election after the error, and then lives for one more. The first period leaves time to
//! notice the error, and the second one to shut down:
//!
//! ```text
//! 1.0 s   a write fails         excused, with elections of 0.6 s
//! 1.2 s   a write succeeds      excused
//! 1.8 s   a write succeeds      excused until 2.4 s
//! ```
//!
//! A server whose Raft has stopped can still write its log file, and answer stale reads. So it may lag behind until it
//! commits or applies entries again.

use crate::{Breach, Caveat, DiskTrouble};
use raftbox_event::{
    Cause, Decision, DiskEncounter, DiskFault, Effect, Endpoint, Event, EventNumber, Micros, NAMES_FILE, NodeId,
    Operation, SyncScope,
};
use raftbox_observe::Observed;
use std::collections::BTreeMap;

/// The state of the data on a disk. It moves with the data in a swap, a backup and a restore.
#[derive(Clone, Copy, Debug, Default)]
struct DiskContents {
    /// The first machine that started on this data.
    owner: Option<NodeId>,
    is_damaged: bool,
}

/// A fault that a process has encountered, and has not recovered from.
#[derive(Clone, Copy, Debug)]
struct EncounteredFault {
    trouble: DiskTrouble,
    /// The number of the first sync that can save data from after the fault. `None` until the process writes such data.
    first_recovering_sync: Option<u64>,
}

impl EncounteredFault {
    fn new(trouble: DiskTrouble) -> Self {
        Self { trouble, first_recovering_sync: None }
    }

    /// Whether the success of the sync with this number ends it.
    fn ends_with(self, sync: u64) -> bool {
        self.first_recovering_sync.is_some_and(|first| sync >= first)
    }
}

/// A file that a process has failed to write, and has not saved since.
#[derive(Clone, Copy, Debug)]
struct UnwrittenFile {
    /// `None` after a failed sync, which any file can end.
    file: Option<u32>,
    fault: EncounteredFault,
    /// Whether the *turn* of the failed write still lasts: the handling of one input, such as a packet or a timer.
    is_same_turn: bool,
}

/// A sign that a process works.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Activity {
    /// It writes to a file, or answers an operation that succeeds.
    Serves,
    /// It commits or applies an entry.
    Replicates,
}

/// The work of a process since its last error.
#[derive(Clone, Copy, Debug, Default)]
struct WorkSinceError {
    error_at: Micros,
    /// The time after which it has gone on, if it has done any work.
    serves_at: Option<Micros>,
    /// The same for its work on the entries of Raft.
    replicates_at: Option<Micros>,
}

/// The disk of one machine, and what its current process has noticed of it.
#[derive(Clone, Debug, Default)]
struct Disk {
    contents: DiskContents,
    backup: Option<DiskContents>,
    /// Whether it confirms syncs without saving their data.
    lies: bool,
    /// Whether it has lost or changed data of the server that is installed on the machine.
    has_lost_data: bool,
    /// Whether it has synced by the POSIX rule for names. A crash can then lose a file name that ext4 would keep.
    uses_posix_names: bool,
    /// The damage that the current process can read.
    damage_at_boot: Option<DiskTrouble>,
    /// The last fault that the current process has encountered, while that excuses it.
    encountered: Option<EncounteredFault>,
    /// The last read or `open` of the current process that has failed, or has returned damaged data.
    failed_call: Option<DiskTrouble>,
    /// The file of the last write of the current process that has failed.
    unwritten: Option<UnwrittenFile>,
    /// The number of the process's next sync.
    next_sync: u64,
    /// The time of the machine's last event.
    now: Micros,
    work: WorkSinceError,
}

impl Disk {
    fn encounter(&mut self, trouble: DiskTrouble) {
        self.on_error();
        self.encountered = Some(EncounteredFault::new(trouble));
    }

    /// Begins to count the work anew.
    fn on_error(&mut self) {
        // An error that the process has left behind must not excuse it again.
        if self.has_gone_on() {
            self.encountered = None;
            self.failed_call = None;
            self.unwritten = None;
        }
        self.work = WorkSinceError { error_at: self.now, ..WorkSinceError::default() };
    }

    fn has_gone_on(&self) -> bool {
        self.work.serves_at.is_some_and(|at| at < self.now)
    }

    fn on_activity(&mut self, now: Micros, activity: Activity, election: Micros) {
        if now - self.work.error_at <= election {
            return;
        }
        self.work.serves_at.get_or_insert(now + election);
        if activity == Activity::Replicates {
            self.work.replicates_at.get_or_insert(now + election);
        }
    }

    fn on_failed_call(&mut self, trouble: DiskTrouble) {
        self.encounter(trouble);
        self.failed_call = Some(trouble);
    }

    fn replace_contents(&mut self, contents: DiskContents) {
        self.contents = contents;
        self.has_lost_data = true;
    }

    fn mark_damaged(&mut self) {
        self.replace_contents(DiskContents { is_damaged: true, ..self.contents });
    }

    fn on_boot(&mut self, node: NodeId) {
        let owner = *self.contents.owner.get_or_insert(node);
        self.damage_at_boot = if owner != node {
            Some(DiskTrouble::Foreign)
        } else if self.contents.is_damaged {
            Some(DiskTrouble::Damaged)
        } else {
            None
        };

        // The new process inherits no excuse.
        self.encountered = None;
        self.failed_call = None;
        self.unwritten = None;
        self.next_sync = 0;

        // A run that was recorded before version 0.1.5 shows no reads, so its start counts as a read of the damage. In
        // later runs, the event `NothingRead` takes that back.
        self.on_read_of_damage();
    }

    fn on_read_of_damage(&mut self) {
        if let Some(trouble) = self.damage_at_boot {
            self.encounter(trouble);
        }
    }

    fn on_failed_write(&mut self, file: u32) {
        self.on_error();
        let fault = EncounteredFault::new(DiskTrouble::FailedWrite);
        self.unwritten = Some(UnwrittenFile { file: Some(file), fault, is_same_turn: true });
    }

    fn on_write(&mut self, file: u32) {
        if let Some(fault) = &mut self.encountered {
            fault.first_recovering_sync.get_or_insert(self.next_sync);
        }
        if let Some(unwritten) = &mut self.unwritten
            && unwritten.file.is_none_or(|unwritten_file| unwritten_file == file)
            && !unwritten.is_same_turn
        {
            unwritten.fault.first_recovering_sync.get_or_insert(self.next_sync);
        }
    }

    /// Processes the end of the sync with this number. A negative `status` is an error.
    fn on_sync_end(&mut self, sync: u64, status: i32) {
        let has_failed = status < 0;
        if has_failed {
            self.encounter(DiskTrouble::FailedSync);
            let fault = EncounteredFault::new(DiskTrouble::FailedSync);
            self.unwritten.take_if(|unwritten| unwritten.file.is_none());
            self.unwritten.get_or_insert(UnwrittenFile { file: None, fault, is_same_turn: true });
        } else {
            self.encountered.take_if(|fault| fault.ends_with(sync));
            self.unwritten.take_if(|unwritten| unwritten.fault.ends_with(sync));
        }

        // The next process can find a hole in place of these writes.
        if has_failed || self.lies {
            self.mark_damaged();
        }
    }
}

/// The disks of all machines.
#[derive(Clone, Debug, Default)]
pub(super) struct Disks {
    by_machine: BTreeMap<NodeId, Disk>,
    /// The first crash of a machine whose disk uses the POSIX rule for names.
    first_posix_crash: Option<EventNumber>,
}

impl Disks {
    fn disk(&mut self, node: NodeId) -> &mut Disk {
        self.by_machine.entry(node).or_default()
    }

    /// Processes an event of the machine `node`.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, node: NodeId) {
        let disk = self.disk(node);
        disk.now = observed.at;

        // Each input (`Cause`) begins a turn, except `Decide`, which injects a fault in the middle of one.
        if let Some(unwritten) = &mut disk.unwritten
            && matches!(observed.event, Event::Cause(cause) if !matches!(cause, Cause::Decide { .. }))
        {
            unwritten.is_same_turn = false;
        }

        match observed.event {
            Event::Cause(Cause::Boot { .. }) => disk.on_boot(node),
            Event::Cause(Cause::Synced { sync, status, .. }) => disk.on_sync_end(*sync, *status),
            // `Decide` injects a fault into a call. The process notices a failed write, but not a misdirected one.
            Event::Cause(Cause::Decide { decision: Decision::Failed { .. }, .. }) => {
                disk.encounter(DiskTrouble::FailedWrite);
            }
            Event::Cause(Cause::Decide { decision: Decision::Misdirected { .. }, .. }) => disk.mark_damaged(),
            Event::Cause(Cause::Disk { fault, .. }) => self.apply_fault(node, *fault),
            _ if disk.uses_posix_names && observed.is_crash() => {
                self.first_posix_crash.get_or_insert(observed.number());
            }
            // `NAMES_FILE` stores the directories. A change there is no new data.
            Event::Effect(Effect::Write { file, .. }) if *file != NAMES_FILE => disk.on_write(*file),
            Event::Effect(effect @ Effect::SyncFile { sync, .. }) => {
                disk.uses_posix_names |= effect.sync_scope().is_some_and(SyncScope::is_posix);
                disk.next_sync = sync.saturating_add(1);
            }
            Event::Effect(effect) if let Some(encounter) = DiskEncounter::of(effect) => match encounter {
                DiskEncounter::NothingRead => disk.encountered = None,
                DiskEncounter::ReadsDamage => {
                    disk.on_read_of_damage();
                    disk.failed_call = disk.damage_at_boot.or(disk.failed_call);
                }
                DiskEncounter::EarlierError => disk.encounter(DiskTrouble::FailedSync),
                DiskEncounter::FailedRead => disk.on_failed_call(DiskTrouble::FailedRead),
                DiskEncounter::FailedWrite => {
                    if let Some(file) = DiskEncounter::unwritten_file(effect) {
                        disk.on_failed_write(file);
                    }
                }
                DiskEncounter::FailedOpen => disk.on_failed_call(DiskTrouble::FailedOpen),
            },
            // The operator puts a new server on the machine. The losses of the old one do not concern it.
            event if let Some((_, Operation::Installs { .. })) = Operation::of(event) => disk.has_lost_data = false,
            _ => {}
        }
    }

    fn apply_fault(&mut self, node: NodeId, fault: DiskFault) {
        let disk = self.disk(node);
        match fault {
            DiskFault::Rot { .. } => disk.mark_damaged(),
            DiskFault::Lies { lies } => disk.lies = lies,
            DiskFault::Wiped => disk.replace_contents(DiskContents::default()),
            DiskFault::BackedUp => disk.backup = Some(disk.contents),
            DiskFault::Restored { from } => {
                if let Some(backup) = self.disk(from).backup {
                    self.disk(node).replace_contents(backup);
                }
            }
            DiskFault::Swapped { with: partner } => {
                let contents = disk.contents;
                let partner_contents = self.disk(partner).contents;
                self.disk(node).replace_contents(partner_contents);
                self.disk(partner).replace_contents(contents);
            }
        }
    }

    /// Records that the process of a machine works. `election` is the time that an election may take.
    pub(super) fn record_activity(&mut self, now: Micros, node: NodeId, activity: Activity, election: Micros) {
        self.disk(node).on_activity(now, activity, election);
    }

    /// Returns the fault that currently lets the process of a machine lag behind.
    pub(super) fn excusing_fault(&self, node: NodeId) -> Option<DiskTrouble> {
        let disk = self.by_machine.get(&node)?;
        let replicates_again = disk.work.replicates_at.is_some_and(|at| at < disk.now);
        disk.encountered.filter(|_| !replicates_again).map(|fault| fault.trouble)
    }

    /// Returns the fault that currently lets an assertion of a machine fail.
    pub(super) fn fault_excusing_assertion(&self, node: NodeId) -> Option<DiskTrouble> {
        let disk = self.by_machine.get(&node).filter(|disk| !disk.has_gone_on())?;
        Some(disk.encountered?.trouble)
    }

    /// Returns the fault that currently lets the process of a machine end.
    pub(super) fn fault_excusing_exit(&self, node: NodeId) -> Option<DiskTrouble> {
        let disk = self.by_machine.get(&node).filter(|disk| !disk.has_gone_on())?;
        let failed_write = disk.unwritten.map(|unwritten| unwritten.fault.trouble);
        self.fault_excusing_assertion(node).or(failed_write).or(disk.failed_call)
    }

    /// Adds a caveat if the violation concerns a machine whose disk has lost data.
    pub(super) fn with_data_loss_caveat(&self, breach: Breach) -> Breach {
        let has_lost_data = |node: &NodeId| self.by_machine.get(node).is_some_and(|disk| disk.has_lost_data);
        let damaged_machine = breach.machines().map(Endpoint::program).find(has_lost_data);
        breach.caveat(damaged_machine.map(Caveat::DamagedDisk))
    }

    /// Adds a caveat if the violation follows a crash that can have lost names which ext4 keeps.
    pub(super) fn with_posix_caveat(&self, breach: Breach) -> Breach {
        let follows_crash = self.first_posix_crash.is_some_and(|crash| crash < breach.event);
        breach.caveat(follows_crash.then_some(Caveat::PosixNames))
    }
}
