//! The table `[operator]`, the first members of a cluster of programs, and the versions of its servers.

#[cfg(not(target_family = "wasm"))]
mod check;

use super::{Program, ProgramKey};
use crate::keyword::keywords;
use crate::step::{Act, Task};
use crate::{FaultKind, FaultTrait, Scenario};
use raftbox_event::units::Span;
use raftbox_event::{Change, NodeId, SERVERS_MAX, Standing};
use raftbox_observe::members::NodeSet;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::Not;

/// The time for which the built-in client and the operator wait for a reply, unless the file has one.
pub const TIMEOUT: Span = Span(1_500_000);

/// The requests or commands that change the members, and the start of a joining server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Operator {
    /// The request that makes a new server a voter. Without it, a new voter is a learner first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub add: Option<String>,
    /// The request that makes a new server a learner.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub add_learner: Option<String>,
    /// The request that makes a learner a voter.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub promote: Option<String>,
    /// The request that makes a voter a learner.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub demote: Option<String>,
    /// The request that removes a member. If it lacks `{node}`, the operator never removes learners.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remove: Option<String>,
    /// Arguments that a joining server gets after those of `[program]`, even on the machine of a `[[program.other]]`. `{peer}` is a voter,
    /// another one at each start. `{role}` is `voter` or `learner`. `{members}` lists all members, with commas.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub join: Vec<String>,
    /// The form of one member in `{members}`. Default: `"{node}"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub member: Option<String>,
    /// Whether a new server starts only after it has been added, as in etcd.
    #[serde(skip_serializing_if = "Not::not")]
    pub add_first: bool,
    /// Whether the operator is impatient: if the leader refuses a change or does not reply, it makes no more changes, and that server's
    /// membership stays unknown. It gives up only during the faults, and never on an addition with `add_first`. Default: `false`, but
    /// `true` in one seed of eight with `swarm`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub gives_up: Option<bool>,
    /// The kinds of replacements that your server allows. Default: `["new-name"]`, if voters can be added and removed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replace: Option<Vec<Replacement>>,
    /// Whether a removed machine can join again as a new server, with a new number as `{node}`. With `false`, it joins
    /// again only if `replace` has `"old-name"` or `"founding-flags"`. Default: `true`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub new_numbers: Option<bool>,
    /// The fewest voters that the fault `members` leaves. A replacement has one fewer for a time. Default: 3, or fewer in a small cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub min_voters: Option<u32>,
    /// The request for the members that one server knows. With it, raftbox checks that the members agree. Any 2xx reply is a list, unless
    /// it has a text of `rejected` or `unknown`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub list: Option<String>,
    /// The text for a voter in the reply to `list`, such as `"voter {node}"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub voter: Option<String>,
    /// The text for a learner in that reply. If both texts match, the longer one counts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub learner: Option<String>,
    /// How long it waits for a reply during the faults. A pause of the server does not count. Default: that of `[client]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Span>,
    /// A text in the refusal of a request which means that the change has happened: `already.remove = "no such member"`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub already: BTreeMap<String, String>,
    /// Another port or protocol, such as `{ protocol = "http", port = 8080 }`, or a command, such as `{ go = "./ctl" }`. A command gets
    /// each request as its arguments, succeeds with exit code 0, and prints the reply. Default: the protocol and port of `[client]`.
    ///
    /// Reading a file fills in that default. If it is still missing, the operator's machine runs `[client]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub program: Option<Program>,
}

keywords! {
    /// A way to replace a server.
    Replacement, "replacement" {
        /// The operator removes the server, and adds one with an empty disk and the next number.
        NewName = "new-name",
        /// The same, with the old number and address. Raft does not promise to survive that.
        OldName = "old-name",
        /// Like `"old-name"`, but a founder starts with its first arguments, without `join`, as in a stateful set of Kubernetes.
        FoundingFlags = "founding-flags",
        /// The machine restarts with its disk and its name at another address, such as `10.1.0.3`. Servers must know each other by name.
        NewAddress = "new-address",
    }
}

impl Operator {
    /// Returns the request for a change.
    #[must_use]
    pub fn request(&self, change: Change) -> Option<&str> {
        [&self.add, &self.add_learner, &self.promote, &self.demote, &self.remove][change as usize].as_deref()
    }

    /// Whether it has the request for a change.
    #[must_use]
    pub fn can(&self, change: Change) -> bool {
        self.request(change).is_some()
    }

    /// Whether a new server asks the cluster to add it, so that its start is the request.
    #[must_use]
    pub fn joins_by_itself(&self) -> bool {
        !self.can(Change::Add) && !self.can(Change::AddLearner) && !self.join.is_empty()
    }

    /// Whether it can add a server in some way.
    #[must_use]
    pub fn adds(&self) -> bool {
        self.can(Change::Add) || self.can(Change::AddLearner) || self.joins_by_itself()
    }

    /// Whether it can make a new server a voter.
    #[must_use]
    pub fn adds_voters(&self) -> bool {
        self.can(Change::Add) || self.can(Change::AddLearner) && self.can(Change::Promote) || self.joins_by_itself()
    }

    /// Whether it can change the members.
    #[must_use]
    pub fn changes_members(&self) -> bool {
        self.adds() || Change::ALL.into_iter().any(|change| self.can(change))
    }

    /// Returns the kinds of replacements that it may make.
    #[must_use]
    pub fn replacements(&self) -> &[Replacement] {
        let renames = self.adds_voters() && self.can(Change::Remove) && self.new_numbers != Some(false);
        let usual: &[_] = if renames { &[Replacement::NewName] } else { &[] };
        self.replace.as_deref().unwrap_or(usual)
    }

    /// Whether its request for a removal names the server. One with only the remaining voters does not.
    #[must_use]
    pub fn removes_learners(&self) -> bool {
        self.remove.as_ref().is_some_and(|request| request.contains("{node"))
    }

    /// Whether a machine can get another server after a removal.
    #[must_use]
    pub fn reuses_machines(&self) -> bool {
        self.new_numbers != Some(false) || self.renewal() != Replacement::NewName
    }

    /// Returns the way in which a machine gets another server after a removal.
    #[must_use]
    pub fn renewal(&self) -> Replacement {
        let listed = self.replacements().iter().copied().find(|how| *how != Replacement::NewAddress);
        listed.unwrap_or(Replacement::NewName)
    }
}

impl Scenario {
    /// Gives the operator and a request of `[setup]` the protocol of the client, unless they have their own. It also adds an operator if a
    /// step `send` needs one.
    pub(crate) fn complete_operator(&mut self) {
        if self.has_programs() && self.step.iter().any(|step| matches!(step.act, Act::Operate(Task::Send(..)))) {
            self.operator.get_or_insert_default();
        }
        let client = self.built_in_clients().next().map(|client| (client.protocol, client.port));
        if let Some((operator, (protocol, port))) = self.operator.as_mut().zip(client) {
            operator.program.get_or_insert_with(|| Program { protocol, port, ..Program::default() });
        }
        if let Some((setup @ Program { request: Some(_), protocol: None, .. }, (protocol, port))) =
            self.setup.as_mut().zip(client)
        {
            (setup.protocol, setup.port) = (protocol, setup.port.or(port));
        }
    }

    /// Returns the machine that sends the operator's requests. It is the last one.
    #[must_use]
    pub fn operator_machine(&self) -> Option<NodeId> {
        self.operator.as_ref().map(|_| SERVERS_MAX + self.client_machines())
    }

    /// Returns the time for which the operator waits for a reply.
    #[must_use]
    pub fn operator_timeout(&self) -> Span {
        let own = self.operator.as_ref().and_then(|operator| operator.timeout);
        own.or_else(|| self.built_in_clients().next()?.timeout).unwrap_or(TIMEOUT)
    }

    /// Whether the operator can change the members.
    #[must_use]
    pub fn is_operated(&self) -> bool {
        self.operator.as_ref().is_some_and(Operator::changes_members)
    }

    /// Whether a kind of random fault needs a request that these programs lack.
    #[must_use]
    pub fn lacks_fault(&self, kind: FaultKind) -> bool {
        let has_it = match kind {
            FaultKind::Members => self.is_operated(),
            FaultKind::Replace => self.operator.as_ref().is_some_and(|operator| !operator.replacements().is_empty()),
            _ => !kind.is(FaultTrait::Request),
        };
        self.has_programs() && !has_it
    }

    /// Returns the machines of the Raft group of `[program]`.
    #[must_use]
    pub fn main_group(&self) -> NodeSet {
        (1..).zip(self.groups()).filter(|(_, group)| group.is_empty()).map(|(node, _)| node).collect()
    }

    /// Returns the standing with which each machine of that group begins: voter, learner or spare.
    pub fn first_standings(&self) -> impl Iterator<Item = (NodeId, Standing)> + use<> {
        let (machines, learners) = (self.main_group(), self.learners.unwrap_or(0));
        let voters = self.voters.unwrap_or(machines.len().saturating_sub(learners));
        machines.iter().zip(0..).map(move |(node, place)| match place {
            _ if place < voters => (node, Standing::Voter),
            _ if place - voters < learners => (node, Standing::Learner),
            _ => (node, Standing::Spare),
        })
    }

    /// Whether a machine stays off until the operator adds it.
    #[must_use]
    pub fn is_reserved(&self, node: NodeId) -> bool {
        self.operator.as_ref().is_some_and(Operator::adds)
            && self.first_standings().any(|first| first == (node, Standing::Spare))
    }

    /// Returns the index in `programs` of the program that servers are upgraded to.
    #[must_use]
    pub fn upgrade_program(&self) -> Option<usize> {
        self.programs().position(|(_, program)| program.upgrade)
    }

    /// Returns the name of each program, if the servers can run different versions.
    #[must_use]
    pub fn version_names(&self) -> Vec<String> {
        let servers =
            || self.programs().filter(|(key, program)| key.top() == ProgramKey::Server && program.group.is_none());
        if !servers().any(|(_, program)| program.upgrade || program.version.is_some() || program.boot > Some(1)) {
            return Vec::new();
        }
        let folder = |program: &Program| Some(program.sources().next()?.1.file_name()?.to_string_lossy().into_owned());
        let has_folders = servers().any(|(_, program)| folder(program) != self.program.as_ref().and_then(folder));
        let name = |(key, program): (ProgramKey, &Program)| match (&program.version, folder(program), key) {
            (Some(version), ..) => format!("version {version}"),
            (None, Some(folder), _) if has_folders => folder,
            (None, _, ProgramKey::OtherServer(place)) => format!("[[program.other]] {}", place + 1),
            _ => "[program]".into(),
        };
        self.programs().map(name).collect()
    }

    /// Returns the index in `programs` of the program that a machine runs in a boot, unless the operator has chosen another one.
    #[must_use]
    pub fn program_at(&self, node: NodeId, boot: u32) -> usize {
        self.programs_of(node).into_iter().rfind(|(from, _)| *from <= boot).map_or(0, |(_, place)| place)
    }
}
