//! Follows the *duties* about entries and commits: the steps that Raft demands of a node (paper, figure 2 and 5.3).
//!
//! An event opens a duty, and the demanded step closes it. One that stays open can explain why a run has failed:
//!
//! ```text
//! S2 gets AppendEntries up to index 5 that match its log    opens `AnswerAppend`, and `AcceptEntries` up to 5
//! S2 acknowledges index 4                                   closes only `AnswerAppend`
//! ```
//!
//! The nodes are *guests*, which are written for raftbox and report their state in *notes*. The *model* is the state
//! that these notes show. A *turn* is the handling of one event by one node. A *script* is a guest in JavaScript. Only
//! a script notes each step and message, so some duties apply only to scripts.

use super::elections::Sender;
use super::{Duties, Duty, MissedDuty, NO_PEER};
use raftbox_abi::figure2::{Replication, ReplicationNote};
use raftbox_event::{Endpoint, Micros, NodeId, node_index};
use raftbox_observe::EventRef;

/// The messages between a node and one peer, as that node sees them. Its election starts a new exchange.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Exchange {
    pub(super) last_heard: EventRef,
    pub(super) last_sent: EventRef,
    /// The last `AppendEntries` from the peer.
    received: Option<Append>,

    // The remaining fields apply while the node leads.
    /// The `prevLogIndex` of its last request.
    prev_index: u64,
    /// The time at which it last lowered that.
    went_back_at: Micros,
    /// The highest index that it has sent.
    highest_sent: u64,
    /// The time of the last success that it has received.
    success_at: Option<Micros>,
    requests: u64,
    /// The number of its requests that answered a success, and had nothing new.
    needless_requests: u64,
}

/// The fields of `AppendEntries`.
#[derive(Clone, Copy, Debug)]
struct Append {
    term: u64,
    prev_index: u64,
    prev_term: u64,
    /// The index of its last entry, or `prev_index` without one.
    last_index: u64,
    leader_commit: u64,
}

impl Duties {
    pub(super) fn exchange(&mut self, node: NodeId, peer: NodeId) -> &mut Exchange {
        &mut self.exchanges[node_index(node)][node_index(peer)]
    }

    fn leads(&self, node: NodeId, term: u64) -> bool {
        self.model.node(node).leader_term() == Some(term)
    }

    /// Returns the highest index that a follower has acknowledged to the leader of a term, according to the notes.
    fn match_index(&self, term: u64, follower: NodeId) -> u64 {
        let acknowledged = self.model.leadership(term).and_then(|leadership| leadership.acknowledged.as_ref());
        acknowledged.and_then(|indexes| indexes.get(&follower)).copied().unwrap_or(0)
    }

    pub(super) fn on_delivery(&mut self, node: NodeId, from: Endpoint) {
        match from {
            Endpoint::Node(peer) if self.model.find_node(peer).is_some() => {
                self.exchange(node, peer).last_heard = self.now;
            }
            // Only a script must append an entry for each request. Other guests can serve one without.
            Endpoint::Client(_) if self.is_script() && self.model.leader() == Some(node) => {
                self.open(self.due_now(Duty::AppendCommand, node, NO_PEER));
            }
            _ => {}
        }
    }

    pub(super) fn on_replication_note(
        &mut self,
        node: NodeId,
        ReplicationNote { is_sent, peer, message }: ReplicationNote,
    ) {
        match message {
            Replication::Append { term, prev_index, prev_term, entry_count, leader_commit } => {
                let last_index = prev_index.saturating_add(entry_count);
                let append = Append { term, prev_index, prev_term, last_index, leader_commit };
                if !is_sent {
                    self.on_append_received(node, peer, append);
                } else if self.leads(node, term) {
                    self.on_append_sent(node, peer, append);
                } else if self.model.leaderships_in(term).all(|leadership| leadership.node != node) {
                    self.open(MissedDuty { term, ..self.due_now(Duty::StopHeartbeats, node, peer) });
                }
            }
            Replication::Reject { .. } if is_sent => self.close(Duty::AnswerAppend, node, peer),
            Replication::Reject { term } => self.on_rejection_received(node, peer, term),
        }
    }

    // The follower.

    fn on_append_received(&mut self, node: NodeId, leader: NodeId, append: Append) {
        let state = self.model.node(node);
        if append.term < state.term {
            return;
        }
        let reached = state.commit;
        let own_entry = state.entry_at(append.prev_index).map(|entry| self.model.tree.index_and_term(entry));

        self.on_message_term(node, append.term, Sender::Leader);
        self.exchange(node, leader).received = Some(append);
        self.open(self.due_now(Duty::AnswerAppend, node, leader));
        if own_entry != Some((append.prev_index, append.prev_term)) {
            return;
        }

        self.open(MissedDuty { index: append.last_index, ..self.due_now(Duty::AcceptEntries, node, leader) });
        let index = append.leader_commit.min(append.last_index);
        if index > reached {
            self.open(MissedDuty { index, reached, ..self.due_now(Duty::FollowCommit, node, NO_PEER) });
        }
    }

    pub(super) fn on_acknowledgement_sent(&mut self, node: NodeId, leader: NodeId, index: u64) {
        self.close(Duty::AnswerAppend, node, leader);
        self.close_up_to(index, Duty::AcceptEntries, node, leader);
    }

    pub(super) fn on_commit(&mut self, node: NodeId, before: u64, after: u64) {
        self.close_up_to(after, Duty::FollowCommit, node, NO_PEER);

        // Figure 2 says: "If leaderCommit > commitIndex, set commitIndex = min(leaderCommit, index of last new entry)".
        if after < before
            && let Some(leader) = self.model.leadership(self.model.node(node).term).map(|leadership| leadership.node)
            && let Some(append) = self.exchange(node, leader).received
            && append.leader_commit > before
            && append.last_index == after
        {
            self.open(MissedDuty { index: before, reached: after, ..self.due_now(Duty::KeepCommit, node, leader) });
        }
    }

    // The leader.

    pub(super) fn on_new_entry(&mut self, node: NodeId, index: u64) {
        self.close(Duty::AppendCommand, node, NO_PEER);
        if self.is_script() && self.model.leader() == Some(node) {
            self.open(MissedDuty { index, ..self.due_now(Duty::SaveEntries, node, NO_PEER) });
        }
    }

    fn on_append_sent(&mut self, leader: NodeId, peer: NodeId, append: Append) {
        let now = self.now.at;
        let exchange = self.exchange(leader, peer);
        if append.prev_index < exchange.prev_index {
            exchange.went_back_at = now;
        }
        exchange.prev_index = append.prev_index;
        exchange.requests += 1;
        if exchange.success_at == Some(now) && append.last_index <= exchange.highest_sent {
            exchange.needless_requests += 1;
        }
        exchange.highest_sent = exchange.highest_sent.max(append.last_index);

        // The follower lacks an entry, and this request cannot change that.
        let state = self.model.node(leader);
        let commit = state.commit;
        let reached = self.match_index(append.term, peer);
        let is_useless = state.last_index() > reached && append.last_index <= reached;
        let is_empty = append.last_index == append.prev_index;
        for (duty, applies) in [(Duty::SendEntries, is_empty), (Duty::AdvanceNextIndex, !is_empty)] {
            let missed = MissedDuty { index: reached.saturating_add(1), reached, ..self.due_now(duty, leader, peer) };
            self.set_open(is_useless && applies, missed);
        }

        // A leader may limit `leaderCommit` to the entries that the follower has.
        let announce = MissedDuty {
            index: commit,
            reached: append.leader_commit,
            ..self.due_now(Duty::AnnounceCommit, leader, peer)
        };
        self.close_up_to(append.leader_commit, Duty::AnnounceCommit, leader, peer);
        self.set_open(append.leader_commit < commit.min(reached), announce);
    }

    pub(super) fn on_acknowledgement_received(&mut self, leader: NodeId, peer: NodeId, term: u64) {
        self.on_message_term(leader, term, Sender::Other);
        if self.leads(leader, term) {
            self.close(Duty::Retry, leader, peer);
            self.exchange(leader, peer).success_at = Some(self.now.at);
        }
    }

    fn on_rejection_received(&mut self, leader: NodeId, peer: NodeId, term: u64) {
        self.on_message_term(leader, term, Sender::Other);
        if !self.leads(leader, term) {
            return;
        }

        let prev_index = self.exchange(leader, peer).prev_index;
        self.open(self.due_now(Duty::Retry, leader, peer));
        if let Some(retry) = self.find(Duty::Retry, leader, peer) {
            retry.rejections.add(prev_index);
        }
    }

    /// Judges the commit index and the applied entries with which a node ends its turn.
    pub(super) fn review_commits(&mut self, node: NodeId) {
        let state = self.model.node(node);
        let commit = state.commit;
        let applied = state.applied;

        // Other guests need not note each applied entry.
        if self.is_script() {
            let apply = MissedDuty { index: commit, reached: applied, ..self.due_now(Duty::Apply, node, NO_PEER) };
            self.set_open(applied < commit, apply);
        }

        if self.is_script() || self.model.highest_commit() > 0 {
            let index = self.committable_index(node).unwrap_or(0);
            if index > commit {
                self.open(MissedDuty { index, reached: commit, ..self.due_now(Duty::Commit, node, NO_PEER) });
            } else if commit == self.model.node(node).last_index() {
                // A leader that commits each entry only with the next command never gets here.
                self.close(Duty::Commit, node, NO_PEER);
            }
        }
    }

    /// Returns the highest index of a leader's own term that a quorum has (5.4.2).
    fn committable_index(&self, leader: NodeId) -> Option<u64> {
        let state = self.model.node(leader);
        let term = state.leader_term().filter(|_| state.is_log_known)?;
        let members = &state.configuration;
        let last_copied_index = |voter| if voter == leader { state.durable } else { self.match_index(term, voter) };

        let index = members
            .voters()
            .map(last_copied_index)
            .filter(|index| members.is_quorum(|voter| last_copied_index(voter) >= *index))
            .max()?;
        let is_of_own_term = self.model.tree.index_and_term(state.entry_at(index)?) == (index, term);
        if is_of_own_term { Some(index) } else { None }
    }

    // Explanations.

    /// Returns an open duty as it stands now. A leader's requests prove nothing once their receiver is silent.
    pub(super) fn refresh_duty(&self, missed: MissedDuty) -> Option<MissedDuty> {
        if missed.duty == Duty::Commit {
            return (self.model.commit_of(missed.node) == missed.reached).then_some(missed);
        }
        if !matches!(missed.duty, Duty::SendEntries | Duty::AdvanceNextIndex | Duty::AnnounceCommit | Duty::Retry) {
            return Some(missed);
        }
        let exchange = &self.exchanges[node_index(missed.node)][node_index(missed.peer)];
        if self.is_long_ago(exchange.last_heard.at) {
            return None;
        }

        let is_only_slow = missed.rejections.falls_by_one() && !self.is_long_ago(exchange.went_back_at);
        Some(if is_only_slow { MissedDuty { duty: Duty::SkipBack, ..missed } } else { missed })
    }

    /// Returns the duty of a leader to send a peer its next message.
    pub(super) fn heartbeat_duty(&self, leader: NodeId, peer: NodeId) -> MissedDuty {
        let last_sent = self.exchanges[node_index(leader)][node_index(peer)].last_sent;
        MissedDuty {
            moment: last_sent.max(self.campaigns.last_election),
            ..self.due_now(Duty::Heartbeat, leader, peer)
        }
    }

    /// Returns that duty for each member to which a leader has sent nothing for long.
    pub(super) fn overdue_heartbeats(&self, leader: NodeId) -> impl Iterator<Item = MissedDuty> {
        let members = self.model.node(leader).configuration.nodes();
        let peers = members.filter(move |peer| *peer != leader && self.calm.is_up(*peer));
        peers.map(move |peer| self.heartbeat_duty(leader, peer)).filter(|missed| self.is_long_ago(missed.moment.at))
    }

    /// Finds a leader that answers most replies of a follower with another request at once. Each heartbeat then starts
    /// one more endless exchange.
    pub(super) fn explain_message_storm(&self) -> Option<MissedDuty> {
        let leader = self.model.leaderships.last()?.node;
        let (peer, exchange) =
            (1..).zip(&self.exchanges[node_index(leader)]).max_by_key(|(_, exchange)| exchange.requests)?;
        let is_most = |count| count > exchange.requests / 2;
        if is_most(exchange.needless_requests) {
            let moment = exchange.last_sent;
            return Some(MissedDuty {
                moment,
                attempts: exchange.needless_requests,
                ..self.due_now(Duty::Rest, leader, peer)
            });
        }
        self.open
            .iter()
            .map(|open| open.missed)
            .find(|missed| missed.is(Duty::Retry, leader, peer) && is_most(missed.rejections.count))
    }
}
