//! Labels each node with the build that it runs, for clusters that mix versions, as in a rolling upgrade.
//!
//! A node can change to another build when it restarts. Its boots count from 1.

use raftbox_event::{Endpoint, NodeId, names, node_index};

/// The name of the built-in node in a cluster that also has other builds.
pub const BUILT_IN: &str = "built-in node";

/// The builds of a node, each with the first boot that runs it.
type NodeBuilds = Vec<(u32, String)>;

/// The builds that the nodes run, for labels such as `S1 (old.wasm)`. It is empty if all nodes run the same build.
#[derive(Clone, Debug, Default)]
pub struct Builds {
    /// The builds of each node, from S1 on.
    nodes: Vec<NodeBuilds>,
}

impl Builds {
    /// The builds of each node, from S1 on, each with the first boot that runs it.
    #[must_use]
    pub fn new(nodes: Vec<Vec<(u32, String)>>) -> Self {
        Self { nodes }
    }

    /// The build of a node in a boot, to follow its name: ` (old.wasm)`. Empty if all nodes run the same one.
    #[must_use]
    pub fn beside(&self, node: NodeId, boot: u32) -> String {
        let Some(builds) = self.nodes.get(node_index(node)) else { return String::new() };
        match builds.iter().rfind(|(first_boot, _)| *first_boot <= boot.max(1)) {
            Some((_, name)) => format!(" ({name})"),
            None => String::new(),
        }
    }

    /// The nodes with the builds that they run, as clauses: `S1 and S2 run old.wasm, new.wasm from boot 2 on`.
    #[must_use]
    pub fn clauses(&self) -> Vec<String> {
        let mut nodes_by_builds: Vec<(&NodeBuilds, Vec<NodeId>)> = Vec::new();
        for (node, builds) in (1..).zip(&self.nodes) {
            match nodes_by_builds.iter_mut().find(|(other, _)| *other == builds) {
                Some((_, nodes)) => nodes.push(node),
                None => nodes_by_builds.push((builds, vec![node])),
            }
        }

        nodes_by_builds.into_iter().map(|(builds, nodes)| self.clause(builds, nodes)).collect()
    }

    /// Describes some nodes that all run the same builds.
    fn clause(&self, builds: &NodeBuilds, nodes: Vec<NodeId>) -> String {
        let verb = if nodes.len() == 1 { "runs" } else { "run" };
        let is_whole_cluster = nodes.len() == self.nodes.len() && nodes.len() > 1;
        let subject = if is_whole_cluster { "all nodes".into() } else { names(nodes.into_iter().map(Endpoint::Node)) };

        let label = |name: &str| if name == BUILT_IN { format!("the {name}") } else { name.to_owned() };
        let first = builds.first().map_or_else(String::new, |(_, name)| label(name));
        let upgrades = builds.iter().skip(1).map(|(boot, name)| format!(", {} from boot {boot} on", label(name)));
        format!("{subject} {verb} {first}{}", upgrades.collect::<String>())
    }
}
