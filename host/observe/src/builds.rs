//! The names of the builds that nodes run, if the nodes of a cluster run different ones.

use raftbox_event::{Endpoint, NodeId, names, node_index};

/// The name of the built-in node in a cluster that also has other builds.
pub const BUILT_IN: &str = "built-in node";

/// The builds of a node, each with the first boot that runs it.
type Own = Vec<(u32, String)>;

/// The builds that the nodes run, for labels such as `S1 (old.wasm)`. It is empty if all nodes run the same build.
#[derive(Clone, Debug, Default)]
pub struct Builds {
    /// The builds of each node, from S1 on.
    nodes: Vec<Own>,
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
        let own = self.nodes.get(node_index(node));
        let build = own.and_then(|own| own.iter().rfind(|(from, _)| *from <= boot.max(1)));
        build.map_or_else(String::new, |(_, name)| format!(" ({name})"))
    }

    /// The nodes with the builds that they run, as clauses: `S1 and S2 run old.wasm, new.wasm from boot 2 on`.
    #[must_use]
    pub fn clauses(&self) -> Vec<String> {
        let mut alike: Vec<(&Own, Vec<NodeId>)> = Vec::new();
        for (node, builds) in (1..).zip(&self.nodes) {
            match alike.iter_mut().find(|(other, _)| *other == builds) {
                Some((_, nodes)) => nodes.push(node),
                None => alike.push((builds, vec![node])),
            }
        }
        let named = |name: &str| if name == BUILT_IN { format!("the {name}") } else { name.to_owned() };
        let all = self.nodes.len();
        let clause = |(builds, nodes): (&Own, Vec<NodeId>)| {
            let does = if nodes.len() == 1 { "runs" } else { "run" };
            let is_all = nodes.len() == all && all > 1;
            let nodes = if is_all { "all nodes".into() } else { names(nodes.into_iter().map(Endpoint::Node)) };
            let later = builds.iter().skip(1).map(|(boot, name)| format!(", {} from boot {boot} on", named(name)));
            let first = builds.first().map_or_else(String::new, |(_, name)| named(name));
            format!("{nodes} {does} {first}{}", later.collect::<String>())
        };
        alike.into_iter().map(clause).collect()
    }
}
