//! Follows the last committed configuration of a cluster, for conditions such as `membership of S3 = learner`.
//!
//! Nodes report their state in *notes*. A note `Config` has the configuration that a node now uses, which need not be
//! committed yet. It counts as committed when the commit index of that node reaches its entry.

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
    /// The configuration that each node uses.
    latest: Map<NodeId, Configuration>,
    committed: Option<Configuration>,
}

impl Membership {
    /// Processes a note of a node whose commit index was `old_commit` before it.
    #[inline]
    pub(super) fn observe_note(&mut self, node: NodeId, old_commit: u64, body: &Body) {
        let commit = match body {
            Body::Config { index, voters, outgoing, learners } => {
                let voters = [&voters[..], outgoing].concat();
                self.latest.insert(node, Configuration { index: *index, voters, learners: learners.clone() });
                old_commit
            }
            Body::Commit { index } => *index,
            _ => return,
        };

        let is_later = |index: u64| self.committed.as_ref().is_none_or(|committed| committed.index < index);
        if let Some(configuration) = self.latest.get(&node)
            && configuration.index <= commit
            && is_later(configuration.index)
        {
            self.committed = Some(configuration.clone());
        }
    }

    /// Returns the membership of a node in the last committed configuration. In a joint configuration, members of
    /// either side are voters.
    pub(super) fn word_for(&self, node: NodeId) -> &'static str {
        match &self.committed {
            None => "unknown",
            Some(Configuration { voters, .. }) if voters.contains(&node) => "voter",
            Some(Configuration { learners, .. }) if learners.contains(&node) => "learner",
            Some(_) => "none",
        }
    }
}
