//! The data that servers can have from before the run.

use openraft::entry::RaftEntry;
use openraft::type_config::alias::{EntryOf, LeaderIdOf, LogIdOf, SnapshotMetaOf, VoteOf};
use openraft::vote::RaftLeaderId;
use openraft::{EntryPayload, LogId, SnapshotMeta, StoredMembership, Vote};

use crate::founders;
use crate::switches::{node_id, own_server};
use crate::types::Types;

/// Returns the leader of the old entries, which is no longer a member.
fn leader() -> LeaderIdOf<Types> {
    RaftLeaderId::new(2, node_id(0, 9))
}

fn log_id(index: u64) -> LogIdOf<Types> {
    LogId::new(leader().to_committed(), index)
}

pub fn vote() -> VoteOf<Types> {
    Vote { leader_id: leader(), committed: true }
}

pub fn backup(group: u8) -> SnapshotMetaOf<Types> {
    let last_log_id = Some(log_id(5));
    SnapshotMeta { last_log_id, last_membership: StoredMembership::new(last_log_id, founders(group)) }
}

/// Returns a log whose length depends on the server.
pub fn log(group: u8) -> Vec<EntryOf<Types>> {
    let mut entries = vec![RaftEntry::new(log_id(0), EntryPayload::Membership(founders(group)))];
    for index in 1..=3 + own_server() {
        entries.push(RaftEntry::new(log_id(index), EntryPayload::Blank));
    }
    entries
}
