//! The current values of all quantities, computed from the events of a run.

use super::membership::Membership;
use super::quantity::{OfNode, Quantity, Value};
use super::{Fact, Relation};
use crate::names::Target;
use raftbox_abi::client::{Attempt, Operation, Outcome, Reply, Request};
use raftbox_abi::note::{Body, EntryKind, Note, Refusal, Role, kind};
use raftbox_check::needs::NoteKinds;
use raftbox_event::sorted::Map;
use raftbox_event::units::Span;
use raftbox_event::{
    Cause, ClientId, Effect, Endpoint, Event, Input, Micros, NodeId, Operation as Operating, node_index,
};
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
struct Asked {
    operation: u64,
    answer: Option<String>,
}

/// The answer of a node that rejects a request.
const REFUSED: &str = "refused";

/// The current values of all quantities of a run.
#[derive(Clone, Debug)]
pub struct Facts {
    nodes: Nodes,
    counts: Vec<Counts>,
    membership: Membership,
    /// The first leader of each term. There are few, so a list is enough, and needs less code than a tree.
    winners: Vec<(u64, NodeId)>,
    elections: u64,
    asked: Vec<(ClientId, Asked)>,
    /// Since when there is no leader, and the total time without one before.
    leaderless: (Option<Micros>, Micros),
    at: Micros,
    /// Whether indexes count only the entries that clients asked for.
    only_requested: bool,
    notes: NoteKinds,
    /// Whether any server has reported an entry of its log, and one that it applies.
    has_append_facts: bool,
    has_apply_facts: bool,
    /// Whether a leader appended an empty entry.
    has_no_op_entries: bool,
    /// The nodes that steps call `leader` and `crashed` now.
    decided: [NodeId; 2],
    /// The number of lines of each program.
    lines: Map<Endpoint, u64>,
    /// The texts that facts ask for, each with the programs that have printed it, and the one that has just done so.
    printed: Vec<(String, Vec<Endpoint>, Option<Endpoint>)>,
    /// The actions of programs, if a fact asks for a rare one, and the program that has just had one.
    rarity: Option<Rarity>,
    pub(super) rare: Option<Endpoint>,
    /// The kinds of facts that steps wait for, each with the server that has just reported one.
    reported: Vec<(String, Option<Endpoint>)>,
    /// The logs of programs, which take the place of notes.
    logs: Option<Logs>,
    /// The terms that `log.term` has reported beyond those of the roles.
    terms: Map<NodeId, u64>,
    /// The node that last became the leader.
    elected: Option<NodeId>,
    cuts: Cuts,
    /// The members of programs.
    roster: Roster,
    /// The machines of their main Raft group.
    group: NodeSet,
}

impl Facts {
    /// The facts of a run with `nodes` nodes, before its first event.
    #[must_use]
    pub fn new(nodes: NodeId) -> Self {
        Self {
            nodes: Nodes::new(nodes),
            counts: vec![Counts::default(); nodes as usize],
            membership: Membership::default(),
            winners: Vec::new(),
            elections: 0,
            asked: Vec::new(),
            leaderless: (None, 0),
            at: 0,
            only_requested: false,
            notes: NoteKinds::default(),
            has_append_facts: false,
            has_apply_facts: false,
            has_no_op_entries: false,
            decided: [1; 2],
            lines: Map::default(),
            printed: Vec::new(),
            rarity: None,
            rare: None,
            reported: Vec::new(),
            logs: None,
            terms: Map::default(),
            elected: None,
            cuts: Cuts::default(),
            roster: Roster::default(),
            group: NodeSet::first(nodes),
        }
    }

    /// Looks for the lines, the reports and the rare moments of programs that these facts ask for.
    #[must_use]
    #[doc(hidden)]
    pub fn reading<'a>(mut self, facts: impl Iterator<Item = &'a Fact>) -> Self {
        for fact in facts {
            if fact.relation == Relation::DoesRare {
                self.rarity.get_or_insert_default();
            } else if fact.relation == Relation::Reports {
                self.reported.push((fact.value.to_string(), None));
            } else if let Some(text) = fact.printed()
                && self.printed.iter().all(|(known, ..)| known != text)
            {
                self.printed.push((text.to_owned(), Vec::new(), None));
            }
        }
        self
    }

    /// Reads the state of programs from their logs.
    #[doc(hidden)]
    pub fn with_logs(self, logs: Option<Logs>) -> Self {
        Self { logs, ..self }
    }

    /// Sets the machines of the main Raft group of programs.
    #[doc(hidden)]
    pub fn with_group(self, group: NodeSet) -> Self {
        Self { group, ..self }
    }

    /// The node that last became the leader.
    #[doc(hidden)]
    pub fn elected(&self) -> Option<NodeId> {
        self.elected
    }

    /// Translates an event of a program into the note or the crash that a guest would have, and processes that.
    fn translate(&mut self, observed: &Observed<'_>) {
        self.observe_order(observed.event);
        if let Some((node, text)) = facts::text(observed.event) {
            self.observe_report(node, facts::kind_of(text).unwrap_or_default());
        }

        let Some(logs) = &mut self.logs else { return };
        if let Some((node, operation)) = Operating::of(observed.event) {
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

    /// Follows the last order of each built-in client, as [`Self::asks`] follows the requests of other clients.
    fn observe_order(&mut self, event: &Event<'_>) {
        let Some(Endpoint::Client(client)) = event.node().map(Endpoint::of_node) else { return };
        if let Some((_, Operating::Orders(order))) = Operating::of(event) {
            self.asked.retain(|(id, _)| *id != client);
            self.asked.push((client, Asked { operation: order.id.into(), answer: None }));
        } else if let Some((id, text)) = answer_in(event) {
            self.answered(client, id.into(), || Some(text.into()));
        }
    }

    /// Processes a fact of this kind, which a server's tap or its output reports.
    fn observe_report(&mut self, node: NodeId, kind: &str) {
        for (_, reporter) in self.reported.iter_mut().filter(|(wanted, _)| wanted == kind) {
            *reporter = Some(Endpoint::of_node(node));
        }

        // `Nodes` takes the logs from the facts. Here they only count as the notes that a guest would write.
        self.has_append_facts |= kind == "append";
        self.has_apply_facts |= kind == "apply";
        if let ("install", Some(counts)) = (kind, self.counts.get_mut(node_index(node))) {
            counts.installed += 1;
        }
    }

    /// Whether a server has reported a fact of this kind in the last turn.
    pub(super) fn has_reported(&self, server: Endpoint, kind: &str) -> bool {
        self.reported.iter().any(|(wanted, reporter)| wanted == kind && *reporter == Some(server))
    }

    /// Sets whether indexes count only the entries that clients asked for. A scenario with `no_op = false` needs that for nodes
    /// whose leaders append entries of their own nevertheless.
    #[must_use]
    pub fn counting_only_requested(self, only_requested: bool) -> Self {
        Self { only_requested, ..self }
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
                // A node that never refuses anything writes no such note. But a node that has dropped entries has refused an append first.
                let was_due = self.counts.iter().any(|counts| counts.dropped > 0);
                return (was_due && !self.notes.has(kind::REFUSED)).then_some("Refused");
            }
            Quantity::Node(OfNode::Installed, _) | Quantity::Answer(_) | Quantity::Lines(_) => return None,
        };
        self.notes.lacks(kind).then_some(note)
    }

    /// If the nodes are programs and nothing tells raftbox this quantity, names what would. A browser runs no programs.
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

    /// Converts a log index to the one that facts use. With `only_requested`, that counts only the entries of clients.
    fn count(&self, node: &Node, index: u64) -> u64 {
        if self.only_requested { node.log.requested(index) } else { index }
    }

    /// Processes the next event.
    // Inline functions are compiled in the simulator, which is optimised, unlike this crate.
    #[inline]
    pub fn observe(&mut self, observed: &Observed<'_>) {
        self.at = observed.at;
        // A browser runs no programs.
        if !cfg!(target_family = "wasm") && self.logs.is_some() {
            if matches!(observed.event, Event::Cause(cause) if !matches!(cause, Cause::Decide { .. })) {
                self.end_turn();
            }
            if self.rarity.as_mut().is_some_and(|rarity| rarity.observe(observed.event)) {
                self.rare = observed.event.node().map(Endpoint::of_node);
            }
            self.translate(observed);
        }
        self.notes.observe(observed);
        match observed.event {
            Event::Cause(cause) if let Input::Request { client, operation, body, .. } = cause.input() => {
                self.asks(client, operation, body);
            }
            Event::Cause(Cause::ClientTimeout { client, operation, last: true, .. }) => {
                self.answered(*client, *operation, || Some("unknown".into()));
            }
            Event::Cause(Cause::Link { from, to, up }) => self.cuts.set(*from, *to, *up),
            Event::Effect(Effect::Received { client, operation, body }) => {
                let Attempt { operation, .. } = Attempt::unpack(*operation);
                self.answered(*client, operation, || answer(body));
            }
            Event::Effect(Effect::Note { node, .. }) => {
                if let Some(note) = observed.note.filter(|note| note.group == 0) {
                    self.membership.note(*node, self.nodes.get(*node).map_or(0, |node| node.commit), &note.body);
                    self.note(*node, &note.body);
                }
            }
            Event::Effect(Effect::Printed { node, line }) => self.prints(Endpoint::of_node(*node), line),
            _ => {}
        }
        self.nodes.observe(observed);
        let leads = self.nodes.iter().any(|(_, node)| node.role == Some(Role::Leader));
        match (self.leaderless.0, leads) {
            (None, false) if self.elections > 0 => self.leaderless.0 = Some(self.at),
            (Some(since), true) => self.leaderless = (None, self.leaderless.1 + (self.at - since)),
            _ => {}
        }
    }

    /// Makes the events so far too old for a fact about the last turn.
    #[doc(hidden)]
    pub fn end_turn(&mut self) {
        self.printed.iter_mut().for_each(|(.., now)| *now = None);
        self.rare = None;
        self.reported.iter_mut().for_each(|(_, reporter)| *reporter = None);
    }

    fn prints(&mut self, program: Endpoint, line: &[u8]) {
        *self.lines.or_default(program) += 1;
        let line = String::from_utf8_lossy(line);
        for (_, programs, now) in self.printed.iter_mut().filter(|(text, ..)| line.contains(text.as_str())) {
            *now = Some(program);
            if !programs.contains(&program) {
                programs.push(program);
            }
        }
    }

    /// Whether a program has printed a line with a text that a fact asks for.
    pub(super) fn has_printed(&self, program: Endpoint, text: &str, is_now: bool) -> bool {
        let has = |programs: &[Endpoint], now| if is_now { now == Some(program) } else { programs.contains(&program) };
        self.printed.iter().any(|(of, programs, now)| of == text && has(programs, *now))
    }

    #[inline]
    fn asks(&mut self, client: ClientId, operation: u64, body: &[u8]) {
        let registers = Request::decode(body).is_none_or(|request| request.operation == Operation::Register);
        if !registers {
            // A new request has no answer yet.
            self.asked.retain(|(id, _)| *id != client);
            self.asked.push((client, Asked { operation, answer: None }));
        }
    }

    #[inline]
    fn answered(&mut self, client: ClientId, operation: u64, answer: impl FnOnce() -> Option<String>) {
        if let Some((_, asked)) = self.asked.iter_mut().find(|(id, _)| *id == client)
            && asked.operation == operation
            // A node may reject an earlier attempt, and a later one may still succeed.
            && asked.answer.as_deref().is_none_or(|answer| answer == REFUSED)
        {
            asked.answer = answer().or_else(|| asked.answer.take());
        }
    }

    #[inline]
    fn note(&mut self, node: NodeId, body: &Body) {
        match *body {
            Body::Role { role: Role::Leader, term, .. } => {
                if self.winner(term).is_none() {
                    self.winners.push((term, node));
                }
                // A leader that changes the members notes its role again.
                let led = self.nodes.get(node).is_some_and(|node| node.role == Some(Role::Leader));
                self.elections += u64::from(!led);
                self.elected = Some(node);
            }
            Body::Refused { peer, refusal } => {
                use Refusal as R;
                let (whose, what): (_, fn(&mut Counts) -> &mut u64) = match refusal {
                    R::VoteStaleTerm { .. }
                    | R::VoteTaken { .. }
                    | R::VoteOlderLog { .. }
                    | R::VoteLeaderAlive { .. }
                    | R::VotePromised { .. } => (peer, |counts| &mut counts.votes_refused),
                    R::AppendStaleTerm { .. } | R::AppendGap { .. } | R::AppendMismatch { .. } => {
                        (node, |counts| &mut counts.appends_refused)
                    }
                    _ if peer == 0 => (node, |counts| &mut counts.requests_refused),
                    _ => return,
                };
                if let Some(counts) = self.counts.get_mut(node_index(whose)) {
                    *what(counts) += 1;
                }
            }
            Body::Append { kind, hash, .. } => {
                self.has_no_op_entries |=
                    kind == EntryKind::Noop || kind == EntryKind::Command && hash == raftbox_abi::hash(b"");
            }
            Body::Truncate { from } => {
                let dropped = self.nodes.get(node).map_or(0, |node| {
                    self.count(node, node.log.last()).saturating_sub(self.count(node, from.saturating_sub(1)))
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

    /// Sets the nodes that steps call `leader` and `crashed`.
    #[doc(hidden)]
    #[inline]
    pub fn decide(&mut self, leader: NodeId, crashed: NodeId) {
        self.decided = [leader, crashed];
    }

    /// The server that steps call `follower`: the next voter of its group after the leader, from the last one back to S1.
    #[doc(hidden)]
    #[must_use]
    pub fn follower(&self) -> NodeId {
        let [leader, _] = self.decided;
        let voters = self.roster.those(self.group, Server::votes);
        voters.after(leader).unwrap_or(leader)
    }

    /// The node that a step with this target means now.
    pub(super) fn target(&self, target: Target) -> NodeId {
        match target {
            _ if target.is_follower() => self.follower(),
            Target::Node(node) => node,
            Target::Leader => self.decided[0],
            Target::Crashed => self.decided[1],
        }
    }

    pub(super) fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.cuts.is_cut(Endpoint::Node(from), Endpoint::Node(to))
    }

    /// The durable vote of a node in its term; 0 for none.
    pub(super) fn vote(&self, node: NodeId) -> NodeId {
        self.nodes.get(node).map_or(0, Node::vote)
    }

    /// Whether a node has all entries of another node's log. If it has the last one, it has the others too (5.3).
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
    #[doc(hidden)]
    #[must_use]
    pub fn leaderless_until(&self, at: Micros) -> Micros {
        let (since, before) = self.leaderless;
        before + since.map_or(0, |since| at - since)
    }

    /// Whether any node has the role of the leader.
    #[doc(hidden)]
    #[must_use]
    pub fn has_leader(&self) -> bool {
        self.elections > 0 && self.leaderless.0.is_none()
    }

    /// The current value of a quantity.
    #[must_use]
    #[inline]
    pub fn value(&self, quantity: Quantity) -> Value {
        match quantity {
            Quantity::Winner(term) => Value::Node(self.winner(term)),
            Quantity::Elections => Value::Number(self.elections),
            Quantity::Node(what, node) => self.of_node(what, node),
            Quantity::Entry(index, node) => Value::Number(self.nodes.get(node).map_or(0, |node| {
                node.log.term(if self.only_requested { node.log.nth_requested(index) } else { index })
            })),
            Quantity::Answer(client) => {
                let asked = self.asked.iter().find(|(id, _)| *id == client);
                let answer = asked.and_then(|(_, asked)| asked.answer.clone());
                Value::Text(answer.unwrap_or_else(|| "none".into()))
            }
            Quantity::Leaderless => Value::Time(Span(self.leaderless_until(self.at))),
            Quantity::Lines(program) => Value::Number(self.lines.get(&program).copied().unwrap_or(0)),
        }
    }

    fn of_node(&self, what: OfNode, id: NodeId) -> Value {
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
                return Value::Text(if server.or.is_some() { "unknown" } else { word }.into());
            }
            OfNode::Membership => return Value::Text(self.membership.of(id).into()),
            OfNode::Leader => return Value::Node(Some(node.leader).filter(|leader| *leader != 0)),
            OfNode::Term => self.terms.get(&id).copied().unwrap_or(node.term),
            OfNode::Log => self.count(node, node.log.last()),
            OfNode::Commit => self.count(node, node.commit),
            OfNode::Applied => self.count(node, node.applied),
            OfNode::VotesRefused => counts.votes_refused,
            OfNode::AppendsRefused => counts.appends_refused,
            OfNode::RequestsRefused => counts.requests_refused,
            OfNode::Dropped => counts.dropped,
            OfNode::Installed => counts.installed,
        })
    }
}

/// The answer to a client, as text; `None` if it is invalid.
fn answer(body: &[u8]) -> Option<String> {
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
