//! Describes the clients for the picture of a cluster after one event: the node that each one uses, and its operation.
//!
//! An operation has one *attempt* for each time that the client sends it, for example again after a redirect. The page
//! draws a client next to the node of its last attempt, and animates a move to another node.

use crate::view::View;
use crate::view::client::{Operations, Outcome};
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{ClientId, Micros, NodeId};
use serde::Serialize;

/// The maximum number of clients in a picture.
const CLIENTS_MAX: usize = 8;

/// A client, drawn next to the node that gets its requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Client {
    /// Its number.
    pub id: ClientId,
    /// The node that gets its requests.
    pub node: NodeId,
    /// The node that it used before, and the time of the change. If the client has not changed its node for its current
    /// operation, these are `node` and 0.
    pub moved: (NodeId, Micros),
    /// Whether it waits for an answer.
    pub waits: bool,
    /// The operation that it waits for, or the outcome of the last one.
    pub words: String,
}

/// Draws the clients that have sent a request.
pub(super) fn draw(operations: &Operations, view: &View) -> Vec<Client> {
    let Some(now) = view.after else { return Vec::new() };

    // Each client has the time of its last request.
    let mut shown: Vec<(Micros, Client)> = Vec::new();
    for started in operations.started(now.event) {
        let [earlier @ .., current] = started else { continue };

        // The client can also have moved between two operations.
        let previous_attempt = earlier.last().and_then(|operation| operation.attempts.last());
        let attempts: Vec<_> = previous_attempt.into_iter().chain(current.attempts(now.event)).collect();
        let Some(last) = attempts.last() else { continue };
        let moved = match attempts.array_windows().rfind(|[before, after]| before.to != after.to) {
            Some([before, after]) => (before.to, after.asked.at),
            None => (last.to, 0),
        };

        let outcome = current.outcome(now.event);
        let words = match outcome {
            None => format!("waits for {}", current.words),
            Some((_, outcome)) => format!("{}: {}", current.words, outcome_words(outcome)),
        };
        let client = Client { id: current.client, node: last.to, moved, waits: outcome.is_none(), words };
        shown.push((last.asked.at, client));
    }

    // If there are too many, keep those with the last requests.
    shown.shared_sort_by_key(|(at, _)| std::cmp::Reverse(*at));
    shown.truncate(CLIENTS_MAX);
    shown.shared_sort_by_key(|(_, client)| client.id);
    shown.into_iter().map(|(_, client)| client).collect()
}

/// The outcome of an operation.
#[must_use]
pub fn outcome_words(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Done(words) => words.to_string(),
        Outcome::Failed => "failed, without effect".to_owned(),
        Outcome::Unknown => "unknown: it may have taken effect".to_owned(),
    }
}
