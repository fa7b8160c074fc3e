//! The basic part of a server's row in a figure: its role, its term, its vote, its snapshot and its log.
//!
//! The [`Scene`] is the state of the run that the figure shows. A server's `noted` state is the one that it has
//! reported. A figure normally shows the state in memory. With [`Detail::Disks`], it also shows what is not on disk
//! yet, and for a server that is down it shows the disk.

use crate::figure::model::{Column, Entry, EntryState, NO_VOTE, Row, Snapshot};
use crate::figure::scene::Scene;
use raftbox_abi::note::Role;
use raftbox_abi::note::rpc::Rpc;
use raftbox_event::{Endpoint, NodeId};
use raftbox_explain::view::message::Message;
use raftbox_explain::view::node::{Node, Vote};
use raftbox_explain::view::program::Programs;
use raftbox_observe::nodes::State;
use raftbox_scenario::teaching::Detail;

/// Returns the row of a server, without details, notes and marks of changes.
pub(in crate::figure) fn basic_row(scene: &Scene<'_>, id: NodeId, columns: &[Column]) -> Row {
    let noted = &scene.node(id).noted;
    let is_wiped = scene.is_wiped(id);

    let (term_on_disk, _) = noted.hard;
    let term = if is_wiped {
        0
    } else if shows_disk(scene, id) {
        term_on_disk
    } else {
        noted.term
    };

    let snapshot_index = noted.log.first() - 1;
    let covered_columns = columns.partition_point(|column| column.last <= snapshot_index);
    let snapshot = if covered_columns > 0 && !is_wiped {
        Some(Snapshot { columns: covered_columns, index: snapshot_index, term: noted.log.term(snapshot_index) })
    } else {
        None
    };

    Row {
        ids: (id, id),
        role: describe_role(scene, id).into(),
        down: !noted.state.is_up(),
        term: term.into(),
        vote: describe_vote(scene, id).into(),
        snapshot: snapshot.into(),
        cells: columns.iter().map(|column| entry_in_column(scene, id, *column).into()).collect(),
        ..Row::default()
    }
}

/// Returns the servers if they are ordinary programs that report their logs. These do not say what is on their disks.
fn reporting_programs<'a>(scene: &Scene<'a>) -> Option<&'a Programs> {
    scene.recording.tables().programs.as_ref().filter(|programs| programs.has_entries())
}

/// Whether a row shows the term and the vote on a server's disk, because the server is down.
fn shows_disk(scene: &Scene<'_>, id: NodeId) -> bool {
    !scene.view.is_up(id) && scene.parts.has(Detail::Disks) && reporting_programs(scene).is_none()
}

/// Returns the role of a server, or the reason why it has none.
fn describe_role(scene: &Scene<'_>, id: NodeId) -> &'static str {
    let Node { noted, members, .. } = scene.node(id);
    match (noted.state, noted.role) {
        // A server without a vote calls itself a learner, even if the cluster has removed it.
        (State::Up, Some(Role::Learner)) if members.as_ref().is_some_and(|all| !all.learners.contains(&id)) => {
            "no member"
        }
        (State::Up, Some(role)) => role.word(),
        _ if scene.is_wiped(id) => "erased",
        (State::Down, _) if noted.boots == 0 => "starting",
        (State::Down, _) => "crashed",
        (State::Trapped, _) => "failed",
        (state, _) => state.word(),
    }
}

/// Returns the vote of a server, such as `S2`. If the figure shows disks, a vote that is only in memory is `(S2)`.
fn describe_vote(scene: &Scene<'_>, id: NodeId) -> String {
    if let Some(programs) = reporting_programs(scene) {
        return name_vote(programs.vote(id, scene.events.saturating_sub(1)));
    }
    if scene.is_wiped(id) {
        return name_vote(None);
    }

    let node = scene.node(id);
    let (_, vote_on_disk) = node.noted.hard;
    if shows_disk(scene, id) && vote_on_disk != 0 {
        return name_vote(Some(vote_on_disk));
    }

    let vote_in_memory = match node.vote() {
        Vote::Durable(candidate) => return name_vote(Some(candidate)),
        Vote::Pending => Some(id),
        Vote::None if scene.is_live || !node.noted.state.is_up() => None,
        Vote::None => find_granted_vote(scene, id),
    };
    match vote_in_memory {
        Some(candidate) if scene.parts.has(Detail::Disks) => format!("(S{candidate})"),
        _ => name_vote(vote_in_memory),
    }
}

fn name_vote(vote: Option<NodeId>) -> String {
    match vote {
        Some(candidate) => format!("S{candidate}"),
        None => NO_VOTE.into(),
    }
}

/// Returns the candidate to which a server has sent its vote since its last change of role.
///
/// A server reports a vote only when it is on disk. A broken server can grant it earlier, and only its message shows
/// that.
fn find_granted_vote(scene: &Scene<'_>, id: NodeId) -> Option<NodeId> {
    let node = scene.node(id);
    let grant = Rpc::Vote { term: node.noted.term, is_granted: true, is_pre_vote: false };
    let is_grant = |message: &&Message| {
        message.name.from == Endpoint::Node(id)
            && scene.vote_rpc(message) == Some(grant)
            && message.sent.event < scene.events
    };

    let role_changed_at = node.changed.role.0;
    let sent = scene.recording.tables().messages.sent_between(role_changed_at, scene.at.saturating_add(1));
    Some(sent.iter().rfind(is_grant)?.name.to.program())
}

/// Returns what a server's log has in a column. A column of several indexes shows the last of its entries, with a
/// label such as `5 more`.
fn entry_in_column(scene: &Scene<'_>, id: NodeId, Column { first, last, .. }: Column) -> Option<Entry> {
    let noted = &scene.node(id).noted;
    let index = last.min(noted.log.last());
    if index < first.max(noted.log.first()) || scene.is_wiped(id) {
        return None;
    }
    let term = noted.log.term(index);
    let mut entry = scene.entry(id, index, term);

    // Entries are folded into a grey block if the lesson skips them, or if all servers agree on them.
    let is_skipped = scene.parts.from.is_some_and(|first_shown| index < first_shown);
    if first < last || is_skipped {
        let is_folded = is_skipped || scene.is_undisputed(index, term);
        entry.label = format!("{} more", index + 1 - first);
        entry.state = if is_folded { EntryState::Folded } else { EntryState::Stored };
    }
    if entry.state == EntryState::Folded {
        if first == 1 {
            entry.label = if index < last { format!("to {index}") } else { "older".into() };
        }
        return Some(entry);
    }

    let is_committed = index <= noted.commit;
    entry.state = match (is_committed, scene.is_unsaved(id, index)) {
        (true, false) => EntryState::Committed,
        (true, true) => EntryState::Unsaved,
        (false, false) => EntryState::Stored,
        (false, true) => EntryState::Memory,
    };
    Some(entry)
}
