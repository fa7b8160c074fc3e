//! A method of earlier releases that raftbox itself no longer uses.
//!
//! A [`FollowedWrite`] is the one write of a client that the replay in the browser follows to its commit.

use crate::view::film::followed_write::FollowedWrite;
use crate::view::{Recording, View};
use raftbox_event::NodeId;

impl FollowedWrite {
    /// The voters that have the entry on disk, and the number of all voters.
    #[must_use]
    pub fn copies(&self, recording: &Recording, view: &View) -> (Vec<NodeId>, usize) {
        let with_entry = self.tally(recording.tables(), view);
        (with_entry.nodes.iter().collect(), with_entry.members.voting().len() as usize)
    }
}
