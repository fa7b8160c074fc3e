//! The actions of a scenario's scripted steps, such as "crash S1", and the checks that they fit the scenario.
//!
//! A scenario is a file that describes a simulated run. `verbs.rs` reads an [`Act`] from each of its steps, and the
//! scheduler of `raftbox-sim` performs it at the time of the step:
//!
//! ```text
//! { at = "2s", do = "pause", node = "S1" }   ──▶   Act::Pause(S1)
//! ```
//!
//! The nodes of a scenario are of one of two kinds, and some actions need a certain one:
//!
//! - *Guests* are Raft nodes written for raftbox. A *turn* is one call into a guest, for example with a message. Only
//!   guests take *large steps*, which stand for a whole exchange such as an election. The *auditor* is a client that
//!   reads their keys at the end of the run.
//! - *Programs* are ordinary servers, such as etcd. Their *operator* is a client that changes the members. A [`Lever`]
//!   is a command to a hook in their Raft library, and a [`Move`] is a prepared sequence of faults.

use super::large::Large;
use crate::condition::Condition;
use crate::moves::{Move, Variation};
use crate::names::{CrashPoint, Jump, Message, Name, Survive, Sync, Target};
use crate::{Replacement, Scenario};
use raftbox_abi::note::ReadMode;
use raftbox_check::audited_key_kind;
use raftbox_event::units::Span;
use raftbox_event::{Alteration, ClientId, Endpoint, FileCall, Lever, MessageName, NodeId, Resolution};

/// The action of a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Act {
    /// A node crashes, now or within a turn.
    Crash(Target, Option<CrashPoint>),
    /// A node restarts. The surviving writes are random, unless given.
    Restart(Target, Option<Survive>),
    /// A node pauses: it takes no turns.
    Pause(Target),
    /// A node resumes.
    Resume(Target),
    /// The links from the senders in the first list to the receivers in the second are cut.
    Cut(Vec<Name>, Vec<Name>),
    /// Links heal in this direction; all links, if both lists are empty.
    Heal(Vec<Name>, Vec<Name>),
    /// The network splits into these groups.
    Partition(Vec<Vec<Name>>),
    /// A node and this number of others after it are cut off from the rest.
    Isolate(Target, u32),
    /// A clock is set: it jumps, and has this drift in parts per million.
    Clock(Target, Jump, i32),
    /// A node's clock jumps ahead, so that its timer runs out.
    Timeout(Target),
    /// A message, or all messages on links in this direction, wait.
    Hold(Mail),
    /// Waiting messages on links in this direction arrive, in order; all waiting messages, if both lists are empty.
    Release(Vec<Name>, Vec<Name>),
    /// A message arrives now.
    Deliver(MessageName),
    /// A message is lost.
    Drop(MessageName),
    /// A message, or all messages on links in this direction, arrive later.
    Delay(Mail, Later),
    /// Another copy of a message arrives, now or later.
    Duplicate(MessageName, Later),
    /// A byte of a message changes, in all copies that arrive from now on.
    Alter(MessageName, Alteration),
    /// A sync, or every sync of a node, stalls.
    Stall(Syncs),
    /// A sync completes now, or a node's disk completes syncs again, the stalled ones first.
    Complete(Syncs),
    /// A sync, or the next sync of a node, fails.
    Fail(Syncs),
    /// A client sends a request, after its current one; to this node, or to one of its choice.
    Request(ClientId, Ask, Option<Target>),
    /// A node campaigns now, and no other node does.
    Elect(Target),
    /// Nodes campaign at the same time and split the votes, so that none wins.
    SplitVote(Vec<Target>),
    /// A node's disk has a fault.
    Disk(Target, Damage),
    /// This condition is expected now.
    Expect(Condition),
    /// A program gets SIGTERM.
    Terminate(Target),
    /// A program gets SIGKILL. Its machine goes on.
    Kill(Target),
    /// A whole exchange of the protocol.
    Large(Large),
    /// The operator of programs gets a task. It also performs a [`Question::Members`].
    Operate(Task),
    /// The Raft library of a program gets a lever. A [`Question::Transfer`] and a [`Question::Compact`] are levers too.
    Pull(Target, Lever),
    /// The nth call of this kind from now on fails, in a program. The first has the number 1.
    FailCall(Target, FileCall, u8),
    /// Other servers get this result for the name of a program's machine from now on.
    Resolve(Target, Resolution),
    /// A cluster of programs makes a move, when the earlier ones have ended.
    Move {
        /// The move.
        what: &'static Move,
        /// Its chosen follower. If that server leads, the next voter takes its place.
        follower: Target,
        /// The longest time for which it waits for one state.
        patience: Span,
        /// Its further request and its second fault.
        variation: Variation,
    },
}

/// A task for the operator of programs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Task {
    /// Shut a server down for good, and then remove it if it is a member.
    Retire(Target),
    /// Replace a server. Its machine is off for this time.
    Replace(Target, Replacement, Span),
    /// Upgrade a server. It is down for this time.
    Upgrade(Target, Span),
    /// Send a request once: to this server, or until one accepts it.
    Send(String, Option<Target>),
}

impl Task {
    /// The server that it names.
    #[must_use]
    pub fn target(&self) -> Option<Target> {
        match *self {
            Self::Retire(node) | Self::Replace(node, ..) | Self::Upgrade(node, _) => Some(node),
            Self::Send(_, node) => node,
        }
    }
}

/// A disk fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
    /// A durable byte changes: this one, or a random one whose change the node can detect.
    Rot(Option<Place>),
    /// The disk loses everything.
    Wipe,
    /// Two nodes exchange their disks.
    Swap(Target),
    /// The disk reports successful syncs but keeps nothing, or stops doing so.
    Lie(bool),
    /// The disk is full, or has space again.
    Fill(bool),
    /// The next write or truncate fails.
    FailWrite,
    /// The next write goes to a wrong place.
    Misdirect,
    /// The durable data is copied.
    Backup,
    /// The last copy of this node's disk, or of its own, replaces all data.
    Restore(Option<Target>),
    /// Each sync takes this much longer.
    Slow(Span),
}

/// A byte of a disk, and how it changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Place {
    /// The file.
    pub file: u32,
    /// The offset in the file.
    pub offset: u32,
    /// The value for the exclusive or with the byte.
    pub xor: u8,
}

/// One message, or the messages on links.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Mail {
    /// This one.
    One(MessageName),
    /// The messages from any sender in the first list to any receiver in the second.
    Links(Vec<Name>, Vec<Name>),
}

/// One sync, or the syncs of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Syncs {
    /// This one.
    One(Sync),
    /// The syncs of this node.
    Of(Target),
}

/// A later time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Later {
    /// After this delay.
    By(Span),
    /// At that time of the run.
    Until(Span),
}

/// A request of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ask {
    /// The key.
    pub key: String,
    /// The operation.
    pub what: Question,
    /// The expected answer, as in the condition `answer to C1`. The report says whether the client received it.
    pub answer: Option<String>,
}

/// An operation in a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Question {
    /// Reads the value in this mode.
    Get(ReadMode),
    /// Sets the value.
    Put(String),
    /// Removes the key.
    Delete,
    /// Sets the second value if the key has the first (`None`: if the key is absent).
    CompareAndSet(Option<String>, String),
    /// Appends to the value.
    Append(String),
    /// Adds to the number.
    Increment(i64),
    /// Transfers leadership to this node. This has no key.
    Transfer(NodeId),
    /// Makes the node take a snapshot. This has no key.
    Compact,
    /// Changes the members. This has no key.
    Members {
        /// Nodes that become voters.
        voters: Vec<NodeId>,
        /// Nodes that become learners.
        learners: Vec<NodeId>,
        /// Nodes that are removed.
        gone: Vec<NodeId>,
    },
}

/// The read modes.
pub const READ_MODES: [ReadMode; 4] = [ReadMode::Log, ReadMode::Index, ReadMode::Lease, ReadMode::Local];

/// The longest key or value in a request.
const TEXT_MAX: usize = 1024;

impl Damage {
    /// The second node of the fault, if there is one.
    fn other(self) -> Option<Target> {
        match self {
            Self::Swap(with) => Some(with),
            Self::Restore(from) => from,
            _ => None,
        }
    }
}

impl Ask {
    /// A request without an expected answer.
    #[must_use]
    pub fn new(key: &str, what: Question) -> Self {
        Self { key: key.into(), what, answer: None }
    }

    /// The nodes in the request.
    fn nodes(&self) -> Vec<NodeId> {
        match &self.what {
            Question::Transfer(to) => vec![*to],
            Question::Members { voters, learners, gone } => [&voters[..], learners, gone].concat(),
            _ => Vec::new(),
        }
    }

    /// Checks the key and the values. Keys of the auditor take only operations that it can check.
    fn check(&self, keys: u32) -> Result<(), String> {
        if self.key.is_empty() || self.key.len() > TEXT_MAX {
            return Err(format!("expected a key of 1 to {TEXT_MAX} bytes"));
        }

        let values = match &self.what {
            Question::Put(value) | Question::Append(value) | Question::CompareAndSet(None, value) => vec![value],
            Question::CompareAndSet(Some(expect), value) => vec![expect, value],
            Question::Get(_)
            | Question::Delete
            | Question::Increment(_)
            | Question::Transfer(_)
            | Question::Compact
            | Question::Members { .. } => Vec::new(),
        };
        if values.iter().any(|value| value.len() > TEXT_MAX) {
            return Err(format!("expected a value of at most {TEXT_MAX} bytes"));
        }

        let is_read = matches!(self.what, Question::Get(_));
        match audited_key_kind(self.key.as_bytes()) {
            Some(letter) if !is_read => self.check_audited_write(letter.into(), keys),
            _ => Ok(()),
        }
    }

    /// Checks a write to a key of the auditor, which begins with `letter`. There are `keys` of each kind: `a0`, `a1`
    /// and so on take appends, and `c0`, `c1` and so on are counters.
    fn check_audited_write(&self, letter: char, keys: u32) -> Result<(), String> {
        let key = &self.key;
        let digits = &key[1..];
        let exists = digits.parse().is_ok_and(|number: u32| number < keys && digits == number.to_string());
        match (letter, &self.what) {
            ('a', Question::Append(value)) if exists => {
                // The auditor splits the value of the key at each `;`.
                let token = value.strip_suffix(';').unwrap_or(value);
                if token.is_empty() || token.contains(';') {
                    return Err(format!("{value:?} is not a value for {key:?}; expected text without \";\""));
                }
                Ok(())
            }
            ('c', Question::Increment(1..)) if exists => Ok(()),
            _ => {
                let last = keys - 1;
                let takes = if letter == 'a' { "\"append\"" } else { "\"increment\" by more than 0" };
                Err(format!(
                    "key {key:?} is {letter} and a number, which is for the auditor: only {letter}0 to {letter}{last} \
                     exist, and only take {takes}; use another key, for example \"x\""
                ))
            }
        }
    }
}

impl Act {
    /// The condition that the step expects, now or after the client's answer.
    pub fn expects(&self) -> Option<Condition> {
        match self {
            Self::Expect(condition) => Some(condition.clone()),
            Self::Request(client, Ask { answer, .. }, _) => Some(Condition::of_answer(*client, answer.as_deref()?)),
            _ => None,
        }
    }

    /// The node whose machine the step acts on, if it is one.
    pub fn target(&self) -> Option<Target> {
        match *self {
            Self::Crash(node, _)
            | Self::Restart(node, _)
            | Self::Pause(node)
            | Self::Resume(node)
            | Self::Terminate(node)
            | Self::Kill(node)
            | Self::Isolate(node, _)
            | Self::Clock(node, ..)
            | Self::Disk(node, _)
            | Self::Stall(Syncs::Of(node))
            | Self::Complete(Syncs::Of(node))
            | Self::Fail(Syncs::Of(node))
            | Self::FailCall(node, ..)
            | Self::Resolve(node, _)
            | Self::Pull(node, _) => Some(node),
            _ => None,
        }
    }

    /// Whether the operator performs it, in a cluster of programs.
    #[must_use]
    pub fn is_for_operator(&self) -> bool {
        matches!(self, Self::Operate(_) | Self::Request(_, Ask { what: Question::Members { .. }, .. }, _))
    }

    /// Returns the machines that a task of the operator or a change of members names. An alias such as `leader` is left
    /// out.
    #[must_use]
    pub fn operated(&self) -> Vec<NodeId> {
        match self {
            Self::Operate(task) if let Some(Target::Node(node)) = task.target() => vec![node],
            Self::Request(_, Ask { what: Question::Members { voters, learners, gone }, .. }, _) => {
                [&voters[..], learners, gone].concat()
            }
            _ => Vec::new(),
        }
    }

    /// Why programs cannot have this step, if only Raft guests have it.
    pub(crate) fn needs_guests(&self) -> Option<&'static str> {
        match self {
            Self::Elect(_) | Self::SplitVote(_) | Self::Timeout(_) => Some(
                "programs measure their timeouts with a clock that never jumps; crash, pause or isolate a node instead",
            ),
            Self::Large(Large::Replace(_)) => {
                Some("a replacement of a program needs its kind, for example how = \"new-name\"")
            }
            Self::Request(_, Ask { what: Question::Members { .. }, answer: None, .. }, None) => None,
            Self::Request(_, Ask { what: Question::Members { .. }, .. }, _) => {
                Some("the operator asks each member until one confirms the change; remove `node` and `answer`")
            }
            Self::Large(_) => Some("only Raft guests take large steps; use crashes and partitions instead"),
            Self::Request(_, Ask { what: Question::Transfer(_) | Question::Compact, answer: Some(_), .. }, _) => {
                Some("a lever has no answer; wait for its result, for example with once = \"S2 reports snapshot\"")
            }
            _ => None,
        }
    }

    /// Checks that this kind of node can perform it, and that its nodes, clients and keys exist.
    pub(super) fn check(&self, scenario: &Scenario) -> Result<(), String> {
        if scenario.has_programs() {
            if let Some(why) = self.needs_guests() {
                return Err(why.into());
            }
            // S1 stands in for the roles `leader` and `follower`, because each cluster has it.
            return self.with_roles(1, 1).check_names(scenario);
        }

        match self {
            Self::Terminate(_) | Self::Kill(_) => Err("only programs get signals; use \"crash\"".into()),
            Self::Operate(_) => Err("only programs have an operator".into()),
            Self::Pull(..) => {
                Err("only programs have levers; a guest takes \"compact\", and its disk can stall".into())
            }
            Self::FailCall(..) => Err("only the reads and opens of programs can fail; use \"fail-write\"".into()),
            Self::Resolve(..) => Err("only programs look up names; use \"isolate\"".into()),
            Self::Move { .. } => Err("only programs have moves; guests have large steps".into()),
            _ if self.has_role() => {
                Err("only programs have \"follower\", and \"leader\" in a list; name a node such as \"S1\"".into())
            }
            _ => self.check_names(scenario),
        }
    }

    /// Checks that its nodes, clients and keys exist.
    fn check_names(&self, scenario: &Scenario) -> Result<(), String> {
        let nodes = scenario.nodes;
        let clients = scenario.client_count();
        let check_name = |name: &Name| name.check(nodes, clients);
        let check_target = |target: &Target| match target {
            _ if target.is_follower() && scenario.has_programs() => Ok(()),
            Target::Node(node) => check_name(&Name(Endpoint::Node(*node))),
            Target::Leader | Target::Crashed => Ok(()),
        };
        match self {
            Self::Crash(node, _)
            | Self::Terminate(node)
            | Self::Kill(node)
            | Self::Restart(node, _)
            | Self::Pause(node)
            | Self::Resume(node)
            | Self::Isolate(node, _)
            | Self::Clock(node, ..)
            | Self::Timeout(node)
            | Self::Elect(node)
            | Self::Stall(Syncs::Of(node))
            | Self::Complete(Syncs::Of(node))
            | Self::Fail(Syncs::Of(node))
            | Self::FailCall(node, ..)
            | Self::Pull(node, _)
            | Self::Resolve(node, _)
            | Self::Move { follower: node, .. } => check_target(node),
            Self::Disk(node, damage) => {
                check_target(node)?;
                damage.other().iter().try_for_each(check_target)?;
                if *damage == Damage::Swap(*node) { Err(format!("{node} cannot swap with itself")) } else { Ok(()) }
            }
            Self::Stall(Syncs::One(sync)) | Self::Complete(Syncs::One(sync)) | Self::Fail(Syncs::One(sync)) => {
                check_target(&Target::Node(sync.node))
            }
            Self::Cut(from, to)
            | Self::Heal(from, to)
            | Self::Release(from, to)
            | Self::Hold(Mail::Links(from, to))
            | Self::Delay(Mail::Links(from, to), _) => from.iter().chain(to).try_for_each(check_name),
            Self::Hold(Mail::One(one))
            | Self::Delay(Mail::One(one), _)
            | Self::Deliver(one)
            | Self::Drop(one)
            | Self::Duplicate(one, _)
            | Self::Alter(one, _) => check_message(one, nodes, clients),
            Self::Partition(groups) => {
                groups.iter().flatten().try_for_each(check_name)?;
                match first_duplicate(groups.iter().flatten()) {
                    Some(name) => Err(format!("{name} is in two groups")),
                    None => Ok(()),
                }
            }
            Self::SplitVote(nodes) => nodes.iter().try_for_each(check_target).and_then(|()| check_candidates(nodes)),
            Self::Expect(condition) => condition.check(nodes, clients),
            Self::Operate(task) => task.target().iter().try_for_each(check_target),
            Self::Large(large) => {
                // Visit each of its nodes, and change none.
                let mut highest = 1;
                large.renamed(&mut |node| {
                    highest = highest.max(node);
                    Some(node)
                });
                check_target(&Target::Node(highest))
            }
            Self::Request(client, ask, node) => {
                if !scenario.has_programs() {
                    check_name(&Name(Endpoint::Client(*client)))?;
                }
                node.iter().try_for_each(check_target)?;
                check_question(scenario, *client, ask)
            }
        }
    }

    /// Checks that the operator of programs can perform it.
    #[cfg(not(target_family = "wasm"))]
    pub(super) fn check_operator(&self, scenario: &Scenario) -> Result<(), String> {
        use raftbox_event::Standing::{Learner, Removed, Voter};
        match self {
            Self::Operate(task) => scenario.check_task(task),
            Self::Request(_, Ask { what: Question::Members { voters, learners, gone }, .. }, _)
                if scenario.has_programs() =>
            {
                scenario.check_change(voters, Voter)?;
                scenario.check_change(learners, Learner)?;
                scenario.check_change(gone, Removed)
            }
            _ => Ok(()),
        }
    }
}

/// Checks that the nodes and the keys in a client's request exist.
fn check_question(scenario: &Scenario, client: ClientId, ask: &Ask) -> Result<(), String> {
    let nodes = ask.nodes();
    for node in &nodes {
        Name(Endpoint::Node(*node)).check(scenario.nodes, scenario.client_count())?;
    }
    if let Some(node) = first_duplicate(nodes.iter()) {
        return Err(format!("S{node} is named twice"));
    }
    match ask.what {
        Question::Transfer(_) | Question::Compact | Question::Members { .. } => Ok(()),
        _ if scenario.has_programs() => scenario.access_of(client, ask).map(drop),
        _ => ask.check(scenario.clients.keys),
    }
}

fn check_candidates(candidates: &[Target]) -> Result<(), String> {
    let names: Vec<String> = candidates.iter().map(ToString::to_string).collect();
    match first_duplicate(names.iter()) {
        Some(name) => Err(format!("{name} is named twice")),
        None if names.len() < 2 => Err("a split vote needs at least two nodes".into()),
        None => Ok(()),
    }
}

fn check_message(message: &MessageName, nodes: NodeId, clients: u32) -> Result<(), String> {
    let MessageName { from, to, .. } = message;
    // Steps may also change messages of the auditor, which is one more client.
    [*from, *to].into_iter().try_for_each(|end| Name(end).check(nodes, clients + 1))?;
    match (from, to) {
        (Endpoint::Client(_), Endpoint::Client(_)) => Err("clients do not message each other".to_owned()),
        _ => Ok(()),
    }
}

/// Each pair of different groups, in both directions: a partition cuts the links between them.
pub fn separated(groups: &[Vec<Name>]) -> impl Iterator<Item = (&Vec<Name>, &Vec<Name>)> {
    let others = |number: usize| groups[..number].iter().chain(&groups[number + 1..]);
    groups.iter().enumerate().flat_map(move |(number, group)| others(number).map(move |other| (group, other)))
}

/// Returns the two groups of the step `isolate`: the node `first` with the next `with` ones, and all others.
///
/// The count wraps around. Of five nodes, `first = 5` and `with = 1` isolate S5 and S1.
pub fn isolated(first: NodeId, with: u32, nodes: NodeId) -> [Vec<Name>; 2] {
    let is_isolated = |node: &NodeId| (node + nodes - first) % nodes <= with;
    let (inside, outside): (Vec<_>, Vec<_>) = (1..=nodes).partition(is_isolated);
    [inside, outside].map(|group| group.into_iter().map(|node| Name(Endpoint::Node(node))).collect())
}

fn first_duplicate<T: PartialEq>(all: impl Iterator<Item = T>) -> Option<T> {
    let mut seen = Vec::new();
    for one in all {
        if seen.contains(&one) {
            return Some(one);
        }
        seen.push(one);
    }
    None
}

/// Converts the name of one message.
impl From<Message> for Mail {
    fn from(Message(name): Message) -> Self {
        Self::One(name)
    }
}
