//! The tap of raft-rs. It reports the facts of one Raft node, as docs/reference/taps.md describes them.
//!
//! The program saves the data of a node and sends its replies. A change of the members counts when it is applied.

use crate::eraftpb::{ConfState, Entry, EntryType, Message, MessageType};
use crate::raft::RaftCore;
use crate::raftbox_reporter::{Levers, Reporter, unseen};
use crate::{RawNode, StateRole, Storage};
use std::fmt::Arguments;

/// The ID of a node. 0 stands for none.
fn id(id: u64) -> String {
    if id == 0 { String::new() } else { id.to_string() }
}

/// The last reported state of a node. The node reports nothing before its start.
#[derive(Default)]
pub(crate) struct Tap {
    reporter: Reporter,
    vote: (u64, u64),
    role: Option<(StateRole, u64, u64)>,
    last: u64,
    commit: u64,
    levers: Levers,
}

impl Tap {
    fn report(&self, text: Arguments<'_>, data: Option<&[u8]>) {
        self.reporter.report(text, data);
    }

    pub(crate) fn appends(&mut self, entries: &[Entry]) {
        for entry in entries {
            if entry.index <= self.last {
                self.report(format_args!("truncate from={}", entry.index), None);
            }
            self.last = entry.index;
            let (kind, data) = match entry.get_entry_type() {
                EntryType::EntryNormal => ("command", Some(unseen(|| [&entry.data[..], &entry.context[..]].concat()))),
                _ => ("members", None),
            };
            self.report(
                format_args!("append index={} term={} kind={}", entry.index, entry.term, kind),
                data.as_deref(),
            );
        }
    }

    pub(crate) fn installs(&mut self, index: u64, term: u64) {
        self.last = index;
        self.report(format_args!("install index={} term={}", index, term), None);
    }

    pub(crate) fn commits(&mut self, index: u64) {
        if std::mem::replace(&mut self.commit, index) != index {
            self.report(format_args!("commit index={}", index), None);
        }
    }

    pub(crate) fn uses(&self, members: &ConfState) {
        let list = |ids: &[u64]| {
            let mut ids = ids.to_vec();
            ids.sort_unstable();
            ids.into_iter().map(id).collect::<Vec<_>>().join(",")
        };
        self.report(
            format_args!("members voters={} outgoing={}", list(&members.voters), list(&members.voters_outgoing)),
            None,
        );
    }

    fn saves(&mut self, term: u64, vote: u64) {
        if std::mem::replace(&mut self.vote, (term, vote)) != (term, vote) {
            self.report(format_args!("term term={} vote={}", term, id(vote)), None);
        }
    }
}

impl<T: Storage> RaftCore<T> {
    pub(crate) fn raftbox_start(&mut self, snapshot: u64, members: &ConfState) {
        let log_term = unseen(|| self.raft_log.last_term());
        let (last, term, vote) = (self.raft_log.persisted, self.term, self.vote);
        let tap = &mut self.raft_log.raftbox;
        *tap = Tap { reporter: Reporter::new(&self.id), vote: (term, vote), last, ..Tap::default() };
        let log = format!("index={} log-term={} snapshot={} levers=transfer", last, log_term, snapshot);
        tap.report(format_args!("start tap=raft-rs replies=queued term={} vote={} {}", term, id(vote), log), None);
        tap.uses(members);
        self.raftbox_state();
    }

    pub(crate) fn raftbox_state(&mut self) {
        let (now, tap) = (Some((self.state, self.term, self.leader_id)), &mut self.raft_log.raftbox);
        tap.saves(self.term, self.vote);
        if std::mem::replace(&mut tap.role, now) != now {
            let role = match self.state {
                StateRole::Follower => "follower",
                StateRole::PreCandidate => "pre-candidate",
                StateRole::Candidate => "candidate",
                StateRole::Leader => "leader",
            };
            tap.report(format_args!("{} term={} leader={}", role, self.term, id(self.leader_id)), None);
        }
        tap.commits(self.raft_log.committed);
    }

    pub(crate) fn raftbox_sends(&mut self, message: &Message) {
        self.raftbox_state();
        let tap = &mut self.raft_log.raftbox;
        match message.get_msg_type() {
            _ if message.reject => {}
            MessageType::MsgAppendResponse if message.index > 0 => {
                tap.report(format_args!("ack term={} index={}", message.term, message.index), None);
            }
            MessageType::MsgRequestVoteResponse => {
                tap.saves(message.term, message.to);
                tap.report(format_args!("vote term={} for={}", message.term, message.to), None);
            }
            _ => {}
        }
    }

    pub(crate) fn raftbox_receives(&self, message: &Message) {
        let (tap, from, term) = (&self.raft_log.raftbox, message.from, message.term);
        match message.get_msg_type() {
            _ if message.reject => {}
            MessageType::MsgAppendResponse if message.index > 0 => {
                tap.report(format_args!("heard from={} term={} index={}", from, term, message.index), None);
            }
            MessageType::MsgRequestVoteResponse => tap.report(format_args!("heard from={} term={}", from, term), None),
            _ => {}
        }
    }
}

/// The kind of the only lever. Snapshots and applying belong to the program.
const TRANSFER: u8 = 2;

impl<T: Storage> RawNode<T> {
    /// Runs at a tick, where the program may call the node. Returns whether the node can have new work for it.
    pub(crate) fn raftbox_performs_levers(&mut self) -> bool {
        let mut has_work = false;
        while let Some(lever) = self.raft.raft_log.raftbox.levers.take() {
            if let (TRANSFER, StateRole::Leader, Ok(successor)) = (lever.kind, self.raft.state, lever.successor.parse())
            {
                // The library ignores a transfer to a learner or a stranger, and one that is under way.
                let earlier = self.raft.lead_transferee;
                self.transfer_leader(successor);
                if earlier != Some(successor) && self.raft.lead_transferee == Some(successor) {
                    lever.performed();
                }
                has_work = true;
            }
        }
        has_work
    }
}
