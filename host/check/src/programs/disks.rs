//! Follows the disk faults that excuse the failure of a program, or qualify a violation.
//!
//! A process *meets* a fault when a call returns an error, or when it reads damaged data. That excuses it until it has written and
//! synced new data. A sync alone shows no recovery: a server that gives up often syncs while it closes its files, as etcd does.

use crate::{Breach, Caveat, DiskTrouble};
use raftbox_event::{
    Cause, Decision, DiskEncounter, DiskFault, Effect, Endpoint, Event, EventNumber, NAMES_FILE, NodeId, Operation,
    SyncScope,
};
use raftbox_observe::Observed;
use std::collections::BTreeMap;

/// The state of the data on a disk. It moves with the data in a swap, a backup and a restore.
#[derive(Clone, Copy, Debug, Default)]
struct Data {
    /// The first machine that started on it.
    owner: Option<NodeId>,
    is_damaged: bool,
}

/// The last fault that the current process has met.
#[derive(Clone, Copy, Debug)]
struct Met {
    trouble: DiskTrouble,
    /// The number of the first sync that can save data from after the fault. It is `None` until the process writes such data.
    first_sync: Option<u64>,
}

#[derive(Clone, Debug, Default)]
struct Disk {
    data: Data,
    backup: Option<Data>,
    lies: bool,
    /// Whether it has ever lost or changed data.
    has_lost: bool,
    /// Whether it has synced by the POSIX rule for names. A crash can then lose a file name that ext4 would keep.
    is_posix: bool,
    /// The damage that the current process can read.
    readable: Option<DiskTrouble>,
    met: Option<Met>,
    /// The number of the process's next sync.
    next_sync: u64,
}

impl Disk {
    fn meet(&mut self, trouble: DiskTrouble) {
        self.met = Some(Met { trouble, first_sync: None });
    }

    fn write(&mut self) {
        if let Some(met) = &mut self.met {
            met.first_sync.get_or_insert(self.next_sync);
        }
    }

    fn replace(&mut self, data: Data) {
        (self.data, self.has_lost) = (data, true);
    }

    fn damage(&mut self) {
        self.replace(Data { is_damaged: true, ..self.data });
    }

    fn boot(&mut self, node: NodeId) {
        let owner = *self.data.owner.get_or_insert(node);
        self.readable = if owner != node {
            Some(DiskTrouble::Foreign)
        } else if self.data.is_damaged {
            Some(DiskTrouble::Damaged)
        } else {
            None
        };
        (self.met, self.next_sync) = (None, 0);
        // A run from before 0.1.5 shows no reads, so its start counts as one. In later runs, `NothingRead` takes that back.
        self.read_damage();
    }

    fn read_damage(&mut self) {
        if let Some(trouble) = self.readable {
            self.meet(trouble);
        }
    }

    fn synced(&mut self, sync: u64, succeeds: bool) {
        if !succeeds {
            self.meet(DiskTrouble::FailedSync);
        } else if let Some(Met { first_sync: Some(first), .. }) = self.met
            && sync >= first
        {
            self.met = None;
        }
        // The next process can find a hole in place of these writes.
        if !succeeds || self.lies {
            self.damage();
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Disks {
    all: BTreeMap<NodeId, Disk>,
    /// The event of the first crash of a machine whose disk has `is_posix`.
    posix_crash: Option<EventNumber>,
}

impl Disks {
    fn disk(&mut self, node: NodeId) -> &mut Disk {
        self.all.entry(node).or_default()
    }

    /// Processes an event of a machine.
    pub(super) fn observe(&mut self, observed: &Observed<'_>, node: NodeId) {
        let disk = self.disk(node);
        match observed.event {
            Event::Cause(Cause::Boot { .. }) => disk.boot(node),
            Event::Cause(Cause::Synced { sync, status, .. }) => disk.synced(*sync, *status >= 0),
            Event::Cause(Cause::Decide { decision: Decision::Failed { .. }, .. }) => {
                disk.meet(DiskTrouble::FailedWrite);
            }
            Event::Cause(Cause::Decide { decision: Decision::Misdirected { .. }, .. }) => disk.damage(),
            Event::Cause(Cause::Disk { fault, .. }) => self.fault(node, *fault),
            _ if disk.is_posix && observed.is_crash() => {
                self.posix_crash.get_or_insert(observed.number());
            }
            Event::Effect(Effect::Write { file, .. }) if *file != NAMES_FILE => disk.write(),
            Event::Effect(effect @ Effect::SyncFile { sync, .. }) => {
                disk.is_posix |= effect.sync_scope().is_some_and(SyncScope::is_posix);
                disk.next_sync = sync.saturating_add(1);
            }
            Event::Effect(effect) if let Some(note) = DiskEncounter::of(effect) => match note {
                DiskEncounter::NothingRead => disk.met = None,
                DiskEncounter::ReadsDamage => disk.read_damage(),
                DiskEncounter::EarlierError => disk.meet(DiskTrouble::FailedSync),
            },
            event if let Some((_, Operation::Installs { .. })) = Operation::of(event) => disk.has_lost = false,
            _ => {}
        }
    }

    fn fault(&mut self, node: NodeId, fault: DiskFault) {
        let disk = self.disk(node);
        match fault {
            DiskFault::Rot { .. } => disk.damage(),
            DiskFault::Lies { lies } => disk.lies = lies,
            DiskFault::Wiped => disk.replace(Data::default()),
            DiskFault::BackedUp => disk.backup = Some(disk.data),
            DiskFault::Restored { from } => {
                if let Some(backup) = self.disk(from).backup {
                    self.disk(node).replace(backup);
                }
            }
            DiskFault::Swapped { with } => {
                let (own, other) = (disk.data, self.disk(with).data);
                self.disk(node).replace(other);
                self.disk(with).replace(own);
            }
        }
    }

    /// Returns the fault that excuses the process of a machine now.
    pub(super) fn excuse(&self, node: NodeId) -> Option<DiskTrouble> {
        Some(self.all.get(&node)?.met?.trouble)
    }

    /// Adds a caveat to a violation that concerns a machine whose disk has lost data.
    pub(super) fn name_loss(&self, breach: Breach) -> Breach {
        let has_lost = |node: &NodeId| self.all.get(node).is_some_and(|disk| disk.has_lost);
        let node = breach.machines().map(Endpoint::program).find(has_lost);
        breach.caveat(node.map(Caveat::DamagedDisk))
    }

    /// Adds a caveat to a violation after a crash that can have lost names which ext4 keeps.
    pub(super) fn qualify(&self, breach: Breach) -> Breach {
        let is_after = self.posix_crash.is_some_and(|crash| crash < breach.event);
        breach.caveat(is_after.then_some(Caveat::PosixNames))
    }
}
