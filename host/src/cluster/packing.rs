//! Moves the nodes of a cluster into and out of a *pack*, the file of `--pack`. It runs without sources or a compiler.
//!
//! A pack has a scenario and a list of *parts*. For Raft guests, each part is a module. For programs, one more part
//! follows their modules, with their settings and the host's files that they can see.

use super::built::Built;
use super::guests::Guests;
use super::nodes::Nodes;
use super::servers::PackedServers;
use crate::Error;
use crate::environment::Environment;
use crate::pack::{self, PackedNodes};
use raftbox_scenario::Scenario;
use raftbox_tools::error::wrong;
use std::path::Path;

impl Built {
    /// Writes this cluster as a pack, and returns the size of the file.
    pub(crate) fn write_pack(&self, file: &Path) -> Result<u64, Error> {
        let write_parts = |parts: &[&[u8]]| pack::write_cluster(file, &self.scenario, self.seed, &self.scope, parts);
        match &self.nodes {
            Nodes::Guests(guests, _) => write_parts(&guests.modules()),
            Nodes::Programs(servers) => {
                let recorder = pack::record_all_files(&servers.disk, servers.sources(&self.scenario))?;
                let last_part = servers.encode_host_state(&recorder)?;
                let parts: Vec<&[u8]> = servers.modules.iter().chain([&last_part]).map(Vec::as_slice).collect();
                write_parts(&parts)
            }
        }
    }
}

/// Compiles the nodes of a pack for its scenario, which the user's flags can have changed.
pub(super) fn compile(packed: PackedNodes, scenario: &Scenario, environment: &Environment) -> Result<Nodes, Error> {
    let PackedNodes { file, guest_names, parts, .. } = packed;
    if scenario.has_programs() {
        let servers = PackedServers::read(parts).ok_or_else(|| pack::damaged_error(&file))?;
        return servers.on_current_machine().compile(environment).map(Nodes::Programs);
    }

    let mut modules = Vec::new();
    for wanted in scenario.guests() {
        let Some((name, module)) = guest_names.iter().zip(&parts).find(|(name, _)| name.as_deref() == wanted) else {
            return Err(wrong(format!("{}: this pack lacks a guest for these nodes", file.display())));
        };
        modules.push((name.clone(), module.clone()));
    }
    Nodes::compile_guests(Guests::from_pack(modules, &file), scenario, environment)
}
