//! Follows the events of a run, and keeps the current value of each quantity that a [`Condition`] can ask for.
//!
//! The simulator calls [`Quantities::observe`] for each event. A condition such as `commit of S1 >= 3` then calls
//! [`Quantities::value`]. There are two kinds of nodes:
//!
//! - *Guests* are Raft nodes written for raftbox. They report each change of their state as a *note*.
//! - *Programs* are ordinary servers. raftbox reads their state from the lines that they log, or from *reports* such as
//!   `append` and `apply`, which they print or a *tap*, a hook in their Raft library, sends. A logged role or commit
//!   index is translated into the note that a guest would write.
//!
//! A *turn* is one call into a node. Some conditions, such as `S1 prints ready`, are true only until the next turn
//! begins.

use super::membership::Membership;
use super::quantity::{OfNode, Quantity, Value};
use super::{Condition, Relation};
use crate::names::Target;
use raftbox_abi::client::{Attempt, Operation, Outcome, Reply, Request};
use raftbox_abi::note::{Body, EntryKind, Note, Refusal, Role, kind};
use raftbox_check::needs::NoteKinds;
use raftbox_event::sorted::Map;
use raftbox_event::units::Span;
use raftbox_event::{Cause, ClientId, Effect, Endpoint, Event, Micros, NodeId, Operation as OperatorEvent, node_index};
use raftbox_observe::client_line::answer_in;
use raftbox_observe::links::Cuts;
use raftbox_observe::logs::{Logs, Meaning, Reported};
use raftbox_observe::members::NodeSet;
use raftbox_observe::nodes::{Node, Nodes, State};
use raftbox_observe::rarity::Rarity;
use raftbox_observe::roster::{Roster, Server};
use raftbox_observe::{Observed, facts};

/// Counters of a node.
#[derive(Clone, Copy, Debug, Default)]
struct Counts {
    votes_refused: u64,
    appends_refused: u64,
    requests_refused: u64,
    dropped: u64,
    installed: u64,
}

/// A client's last operation, and its answer. Registrations do not count.
#[derive(Clone, Debug)]
struct LastOperation {
    operation: u64,
    answer: Option<String>,
}

/// A text that some condition waits for in the output of programs.
#[derive(Clone, Debug)]
struct WatchedText {
    text: String,
    /// The programs that have ever printed a line with it.
    printed_by: Vec<Endpoint>,
    /// The program that has done so in the last turn.
    just_printed_by: Option<Endpoint>,
}

/// A kind of report that some condition waits for, such as `install`.
#[derive(Clone, Debug)]
struct WatchedReport {
    kind: String,
    /// The server that has sent one in the last turn.
    just_sent_by: Option<Endpoint>,
}

/// The answer of a node that rejects a request.
const REFUSED: &str = "refused";

/// The current values of all quantities of a run.
#[derive(Clone, Debug)]
pub struct Quantities {
    nodes: Nodes,
    counts: Vec<Counts>,
    membership: Membership,
    /// The first leader of each term. There are few, so a list is enough, and needs less code than a tree.
    winners: Vec<(u64, NodeId)>,
    elections: u64,
    last_operations: Vec<(ClientId, LastOperation)>,
    /// The start of the present time without a leader. It is `None` before the first election too.
    leaderless_since: Option<Micros>,
    /// The sum of the earlier times without a leader.
    leaderless_before: Micros,
    /// The time of the last event.
    now: Micros,
    /// Whether indexes count only the entries that clients asked for.
    only_client_entries: bool,
    /// The kinds of notes that the nodes have written.
    notes: NoteKinds,
    /// Whether any server has sent the report `append`.
    has_append_facts: bool,
    /// Whether any server has sent the report `apply`.
    has_apply_facts: bool,
    /// Whether a leader appended an empty entry.
    has_no_op_entries: bool,
    /// The node that the steps of a scenario call `leader` now.
    leader_alias: NodeId,
    /// The node that they call `crashed` now.
    crashed_alias: NodeId,
    /// The number of lines that each program has printed.
    lines: Map<Endpoint, u64>,
    watched_texts: Vec<WatchedText>,
    watched_reports: Vec<WatchedReport>,
    /// Detects the rare actions of programs, if a condition asks for one.
    rarity: Option<Rarity>,
    /// The program that has done something rare in the last turn.
    pub(super) rare_actor: Option<Endpoint>,
    /// Reads the logged lines of programs. It is `None` for guests.
    logs: Option<Logs>,
    /// The term that each program has logged by the rule `log.term`, until it logs a role of that term or a later one.
    terms: Map<NodeId, u64>,
    /// The node that last became the leader.
    elected: Option<NodeId>,
    cuts: Cuts,
    /// The membership of each server, if the nodes are programs.
    roster: Roster,
    /// The machines of the main Raft group, which is that of the table `[program]`.
    group: NodeSet,
}

impl Quantities {
    /// The quantities of a run with `nodes` nodes, before its first event.
    #[must_use]
    pub fn new(nodes: NodeId) -> Self {
        Self {
            nodes: Nodes::new(nodes),
            counts: vec![Counts::default(); nodes as usize],
            membership: Membership::default(),
            winners: Vec::new(),
            elections: 0,
            last_operations: Vec::new(),
            leaderless_since: None,
            leaderless_before: 0,
            now: 0,
            only_client_entries: false,
            notes: NoteKinds::default(),
            has_append_facts: false,
            has_apply_facts: false,
            has_no_op_entries: false,
            leader_alias: 1,
            crashed_alias: 1,
            lines: Map::default(),
            watched_texts: Vec::new(),
            watched_reports: Vec::new(),
            rarity: None,
            rare_actor: None,
            logs: None,
            terms: Map::default(),
            elected: None,
            cuts: Cuts::default(),
            roster: Roster::default(),
            group: NodeSet::first(nodes),
        }
    }

    /// Looks for the lines, the reports and the rare moments of programs that these conditions ask for.
    #[must_use]
    pub fn reading<'a>(mut self, conditions: impl Iterator<Item = &'a Condition>) -> Self {
        for condition in conditions {
            if condition.relation == Relation::DoesRare {
                self.rarity.get_or_insert_default();
            } else if condition.relation == Relation::Reports {
                self.watched_reports.push(WatchedReport { kind: condition.value.to_string(), just_sent_by: None });
            } else if let Some(text) = condition.printed()
                && self.watched_text(text).is_none()
            {
                self.watched_texts.push(WatchedText {
                    text: text.to_owned(),
                    printed_by: Vec::new(),
                    just_printed_by: None,
                });
            }
        }
        self
    }

    /// Reads the state of programs from their logs.
    pub fn with_logs(self, logs: Option<Logs>) -> Self {
        Self { logs, ..self }
    }

    /// Sets the machines of the main Raft group of programs.
    pub fn with_group(self, group: NodeSet) -> Self {
        Self { group, ..self }
    }

    /// The number of elections that a node has won.
    pub fn elections(&self) -> u64 {
        self.elections
    }

    /// The node that last became the leader.
    pub fn elected(&self) -> Option<NodeId> {
        self.elected
    }

    /// Translates an event of a program into the note or the crash that a guest would have, and processes that.
    fn observe_program_event(&mut self, observed: &Observed<'_>) {
        self.observe_built_in_client(observed.event);
        if let Some((node, text)) = facts::text(observed.event) {
            self.observe_report(node, facts::kind_of(text).unwrap_or_default());
        }

        let Some(logs) = &mut self.logs else { return };
        if let Some((node, operation)) = OperatorEvent::of(observed.event) {
            self.roster.apply(observed.at, node, operation);
        }
        if let Event::Effect(Effect::Printed { node, line }) = *observed.event
            && let Some(term) = logs.term_in(line)
        {
            self.terms.insert(node, term);
        }

        if let Some(Reported { node, meaning, server, .. }) = logs.observe(observed.event) {
            self.terms.retain(|other, term| *other != node || *term > server.term);
            let (kind, body) = match server.role.filter(|_| meaning != Meaning::Commit) {
                Some(role) => (kind::ROLE, Body::Role { role, term: server.term, leader: server.leader.unwrap_or(0) }),
                None => (kind::COMMIT, Body::Commit { index: server.commit }),
            };
            let event = Event::Effect(Effect::Note { node, kind, body: &[] });
            self.observe(&Observed { event: &event, note: Some(&Note { group: 0, body }), ..*observed });
        } else if let Event::Effect(Effect::Exited { node, .. }) = *observed.event {
            self.observe(&Observed { event: &Event::Cause(Cause::Crash { node }), ..*observed });
        }
    }

    /// Follows the operations that steps give to raftbox's own client for programs, and their answers.
    fn observe_built_in_client(&mut self, event: &Event<'_>) {
        let Some(Endpoint::Client(client)) = event.node().map(Endpoint::of_node) else { return };
        if let Some((_, OperatorEvent::Orders(order))) = OperatorEvent::of(event) {
            self.last_operations.retain(|(id, _)| *id != client);
            self.last_operations.push((client, LastOperation { operation: order.id.into(), answer: None }));
        } else if let Some((id, text)) = answer_in(event) {
            self.observe_answer(client, id.into(), || Some(text.into()));
        }
    }

    /// Processes a server's report of this kind.
    fn observe_report(&mut self, node: NodeId, kind: &str) {
        for report in self.watched_reports.iter_mut().filter(|report| report.kind == kind) {
            report.just_sent_by = Some(Endpoint::of_node(node));
        }

        // `Nodes` takes the Raft logs from the reports. Here they only count as the notes that a guest would write.
        self.has_append_facts |= kind == "append";
        self.has_apply_facts |= kind == "apply";
        if kind == "install"
            && let Some(counts) = self.counts.get_mut(node_index(node))
        {
            counts.installed += 1;
        }
    }

    /// Whether a server has reported a fact of this kind in the last turn.
    pub(super) fn has_reported(&self, server: Endpoint, kind: &str) -> bool {
        self.watched_reports.iter().any(|report| report.kind == kind && report.just_sent_by == Some(server))
    }

    /// Sets whether indexes count only the entries that clients asked for. A scenario with `no_op = false` needs that
    /// for nodes whose leaders append entries of their own nevertheless.
    #[must_use]
    pub fn counting_only_requested(self, only_client_entries: bool) -> Self {
        Self { only_client_entries, ..self }
    }

    /// Whether a leader appended an empty entry.
    pub(crate) fn has_no_op_entries(&self) -> bool {
        self.has_no_op_entries
    }

    /// The note that this quantity needs, if the nodes do not write it.
    pub(crate) fn missing_note(&self, quantity: Quantity) -> Option<&'static str> {
        let (kind, note) = match quantity {
            Quantity::Entry(..) | Quantity::Node(OfNode::Log, _) if self.has_append_facts => return None,
            Quantity::Node(OfNode::Applied, _) if self.has_apply_facts => return None,
            Quantity::Winner(_)
            | Quantity::Elections
            | Quantity::Leaderless
            | Quantity::Node(OfNode::Term | OfNode::Role | OfNode::Leader, _) => (kind::ROLE, "Role"),
            Quantity::Entry(..) | Quantity::Node(OfNode::Log | OfNode::Dropped, _) => (kind::APPEND, "Append"),
            Quantity::Node(OfNode::Commit, _) => (kind::COMMIT, "Commit"),
            Quantity::Node(OfNode::Applied, _) => (kind::APPLY, "Apply"),
            Quantity::Node(OfNode::Membership, _) if self.logs.is_some() => return None,
            Quantity::Node(OfNode::Membership, _) => (kind::CONFIG, "Config"),
            Quantity::Node(OfNode::VotesRefused | OfNode::AppendsRefused | OfNode::RequestsRefused, _) => {
                // A node that never refuses anything writes no such note. But a node that has dropped entries has
                // refused an append first.
                let must_have_refused = self.counts.iter().any(|counts| counts.dropped > 0);
                let is_missing = must_have_refused && !self.notes.has(kind::REFUSED);
                return if is_missing { Some("Refused") } else { None };
            }
            Quantity::Node(OfNode::Installed, _) | Quantity::Answer(_) | Quantity::Lines(_) => return None,
        };
        self.notes.lacks(kind).then_some(note)
    }

    /// Returns the source that this quantity needs, such as a log rule, if the nodes are programs that lack it. In a
    /// browser it returns `None`, because a browser runs no programs.
    pub(crate) fn missing_source(&self, quantity: Quantity) -> Option<&'static str> {
        let logs = self.logs.as_ref().filter(|_| !cfg!(target_family = "wasm"))?;
        let (is_known, source) = match quantity {
            Quantity::Node(OfNode::Commit, _) => {
                let has_rule = logs.rule_usage().any(|(key, ..)| key == "commit");
                (self.notes.has(kind::COMMIT) || has_rule, "the rule `log.commit`")
            }
            Quantity::Entry(..) | Quantity::Node(OfNode::Log | OfNode::Installed, _) => {
                (self.has_append_facts, "a tap, or printed facts about the log")
            }
            Quantity::Node(OfNode::Applied, _) => (self.has_apply_facts, "the fact `apply`"),
            _ => return None,
        };
        if is_known { None } else { Some(source) }
    }

    /// Converts a log index to the one that conditions use. With `only_client_entries`, that counts only the entries of
    /// clients.
    fn visible_index(&self, node: &Node, index: u64) -> u64 {
        if self.only_client_entries { node.log.requested(index) } else { index }
    }

    /// Processes the next event.
    // Inline functions are compiled in the simulator, which is optimised, unlike this crate.
    #[inline]
    pub fn observe(&mut self, observed: &Observed<'_>) {
        self.now = observed.at;

        // A browser runs no programs.
        if !cfg!(target_family = "wasm") && self.logs.is_some() {
            // A *cause* is an input, such as a message. Each begins a turn, except `Decide`, which happens within one.
            if matches!(observed.event, Event::Cause(cause) if !matches!(cause, Cause::Decide { .. })) {
                self.end_turn();
            }
            if self.rarity.as_mut().is_some_and(|rarity| rarity.observe(observed.event)) {
                self.rare_actor = observed.event.node().map(Endpoint::of_node);
            }
            self.observe_program_event(observed);
        }

        self.notes.observe(observed);
        match observed.event {
            &Event::Cause(Cause::Request { client, operation, ref body, .. }) => {
                self.observe_request(client, operation, body);
            }
            Event::Cause(Cause::ClientTimeout { client, operation, last: true, .. }) => {
                self.observe_answer(*client, *operation, || Some("unknown".into()));
            }
            Event::Cause(Cause::Link { from, to, up }) => self.cuts.set(*from, *to, *up),
            Event::Effect(Effect::Received { client, operation, body }) => {
                let Attempt { operation, .. } = Attempt::unpack(*operation);
                self.observe_answer(*client, operation, || describe_reply(body));
            }
            Event::Effect(Effect::Note { node, .. }) => {
                if let Some(note) = observed.note.filter(|note| note.group == 0) {
                    let old_commit = self.nodes.get(*node).map_or(0, |node| node.commit);
                    self.membership.observe_note(*node, old_commit, &note.body);
                    self.observe_note(*node, &note.body);
                }
            }
            Event::Effect(Effect::Printed { node, line }) => self.observe_line(Endpoint::of_node(*node), line),
            _ => {}
        }

        // The code above needs the state of the nodes before this event, and the code below that after it.
        self.nodes.observe(observed);
        let has_leader = self.nodes.iter().any(|(_, node)| node.role == Some(Role::Leader));
        match self.leaderless_since {
            None if !has_leader && self.elections > 0 => self.leaderless_since = Some(self.now),
            Some(since) if has_leader => {
                self.leaderless_since = None;
                self.leaderless_before += self.now - since;
            }
            _ => {}
        }
    }

    /// Forgets the lines, reports and rare actions of the last turn, so that conditions such as `S1 prints ready`
    /// become false.
    pub fn end_turn(&mut self) {
        for watched in &mut self.watched_texts {
            watched.just_printed_by = None;
        }
        for report in &mut self.watched_reports {
            report.just_sent_by = None;
        }
        self.rare_actor = None;
    }

    fn observe_line(&mut self, program: Endpoint, line: &[u8]) {
        *self.lines.or_default(program) += 1;
        let line = String::from_utf8_lossy(line);
        for watched in self.watched_texts.iter_mut().filter(|watched| line.contains(watched.text.as_str())) {
            watched.just_printed_by = Some(program);
            if !watched.printed_by.contains(&program) {
                watched.printed_by.push(program);
            }
        }
    }

    fn watched_text(&self, text: &str) -> Option<&WatchedText> {
        self.watched_texts.iter().find(|watched| watched.text == text)
    }

    /// Whether a program has printed a line with a text that a condition asks for.
    pub(super) fn has_printed(&self, program: Endpoint, text: &str) -> bool {
        self.watched_text(text).is_some_and(|watched| watched.printed_by.contains(&program))
    }

    /// Whether it has done so in the last turn.
    pub(super) fn has_just_printed(&self, program: Endpoint, text: &str) -> bool {
        self.watched_text(text).is_some_and(|watched| watched.just_printed_by == Some(program))
    }

    #[inline]
    fn observe_request(&mut self, client: ClientId, operation: u64, body: &[u8]) {
        let is_registration = Request::decode(body).is_none_or(|request| request.operation == Operation::Register);
        if !is_registration {
            // A new request has no answer yet.
            self.last_operations.retain(|(id, _)| *id != client);
            self.last_operations.push((client, LastOperation { operation, answer: None }));
        }
    }

    #[inline]
    fn observe_answer(&mut self, client: ClientId, operation: u64, answer: impl FnOnce() -> Option<String>) {
        if let Some((_, last)) = self.last_operations.iter_mut().find(|(id, _)| *id == client)
            && last.operation == operation
            // A node may reject an earlier attempt, and a later one may still succeed.
            && last.answer.as_deref().is_none_or(|answer| answer == REFUSED)
        {
            last.answer = answer().or_else(|| last.answer.take());
        }
    }

    #[inline]
    fn observe_note(&mut self, node: NodeId, body: &Body) {
        match *body {
            Body::Role { role: Role::Leader, term, .. } => {
                if self.winner(term).is_none() {
                    self.winners.push((term, node));
                }
                // A leader that changes the members notes its role again.
                let was_leader = self.nodes.get(node).is_some_and(|node| node.role == Some(Role::Leader));
                self.elections += u64::from(!was_leader);
                self.elected = Some(node);
            }
            Body::Refused { peer, refusal } => self.count_refusal(node, peer, refusal),
            Body::Append { kind, hash, .. } => {
                self.has_no_op_entries |=
                    kind == EntryKind::Noop || kind == EntryKind::Command && hash == raftbox_abi::hash(b"");
            }
            Body::Truncate { from } => {
                let dropped = self.nodes.get(node).map_or(0, |node| {
                    self.visible_index(node, node.log.last())
                        .saturating_sub(self.visible_index(node, from.saturating_sub(1)))
                });
                if let Some(counts) = self.counts.get_mut(node_index(node)) {
                    counts.dropped += dropped;
                }
            }
            Body::Install { .. } => {
                if let Some(counts) = self.counts.get_mut(node_index(node)) {
                    counts.installed += 1;
                }
            }
            _ => {}
        }
    }

    /// Counts that `node` has refused a request of `peer`. A client has the number 0 here.
    #[inline]
    fn count_refusal(&mut self, node: NodeId, peer: NodeId, refusal: Refusal) {
        match refusal {
            // A denied vote counts for the candidate.
            Refusal::VoteStaleTerm { .. }
            | Refusal::VoteTaken { .. }
            | Refusal::VoteOlderLog { .. }
            | Refusal::VoteLeaderAlive { .. }
            | Refusal::VotePromised { .. } => {
                if let Some(counts) = self.counts.get_mut(node_index(peer)) {
                    counts.votes_refused += 1;
                }
            }
            Refusal::AppendStaleTerm { .. } | Refusal::AppendGap { .. } | Refusal::AppendMismatch { .. } => {
                if let Some(counts) = self.counts.get_mut(node_index(node)) {
                    counts.appends_refused += 1;
                }
            }
            _ => {
                if peer == 0
                    && let Some(counts) = self.counts.get_mut(node_index(node))
                {
                    counts.requests_refused += 1;
                }
            }
        }
    }

    /// Sets the nodes that steps call `leader` and `crashed`.
    #[inline]
    pub fn decide(&mut self, leader: NodeId, crashed: NodeId) {
        self.leader_alias = leader;
        self.crashed_alias = crashed;
    }

    /// The server that steps call `follower`: the next voter of its group after the leader, from the last one back to
    /// S1.
    #[must_use]
    pub fn follower(&self) -> NodeId {
        let voters = self.roster.those(self.group, Server::votes);
        voters.after(self.leader_alias).unwrap_or(self.leader_alias)
    }

    /// The node that a step with this target means now.
    pub(super) fn target(&self, target: Target) -> NodeId {
        match target {
            _ if target.is_follower() => self.follower(),
            Target::Node(node) => node,
            Target::Leader => self.leader_alias,
            Target::Crashed => self.crashed_alias,
        }
    }

    pub(super) fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.cuts.is_cut(Endpoint::Node(from), Endpoint::Node(to))
    }

    /// The durable vote of a node in its term; 0 for none.
    pub(super) fn vote(&self, node: NodeId) -> NodeId {
        self.nodes.get(node).map_or(0, Node::vote)
    }

    /// Whether a node has all entries of another node's log. If it has the last one, it has the others too (Raft paper,
    /// 5.3).
    pub(super) fn has_log(&self, node: NodeId, of: NodeId) -> bool {
        let (Some(own), Some(other)) = (self.nodes.get(node), self.nodes.get(of)) else { return false };
        let last = other.log.last();
        let has_entry = last <= own.log.last() && own.log.term(last) == other.log.term(last);
        // A snapshot covers all entries before the first one.
        last < own.log.first() || has_entry
    }

    fn winner(&self, term: u64) -> Option<NodeId> {
        self.winners.iter().find(|(of, _)| *of == term).map(|(_, node)| *node)
    }

    /// The total time without a leader from the first election to a moment after the last event.
    #[must_use]
    pub fn leaderless_until(&self, at: Micros) -> Micros {
        self.leaderless_before + self.leaderless_since.map_or(0, |since| at - since)
    }

    /// Whether any node has the role of the leader.
    #[must_use]
    pub fn has_leader(&self) -> bool {
        self.elections > 0 && self.leaderless_since.is_none()
    }

    /// The current value of a quantity.
    #[must_use]
    #[inline]
    pub fn value(&self, quantity: Quantity) -> Value {
        match quantity {
            Quantity::Winner(term) => Value::Node(self.winner(term)),
            Quantity::Elections => Value::Number(self.elections),
            Quantity::Node(what, node) => self.node_value(what, node),
            Quantity::Entry(index, node) => Value::Number(self.nodes.get(node).map_or(0, |node| {
                node.log.term(if self.only_client_entries { node.log.nth_requested(index) } else { index })
            })),
            Quantity::Answer(client) => {
                let last = self.last_operations.iter().find(|(id, _)| *id == client);
                let answer = last.and_then(|(_, last)| last.answer.clone());
                Value::Text(answer.unwrap_or_else(|| "none".into()))
            }
            Quantity::Leaderless => Value::Time(Span(self.leaderless_until(self.now))),
            Quantity::Lines(program) => Value::Number(self.lines.get(&program).copied().unwrap_or(0)),
        }
    }

    fn node_value(&self, what: OfNode, id: NodeId) -> Value {
        let (Some(node), Some(counts)) = (self.nodes.get(id), self.counts.get(node_index(id))) else {
            return Value::Text("no such node".into());
        };
        Value::Number(match what {
            OfNode::Role => {
                let word = match node.state {
                    State::Paused => "paused",
                    // A program, or a node before its first note, has no known role.
                    State::Up => node.role.map_or("unknown", Role::word),
                    _ => "down",
                };
                return Value::Text(word.into());
            }
            OfNode::Membership if !cfg!(target_family = "wasm") && self.logs.is_some() => {
                let server = self.roster.server(id);
                let word = if server.is_member() { server.standing.word() } else { "none" };
                // If a change has an unknown outcome, the server has one of two memberships.
                let is_uncertain = server.or.is_some();
                return Value::Text(if is_uncertain { "unknown" } else { word }.into());
            }
            OfNode::Membership => return Value::Text(self.membership.word_for(id).into()),
            OfNode::Leader => return Value::Node(Some(node.leader).filter(|leader| *leader != 0)),
            OfNode::Term => self.terms.get(&id).copied().unwrap_or(node.term),
            OfNode::Log => self.visible_index(node, node.log.last()),
            OfNode::Commit => self.visible_index(node, node.commit),
            OfNode::Applied => self.visible_index(node, node.applied),
            OfNode::VotesRefused => counts.votes_refused,
            OfNode::AppendsRefused => counts.appends_refused,
            OfNode::RequestsRefused => counts.requests_refused,
            OfNode::Dropped => counts.dropped,
            OfNode::Installed => counts.installed,
        })
    }
}

/// The answer to a client, as text; `None` if it is invalid.
fn describe_reply(body: &[u8]) -> Option<String> {
    Some(match Reply::decode(body)? {
        Reply::Ok(outcome) => match outcome {
            Outcome::Done => "done".into(),
            Outcome::Session(_) => return None,
            Outcome::Value(None) => "nothing".into(),
            Outcome::Value(Some(value)) => String::from_utf8_lossy(value).into_owned(),
            Outcome::Swapped(swapped) => if swapped { "swapped" } else { "not swapped" }.into(),
            Outcome::Length(length) => length.to_string(),
            Outcome::Number(number) => number.to_string(),
            Outcome::Undefined => "undefined".into(),
        },
        Reply::Redirect(_) | Reply::Refused(_) => REFUSED.into(),
        Reply::SessionExpired => "unknown".into(),
    })
}
