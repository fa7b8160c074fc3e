//! A scenario has one field for each key of its file. `read` fills them in, and `check` finds values that do not fit together.

mod check;
mod hints;
mod read;
mod unused;

pub(crate) use read::lay;
pub use unused::SHRUNK_MARK;

use crate::expectation::Expect;
use crate::judgement::Known;
use crate::step::{Act, Step};
use crate::{Clients, Clocks, Disk, Faults, Network, Operator, Program, Setting, Version, variant};
use raftbox_event::units::{Size, Span};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The highest number of nodes.
pub const NODES_MAX: u32 = raftbox_event::SERVERS_MAX;
/// The highest number of clients.
pub const CLIENTS_MAX: u32 = 64;

/// The description of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Scenario {
    /// Its name, as the command uses it.
    pub name: String,
    /// A description in one or two sentences.
    pub about: String,
    /// The profile with the defaults.
    pub profile: String,
    /// The number of nodes, S1 to S9 at most.
    pub nodes: u32,
    /// The number of voters at first, from S1 on; by default all nodes. The others are spares until a step makes them
    /// members.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub voters: Option<u32>,
    /// How long clients send requests and faults may happen. After that, all faults are healed, and the auditor reads
    /// every key.
    #[serde(rename = "for")]
    pub duration: Span,
    /// The time limit, after that, for the cluster to recover and to answer the last reads.
    pub settle: Span,
    /// The memory of a guest.
    pub arena: Size,
    /// The settings of all nodes, by their names in the guest.
    pub node: BTreeMap<String, Setting>,
    /// Settings that differ between seeds. Each seed draws one of the values of each setting, unless `node` sets it or there
    /// are none.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub draw: BTreeMap<String, Vec<Setting>>,
    /// The name of the guest that nodes run, if it is not the usual one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub guest: Option<String>,
    /// Additional settings of some nodes, from some boot on.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub version: Vec<Version>,
    /// The program that the nodes run, if they are no Raft guests.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub program: Option<Program>,
    /// The program that uses these nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client: Option<Program>,
    /// The network.
    pub network: Network,
    /// The disks.
    pub disk: Disk,
    /// The clocks.
    pub clock: Clocks,
    /// The clients.
    pub clients: Clients,
    /// Random faults, determined by the seed.
    pub faults: Faults,
    /// Scripted steps.
    pub step: Vec<Step>,
    /// The expected result.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expect: Option<Expect>,
    /// The variants in a file, each a table of differences. A scenario that was read is one of them, and has no
    /// variants itself.
    #[serde(skip_serializing, deserialize_with = "variant::passed_over")]
    pub variant: (),
    /// The program that prepares the cluster. Clients and random faults wait for its end.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub setup: Option<Program>,
    /// With `false`, a failure counts although a fault explains it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub excuses: Option<bool>,
    /// For programs: the number of learners at first. They follow the voters.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub learners: Option<u32>,
    /// For programs: the way in which their members are changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub operator: Option<Operator>,
    /// The failures that do not fail a run.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub known: Vec<Known>,
}

impl Scenario {
    /// Whether it has large steps, or draws them.
    #[must_use]
    pub fn has_large_steps(&self) -> bool {
        self.faults.walk || self.step.iter().any(|step| matches!(step.act, Act::Large(_)))
    }
}

impl Default for Scenario {
    fn default() -> Self {
        Self {
            name: "unnamed".into(),
            about: String::new(),
            profile: "calm".into(),
            nodes: 5,
            voters: None,
            duration: Span(10_000_000),
            settle: Span(20_000_000),
            arena: Size(4 << 20),
            node: BTreeMap::new(),
            draw: BTreeMap::new(),
            guest: None,
            version: Vec::new(),
            program: None,
            client: None,
            network: Network::default(),
            disk: Disk::default(),
            clock: Clocks::default(),
            clients: Clients::default(),
            faults: Faults::default(),
            step: Vec::new(),
            expect: None,
            variant: (),
            setup: None,
            excuses: None,
            learners: None,
            operator: None,
            known: Vec::new(),
        }
    }
}
