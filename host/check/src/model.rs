//! The state of the cluster according to the notes: each node's log, durable state and role, and the committed log.
//!
//! The model trusts the nodes; only the checkers judge. It processes each event once, and turns it into a [`Transition`]: the
//! change, with the old state that a checker needs. If a note contradicts earlier notes, a [`NoteError`] says how.
//!
//! A node has one log here, the one in memory. The part up to [`Node::durable`] is also on its disk. A crash changes
//! neither: while a node is down, only its durable part counts. After the restart, the note `Recovered` has the log
//! that the node found. That may be longer than the part noted as durable (an unsynced write survived), or shorter than
//! the log in memory. An entry that a node truncates in memory stops being durable at once, although the disk may have
//! it a little longer. Snapshots remove nothing here: a snapshot covers a prefix whose entries were noted, and is found
//! by its index, its term and its hash. Only a snapshot from before the run has unknown entries (`tree.rs`).
//!
//! A node that gets another disk while it is no member counts as a new node, without earlier votes and entries
//! (`members.rs`).

mod leases;
mod log;
mod members;
mod messages;
mod promises;
mod transition;

pub(super) use transition::{Clash, HardChange, Image, NodeStep, NoteError, Removed, Transition};

use super::quorum::Configuration;
use super::tree::{Id, ROOT, Tree};
use super::{Clue, Missing, Sight, Sighting};
use leases::Leases;
use raftbox_abi::client::Attempt;
use raftbox_abi::note::rpc::RpcNote;
use raftbox_abi::note::{Body, OWN_KINDS, Role};
use raftbox_event::clock::Clock;
use raftbox_event::sorted::Map;
use raftbox_event::{Cause, Decision, Effect, Event, EventNumber, NodeId};
use raftbox_observe::{EventRef, Observed};

/// A durable term, and the vote in it (0: none).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct HardState {
    pub(super) term: u64,
    pub(super) vote: NodeId,
}

/// One node, according to its notes.
#[derive(Clone, Debug, Default)]
pub(super) struct Node {
    pub(super) up: bool,
    pub(super) boots: u32,
    /// Whether this boot has noted its recovered state.
    recovered: bool,
    /// The role in this boot and its term, if noted.
    pub(super) role: Option<(Role, u64)>,
    /// The current term, durable or not.
    pub(super) term: u64,
    /// The event of the last line of a log that has named its term.
    term_event: EventNumber,
    pub(super) hard: HardState,
    /// All durable votes of all boots, by term.
    votes: Vec<(u64, NodeId)>,
    /// The votes that it has received in its term and later ones, if this boot notes them.
    pub(super) received_votes: Option<Vec<(u64, NodeId)>>,
    /// Whether this boot notes the acknowledgements that it receives.
    notes_acknowledgements: bool,
    /// The last index of the [base](Tree::base).
    base: u64,
    /// The entries after the base. Each `Id` also stands for the whole log before that entry (`tree.rs`).
    pub(super) log: Vec<Id>,
    /// Whether the log is known. It becomes unknown with a note that contradicts it.
    pub(super) known: bool,
    /// How many entries of the log are durable.
    pub(super) durable: u64,
    /// The last index of the last snapshot that it has installed in this boot.
    pub(super) installed: u64,
    /// The durable logs from which it has removed entries. A leader can still count its answers for them.
    earlier_logs: Vec<Id>,
    /// The commit index in this boot.
    pub(super) commit: u64,
    /// The last applied index in this boot.
    pub(super) applied: u64,
    /// The highest index that earlier boots applied, until this one notes an applied entry. The state machine may be on the disk.
    resumes: u64,
    /// The members that it uses in this boot; unknown until the node notes them.
    pub(super) configuration: Configuration,
    /// The index of a configuration that this boot noted before its recovered log.
    early_configuration: Option<u64>,
    pub(super) clock: Clock,
    /// The highest committed index when its disk was replaced, until it boots with the new one.
    replaced: Option<u64>,
}

impl Node {
    /// Returns a node that has never run. Its empty log is known.
    fn new() -> Self {
        Self { known: true, ..Self::default() }
    }

    /// The last index of the log.
    pub(super) fn last(&self) -> u64 {
        self.base + self.log.len() as u64
    }

    /// The whole log.
    #[inline]
    pub(super) fn end(&self) -> Id {
        self.log.last().copied().unwrap_or(ROOT)
    }

    /// The entry at an index, with its past; the root at the end of the base.
    #[inline]
    pub(super) fn at(&self, index: u64) -> Option<Id> {
        match index.checked_sub(self.base)?.checked_sub(1) {
            None => Some(ROOT),
            Some(place) => self.log.get(usize::try_from(place).ok()?).copied(),
        }
    }

    /// The durable vote in a term, from any boot.
    pub(super) fn voted(&self, term: u64) -> Option<NodeId> {
        let place = match self.votes.last() {
            Some((last, _)) if *last == term => self.votes.len() - 1,
            _ => self.votes.binary_search_by_key(&term, |(term, _)| *term).ok()?,
        };
        Some(self.votes[place].1)
    }

    /// The term that it leads. A leader that learns of a later term leads no more, also if it does not note that.
    pub(super) fn leads(&self) -> Option<u64> {
        match self.role {
            Some((Role::Leader, term)) if term == self.term => Some(term),
            _ => None,
        }
    }

    /// Whether the entry, with its past, is on the disk.
    #[inline]
    pub(super) fn has_durable(&self, index: u64, id: Id) -> bool {
        index <= self.durable && self.at(index) == Some(id)
    }

    /// Whether the entry, with its past, is on the disk or has been there.
    pub(super) fn has_had_durable(&self, tree: &Tree, id: Id) -> bool {
        self.has_durable(tree.index(id), id) || self.earlier_logs.iter().any(|log| tree.holds(*log, id))
    }

    /// Describes the removal of the entries from an index on, before it happens.
    fn removal(&self, from: u64) -> Removed {
        let durable = if from <= self.durable { self.at(self.durable) } else { None };
        Removed { from, last: self.last(), commit: self.commit, durable }
    }

    fn cut(&mut self, last: u64) {
        if last < self.durable {
            self.earlier_logs.extend(self.at(self.durable));
        }
        self.log.truncate(usize::try_from(last.saturating_sub(self.base)).unwrap_or(usize::MAX));
        self.durable = self.durable.min(last);
        self.commit = self.commit.min(last);
    }
}

/// A node that led a term.
#[derive(Clone, Debug)]
pub(super) struct Leadership {
    pub(super) term: u64,
    pub(super) node: NodeId,
    /// Its log when it was elected, and with the entries that it has appended as the leader.
    pub(super) log: Id,
    pub(super) tip: Id,
    /// The highest index that it has heard from each follower, if it notes that.
    pub(super) acknowledged: Option<Map<NodeId, u64>>,
    pub(super) event: EventNumber,
}

/// The state of all nodes according to their notes.
#[derive(Clone, Debug)]
pub(super) struct Model {
    /// The number of the Raft group in the notes of guests.
    pub(super) group: u32,
    pub(super) sight: Sight,
    /// Whether `sight` grows with each new kind of note, as for guests. Otherwise the source has set it in advance.
    pub(super) learns_sight: bool,
    /// Whether the events show the ends of turns. Otherwise the source names them.
    pub(super) has_turns: bool,
    /// The first note of this turn after which a rule waits for the end of the turn, and its node.
    open_turn: Option<(EventRef, NodeId)>,
    /// From S1 on.
    nodes: Vec<Node>,
    pub(super) tree: Tree,
    /// By term.
    pub(super) leaderships: Vec<Leadership>,
    /// For each index after the base, the entry that was committed there first, and the node that noted it.
    pub(super) committed: Vec<(Id, NodeId)>,
    /// The noted configurations, each with its log entry.
    configurations: Vec<(Id, Configuration)>,
    /// The first reason why the log of a node is unknown. Once this is set, no property of logs can pass.
    pub(super) gap: Option<Missing>,
    pub(super) leases: Leases,
    /// Whether any node noted an appended entry. Without such notes, all logs are unknown.
    pub(super) appends: bool,
    /// Whether any node noted an applied entry.
    pub(super) applies: bool,
    /// Whether any node that does not lead noted a commit.
    pub(super) followers_commit: bool,
    /// How often a running node has named a term after an earlier one.
    pub(super) compared_terms: usize,
}

/// The result of a note: the change of the model, and the contradiction in the note, if there is one.
type NoteResult = (Transition, Option<NoteError>);

/// The result of a valid note that no rule needs.
const NO_CHANGE: NoteResult = (Transition::Other, None);

impl Model {
    pub(super) fn new(nodes: u32) -> Self {
        Self {
            group: 0,
            sight: Sight::NOTHING,
            learns_sight: true,
            has_turns: true,
            open_turn: None,
            nodes: (0..nodes).map(|_| Node::new()).collect(),
            tree: Tree::default(),
            leaderships: Vec::new(),
            committed: Vec::new(),
            configurations: Vec::new(),
            gap: None,
            leases: Leases::new(nodes),
            appends: false,
            applies: false,
            followers_commit: false,
            compared_terms: 0,
        }
    }

    /// Returns the model of another group on the same machines, before its first note.
    pub(super) fn of_group(&self, group: u32) -> Self {
        let machine = |node: &Node| Node { up: node.up, boots: node.boots, ..Node::new() };
        Self { group, nodes: self.nodes.iter().map(machine).collect(), ..Self::new(0) }
    }

    /// The last node that was elected in a term.
    #[inline]
    pub(super) fn leadership(&self, term: u64) -> Option<&Leadership> {
        self.leaderships.iter().rev().take_while(|led| led.term >= term).find(|led| led.term == term)
    }

    /// The state of a node.
    ///
    /// # Panics
    /// If there is no such node; but no [`NodeStep`] is about one.
    #[inline]
    pub(super) fn node(&self, node: NodeId) -> &Node {
        self.find(node).expect("a transition is about an existing node")
    }

    /// The state of a node, if it exists: a note may name any number.
    #[inline]
    pub(super) fn find(&self, node: NodeId) -> Option<&Node> {
        self.nodes.get(usize::try_from(node).ok()?.checked_sub(1)?)
    }

    #[inline]
    pub(super) fn node_mut(&mut self, node: NodeId) -> &mut Node {
        &mut self.nodes[node as usize - 1]
    }

    /// The entry that was committed first at an index, if there is one.
    #[inline]
    pub(super) fn committed_at(&self, index: u64) -> Option<Id> {
        match index.checked_sub(self.tree.base())?.checked_sub(1) {
            None => Some(ROOT),
            Some(place) => self.committed.get(usize::try_from(place).ok()?).map(|(id, _)| *id),
        }
    }

    /// The node that first noted an index as committed.
    pub(super) fn committer(&self, index: u64) -> Option<NodeId> {
        self.committed.get(self.tree.place(index)?).map(|(_, node)| *node)
    }

    /// The configurations of two nodes as clues, if they differ.
    pub(super) fn other_members(&self, one: NodeId, other: NodeId) -> Vec<Clue> {
        let is_same = self.node(one).configuration == self.node(other).configuration;
        if is_same { Vec::new() } else { vec![Clue::Members(one), Clue::Members(other)] }
    }

    /// The commit index of a node; 0 if the node does not exist.
    pub(super) fn commit_of(&self, node: NodeId) -> u64 {
        let place = (node as usize).checked_sub(1);
        place.and_then(|place| self.nodes.get(place)).map_or(0, |node| node.commit)
    }

    /// Whether the notes of a node show its commit index: not if followers write no such notes, or if its log is unknown.
    pub(super) fn knows_commit_of(&self, node: NodeId) -> bool {
        self.followers_commit && self.find(node).is_some_and(|node| node.known)
    }

    /// The highest index that any node has noted as committed.
    pub(super) fn committed_to(&self) -> u64 {
        self.tree.base() + self.committed.len() as u64
    }

    /// Processes an event; `None` if it does not change the model.
    #[inline]
    pub(super) fn observe(&mut self, observed: &Observed<'_>) -> Option<NodeStep> {
        if let Event::Cause(Cause::Clock { node, jump, ppm }) = observed.event {
            if self.find(*node).is_some() {
                self.node_mut(*node).clock.set(observed.at, *jump, *ppm);
                self.leases.clock(observed.at, *node, *jump, *ppm);
            }
            return None;
        }
        if let Event::Cause(Cause::Disk { node, fault }) = observed.event {
            self.damaged(*node, *fault);
            return None;
        }
        let node = match observed.event {
            Event::Effect(Effect::Note { node, .. } | Effect::Halted { node, .. } | Effect::Trapped { node })
            | Event::Cause(
                Cause::Boot { node, .. }
                | Cause::Crash { node }
                | Cause::Decide { node, decision: Decision::Crash, .. },
            ) => *node,
            _ => return None,
        };
        // A cause may name a node that does not exist. It is ignored then.
        self.find(node)?;
        let (transition, error) = match observed.event {
            Event::Effect(Effect::Note { kind, body, .. }) => self.read_note(observed, node, *kind, body)?,
            Event::Cause(Cause::Boot { .. }) => (self.boot(node)?, None),
            Event::Effect(Effect::Trapped { .. }) => {
                self.stop(node);
                (Transition::Trapped, None)
            }
            _ => (self.stop(node)?, None),
        };
        let Node { term, clock, .. } = &self.nodes[node as usize - 1];
        let state = || (*term, clock.local(observed.at));
        self.leases.observe(observed.at, node, &transition, state);
        Some(NodeStep { event: observed.number(), at: observed.at, node, transition, error })
    }

    /// Returns `None` for a note of the guest's own, or about another group.
    #[inline]
    fn read_note(&mut self, observed: &Observed<'_>, node: NodeId, kind: u32, bytes: &[u8]) -> Option<NoteResult> {
        let change = match observed.note {
            Some(note) if note.group != self.group => return None,
            Some(_) if !self.node(node).up => (Transition::Other, Some(NoteError::WhileDown)),
            Some(note) => self.noted(observed.number(), node, &note.body),
            None if kind >= OWN_KINDS => return None,
            None => match RpcNote::decode(kind, bytes) {
                Some(note) if note.group != self.group => return None,
                Some(note) => (self.exchanged(node, note), None),
                None => return Some((Transition::Other, Some(NoteError::Undecoded { kind }))),
            },
        };
        if self.learns_sight {
            self.sight.learn(kind);
        }
        if self.waits_for_end_of_turn(node, &change.0) && self.has_turns {
            self.open_turn.get_or_insert((observed.moment(), node));
        }
        Some(change)
    }

    /// Whether a change can affect the members of a node or its candidacy, or removes entries.
    #[inline]
    fn waits_for_end_of_turn(&self, node: NodeId, transition: &Transition) -> bool {
        let is_change = |entry| entry != ROOT && self.tree.last_change(entry) == entry;
        match *transition {
            Transition::Appended { id, replaced, .. } => replaced.is_some() || is_change(id),
            Transition::Applied { index, .. } => {
                self.tree.has_changes() && self.node(node).at(index).is_some_and(is_change)
            }
            Transition::Recovered { .. }
            | Transition::Truncated(_)
            | Transition::Installed { .. }
            | Transition::Configured
            | Transition::Campaigns => true,
            _ => false,
        }
    }

    #[inline]
    pub(super) fn has_open_turn(&self) -> bool {
        self.open_turn.is_some()
    }

    /// Whether an event comes after the open turn. A `Decide` injects a fault in the middle of a turn, so it ends none.
    pub(super) fn ends_turn(&self, event: &Event<'_>) -> bool {
        match event {
            Event::Cause(cause) => !matches!(cause, Cause::Decide { .. }),
            Event::Effect(effect) => {
                matches!((effect, self.open_turn), (Effect::Note { node, .. }, Some((_, own))) if *node != own)
            }
        }
    }

    /// Ends the open turn.
    pub(super) fn end_turn(&mut self) -> Option<NodeStep> {
        let (moment, node) = self.open_turn.take()?;
        Some(NodeStep { event: moment.number(), at: moment.at, node, transition: Transition::TurnEnded, error: None })
    }

    /// Processes information about a node for which there is no note.
    pub(super) fn sighted(&mut self, moment: EventRef, id: NodeId, sighting: Sighting) -> Option<NodeStep> {
        self.find(id)?;
        let (transition, error) = match sighting {
            Sighting::Term(term) => {
                self.compared_terms += usize::from(self.node(id).term > 0);
                let node = self.node_mut(id);
                let fell = (term < node.term).then_some(NoteError::TermFell {
                    from: node.term,
                    to: term,
                    since: node.term_event,
                });
                (node.term, node.term_event) = (term, moment.number());
                (Transition::Other, fell)
            }
            Sighting::Leads(term) => (self.elect(moment.number(), id, term, true), None),
            Sighting::Acknowledged { follower, term, index } => {
                self.acknowledged(id, follower, term, index);
                NO_CHANGE
            }
            Sighting::Votes(ballot) => (Transition::Ballot(ballot), None),
        };
        Some(NodeStep { event: moment.number(), at: moment.at, node: id, transition, error })
    }

    /// Stops a node if it is up, and starts it.
    pub(super) fn restart(&mut self, node: NodeId) {
        if self.find(node).is_some() {
            self.stop(node);
            self.boot(node);
        }
    }

    /// Starts a node; ignored if the node is up.
    #[cold]
    fn boot(&mut self, node: NodeId) -> Option<Transition> {
        let node = self.node_mut(node);
        if node.up {
            return None;
        }
        node.up = true;
        node.boots += 1;
        node.resumes = node.resumes.max(node.applied);
        // The volatile state is lost (figure 2).
        node.recovered = false;
        node.role = None;
        (node.term, node.commit, node.applied, node.installed) = (0, 0, 0, 0);
        node.configuration.clear();
        node.early_configuration = None;
        node.received_votes = None;
        node.notes_acknowledgements = false;
        Some(Transition::Booted)
    }

    /// Stops a node; ignored if the node is down.
    fn stop(&mut self, node: NodeId) -> Option<Transition> {
        // A turn that a crash cuts short lacks some of its notes.
        self.open_turn = None;
        let node = self.node_mut(node);
        node.role = None;
        std::mem::take(&mut node.up).then_some(Transition::Down)
    }

    #[inline]
    fn noted(&mut self, event: EventNumber, node: NodeId, body: &Body) -> NoteResult {
        match *body {
            Body::Recovered { term, vote, snapshot, last, prefix } => {
                let change = self.recovered(node, HardState { term, vote }, snapshot, last, prefix);
                if let Some(index) = self.node_mut(node).early_configuration.take() {
                    self.configured(node, index);
                }
                return change;
            }
            Body::Role { role, term, .. } => return self.role(event, node, role, term),
            Body::HardState { term, vote } => {
                let change = self.hard_state(node, HardState { term, vote });
                return (Transition::HardState { change }, None);
            }
            Body::Config { index, ref voters, ref outgoing, ref learners } => {
                self.node_mut(node).configuration.set(voters, outgoing, learners);
                self.configured(node, index);
                return (Transition::Configured, None);
            }
            // The requests of clients and the faults of clocks are known only for group 0.
            Body::Read { .. } | Body::Lease { .. } if self.group != 0 => return NO_CHANGE,
            Body::Read { client, operation, mode, index } => {
                return (Transition::Read { client, attempt: Attempt::unpack(operation), mode, index }, None);
            }
            Body::Lease { until } => return (Transition::Lease { until }, None),
            Body::Refused { .. } | Body::Property { .. } => return NO_CHANGE,
            _ => {}
        }
        // All others are about the log.
        let error = self.without_recovered(node);
        self.appends |= matches!(body, Body::Append { .. });
        let last = match *body {
            Body::Durable { last } => last,
            Body::Commit { index } | Body::Apply { index, .. } | Body::Snapshot { index, .. } => index,
            _ => 0,
        };
        if !self.appends && self.node(node).known && last > self.node(node).last() {
            self.lose(node, || Missing::any("appended entry"));
        }
        if !self.node(node).known || (1..=self.tree.base()).contains(&last) {
            return (Transition::Other, error);
        }
        match *body {
            Body::Append { index, term, kind, hash } => self.append(node, index, term, kind, hash),
            Body::Truncate { from } => self.truncate(node, from),
            Body::Durable { last } => self.durable(node, last),
            Body::Commit { index } => self.commit(node, index),
            Body::Apply { index, term, command, result } => {
                let before = self.applied_before(node, index);
                let node = self.node_mut(node);
                (node.applied, node.resumes) = (index, 0);
                self.applies = true;
                (Transition::Applied { index, term, command, result, before }, None)
            }
            Body::Snapshot { index, term, prefix, state } => self.snapshot(node, index, term, prefix, state),
            Body::Install { index, term, prefix, state } => self.install(node, index, term, prefix, state),
            _ => NO_CHANGE,
        }
    }

    #[cold]
    fn role(&mut self, event: EventNumber, id: NodeId, role: Role, term: u64) -> NoteResult {
        self.compared_terms += usize::from(self.node(id).role.is_some());
        let node = self.node_mut(id);
        let (before, current) = (node.role.replace((role, term)), node.term);
        node.term = current.max(term);
        let error = (before.is_some() && term < current).then_some(NoteError::TermFell {
            from: current,
            to: term,
            since: event,
        });
        match role {
            _ if before == node.role => (Transition::Other, error),
            Role::Candidate => (Transition::Campaigns, error),
            Role::Leader => {
                let error = error.or(self.without_recovered(id));
                (self.elect(event, id, term, before == Some((Role::Candidate, term))), error)
            }
            _ => (Transition::Other, error),
        }
    }

    fn elect(&mut self, event: EventNumber, id: NodeId, term: u64, has_campaigned: bool) -> Transition {
        let place = self.leaderships.partition_point(|leadership| leadership.term <= term);
        let again = self.leaderships[..place].iter().rev().take_while(|led| led.term == term).any(|led| led.node == id);
        let log = self.node(id).end();
        // In a cluster of two builds, only one of them may note acknowledgements.
        let is_promised = !self.learns_sight && self.sight.covers(Sight::RECEIVES);
        let acknowledged = (is_promised || self.node(id).notes_acknowledgements).then(Map::default);
        self.leaderships.insert(place, Leadership { term, node: id, log, tip: log, acknowledged, event });
        Transition::Elected { term, again, resumes: again && !has_campaigned }
    }

    #[cold]
    fn hard_state(&mut self, node: NodeId, now: HardState) -> HardChange {
        let place = self.leaderships.partition_point(|led| led.term < now.term);
        let mut leaders = self.leaderships[place..].iter().take_while(|led| led.term == now.term);
        let follows = leaders.any(|led| led.node == now.vote);
        let node = self.node_mut(node);
        let before = std::mem::replace(&mut node.hard, now);
        node.term = node.term.max(now.term);
        let mut other = None;
        if now.vote != 0 && now != before {
            match node.votes.binary_search_by_key(&now.term, |(term, _)| *term) {
                Ok(place) if node.votes[place].1 != now.vote && !follows => other = Some(node.votes[place].1),
                Ok(_) => {}
                Err(place) => node.votes.insert(place, (now.term, now.vote)),
            }
        }
        HardChange { before, now, other, follows }
    }
}
