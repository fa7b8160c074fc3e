//! The table `[operator]`, and the first members of a cluster of programs.
//!
//! The *operator* plays the administrator of ordinary servers: it adds, promotes, removes and replaces members. Each
//! server has its own API for that, so the file supplies the requests:
//!
//! ```toml
//! [operator]
//! add = "POST /members/{node}"
//! remove = "DELETE /members/{node}"
//! join = ["--join"]
//! ```
//!
//! This file derives from those requests what the operator can do. The scheduler of `raftbox-sim` decides when it does
//! so, for scripted steps and for the random faults `members` and `replace`.
//!
//! A *machine*, such as S3, is not the same as a *server*. After the removal of its server, a machine can get a new
//! one, with an empty disk and usually a new number. A *founder* is a server that was a member from the start.
//!
//! The manual is generated from the comments of the fields. `check` finds their mistakes.

#[cfg(not(target_family = "wasm"))]
mod check;

use super::Program;
use crate::keyword::keywords;
use crate::step::{Act, Task};
use crate::{FaultKind, Scenario};
use raftbox_event::units::Span;
use raftbox_event::{Change, NodeId, Standing};
use raftbox_observe::members::NodeSet;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::Not;

/// The time for which the built-in client and the operator wait for a reply, unless the file has one.
pub const DEFAULT_REPLY_TIMEOUT: Span = Span(1_500_000);

/// The requests or commands that change the members, and the start of a joining server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Operator {
    /// The request that adds a new server as a voter. Without this key, the operator adds a voter with `add_learner`
    /// and then `promote`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub add: Option<String>,
    /// The request that adds a new server as a learner, which gets the log but does not vote.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub add_learner: Option<String>,
    /// The request that makes a learner a voter.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub promote: Option<String>,
    /// The request that makes a voter a learner.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub demote: Option<String>,
    /// The request that removes a member. If the request has no `{node}`, the operator never removes a learner.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remove: Option<String>,
    /// More arguments for a server that joins a running cluster, such as `["-join"]`. They follow the `args` of
    /// `[program]`, even on a machine that a `[[program.other]]` names.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub join: Vec<String>,
    /// The text for one server in the list `{members}`, such as `"s{node}:7000"`. Default: `"{node}"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub member: Option<String>,
    /// Whether the operator adds a new server before it starts that server, as etcd requires.
    #[serde(skip_serializing_if = "Not::not")]
    pub add_first: bool,
    /// Whether the operator gives up if the leader refuses a change or does not reply. The operator then makes no more
    /// changes, and the membership of that server stays unknown. It gives up only during the faults, and never on an
    /// addition with `add_first`. Default: `false`, but `true` in up to one seed of eight with `swarm`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub gives_up: Option<bool>,
    /// The ways of replacing a server that your service allows. Default: `["new-name"]`, if voters can be added and
    /// removed, and `new_numbers` is not `false`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replace: Option<Vec<Replacement>>,
    /// Whether the machine of a removed server can join again as a new server, with a new number as `{node}`. With
    /// `false`, the machine joins again only if `replace` has `"old-name"` or `"founding-flags"`. Default: `true`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub new_numbers: Option<bool>,
    /// The fault `members` leaves at least this many voters. During a replacement, the cluster can have one fewer.
    /// Default: 3, or fewer in a small cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub min_voters: Option<u32>,
    /// The request that lists the members as one server knows them. With this key, raftbox checks that all members
    /// agree after the faults. Any 2xx reply counts as a list, unless it matches `rejected` or `unknown` of `[client]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub list: Option<String>,
    /// The text that stands for a voter in the reply to `list`, such as `"voter {node}"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub voter: Option<String>,
    /// The text that stands for a learner in the reply to `list`. If `voter` matches too, the longer text counts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub learner: Option<String>,
    /// How long the operator waits for a reply during the faults. Time in which the server is paused does not count.
    /// Default: that of `[client]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Span>,
    /// The text, for each request, of an error which means that the change has already happened:
    /// `already.remove = "no such member"`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub already: BTreeMap<String, String>,
    /// How the operator reaches the servers: another port or protocol, such as `{ protocol = "http", port = 8080 }`, or
    /// a command, such as `{ go = "./ctl" }`. Default: the protocol and port of `[client]`.
    ///
    /// Reading a file fills in that default. If it is still missing, the operator's machine runs `[client]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub program: Option<Program>,
}

keywords! {
    /// A way to replace a server.
    Replacement, "replacement" {
        /// The operator removes the server, and adds one with an empty disk and a new number, name and address.
        NewName = "new-name",
        /// The operator removes the server, and adds one with an empty disk and the same number, name and address. Raft
        /// does not promise to survive that.
        OldName = "old-name",
        /// Like `"old-name"`, but a server that was a member from the start gets its first arguments again, without
        /// `join`. A StatefulSet of Kubernetes does that.
        FoundingFlags = "founding-flags",
        /// The machine keeps its disk and its name, and restarts at another IP address, such as `10.1.0.3`. The servers
        /// must know each other by name.
        NewAddress = "new-address",
    }
}

impl Operator {
    /// Returns the request for a change.
    #[must_use]
    pub fn request(&self, change: Change) -> Option<&str> {
        match change {
            Change::Add => self.add.as_deref(),
            Change::AddLearner => self.add_learner.as_deref(),
            Change::Promote => self.promote.as_deref(),
            Change::Demote => self.demote.as_deref(),
            Change::Remove => self.remove.as_deref(),
        }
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
    pub fn adds_servers(&self) -> bool {
        self.can(Change::Add) || self.can(Change::AddLearner) || self.joins_by_itself()
    }

    /// Whether it can make a new server a voter.
    #[must_use]
    pub fn adds_voters(&self) -> bool {
        let promotes_new_learners = self.can(Change::AddLearner) && self.can(Change::Promote);
        self.can(Change::Add) || promotes_new_learners || self.joins_by_itself()
    }

    /// Whether it can change the members.
    #[must_use]
    pub fn changes_members(&self) -> bool {
        self.adds_servers() || Change::ALL.into_iter().any(|change| self.can(change))
    }

    /// Returns the kinds of replacements that it may make.
    #[must_use]
    pub fn replacements(&self) -> &[Replacement] {
        if let Some(listed) = &self.replace {
            return listed;
        }
        let can_replace_voters = self.adds_voters() && self.can(Change::Remove);
        if can_replace_voters && self.allows_new_numbers() { &[Replacement::NewName] } else { &[] }
    }

    fn allows_new_numbers(&self) -> bool {
        self.new_numbers.unwrap_or(true)
    }

    /// Whether it can remove a learner. Its request must name the server for that, with `{node}` or `{node0}`. A
    /// request that lists only the remaining voters cannot.
    #[must_use]
    pub fn removes_learners(&self) -> bool {
        self.remove.as_ref().is_some_and(|request| request.contains("{node"))
    }

    /// Whether a machine can get another server after a removal.
    #[must_use]
    pub fn reuses_machines(&self) -> bool {
        self.allows_new_numbers() || self.replacement_after_removal() != Replacement::NewName
    }

    /// Returns the way in which a machine gets another server after a removal.
    #[must_use]
    pub fn replacement_after_removal(&self) -> Replacement {
        // A new address keeps the old server with its disk, so it cannot follow a removal.
        let listed = self.replacements().iter().copied().find(|kind| *kind != Replacement::NewAddress);
        listed.unwrap_or(Replacement::NewName)
    }
}

impl Scenario {
    /// Fills in the defaults of the operator, and of a `request` in `[setup]`, after a file was read.
    pub(crate) fn fill_operator_defaults(&mut self) {
        // The operator sends the request of a step `send`, so that step needs one even without a table.
        let has_send_step = self.step.iter().any(|step| matches!(step.act, Act::Operate(Task::Send(..))));
        if self.has_programs() && has_send_step {
            self.operator.get_or_insert_default();
        }

        // Both talk to the servers as the built-in client does, unless the file says otherwise. An adapter, the user's
        // own client code, has no function for their requests.
        let client = self.built_in_clients().find(|client| !client.is_adapter());
        let Some(Program { protocol, port, ports, .. }) = client.cloned() else { return };
        if let Some(operator) = &mut self.operator {
            operator.program.get_or_insert_with(|| Program {
                protocol,
                port,
                ports: ports.clone(),
                ..Program::default()
            });
        }
        if let Some(setup) = &mut self.setup
            && setup.has_setup_requests()
            && setup.protocol.is_none()
        {
            setup.protocol = protocol;
            if setup.port.is_none() && setup.ports.is_empty() {
                setup.port = port;
                setup.ports = ports;
            }
        }
    }

    /// Returns the time for which the operator waits for a reply.
    #[must_use]
    pub fn operator_timeout(&self) -> Span {
        let operator_timeout = self.operator.as_ref().and_then(|operator| operator.timeout);
        let client_timeout = || self.built_in_clients().next()?.timeout;
        operator_timeout.or_else(client_timeout).unwrap_or(DEFAULT_REPLY_TIMEOUT)
    }

    /// Whether the operator can change the members.
    #[must_use]
    pub fn operator_changes_members(&self) -> bool {
        self.operator.as_ref().is_some_and(Operator::changes_members)
    }

    /// Whether a kind of random fault needs a request that these programs lack.
    #[must_use]
    pub fn lacks_request_for(&self, kind: FaultKind) -> bool {
        // Raft guests get their requests from raftbox's own clients.
        if !self.has_programs() {
            return false;
        }
        match kind {
            FaultKind::Members => !self.operator_changes_members(),
            FaultKind::Replace => self.operator.as_ref().is_none_or(|operator| operator.replacements().is_empty()),
            // No other kind needs the operator. Some need a hook in the servers' Raft library, but only a run shows
            // whether that exists.
            _ => false,
        }
    }

    /// Returns the machines of the Raft group of `[program]`, which has no name. The operator changes only this group.
    #[must_use]
    pub fn main_group(&self) -> NodeSet {
        (1..).zip(self.groups()).filter(|(_, group)| group.is_empty()).map(|(node, _)| node).collect()
    }

    /// Returns whether each machine of the main group begins as a voter, a learner or a *spare*, which is no member.
    ///
    /// With five machines, `voters = 3` and `learners = 1`, S1 to S3 are voters, S4 is a learner, and S5 is a spare.
    pub fn first_standings(&self) -> impl Iterator<Item = (NodeId, Standing)> + use<> {
        let machines = self.main_group();
        let learners = self.learners.unwrap_or(0);
        let voters = self.voters.unwrap_or(machines.len().saturating_sub(learners));
        machines.iter().zip(0..).map(move |(node, index)| {
            let standing = if index < voters {
                Standing::Voter
            } else if index - voters < learners {
                Standing::Learner
            } else {
                Standing::Spare
            };
            (node, standing)
        })
    }

    /// Whether a machine stays off until the operator adds it.
    #[must_use]
    pub fn is_reserved(&self, node: NodeId) -> bool {
        self.operator.as_ref().is_some_and(Operator::adds_servers)
            && self.first_standings().any(|first| first == (node, Standing::Spare))
    }
}
