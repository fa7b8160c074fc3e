//! A released method that raftbox itself no longer uses.

use crate::view::film::followed_write::FollowedWrite;
use crate::view::{Recording, View};
use raftbox_event::NodeId;

impl FollowedWrite {
    /// The voters that have the entry on disk, and the number of all voters.
    #[must_use]
    pub fn copies(&self, recording: &Recording, view: &View) -> (Vec<NodeId>, usize) {
        let have = self.tally(recording.tables(), view);
        (have.nodes.iter().collect(), have.members.voting().len() as usize)
    }
}
