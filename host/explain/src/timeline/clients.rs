//! The clients in the story: acknowledged operations, long waits, and the last reads.

use super::sentence::Story;
use crate::marks::Tone;
use raftbox_abi::client::{Attempt, Operation, Outcome, Reply, Request};
use raftbox_event::sorted::Map;
use raftbox_event::units::seconds;
use raftbox_event::{Cause, ClientId, Effect, Event, Input, Micros};
use raftbox_observe::nodes::Nodes;
use raftbox_observe::{EventRef, Observed};
use raftbox_scenario::Scenario;

/// The time without any answer that is worth a sentence.
const STALL: Micros = 250_000;
/// The approximate maximum of progress lines in a run.
const LINES: Micros = 15;
const SECOND: Micros = 1_000_000;

/// The outcomes of the clients' operations, without sessions and the last reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Operations that were answered with success.
    pub acknowledged: u64,
    /// Operations whose attempts were all rejected.
    pub failed: u64,
    /// Operations that may have taken effect.
    pub unknown: u64,
}

/// The operation that a client waits for.
#[derive(Clone, Copy, Debug)]
struct OpenOperation {
    operation: u64,
    since: Micros,
    attempts: u64,
    refused: u64,
    /// Whether it belongs in the [`Tally`].
    counts: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Clients {
    /// The client that reads all keys at the end, and their number.
    auditor: ClientId,
    keys: u64,
    /// The end of the fault window, and the time between two progress lines up to then.
    heals: Micros,
    every: Micros,
    /// When the next progress line is due.
    due: Micros,
    open: Map<ClientId, OpenOperation>,
    tally: Tally,
    /// The tally at the last progress line.
    reported: Tally,
    /// The number of timeouts and the longest wait since that line.
    timeouts: u64,
    longest: Micros,
    /// The time of the last answer.
    answered: Option<Micros>,
    /// The number of keys that the auditor has read.
    read: u64,
}

/// Returns the highest commit index of any node.
pub(super) fn highest_commit(nodes: &Nodes) -> u64 {
    nodes.iter().map(|(_, node)| node.commit).max().unwrap_or(0)
}

impl Clients {
    pub(super) fn new(scenario: &Scenario) -> Self {
        let every = (scenario.duration.0 / LINES).max(SECOND).next_multiple_of(SECOND);
        Self {
            auditor: scenario.clients.count + 1,
            keys: u64::from(scenario.clients.keys) * 3,
            heals: scenario.duration.0,
            every,
            due: every,
            open: Map::default(),
            tally: Tally::default(),
            reported: Tally::default(),
            timeouts: 0,
            longest: 0,
            answered: None,
            read: 0,
        }
    }

    pub(super) fn tally(&self) -> Tally {
        self.tally
    }

    /// Time passes until `at`. Adds the progress lines that are due.
    pub(super) fn advance(&mut self, at: Micros, nodes: &Nodes, story: &mut Story) {
        while self.due <= at && self.due <= self.heals {
            let waits = |open: &OpenOperation| open.since + STALL <= self.due;
            if self.tally.acknowledged == self.reported.acknowledged && !self.open.values().any(waits) {
                // No client waits, or only since a moment ago.
                self.due += self.every;
                continue;
            }
            let commit = highest_commit(nodes);
            let done = self.tally.acknowledged - self.reported.acknowledged;
            let mut text = match done {
                0 => "no operation acknowledged".to_owned(),
                1 => "1 operation acknowledged".to_owned(),
                done => format!("{done} operations acknowledged"),
            };
            if self.every > SECOND {
                text += &format!(" in {} s", self.every / SECOND);
            }
            text += &format!(", {} in all; committed up to {commit}", self.tally.acknowledged);
            if self.longest >= STALL {
                text += &format!("; the slowest took {}", seconds(self.longest));
            }
            match self.timeouts {
                0 => {}
                1 => text += "; 1 timeout",
                count => text += &format!("; {count} timeouts"),
            }
            let (mark, tone) = if done > 0 { ('✓', Tone::Faint) } else { ('✗', Tone::Bad) };
            story.add_at(EventRef { at: self.due, ..story.now() }, mark, tone, text);
            (self.reported, self.timeouts, self.longest) = (self.tally, 0, 0);
            self.due += self.every;
        }
    }

    pub(super) fn observe(&mut self, observed: &Observed<'_>, story: &mut Story) {
        match observed.event {
            Event::Cause(cause) if let Input::Request { client, operation, body, .. } = cause.input() => {
                self.request(client, operation, body, observed.at);
            }
            Event::Cause(Cause::ClientTimeout { .. }) => self.timeouts += 1,
            Event::Effect(Effect::Received { client, operation, body }) => {
                self.reply(*client, *operation, body, observed.at, story);
            }
            _ => {}
        }
    }

    fn request(&mut self, client: ClientId, operation: u64, body: &[u8], at: Micros) {
        match self.open.get_mut(&client) {
            Some(open) if open.operation == operation => open.attempts += 1,
            _ => {
                let registers = Request::decode(body).is_some_and(|request| request.operation == Operation::Register);
                let counts = !registers && client != self.auditor;
                let open = OpenOperation { operation, since: at, attempts: 1, refused: 0, counts };
                if let Some(open) = self.open.insert(client, open) {
                    self.close(open);
                }
            }
        }
    }

    /// An operation ends without an acknowledgement.
    fn close(&mut self, open: OpenOperation) {
        if open.counts && open.refused >= open.attempts {
            self.tally.failed += 1;
        } else if open.counts {
            self.tally.unknown += 1;
        }
    }

    fn reply(&mut self, client: ClientId, packed: u64, body: &[u8], at: Micros, story: &mut Story) {
        let Some(open) = self.open.get_mut(&client) else { return };
        if Attempt::unpack(packed).operation != open.operation {
            return;
        }
        let outcome = match Reply::decode(body) {
            Some(Reply::Ok(outcome)) => outcome,
            Some(Reply::Redirect(_) | Reply::Refused(_)) => {
                open.refused += 1;
                return;
            }
            _ => return,
        };
        let waited = at.saturating_sub(open.since);
        if open.counts {
            self.tally.acknowledged += 1;
        }
        // A time without requests is no time without answers.
        let first = self.open.values().map(|open| open.since).min().unwrap_or(at);
        self.open.remove(&client);
        self.longest = self.longest.max(waited);
        let silent = at.saturating_sub(self.answered.unwrap_or(0).max(first));
        match self.answered.replace(at) {
            None => {
                story.add('✓', Tone::Good, format!("C{client} gets the first answer, after {}", seconds(waited)));
            }
            Some(_) if silent >= STALL && waited >= STALL => {
                story.add('✓', Tone::Good, format!("clients get answers again, after {} without", seconds(silent)));
            }
            Some(_) => {}
        }
        if client == self.auditor && matches!(outcome, Outcome::Value(_)) {
            self.read += 1;
            if self.read == self.keys {
                let text = format!("C{client} has read all {} keys for the checks", self.keys);
                story.add('✓', Tone::Good, text);
            }
        }
    }

    /// The run is over, so the outcome of open operations is unknown.
    pub(super) fn finish(&mut self) {
        for open in std::mem::take(&mut self.open).into_values() {
            self.close(open);
        }
    }
}
