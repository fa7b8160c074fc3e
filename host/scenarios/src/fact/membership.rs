//! The last committed configuration, according to the notes.

use raftbox_abi::note::Body;
use raftbox_event::NodeId;
use raftbox_event::sorted::Map;

/// A configuration, and the index of its entry.
#[derive(Clone, Debug, Default)]
struct Configuration {
    index: u64,
    voters: Vec<NodeId>,
    learners: Vec<NodeId>,
}

/// The members according to the notes.
#[derive(Clone, Debug, Default)]
pub(super) struct Membership {
    /// The configuration in force at each node.
    in_force: Map<NodeId, Configuration>,
    committed: Option<Configuration>,
}

impl Membership {
    /// Processes a note of a node whose commit index was `commit` before.
    #[inline]
    pub(super) fn note(&mut self, node: NodeId, commit: u64, body: &Body) {
        let commit = match body {
            Body::Config { index, voters, outgoing, learners } => {
                let (voters, learners) = ([&voters[..], outgoing].concat(), learners.clone());
                self.in_force.insert(node, Configuration { index: *index, voters, learners });
                commit
            }
            Body::Commit { index } => *index,
            _ => return,
        };
        let is_later = |index: u64| self.committed.as_ref().is_none_or(|committed| committed.index < index);
        if let Some(configuration) = self.in_force.get(&node)
            && configuration.index <= commit
            && is_later(configuration.index)
        {
            self.committed = Some(configuration.clone());
        }
    }

    /// The place of a node in the last committed configuration. In a joint configuration, members of either side are
    /// voters.
    pub(super) fn of(&self, node: NodeId) -> &'static str {
        match &self.committed {
            None => "unknown",
            Some(Configuration { voters, .. }) if voters.contains(&node) => "voter",
            Some(Configuration { learners, .. }) if learners.contains(&node) => "learner",
            Some(_) => "none",
        }
    }
}
