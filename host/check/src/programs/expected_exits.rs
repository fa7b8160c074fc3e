//! The exits that a cluster file expects of its servers, and the doubts that other exits leave.
//!
//! Some exits prove no bug, but leave a run that has not tested what its file asks for. For example, two of three
//! servers print their usage, and exit with code 0. Such a *doubt* gives the run no result.

use super::startup::Startup;
use crate::Breach;
use raftbox_event::{Endpoint, NodeId};
use raftbox_observe::roster::Roster;
use std::collections::BTreeMap;

/// An entry of the key `exits`.
#[derive(Clone, Debug)]
pub enum ExpectedExit {
    /// An exit with this code.
    Code(u8),
    /// An exit whose last line contains this text.
    Line(String),
}

impl ExpectedExit {
    pub(super) fn matches(&self, code: u32, last_line: Option<&str>) -> bool {
        match self {
            Self::Code(expected) => u32::from(*expected) == code,
            Self::Line(text) => last_line.is_some_and(|line| line.contains(text)),
        }
    }
}

/// The part of a cluster file that decides how its servers may end.
#[derive(Clone, Debug, Default)]
pub struct ExitRules {
    /// The key `exits` of each server.
    pub expected: BTreeMap<NodeId, Vec<ExpectedExit>>,
    /// Whether the cluster has clients, apart from its setup and its operator.
    pub has_clients: bool,
    /// Whether it has any kind of random fault.
    pub has_random_faults: bool,
}

/// The reason why an exit can leave a run without a result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Doubt {
    /// A server has exited with code 0, although the run still needed it.
    Quits,
    /// A server has exited with code 0 in a cluster without clients and random faults. That is the ordinary end of a
    /// job, unless it leaves other servers behind.
    Finishes,
    /// An exit was excused. The server must still run at some time.
    MustRun,
    /// A server that had run for a while was excused as one that still starts. It must join later, or else raftbox
    /// does not know that it was starting.
    MustJoin,
}

/// The first exit with each doubt, for each server.
#[derive(Clone, Debug, Default)]
pub(super) struct Doubts(BTreeMap<(Doubt, NodeId), Breach>);

impl Doubts {
    pub(super) fn add(&mut self, doubt: Doubt, node: NodeId, exit: &Breach) {
        self.0.entry((doubt, node)).or_insert_with(|| exit.clone());
    }

    /// Forgets the promises of a server that the operator has replaced. It cannot keep them any more.
    pub(super) fn replace_server(&mut self, node: NodeId) {
        self.0.remove(&(Doubt::MustRun, node));
        self.0.remove(&(Doubt::MustJoin, node));
    }

    /// Describes the first doubt that remains at the end of the run. The `failures` are reported anyway, so their
    /// servers are left out. `has_running_server` says whether any server still runs.
    pub(super) fn remaining(
        &self,
        startup: &Startup,
        roster: &Roster,
        failures: &[Breach],
        has_running_server: bool,
    ) -> Option<String> {
        const REMEDY: &str = "if you expect this exit, list its code or a part of its line in `exits` of [program]";
        self.0.iter().find_map(|(&(doubt, node), exit)| {
            let has_failed = failures.iter().any(|failure| failure.culprit == Some(Endpoint::Node(node)));
            let is_member = roster.server(node).is_member();
            let exit = &exit.sentence;
            match doubt {
                _ if has_failed => None,
                Doubt::Finishes if !has_running_server => None,
                Doubt::Quits | Doubt::Finishes => Some(format!("a server has quit: {exit}; {REMEDY}")),
                Doubt::MustRun if is_member && !startup.has_run(node) => {
                    Some(format!("a server never gets beyond its start: {exit}"))
                }
                Doubt::MustJoin if is_member && !startup.has_joined(node) => Some(format!(
                    "raftbox cannot tell whether a server was still starting, because it never leads, follows or \
                     answers: {exit}; {REMEDY}"
                )),
                Doubt::MustRun | Doubt::MustJoin => None,
            }
        })
    }
}
