//! The part of a scenario that the simulated machine of a program, such as a real server, gets at each boot.
//!
//! `Header::setup` encodes a [`ProgramBoot`] as JSON, the simulator passes those bytes on unread, and the machine
//! decodes them. They are in no event of the run, so their form can change between releases.

use crate::schedule::Overrides;
use crate::{Hosts, NameRule, Scenario};
use raftbox_event::units::Size;
use raftbox_event::{Micros, NodeId};
use serde::{Deserialize, Serialize};

/// The size of a disk, unless the scenario has one.
const DEFAULT_DISK_SIZE: Size = Size(4 << 30);
/// The most data on a disk, unless the scenario says otherwise. Three full disks take about 3 GiB of the host.
const DEFAULT_DISK_MEMORY: Size = Size(512 << 20);

/// The settings of a program's machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProgramBoot {
    /// The seed of the run.
    pub seed: u64,
    /// The parts of the thread schedule that the user has fixed. The seed draws the others.
    pub schedule: Overrides,
    /// The behaviour of the disk.
    pub disk: DiskRules,
    /// The seconds from the default date to the start of the run.
    pub date_offset: i64,
    /// The time at which the faults end.
    pub healed: Micros,
    /// The time from `healed` until the end of the run, in which the cluster must recover.
    pub settle: Micros,
    /// Each placeholder such as `{batch}`, and its value as the user wrote it, with its unit.
    pub placeholders: Vec<(String, String)>,
    /// The time of the random faults.
    pub window: Window,
    /// The requests of `client.admin` that this run sends. A seed's own mix of faults (`swarm`), and the shrinking of a
    /// failure, can leave out some of those in the file.
    pub admin: Vec<String>,
    /// The factor by which the built-in client's pauses are longer until the faults end.
    pub client_slowdown: u32,
    /// A further factor, which also applies to the pauses of its requests beside the workload.
    pub client_stretch: u32,
    /// The number of operations that each of its workers sends at full speed when raftbox wakes it.
    pub client_rush: u32,
    /// The number of writes in the flood of the first client, or 0.
    pub flood: u32,
    /// The machine of the operator, which sends the requests that change the members.
    pub operator: Option<NodeId>,
    /// The keys `operator.join` and `operator.member`: the arguments of a joining server, and the template for one
    /// member in their list of members.
    pub join: (Vec<String>, Option<String>),
    /// The machines whose servers the operator can change.
    pub operated: Vec<NodeId>,
    /// The user's own names for the machines of the servers.
    pub hosts: Option<Hosts>,
}

/// The time of the random faults. The keys of [`Faults`](crate::Faults) describe it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Window {
    /// Its start.
    pub from: Micros,
    /// Its end, or 0 if it lasts until all faults end, at `ProgramBoot::healed`.
    pub until: Micros,
    /// Whether `from` and `until` count from a later time than the start: when the condition `faults.once` becomes
    /// true, or when the program `setup` has ended.
    pub waits: bool,
}

impl Window {
    /// Returns the window of a scenario.
    #[must_use]
    pub fn of(Scenario { faults, setup, .. }: &Scenario) -> Self {
        let from = faults.from.0;
        let until = faults.until.0;

        // A client starts only after the setup. So with the default window, it has nothing to wait for.
        let is_default = from == 0 && until == 0;
        let waits_for_setup = setup.is_some() && !is_default;
        Self { from, until, waits: faults.once.is_some() || waits_for_setup }
    }
}

/// The behaviour of a program's disk in one run. [`Disk`](crate::Disk) describes the keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskRules {
    /// When the name of a file is durable.
    pub names: NameRule,
    /// The most bytes of the files.
    pub size: u64,
    /// The most bytes of data that the host holds for the disk.
    pub memory: u64,
    /// Whether the data of a failed sync stays unsaved after a restart of the program.
    pub stale_cache: bool,
}

impl ProgramBoot {
    /// Returns the settings for a run. The seed must already have [drawn](crate::swarm::mix) the scenario's faults and
    /// node settings.
    pub(crate) fn of(scenario: &Scenario, seed: u64) -> Self {
        let Scenario { disk, clock, duration, settle, node, operator, .. } = scenario;

        // Unless the file chooses, the seeds alternate between both rules.
        let default_names = if seed.is_multiple_of(2) { NameRule::Ext4 } else { NameRule::Posix };
        let names = disk.names.unwrap_or(default_names);

        let used_settings = node.iter().filter(|(name, _)| scenario.has_placeholder_for(name));
        let placeholders = used_settings.map(|(name, value)| (format!("{{{name}}}"), value.to_string())).collect();
        let mut join = (Vec::new(), None);
        let mut operated = Vec::new();
        if let Some(operator) = operator {
            join = (operator.join.clone(), operator.member.clone());
            operated.extend(scenario.main_group().iter());
        }

        Self {
            seed,
            schedule: scenario.schedule(),
            disk: DiskRules {
                names,
                size: disk.size.unwrap_or(DEFAULT_DISK_SIZE).0,
                memory: disk.memory.unwrap_or(DEFAULT_DISK_MEMORY).0,
                stale_cache: disk.stale_cache,
            },
            date_offset: clock.offset_seconds(),
            healed: duration.0,
            settle: settle.0,
            placeholders,
            window: Window::of(scenario),
            admin: scenario.client.iter().flat_map(|client| &client.admin).map(|admin| admin.request.clone()).collect(),
            client_slowdown: scenario.faults.client_slowdown.first().copied().unwrap_or(1),
            client_stretch: scenario.faults.client_stretch.unwrap_or(1),
            client_rush: scenario.faults.client_rush.first().copied().unwrap_or(0),
            flood: scenario.faults.flood.first().copied().unwrap_or(0),
            operator: scenario.operator_machine(),
            join,
            operated,
            hosts: scenario.hosts.clone(),
        }
    }

    pub(crate) fn encode(&self) -> String {
        serde_json::to_string(self).expect("every field has a JSON form")
    }

    /// Reads the settings of a [`Boot`](raftbox_abi::Boot). Returns `None` if they are those of a *guest*, a Raft node
    /// written for raftbox.
    #[must_use]
    pub fn decode(settings: &str) -> Option<Self> {
        serde_json::from_str(settings).ok()
    }
}
