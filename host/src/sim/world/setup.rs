//! The parts of a world: its nodes with their guests, and its clients.

use crate::event::{Endpoint, NodeId, SERVERS_MAX};

/// The encoded arguments of a node's boots: from which one on each is given, in order, the first from 1.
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
    pub(super) fn place(&self, node: NodeId) -> Option<usize> {
        let place = (node as usize).checked_sub(1)?;
        match self.servers {
            Some(servers) if node > SERVERS_MAX => Some(place - SERVERS_MAX as usize + servers as usize),
            Some(servers) if node > servers => None,
            _ => Some(place),
        }
    }

    /// The number of each node.
    pub(super) fn ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        let servers = self.servers.unwrap_or(NodeId::MAX);
        (1..)
            .take(self.nodes.len())
            .map(move |place| if place > servers { place - servers + SERVERS_MAX } else { place })
    }

    /// The node that gets messages to an endpoint. Only a client that is a program is one.
    #[inline]
    pub(super) fn receiver(&self, to: Endpoint) -> Option<NodeId> {
        match to {
            Endpoint::Node(node) => Some(node),
            Endpoint::Client(_) => self.servers.map(|_| to.program()),
        }
    }

    /// The engine's guest that a node runs in a boot.
    pub(super) fn guest(&self, node: NodeId, boot: u32) -> usize {
        let change = self.changes.iter().rfind(|(of, from, _)| *of == node && *from <= boot);
        let first = self.place(node).and_then(|place| self.nodes.get(place)).map_or(0, |(guest, _)| *guest);
        change.map_or(first, |(.., guest)| *guest)
    }
}
