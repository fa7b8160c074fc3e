//! The input from which the simulator builds its world: the nodes with their guests and boot arguments, and the clients.

use crate::plan::Header;
use crate::swarm::mix;
use crate::{ProgramBoot, Scenario, Setting};
use raftbox_abi::Boot;
use raftbox_event::{Endpoint, NodeId, SERVERS_MAX, is_client};
use std::collections::BTreeMap;
use std::fmt::Write as _;

/// The encoded boot arguments of a node, each with the first boot that gets it. They are in order, and begin with boot 1.
pub type Boots = Vec<(u32, Vec<u8>)>;

/// The parameters of a world.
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
    /// The place of a node in `nodes`. It may not exist.
    #[inline]
    #[doc(hidden)]
    pub fn node_index(&self, node: NodeId) -> Option<usize> {
        let place = (node as usize).checked_sub(1)?;
        match self.servers {
            Some(servers) if is_client(node) => Some(place - SERVERS_MAX as usize + servers as usize),
            Some(servers) if node > servers => None,
            _ => Some(place),
        }
    }

    /// The number of each node.
    #[doc(hidden)]
    pub fn ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        let servers = self.servers.unwrap_or(NodeId::MAX);
        (1..)
            .take(self.nodes.len())
            .map(move |place| if place > servers { place - servers + SERVERS_MAX } else { place })
    }

    /// Returns the node that receives the messages to an endpoint. A client has such a node only if it is a program.
    #[inline]
    #[doc(hidden)]
    pub fn receiver(&self, to: Endpoint) -> Option<NodeId> {
        match to {
            Endpoint::Node(node) => Some(node),
            Endpoint::Client(_) => self.servers.map(|_| to.program()),
        }
    }

    /// The engine's guest that a node runs in a boot.
    #[doc(hidden)]
    pub fn guest_in_boot(&self, node: NodeId, boot: u32) -> usize {
        let change = self.changes.iter().rfind(|(of, from, _)| *of == node && *from <= boot);
        let first = self.node_index(node).and_then(|place| self.nodes.get(place)).map_or(0, |(guest, _)| *guest);
        change.map_or(first, |(.., guest)| *guest)
    }
}

impl Header {
    /// The world that the plan runs in.
    ///
    /// # Panics
    /// If a setting of the scenario has no value, which its check excludes.
    #[must_use]
    pub fn setup(&self) -> Setup {
        let scenario = &mix(&self.plan.scenario, self.plan.seed);
        let lines = |settings: &BTreeMap<String, Setting>| {
            settings.iter().fold(String::new(), |mut lines, (key, setting)| {
                let value = setting.value().expect("the scenario was checked");
                writeln!(lines, "{key}={value}").expect("a string takes everything");
                lines
            })
        };
        // A browser runs no programs.
        if scenario.has_programs() && !cfg!(target_family = "wasm") {
            return self.setup_of_programs(scenario);
        }
        let voters: Vec<u32> = (1..=scenario.voters.unwrap_or(scenario.nodes)).collect();
        let boot = |node, settings: &str| {
            let (version, voters, learners) = (raftbox_abi::VERSION, voters.clone(), Vec::new());
            Boot { version, node, voters, learners, settings }.encode()
        };
        let guests = scenario.guests();
        let place = |name| {
            let own = guests.iter().position(|guest| *guest == name).unwrap_or(0);
            if self.guests.len() == 1 { 0 } else { own }
        };
        let boots = |node| {
            let settings = scenario.settings(node);
            let boots = settings.iter().map(|(from, settings)| (*from, boot(node, &lines(settings)))).collect();
            (place(scenario.guest_of(node)), boots)
        };
        let changes = |node| {
            let later = scenario.guests_of(node).into_iter().skip(1);
            later.map(move |(boot, guest)| (node, boot, place(guest)))
        };
        Setup {
            seed: self.plan.seed,
            nodes: (1..=scenario.nodes).map(boots).collect(),
            changes: (1..=scenario.nodes).flat_map(changes).collect(),
            clients: self.clients(),
            servers: None,
        }
    }

    /// The world of programs. Each boots with the numbers of all machines, and a [`ProgramBoot`].
    fn setup_of_programs(&self, scenario: &Scenario) -> Setup {
        let (clients, seed) = (scenario.client_machines(), self.plan.seed);
        let all = |node| scenario.programs_of(node).into_iter().map(move |(boot, program)| (node, boot, program));
        let (first, changes): (Vec<_>, Vec<_>) = scenario.machines().flat_map(all).partition(|(_, boot, _)| *boot == 1);
        let machines: Vec<(u32, usize)> = first.into_iter().map(|(node, _, program)| (node, program)).collect();
        let ids: Vec<u32> = machines.iter().map(|(node, _)| *node).collect();
        let settings = ProgramBoot::of(scenario, seed).encode();
        let boots = |(node, program): &(u32, usize)| {
            let (version, voters, learners) = (raftbox_abi::VERSION, ids.clone(), Vec::new());
            let boot = Boot { version, node: *node, voters, learners, settings: &settings };
            (*program, vec![(1, boot.encode())])
        };
        Setup { seed, nodes: machines.iter().map(boots).collect(), changes, clients, servers: Some(scenario.nodes) }
    }
}
