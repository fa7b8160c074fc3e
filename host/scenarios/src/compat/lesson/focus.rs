//! The key `shows` in a lesson of release 0.1.3: the parts of the cluster that the student should look at in one step.

use crate::mistake::describe_unknown;
use raftbox_event::ClientId;
use std::fmt;
use std::str::FromStr;

/// The parts of the cluster that a step shows. It always shows the role and the term of each node.
///
/// ```
/// # mod raftbox { pub use raftbox_scenario::compat as scenario; }
/// use raftbox::scenario::lesson::Focus;
///
/// let focus: Focus = "entry 4, votes, C1".parse().unwrap();
/// assert!(focus.logs && focus.votes && !focus.data);
/// assert_eq!((focus.entry, &focus.clients[..]), (Some(4), &[1][..]));
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
#[allow(clippy::struct_excessive_bools, reason = "any parts can be shown together")]
pub struct Focus {
    /// Whether it shows the logs.
    pub logs: bool,
    /// The index that is marked in them.
    pub entry: Option<u64>,
    /// Whether the first index is marked at which two logs differ.
    pub conflict: bool,
    /// Whether it shows the vote of each node.
    pub votes: bool,
    /// Whether it shows the data of each node.
    pub data: bool,
    /// Whether it shows the voters that each node knows.
    pub members: bool,
    /// The clients whose last request and answer it shows.
    pub clients: Vec<ClientId>,
    /// Whether it shows all clients.
    pub all_clients: bool,
}

const PARTS: [&str; 9] = ["roles", "logs", "entry 3", "conflict", "votes", "data", "members", "clients", "C1"];

impl Focus {
    /// Returns the subject that shows the violation of a property.
    #[must_use]
    pub fn of_violation(property: &str) -> Self {
        let nothing = Self::default();
        match property {
            "election-safety" | "one-durable-vote" => Self { votes: true, ..nothing },
            "linearizability" | "read-safety" | "exactly-once" => Self { data: true, all_clients: true, ..nothing },
            _ => Self { logs: true, conflict: true, ..nothing },
        }
    }
}

impl FromStr for Focus {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut focus = Self::default();
        for part in text.split(',').map(str::trim) {
            match part {
                "roles" => {}
                "logs" => focus.logs = true,
                "conflict" => (focus.logs, focus.conflict) = (true, true),
                "votes" => focus.votes = true,
                "data" => focus.data = true,
                "members" => focus.members = true,
                "clients" => focus.all_clients = true,
                _ if let Some(Ok(index @ 1..)) = part.strip_prefix("entry ").map(str::parse) => {
                    (focus.logs, focus.entry) = (true, Some(index));
                }
                _ if let Some(Ok(client @ 1..)) = part.strip_prefix('C').map(str::parse) => focus.clients.push(client),
                _ => return Err(describe_unknown("subject", part, &PARTS)),
            }
        }
        Ok(focus)
    }
}

impl fmt::Display for Focus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let flags = [self.logs, self.conflict, self.votes, self.data, self.members, self.all_clients];
        let words = ["logs", "conflict", "votes", "data", "members", "clients"].into_iter().zip(flags);
        f.write_str("roles")?;
        for (word, _) in words.filter(|(_, is_on)| *is_on) {
            write!(f, ", {word}")?;
        }
        if let Some(index) = self.entry {
            write!(f, ", entry {index}")?;
        }
        for client in &self.clients {
            write!(f, ", C{client}")?;
        }
        Ok(())
    }
}
