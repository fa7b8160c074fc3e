//! Numbers the machines of a cluster of programs, and says which programs each one runs.
//!
//! Servers have the numbers from 1 to at most [`SERVERS_MAX`], which is 9. All other machines count as clients, and
//! follow. With three servers, two clients, a `[setup]` and an `[operator]`:
//!
//! ```text
//! name     S1  S2  S3    C1  C2     C3        C4
//! NodeId   1   2   3     10  11     12        13
//! table    [program]     [client]   [setup]   [operator]
//! ```
//!
//! A table `[[program.other]]` or `[[client.other]]` gives some machines another program. A server can change its
//! program at a *boot*: a start of the program, counted from 1. A *program index* is a position in
//! [`Scenario::programs`].

use super::{Operator, Program, ProgramKey};
use crate::step::Name;
use crate::{FaultKind, Scenario};
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{Endpoint, NodeId, SERVERS_MAX, is_server};

/// The program index of `[program]`.
const SERVER_PROGRAM: usize = 0;
/// The program index of `[client]`.
const CLIENT_PROGRAM: usize = 1;

impl Scenario {
    /// The number of clients that are programs.
    #[must_use]
    pub fn client_programs(&self) -> u32 {
        self.client.as_ref().map_or(0, |client| client.count.unwrap_or(1))
    }

    /// The number of machines besides the servers: one for each client program, one for `[setup]`, and one for the
    /// operator.
    #[must_use]
    pub fn client_machines(&self) -> u32 {
        let extra_machines = u32::from(self.setup.is_some()) + u32::from(self.operator.is_some());
        self.client_programs().saturating_add(extra_machines)
    }

    /// Returns the machine that runs `[setup]`. It follows those of the clients.
    #[must_use]
    pub fn setup_machine(&self) -> Option<NodeId> {
        self.setup.as_ref().map(|_| (SERVERS_MAX + 1).saturating_add(self.client_programs()))
    }

    /// Returns the machine that sends the operator's requests. It is the last one.
    #[must_use]
    pub fn operator_machine(&self) -> Option<NodeId> {
        self.operator.as_ref().map(|_| SERVERS_MAX + self.client_machines())
    }

    /// Returns all machines, the servers first.
    pub fn machines(&self) -> impl Iterator<Item = NodeId> + use<> {
        let servers = 1..=self.nodes;
        let clients = (1..=self.client_machines()).map(|client| SERVERS_MAX + client);
        servers.chain(clients)
    }

    /// The number of clients that steps and links can name.
    pub fn client_count(&self) -> u32 {
        self.clients.count.max(self.client_machines())
    }

    /// Returns the programs of a machine as pairs of a first boot and a program index, in the order of the boots.
    ///
    /// For example, `[(1, 0), (3, 2)]` means `[program]` in boots 1 and 2, and the program with index 2 from then on.
    #[must_use]
    pub fn programs_of(&self, node: NodeId) -> Vec<(u32, usize)> {
        let endpoint = Endpoint::of_node(node);
        let default_program = match endpoint {
            Endpoint::Node(_) => SERVER_PROGRAM,
            Endpoint::Client(_) => CLIENT_PROGRAM,
        };
        let mut by_boot = vec![(1, default_program)];

        for (index, (key, program)) in self.programs().enumerate() {
            let dedicated_machine = match key {
                ProgramKey::Setup => self.setup_machine(),
                ProgramKey::Operator => self.operator_machine(),
                _ => None,
            };
            if program.nodes.contains(&Name(endpoint)) || dedicated_machine == Some(node) {
                // If several tables begin at the same boot, the last one in the file wins.
                let first_boot = program.boot.unwrap_or(1);
                by_boot.retain(|(boot, _)| *boot != first_boot);
                by_boot.push((first_boot, index));
            }
        }

        by_boot.shared_sort();
        by_boot
    }

    /// Returns the index of the program that a machine runs in a boot, unless the operator has chosen another one.
    #[must_use]
    pub fn program_index_in_boot(&self, node: NodeId, boot: u32) -> usize {
        let latest = self.programs_of(node).into_iter().rfind(|(first_boot, _)| *first_boot <= boot);
        latest.map_or(SERVER_PROGRAM, |(_, index)| index)
    }

    /// Returns the index of the program that servers are upgraded to.
    #[must_use]
    pub fn upgrade_program(&self) -> Option<usize> {
        self.programs().position(|(_, program)| program.upgrade)
    }

    /// Returns the programs that a machine can run: its own in order, and then those that the operator can give it.
    pub(super) fn possible_programs(&self, node: NodeId) -> impl Iterator<Item = &Program> {
        let by_index = |index| Some(self.programs().nth(index)?.1);
        let mut programs: Vec<&Program> =
            self.programs_of(node).into_iter().filter_map(|(_, index)| by_index(index)).collect();

        // The operator changes only the Raft group of `[program]`. A server that it adds runs `[program]`.
        let is_in_main_group = is_server(node) && programs.iter().all(|program| program.group.is_none());
        if is_in_main_group {
            if self.operator.as_ref().is_some_and(Operator::adds_servers) {
                programs.extend(by_index(SERVER_PROGRAM));
            }
            programs.extend(self.upgrade_program().and_then(by_index));
        }
        programs.into_iter()
    }

    /// Whether a server never has this kind of random fault, because a program that it can run lists it in `without`.
    pub fn spares(&self, node: NodeId, kind: FaultKind) -> bool {
        let excludes_kind = |program: &Program| program.without.iter().any(|key| key == kind.key());
        self.has_programs() && self.possible_programs(node).any(excludes_kind)
    }

    /// Whether this kind of fault may hit a node as a part of another fault. Neither `[faults]` nor the node's programs
    /// may have switched it off.
    #[must_use]
    pub fn allows(&self, node: NodeId, kind: FaultKind) -> bool {
        !self.faults.is_off(kind) && !self.spares(node, kind)
    }

    /// Whether each server `allows` this kind of fault.
    #[must_use]
    pub fn allows_everywhere(&self, kind: FaultKind) -> bool {
        (1..=self.nodes).all(|node| self.allows(node, kind))
    }

    /// Returns the name of each server's Raft group, from S1 on. That of `[program]`, the *main group*, is "".
    #[must_use]
    pub fn groups(&self) -> Vec<String> {
        let group_of = |node| self.possible_programs(node).find_map(|program| program.group.clone());
        (1..=self.nodes).map(|node| group_of(node).unwrap_or_default()).collect()
    }

    /// Returns the names by which reports tell the versions of the servers apart, one for each program index. The list
    /// is empty if the file names no version, and no server changes its program.
    #[must_use]
    pub fn version_names(&self) -> Vec<String> {
        let servers: Vec<&Program> = self
            .programs()
            .filter(|(key, program)| key.is_server() && program.group.is_none())
            .map(|(_, program)| program)
            .collect();
        let has_versions =
            servers.iter().any(|program| program.upgrade || program.version.is_some() || program.boot > Some(1));
        if !has_versions {
            return Vec::new();
        }

        // The names of the folders help only if they differ.
        let main_folder = self.program.as_ref().and_then(folder_name);
        let folders_differ = servers.iter().any(|program| folder_name(program) != main_folder);

        let mut names = Vec::new();
        for (key, program) in self.programs() {
            let name = if let Some(version) = &program.version {
                format!("version {version}")
            } else if folders_differ && let Some(folder) = folder_name(program) {
                folder
            } else if let ProgramKey::OtherServer(index) = key {
                format!("[[program.other]] {}", index + 1)
            } else {
                "[program]".into()
            };
            names.push(name);
        }
        names
    }
}

/// Returns the last part of the path of a program's source.
fn folder_name(program: &Program) -> Option<String> {
    let (_, path) = program.sources().next()?;
    Some(path.file_name()?.to_string_lossy().into_owned())
}
