//! The rows of a figure: the state of each server and of the network, with the changes since an earlier state.

use super::model::{Column, Entry, EntryState, Marked, NO_VOTE, Row, Snapshot, Token};
use super::scene::Scene;
use crate::view::message::Message;
use crate::view::node::{Node, Vote};
use crate::view::program::Programs;
use raftbox_abi::note::Role;
use raftbox_abi::note::rpc::Rpc;
use raftbox_event::{Endpoint, Micros, NodeId, printable};
use raftbox_observe::nodes::State;
use raftbox_scenario::teaching::Detail;

/// The most keys of a server that a row shows, and the most letters of a value.
const KEYS_MAX: usize = 2;
const VALUE_MAX: usize = 12;
/// The most replaced entries that a row shows one by one.
const REPLACED: usize = 2;

/// Returns a span with two digits at most after the point.
fn span(micros: Micros) -> String {
    match micros.saturating_add(500) / 1000 {
        millis @ ..1000 => format!("{millis} ms"),
        millis => format!("{}.{:02} s", (millis + 5) / 1000, (millis + 5) % 1000 / 10),
    }
}

impl Scene<'_> {
    fn cell(&self, id: NodeId, Column { first, last, .. }: Column) -> Option<Entry> {
        let noted = &self.node(id).noted;
        let index = last.min(noted.log.last());
        if index < first.max(noted.log.first()) || self.is_wiped(id) {
            return None;
        }
        let term = noted.log.term(index);
        let is_skipped = self.parts.from.is_some_and(|from| index < from);
        let mut entry = self.entry(id, index, term);
        if first < last || is_skipped {
            let state =
                if is_skipped || self.is_settled(index, term) { EntryState::Folded } else { EntryState::Stored };
            entry = Entry { term, label: format!("{} more", index + 1 - first), state };
        }
        if first == 1 && entry.state == EntryState::Folded {
            entry.label = if index < last { format!("to {index}") } else { "older".into() };
        }
        let state = match (index <= noted.commit, self.is_unsaved(id, index)) {
            _ if entry.state == EntryState::Folded => EntryState::Folded,
            (true, false) => EntryState::Committed,
            (true, true) => EntryState::Unsaved,
            (false, false) => EntryState::Stored,
            (false, true) => EntryState::Memory,
        };
        Some(Entry { state, ..entry })
    }

    /// Whether the servers report facts. These do not say whether a term or a vote is on the disk.
    fn has_facts(&self) -> bool {
        self.recording.tables().programs.as_ref().is_some_and(Programs::has_entries)
    }

    /// Whether a row shows the term and the vote on a server's disk, because the server is down.
    fn shows_disk(&self, id: NodeId) -> bool {
        !self.view.is_up(id) && self.parts.has(Detail::Disks) && !self.has_facts()
    }

    fn role(&self, id: NodeId) -> &'static str {
        let Node { noted, members, .. } = self.node(id);
        match (noted.state, noted.role) {
            (State::Up, Some(Role::Learner)) if members.as_ref().is_some_and(|all| !all.learners.contains(&id)) => {
                "no member"
            }
            (State::Up, Some(role)) => role.word(),
            _ if self.is_wiped(id) => "erased",
            (State::Down, _) if noted.boots == 0 => "starting",
            (State::Down, _) => "crashed",
            (State::Trapped, _) => "failed",
            (state, _) => state.word(),
        }
    }

    /// Returns the candidate to which a server has granted its vote since its last change of role, whatever its disk says.
    fn granted(&self, id: NodeId) -> Option<NodeId> {
        let node = self.node(id);
        let is_grant = |message: &&Message| {
            let vote = Rpc::Vote { term: node.noted.term, is_granted: true, is_pre_vote: false };
            (message.name.from, self.vote_rpc(message)) == (Endpoint::Node(id), Some(vote))
                && message.sent.event < self.events
        };
        let sent = self.recording.tables().messages.sent_between(node.changed.role.0, self.at.saturating_add(1));
        sent.iter().rfind(is_grant).map(|message| message.name.to.program())
    }

    /// Returns the vote of a server. If the figure shows disks, a vote that is only in memory is in brackets.
    fn vote(&self, id: NodeId) -> String {
        let node = self.node(id);
        let name = |vote: Option<NodeId>| vote.map_or_else(|| NO_VOTE.into(), |vote| format!("S{vote}"));
        if self.has_facts()
            && let Some(programs) = &self.recording.tables().programs
        {
            return name(programs.vote(id, self.events.saturating_sub(1)));
        }
        if self.is_wiped(id) {
            return name(None);
        }
        let (_, on_disk) = node.noted.hard;
        if self.shows_disk(id) && on_disk != 0 {
            return name(Some(on_disk));
        }
        let in_memory = match node.vote() {
            Vote::Durable(voted) => return name(Some(voted)),
            Vote::Pending => Some(id),
            Vote::None if self.is_live || !node.noted.state.is_up() => None,
            Vote::None => self.granted(id),
        };
        match in_memory {
            Some(voted) if self.parts.has(Detail::Disks) => format!("(S{voted})"),
            _ => name(in_memory),
        }
    }

    /// Returns the time until a server that does not lead starts an election, and its whole timeout.
    fn timeout(&self, id: NodeId) -> Option<(Micros, Micros)> {
        let node = self.node(id);
        let waits = matches!(node.noted.role, Some(Role::Follower | Role::Candidate | Role::PreCandidate));
        if waits { node.alarm?.left(self.at) } else { None }
    }

    fn detail(&self, id: NodeId, detail: Detail) -> Option<Vec<Token>> {
        let node = self.node(id);
        Some(match detail {
            Detail::Timers => {
                let (left, _) = self.timeout(id)?;
                let longest = self.view.shown().filter_map(|(id, _)| Some(self.timeout(id)?.1)).max()?;
                vec![
                    Token::Timer(left.saturating_mul(100) / longest.max(1)),
                    Token::Text(format!("timeout in {}", span(left))),
                ]
            }
            Detail::Data => {
                let short =
                    |bytes| String::from_iter(printable(&String::from_utf8_lossy(bytes)).chars().take(VALUE_MAX));
                if !node.noted.state.is_up() {
                    return None;
                }
                let values = node.machine.values()?.take(KEYS_MAX);
                let pairs = Vec::from_iter(values.map(|(key, value)| format!("{} is {}", short(key), short(value))));
                vec![Token::Text(if pairs.is_empty() { "no data".into() } else { pairs.join(", ") })]
            }
            Detail::Members => {
                let members = node.members.as_ref().filter(|members| !members.voters.is_empty())?;
                let new = Token::Members(members.voters.clone(), members.learners.clone());
                match members.outgoing.is_empty() {
                    true => vec![new],
                    false => vec![Token::Members(members.outgoing.clone(), Vec::new()), Token::Text("+".into()), new],
                }
            }
            Detail::Leases if node.noted.role == Some(Role::Leader) => {
                match node.lease.saturating_sub(node.clock.local(self.at)) {
                    0 => vec![Token::Text("no lease".into())],
                    left => vec![Token::Text("lease for".into()), Token::Text(span(left))],
                }
            }
            _ => return None,
        })
    }

    fn faults(&self, id: NodeId) -> Vec<Token> {
        if !self.view.is_up(id) {
            return Vec::new();
        }
        let bands = self.recording.tables().bands.at(self.events.saturating_sub(1));
        bands.filter_map(|band| band.fault.row_note(id)).map(|words| Token::Fault(words.into())).collect()
    }

    /// Whether all links between the servers up to one and the later ones are cut.
    fn is_split_below(&self, id: NodeId, ids: &[NodeId]) -> bool {
        let (above, below) = ids.split_at(ids.partition_point(|one| *one <= id));
        let is_apart = |one: &NodeId| below.iter().all(|other| self.are_apart(*one, *other));
        !below.is_empty() && above.iter().all(is_apart)
    }

    /// Describes the cut links of a running server that no line of a split shows.
    fn cuts(&self, id: NodeId, ids: &[NodeId]) -> Option<Token> {
        let is_drawn = |to: NodeId| (id.min(to)..id.max(to)).any(|above| self.is_split_below(above, ids));
        let missed = Vec::from_iter(ids.iter().filter(|to| **to != id && self.is_cut(id, **to) && !is_drawn(**to)));
        let is_alone = |one: NodeId| ids.iter().all(|to| *to == one || self.are_apart(one, *to));
        if missed.is_empty() || !self.view.is_up(id) {
            return None;
        }
        if is_alone(id) {
            return Some(Token::Fault("cut off".into()));
        }
        let names = |all: Vec<&NodeId>| Vec::from_iter(all.iter().map(|id| format!("S{id}"))).join(", ");
        let side = |one: NodeId| Vec::from_iter(ids.iter().filter(move |to| **to == one || !self.is_cut(one, **to)));
        let is_partition = ids.iter().all(|one| side(*one).into_iter().all(|mate| side(*mate) == side(*one)));
        if !is_partition {
            // A server that is cut off says so itself.
            if missed.iter().all(|to| is_alone(**to)) {
                return None;
            }
            return Some(Token::Fault(format!("can’t reach {}", names(missed))));
        }
        // The smaller sides of a partition describe it. Of equal sides, the first counts as the largest.
        let largest = ids.iter().rev().map(|one| side(*one)).max_by_key(Vec::len)?;
        if largest.contains(&&id) {
            return None;
        }
        Some(Token::Fault(format!("reaches only {}", names(side(id).into_iter().filter(|to| **to != id).collect()))))
    }

    fn row(&self, id: NodeId, ids: &[NodeId], columns: &[Column]) -> Row {
        let details = self.parts.details.iter().filter_map(|detail| self.detail(id, *detail));
        let faults = self.faults(id).into_iter().chain(self.cuts(id, ids));
        Row {
            details: details.chain(faults.map(|fault| vec![fault])).map(Marked::from).collect(),
            split: self.is_split_below(id, ids).into(),
            ..self.plain_row(id, columns)
        }
    }

    /// Returns the role, the term, the vote and the log of a server.
    pub(super) fn plain_row(&self, id: NodeId, columns: &[Column]) -> Row {
        let (noted, is_wiped) = (&self.node(id).noted, self.is_wiped(id));
        let index = noted.log.first() - 1;
        let covered = columns.partition_point(|column| column.last <= index);
        let snapshot = Snapshot { columns: covered, index, term: noted.log.term(index) };
        let term = match self.shows_disk(id) {
            _ if is_wiped => 0,
            true => noted.hard.0,
            false => noted.term,
        };
        Row {
            ids: (id, id),
            role: self.role(id).into(),
            down: !noted.state.is_up(),
            term: term.into(),
            vote: self.vote(id).into(),
            snapshot: (covered > 0 && !is_wiped).then_some(snapshot).into(),
            cells: columns.iter().map(|column| self.cell(id, *column).into()).collect(),
            ..Row::default()
        }
    }
}

/// Marks the changes of a row. A deleted entry stays in its column, or moves to the note if another one has its place.
fn mark(row: &mut Row, before: Row, columns: &[Column]) {
    row.role.compare(&before.role);
    row.term.compare(&before.term);
    row.vote.compare(&before.vote);
    row.vote.new |= row.term.new && row.vote.is != NO_VOTE;
    row.snapshot.compare(&before.snapshot);
    row.split.compare(&before.split);
    for detail in &mut row.details {
        // The time that a timer or a lease has left changes in each beat.
        let is_same = |old: &Marked<Vec<Token>>| match &detail.is[0] {
            Token::Text(_) => old.is[0] == detail.is[0],
            _ => old.is == detail.is,
        };
        detail.new = !matches!(detail.is[0], Token::Timer(_)) && !before.details.iter().any(is_same);
    }
    let (covered, mut replaced) = (row.snapshot.is.map_or(0, |snapshot| snapshot.columns), Vec::new());
    for ((cell, old), column) in row.cells.iter_mut().zip(before.cells).zip(columns).skip(covered) {
        cell.compare(&old);
        let Some(old) = old.is else { continue };
        let deleted = Entry { state: EntryState::Deleted, ..old };
        match &cell.is {
            None => cell.is = Some(deleted),
            Some(new) if new.term == deleted.term && [new.state, old.state].contains(&EntryState::Folded) => {}
            Some(new) if (new.term, &new.label) != (deleted.term, &deleted.label) && column.first == column.last => {
                replaced.push(Token::Entry(deleted));
            }
            Some(_) => {}
        }
    }
    row.note = match replaced.len() {
        0 => Vec::new(),
        1..=REPLACED => replaced.into_iter().chain([Token::Fault("deleted".into())]).collect(),
        count => {
            let is_deleted = |cell: &&Marked<Option<Entry>>| {
                cell.is.as_ref().is_some_and(|entry| entry.state == EntryState::Deleted)
            };
            let single = row.cells.iter().zip(columns).filter(|(_, column)| column.first == column.last);
            let count = count + single.map(|(cell, _)| cell).filter(is_deleted).count();
            let is_all = columns.iter().skip(1).all(|column| column.first == column.last);
            vec![Token::Fault(if is_all { format!("{count} entries deleted") } else { "entries deleted".into() })]
        }
    };
}

/// Returns the rows of some servers.
pub(super) fn of(now: &Scene<'_>, before: &Scene<'_>, ids: &[NodeId], columns: &[Column]) -> Vec<Row> {
    let row = |id: &NodeId| {
        let mut row = now.row(*id, ids, columns);
        mark(&mut row, before.row(*id, ids, columns), columns);
        row
    };
    ids.iter().map(row).collect()
}

/// Whether all links between servers work again.
pub(super) fn has_healed(now: &Scene<'_>, before: &Scene<'_>) -> bool {
    let has_cuts =
        |scene: &Scene<'_>| scene.view.cuts.iter().any(|link| matches!(link, (Endpoint::Node(_), Endpoint::Node(_))));
    has_cuts(before) && !has_cuts(now)
}
