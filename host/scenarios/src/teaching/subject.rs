//! The parts of the figure that a beat shows.

use crate::mistake::describe_unknown;
use crate::step::Name;
use raftbox_event::{ClientId, Endpoint, NodeId};

/// The decision whose evidence a figure shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    /// None.
    Nothing,
    /// The answers of the voters in the last election, or in that of a term.
    Votes(Option<u64>),
    /// The entries that followers compare.
    Append,
    /// The copies that the newest leader counts, or another one.
    Copies(Option<NodeId>),
    /// The check of the last read.
    Read,
    /// The snapshots that a leader sends.
    Snapshot,
    /// The last message on a link.
    Message(NodeId, NodeId),
}

/// More of the state of each server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Detail {
    /// Its election timeout.
    Timers,
    /// Its keys and values.
    Data,
    /// Its configuration.
    Members,
    /// Its lease.
    Leases,
    /// Its entries and its vote that are not on disk.
    Disks,
    /// The entries that open sessions.
    Sessions,
    /// Entries without their content.
    Terms,
    /// The nextIndex of its leader.
    Next,
    /// The first index at which the logs differ.
    Conflict,
}

const DECISIONS: [(&str, Decision); 6] = [
    ("nothing", Decision::Nothing),
    ("votes", Decision::Votes(None)),
    ("append", Decision::Append),
    ("copies", Decision::Copies(None)),
    ("read", Decision::Read),
    ("snapshot", Decision::Snapshot),
];

const DETAILS: [(&str, Detail); 9] = [
    ("timers", Detail::Timers),
    ("data", Detail::Data),
    ("members", Detail::Members),
    ("leases", Detail::Leases),
    ("disks", Detail::Disks),
    ("sessions", Detail::Sessions),
    ("terms", Detail::Terms),
    ("next", Detail::Next),
    ("conflict", Detail::Conflict),
];

const EXAMPLES: [&str; 7] = ["copies of S1", "S1 to S2", "entry 4", "from 4", "S1", "C1", "clients"];

/// The parts of a figure. It always has the role, the term, the vote and the log of each server.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FigureParts {
    /// The decision; by default that which has changed the figure.
    pub decision: Option<Decision>,
    /// The further details.
    pub details: Vec<Detail>,
    /// The index that is marked.
    pub entry: Option<u64>,
    /// The first index that is not folded.
    pub from: Option<u64>,
    /// The servers; all if it is empty.
    pub servers: Vec<NodeId>,
    /// The clients.
    pub clients: Vec<ClientId>,
    /// Whether it has all clients.
    pub all_clients: bool,
}

impl FigureParts {
    /// Whether it has a detail.
    #[must_use]
    pub fn has(&self, detail: Detail) -> bool {
        self.details.contains(&detail)
    }

    /// Returns it with the parts in a list.
    ///
    /// # Errors
    /// If a part is unknown.
    pub fn with(mut self, list: &str) -> Result<Self, String> {
        let server = |text: &str| text.strip_prefix('S')?.parse().ok().filter(|id| *id > 0);
        for part in list.split(',').map(str::trim).filter(|part| !part.is_empty()) {
            let number = |word: &str| part.strip_prefix(word)?.parse::<u64>().ok().filter(|number| *number > 0);
            match part {
                "clients" => self.all_clients = true,
                _ if let Some((_, one)) = DECISIONS.iter().find(|(word, _)| *word == part) => {
                    self.decision = Some(*one);
                }
                _ if let Some((_, one)) = DETAILS.iter().find(|(word, _)| *word == part) => self.details.push(*one),
                _ if let Some(index) = number("entry ") => self.entry = Some(index),
                _ if let Some(index) = number("from ") => self.from = Some(index),
                _ if let Some(Ok(client)) = number("C").map(ClientId::try_from) => self.clients.push(client),
                _ if let Some(id) = server(part) => self.servers.push(id),
                _ if let Some(id) = part.strip_prefix("copies of ").and_then(server) => {
                    self.decision = Some(Decision::Copies(Some(id)));
                }
                _ if let Some((Some(from), Some(to))) =
                    part.split_once(" to ").map(|(a, b)| (server(a), server(b))) =>
                {
                    self.decision = Some(Decision::Message(from, to));
                }
                _ => {
                    let words = DECISIONS.iter().map(|(word, _)| *word).chain(DETAILS.iter().map(|(word, _)| *word));
                    return Err(describe_unknown("subject", part, &Vec::from_iter(words.chain(EXAMPLES))));
                }
            }
        }
        Ok(self)
    }

    /// Checks that its servers and clients exist.
    pub(super) fn check(&self, nodes: NodeId, clients: ClientId) -> Result<(), String> {
        let deciding = match self.decision {
            Some(Decision::Copies(Some(id))) => vec![id],
            Some(Decision::Message(from, to)) => vec![from, to],
            _ => Vec::new(),
        };
        let servers = self.servers.iter().chain(&deciding).copied().map(Endpoint::Node);
        let mut all = servers.chain(self.clients.iter().copied().map(Endpoint::Client));
        all.try_for_each(|one| Name(one).check(nodes, clients))
    }
}
