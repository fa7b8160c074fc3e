//! Turns the inputs of a run into a [`Setup`], from which the simulator builds its nodes and clients.
//!
//! A node runs a WebAssembly module, its *guest*, and gets an encoded [`Boot`] as its argument at each start. Both can
//! change at a restart. The starts of a node, its *boots*, count from 1.
//!
//! In a cluster of *programs*, which are real servers, the clients are nodes too. Their IDs follow the highest possible
//! one of a server, so an ID is not always the index plus one. With three servers and two clients:
//!
//! ```text
//! name    S1  S2  S3  C1  C2
//! ID      1   2   3   10  11
//! index   0   1   2   3   4
//! ```

use crate::plan::Header;
use crate::swarm::mix;
use crate::{ProgramBoot, Scenario, Setting};
use raftbox_abi::Boot;
use raftbox_event::{Endpoint, NodeId, SERVERS_MAX, is_client};
use std::collections::BTreeMap;
use std::fmt::Write as _;

/// The encoded boot arguments of a node, each with the first boot that gets it. They are in order, and begin with boot
/// 1.
pub type Boots = Vec<(u32, Vec<u8>)>;

/// The parameters of a *world*: the simulated nodes and clients of one run.
#[derive(Clone, Debug)]
pub struct Setup {
    /// The seed of the nodes' random streams.
    pub seed: u64,
    /// Each node, from S1 on: which of the engine's guests it runs, and how it boots.
    pub nodes: Vec<(usize, Boots)>,
    /// The nodes that run another guest from a boot on: the node, the boot and the guest, in the order of boots.
    pub changes: Vec<(NodeId, u32, usize)>,
    /// How many clients there are.
    pub clients: u32,
    /// In a cluster of programs, the number of servers. The other nodes are clients.
    pub servers: Option<u32>,
}

impl Setup {
    /// Returns the index of a node in `nodes`. It can be beyond the end.
    #[inline]
    pub fn node_index(&self, node: NodeId) -> Option<usize> {
        let index = (node as usize).checked_sub(1)?;
        match self.servers {
            Some(servers) if is_client(node) => Some(index - SERVERS_MAX as usize + servers as usize),
            Some(servers) if node > servers => None,
            _ => Some(index),
        }
    }

    /// The number of each node.
    pub fn ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        let servers = self.servers.unwrap_or(NodeId::MAX);
        let positions = (1..).take(self.nodes.len());
        positions.map(move |position| if position > servers { position - servers + SERVERS_MAX } else { position })
    }

    /// Returns the node that receives the messages to an endpoint. A client has such a node only if it is a program.
    #[inline]
    pub fn receiver(&self, to: Endpoint) -> Option<NodeId> {
        match to {
            Endpoint::Node(node) => Some(node),
            Endpoint::Client(_) => self.servers.map(|_| to.program()),
        }
    }

    /// The engine's guest that a node runs in a boot.
    pub fn guest_in_boot(&self, node: NodeId, boot: u32) -> usize {
        let last_change = self.changes.iter().rfind(|(changed, first_boot, _)| *changed == node && *first_boot <= boot);
        if let Some((_, _, guest)) = last_change {
            return *guest;
        }
        let first = self.node_index(node).and_then(|index| self.nodes.get(index));
        first.map_or(0, |(guest, _)| *guest)
    }
}

fn encode_boot(node: NodeId, voters: &[NodeId], settings: &str) -> Vec<u8> {
    Boot { version: raftbox_abi::VERSION, node, voters: voters.to_vec(), learners: Vec::new(), settings }.encode()
}

/// Returns settings as a guest reads them: one line such as `heartbeat=50000` for each.
fn setting_lines(settings: &BTreeMap<String, Setting>) -> String {
    let mut lines = String::new();
    for (key, setting) in settings {
        let value = setting.value().expect("the scenario was checked");
        writeln!(lines, "{key}={value}").expect("a string takes everything");
    }
    lines
}

impl Header {
    /// The world that the plan runs in.
    ///
    /// # Panics
    /// If a setting of the scenario has no value, which its check excludes.
    #[must_use]
    pub fn setup(&self) -> Setup {
        let scenario = mix(&self.plan.scenario, self.plan.seed);
        // A browser runs no programs.
        if scenario.has_programs() && !cfg!(target_family = "wasm") {
            self.setup_of_programs(&scenario)
        } else {
            self.setup_of_guests(&scenario)
        }
    }

    /// The world of Raft nodes that are written for raftbox. Each boots with the first voters, and its settings.
    fn setup_of_guests(&self, scenario: &Scenario) -> Setup {
        let voters: Vec<NodeId> = (1..=scenario.voters.unwrap_or(scenario.nodes)).collect();
        let guest_names = scenario.guests();
        let guest_index = |name| {
            // A header with a single guest runs it on all nodes.
            if self.guests.len() == 1 { 0 } else { guest_names.iter().position(|known| *known == name).unwrap_or(0) }
        };

        let mut nodes = Vec::new();
        let mut changes = Vec::new();
        for node in 1..=scenario.nodes {
            let mut boots = Vec::new();
            for (first_boot, settings) in scenario.settings(node) {
                boots.push((first_boot, encode_boot(node, &voters, &setting_lines(&settings))));
            }
            nodes.push((guest_index(scenario.guest_of(node)), boots));

            for (first_boot, guest) in scenario.guests_of(node).into_iter().skip(1) {
                changes.push((node, first_boot, guest_index(guest)));
            }
        }
        Setup { seed: self.plan.seed, nodes, changes, clients: self.clients(), servers: None }
    }

    /// The world of programs. Each boots with the numbers of all machines, and a [`ProgramBoot`].
    fn setup_of_programs(&self, scenario: &Scenario) -> Setup {
        let seed = self.plan.seed;
        let machines: Vec<NodeId> = scenario.machines().collect();
        let settings = ProgramBoot::of(scenario, seed).encode();

        let mut nodes = Vec::new();
        let mut changes = Vec::new();
        for &node in &machines {
            for (first_boot, program) in scenario.programs_of(node) {
                if first_boot == 1 {
                    nodes.push((program, vec![(1, encode_boot(node, &machines, &settings))]));
                } else {
                    changes.push((node, first_boot, program));
                }
            }
        }
        Setup { seed, nodes, changes, clients: scenario.client_machines(), servers: Some(scenario.nodes) }
    }
}
