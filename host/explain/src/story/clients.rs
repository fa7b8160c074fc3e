//! Writes the sentences about clients for the *story*, the list of a run's important events. It also counts the
//! outcomes of their operations.
//!
//! Single operations are too frequent for the story. It has the first answer, the end of each long silence, and a
//! progress line at regular times while faults are injected:
//!
//! ```text
//! 12 operations acknowledged, 57 in all; committed up to 61; 1 timeout
//! ```
//!
//! At the end of a run, one more client reads all keys for the checkers. It is called the *auditor*.

use super::sentence::Story;
use crate::marks::Tone;
use raftbox_abi::client::{Attempt, Operation, Outcome, Reply, Request};
use raftbox_event::sorted::Map;
use raftbox_event::units::seconds;
use raftbox_event::{Cause, ClientId, Effect, Event, Micros};
use raftbox_observe::nodes::Nodes;
use raftbox_observe::{EventRef, Observed};
use raftbox_scenario::Scenario;

/// The time without an answer that is worth a sentence.
const LONG_WAIT: Micros = 250_000;
/// The approximate maximum of progress lines in a run.
const PROGRESS_LINES: u64 = 15;
const SECOND: Micros = 1_000_000;
/// The clients have this many kinds of keys, and the scenario gives the number of keys of each kind.
const KEY_KINDS: u64 = 3;

/// The outcomes of the clients' operations, without those that open a session, and without the final reads for the
/// checkers.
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
    number: u64,
    began_at: Micros,
    attempts: u64,
    refusals: u64,
    /// Whether it belongs in the [`Tally`].
    is_counted: bool,
}

/// The results of the clients' operations since the last progress line.
#[derive(Clone, Copy, Debug, Default)]
struct Progress {
    acknowledged: u64,
    timeouts: u64,
    longest_wait: Micros,
}

#[derive(Clone, Debug)]
pub(super) struct Clients {
    open: Map<ClientId, OpenOperation>,
    tally: Tally,
    last_answer_at: Option<Micros>,

    progress: Progress,
    /// The time between two progress lines, in whole seconds.
    progress_interval: Micros,
    next_progress_at: Micros,
    /// No faults are injected after this time, and no more progress lines are written.
    fault_window_end: Micros,

    auditor: ClientId,
    key_count: u64,
    audited_keys: u64,
}

/// Returns the highest commit index of any node.
pub(super) fn highest_commit(nodes: &Nodes) -> u64 {
    nodes.iter().map(|(_, node)| node.commit).max().unwrap_or(0)
}

impl Clients {
    pub(super) fn new(scenario: &Scenario) -> Self {
        let progress_interval = (scenario.duration.0 / PROGRESS_LINES).max(SECOND).next_multiple_of(SECOND);
        Self {
            open: Map::default(),
            tally: Tally::default(),
            last_answer_at: None,
            progress: Progress::default(),
            progress_interval,
            next_progress_at: progress_interval,
            fault_window_end: scenario.duration.0,
            auditor: scenario.clients.count + 1,
            key_count: u64::from(scenario.clients.keys) * KEY_KINDS,
            audited_keys: 0,
        }
    }

    pub(super) fn tally(&self) -> Tally {
        self.tally
    }

    /// Time passes until `now`. Adds the progress lines that are due, unless the clients have been idle.
    pub(super) fn advance(&mut self, now: Micros, nodes: &Nodes, story: &mut Story) {
        while self.next_progress_at <= now && self.next_progress_at <= self.fault_window_end {
            let waits_long = |open: &OpenOperation| open.began_at + LONG_WAIT <= self.next_progress_at;
            if self.progress.acknowledged > 0 || self.open.values().any(waits_long) {
                self.add_progress_line(highest_commit(nodes), story);
            }
            self.next_progress_at += self.progress_interval;
        }
    }

    fn add_progress_line(&mut self, commit_index: u64, story: &mut Story) {
        let Progress { acknowledged, timeouts, longest_wait } = std::mem::take(&mut self.progress);
        let mut text = match acknowledged {
            0 => "no operation acknowledged".to_owned(),
            1 => "1 operation acknowledged".to_owned(),
            _ => format!("{acknowledged} operations acknowledged"),
        };
        if self.progress_interval > SECOND {
            text += &format!(" in {} s", self.progress_interval / SECOND);
        }
        text += &format!(", {} in all; committed up to {commit_index}", self.tally.acknowledged);
        if longest_wait >= LONG_WAIT {
            text += &format!("; the slowest took {}", seconds(longest_wait));
        }
        match timeouts {
            0 => {}
            1 => text += "; 1 timeout",
            _ => text += &format!("; {timeouts} timeouts"),
        }

        let (mark, tone) = if acknowledged > 0 { ('✓', Tone::Faint) } else { ('✗', Tone::Bad) };
        story.add_at(EventRef { at: self.next_progress_at, ..story.now() }, mark, tone, text);
    }

    pub(super) fn observe(&mut self, observed: &Observed<'_>, story: &mut Story) {
        match observed.event {
            &Event::Cause(Cause::Request { client, operation, ref body, .. }) => {
                self.on_request(client, operation, body, observed.at);
            }
            Event::Cause(Cause::ClientTimeout { .. }) => self.progress.timeouts += 1,
            Event::Effect(Effect::Received { client, operation: attempt, body }) => {
                self.on_reply(*client, Attempt::unpack(*attempt), body, observed.at, story);
            }
            _ => {}
        }
    }

    fn on_request(&mut self, client: ClientId, number: u64, body: &[u8], now: Micros) {
        if let Some(open) = self.open.get_mut(&client)
            && open.number == number
        {
            open.attempts += 1;
            return;
        }

        // A client has one operation at a time, so it has given up any earlier one.
        let opens_session = Request::decode(body).is_some_and(|request| request.operation == Operation::Register);
        let is_counted = !opens_session && client != self.auditor;
        let new = OpenOperation { number, began_at: now, attempts: 1, refusals: 0, is_counted };
        if let Some(earlier) = self.open.insert(client, new) {
            self.count_unacknowledged(earlier);
        }
    }

    fn count_unacknowledged(&mut self, operation: OpenOperation) {
        if !operation.is_counted {
            return;
        }
        if operation.refusals >= operation.attempts {
            self.tally.failed += 1;
        } else {
            self.tally.unknown += 1;
        }
    }

    fn on_reply(&mut self, client: ClientId, attempt: Attempt, body: &[u8], now: Micros, story: &mut Story) {
        let Some(open) = self.open.get_mut(&client) else { return };
        if attempt.operation != open.number {
            return;
        }
        let outcome = match Reply::decode(body) {
            Some(Reply::Ok(outcome)) => outcome,
            Some(Reply::Redirect(_) | Reply::Refused(_)) => {
                open.refusals += 1;
                return;
            }
            _ => return,
        };

        let waited = now.saturating_sub(open.began_at);
        if open.is_counted {
            self.tally.acknowledged += 1;
            self.progress.acknowledged += 1;
        }
        self.progress.longest_wait = self.progress.longest_wait.max(waited);
        self.add_answer(client, waited, now, story);
        self.open.remove(&client);

        if client == self.auditor && matches!(outcome, Outcome::Value(_)) {
            self.audited_keys += 1;
            if self.audited_keys == self.key_count {
                story.add('✓', Tone::Good, format!("C{client} has read all {} keys for the checks", self.key_count));
            }
        }
    }

    /// Adds a sentence if this answer is the first, or ends a long silence. Its operation must still be open.
    fn add_answer(&mut self, client: ClientId, waited: Micros, now: Micros, story: &mut Story) {
        let Some(previous_answer_at) = self.last_answer_at.replace(now) else {
            story.add('✓', Tone::Good, format!("C{client} gets the first answer, after {}", seconds(waited)));
            return;
        };

        // A time without requests does not count as silence.
        let oldest_request_at = self.open.values().map(|open| open.began_at).min().unwrap_or(now);
        let silence = now.saturating_sub(previous_answer_at.max(oldest_request_at));
        if silence >= LONG_WAIT && waited >= LONG_WAIT {
            story.add('✓', Tone::Good, format!("clients get answers again, after {} without", seconds(silence)));
        }
    }

    /// The run is over, so the open operations get no acknowledgement.
    pub(super) fn finish(&mut self) {
        for operation in std::mem::take(&mut self.open).into_values() {
            self.count_unacknowledged(operation);
        }
    }
}
