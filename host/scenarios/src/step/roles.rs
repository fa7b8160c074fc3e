//! Lets a scripted step for real servers name them by their roles, as in `from = ["leader"], to = ["follower"]`.
//!
//! Links store a [`Name`] or a [`Target`] as a number, and a role as a number that no
//! node has. The scheduler calls [`Act::with_roles`] when a step is due, so no other code meets these numbers in a run.

use super::act::{Act, Mail, Question};
use super::describe::Words;
use super::encode::{Pack, Reader};
use crate::names::{FOLLOWER, LEADER, Name, Target};
use raftbox_event::{Endpoint, NodeId, as_text};
use std::fmt;
use std::str::FromStr;

const ROLES: [(&str, Name); 2] =
    [("leader", Name(Endpoint::Node(LEADER))), ("follower", Name(Endpoint::Node(FOLLOWER)))];

/// A sender or a receiver in the keys `from` and `to`: a name, or a role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LinkEnd(pub(super) Name);

impl LinkEnd {
    pub(super) fn list(names: Vec<Name>) -> Vec<Self> {
        names.into_iter().map(Self).collect()
    }

    pub(super) fn names(ends: &[Self]) -> Vec<Name> {
        ends.iter().map(|end| end.0).collect()
    }
}

impl FromStr for LinkEnd {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match ROLES.into_iter().find(|(word, _)| *word == text) {
            Some((_, role)) => Ok(Self(role)),
            None => text.parse().map(Self),
        }
    }
}

impl fmt::Display for LinkEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match ROLES.into_iter().find(|(_, role)| *role == self.0) {
            Some((word, _)) => f.write_str(word),
            None => self.0.fmt(f),
        }
    }
}

as_text!(LinkEnd, "a node such as \"S1\" or a client such as \"C1\"");

impl Words for LinkEnd {
    fn words(&self) -> String {
        self.to_string()
    }
}

impl Pack for LinkEnd {
    fn pack(&self, out: &mut Vec<u8>) {
        self.0.pack(out);
    }

    fn unpack(from: &mut Reader<'_>) -> Option<Self> {
        Name::unpack(from).map(Self)
    }
}

impl Act {
    /// Returns the act with these servers in place of the roles in its links, and in the successor of a transfer.
    ///
    /// A role in the key `node` stays. The scheduler resolves it like `leader` and `crashed`.
    #[must_use]
    pub fn with_roles(&self, leader: NodeId, follower: NodeId) -> Self {
        let resolve = |node: &mut NodeId| match *node {
            LEADER => *node = leader,
            FOLLOWER => *node = follower,
            _ => {}
        };

        let mut act = self.clone();
        match &mut act {
            Self::Cut(from, to)
            | Self::Heal(from, to)
            | Self::Release(from, to)
            | Self::Hold(Mail::Links(from, to))
            | Self::Delay(Mail::Links(from, to), _) => {
                for Name(end) in from.iter_mut().chain(to) {
                    if let Endpoint::Node(node) = end {
                        resolve(node);
                    }
                }
            }
            Self::Request(_, ask, _) => {
                if let Question::Transfer(successor) = &mut ask.what {
                    resolve(successor);
                }
            }
            _ => {}
        }
        act
    }

    /// Whether it names a server by a role that only programs have.
    #[must_use]
    pub fn has_role(&self) -> bool {
        let target = match self {
            Self::Request(_, _, target) => *target,
            Self::Operate(task) => task.target(),
            _ => self.target(),
        };
        target.is_some_and(Target::is_follower) || self.with_roles(1, 1) != *self
    }
}

#[cfg(test)]
mod tests {
    use crate::Scenario;

    fn read(nodes: &str, step: &str) -> Result<Scenario, String> {
        Scenario::read("a", &format!("{nodes}\nstep = [{{ at = '1s', {step} }}]"), None)
            .map_err(|wrong| wrong.to_string())
    }

    #[test]
    fn programs_have_roles_and_guests_do_not() {
        // Each row has a step, its sentence, and a part of that sentence once S3 is the leader and S1 the follower.
        for (step, sentence, resolved) in [
            ("do = 'cut', from = ['leader'], to = ['follower', 'C1']", "cut from leader to follower C1", "S3 to S1 C1"),
            ("do = 'transfer', node = 'follower'", "transfer follower C1", "transfer S1"),
            ("do = 'stall', node = 'follower', what = 'saving'", "stall follower saving", "stall follower"),
        ] {
            let mut read_step = read("program.go = '.'\nclient.protocol = 'http'", step).unwrap().step.remove(0);
            assert_eq!(read_step.sentence(), sentence);
            assert!(read_step.act.has_role());

            read_step.act = read_step.act.with_roles(3, 1);
            assert!(read_step.sentence().contains(resolved), "{read_step}");
            assert!(read("", step).unwrap_err().contains("only programs"), "{step}");
        }
    }
}
