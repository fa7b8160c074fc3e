//! Parses the key `shows` of a lesson: the parts of the cluster that the figure beside one sentence has.
//!
//! For example, `shows = "votes, timers, S1, S2"` draws only S1 and S2, with their election timeouts and with the
//! answers in the last election.

use crate::mistake::describe_unknown;
use crate::step::Name;
use raftbox_event::{ClientId, Endpoint, NodeId};

/// The decision of Raft that a figure explains, such as a vote or a commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    /// None.
    Nothing,
    /// The answers of the voters in the last election, or in that of a term.
    Votes(Option<u64>),
    /// The entries that followers compare.
    Append,
    /// The copies of an entry that this leader counts. `None` means the newest leader.
    Copies(Option<NodeId>),
    /// The check of the last read.
    Read,
    /// The snapshots that a leader sends.
    Snapshot,
    /// The last message from the first node to the second.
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

/// The parts that are not in these lists, for the message about an unknown one.
const EXAMPLES: [&str; 7] = ["copies of S1", "S1 to S2", "entry 4", "from 4", "S1", "C1", "clients"];

/// The parts of a figure. It always has the role, the term, the vote and the log of each server.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FigureParts {
    /// The decision to explain. With `None`, it is the one that has changed the figure.
    pub decision: Option<Decision>,
    /// The further details.
    pub details: Vec<Detail>,
    /// The index that is marked.
    pub entry: Option<u64>,
    /// The first log index that is drawn in full. Earlier entries are collapsed.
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

    /// Adds the parts in a comma-separated list, such as `"votes, S1"`.
    ///
    /// # Errors
    /// If a part is unknown.
    pub fn with(mut self, list: &str) -> Result<Self, String> {
        for part in list.split(',').map(str::trim).filter(|part| !part.is_empty()) {
            self.add(part)?;
        }
        Ok(self)
    }

    fn add(&mut self, part: &str) -> Result<(), String> {
        let server = |text: &str| text.strip_prefix('S')?.parse().ok().filter(|id| *id > 0);
        let number_after = |word: &str| part.strip_prefix(word)?.parse::<u64>().ok().filter(|number| *number > 0);

        if part == "clients" {
            self.all_clients = true;
        } else if let Some((_, decision)) = DECISIONS.iter().find(|(word, _)| *word == part) {
            self.decision = Some(*decision);
        } else if let Some((_, detail)) = DETAILS.iter().find(|(word, _)| *word == part) {
            self.details.push(*detail);
        } else if let Some(index) = number_after("entry ") {
            self.entry = Some(index);
        } else if let Some(index) = number_after("from ") {
            self.from = Some(index);
        } else if let Some(Ok(client)) = number_after("C").map(ClientId::try_from) {
            self.clients.push(client);
        } else if let Some(id) = server(part) {
            self.servers.push(id);
        } else if let Some(id) = part.strip_prefix("copies of ").and_then(server) {
            self.decision = Some(Decision::Copies(Some(id)));
        } else if let Some((from, to)) = part.split_once(" to ")
            && let (Some(from), Some(to)) = (server(from), server(to))
        {
            self.decision = Some(Decision::Message(from, to));
        } else {
            let words = DECISIONS.iter().map(|(word, _)| *word).chain(DETAILS.iter().map(|(word, _)| *word));
            return Err(describe_unknown("subject", part, &Vec::from_iter(words.chain(EXAMPLES))));
        }
        Ok(())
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
