//! The clients in a picture: the node that each one uses, and its current operation.

use crate::view::View;
use crate::view::client::{Operations, Outcome};
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{ClientId, Micros, NodeId};
use serde::Serialize;

/// The maximum number of clients.
const CLIENTS_MAX: usize = 8;

/// A client, drawn next to the node that gets its requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Client {
    /// Its number.
    pub id: ClientId,
    /// The node that gets its requests.
    pub node: NodeId,
    /// The node before that, and the time of the change.
    pub moved: (NodeId, Micros),
    /// Whether it waits for an answer.
    pub waits: bool,
    /// The operation that it waits for, or the outcome of the last one.
    pub words: String,
}

/// Draws the clients that have sent a request.
pub(super) fn draw(operations: &Operations, view: &View) -> Vec<Client> {
    let Some(now) = view.after else { return Vec::new() };
    let mut shown: Vec<(Micros, Client)> = Vec::new();
    for started in operations.started(now.event) {
        let [earlier @ .., current] = started else { continue };
        // With the last attempt of the operation before, a move to another node between the two is seen.
        let before = earlier.last().and_then(|operation| operation.attempts.last());
        let attempts: Vec<_> = before.into_iter().chain(current.attempts(now.event)).collect();
        let Some(last) = attempts.last() else { continue };
        let last_move = attempts.windows(2).rev().find(|pair| pair[0].to != pair[1].to);
        let words = match current.outcome(now.event) {
            None => format!("waits for {}", current.words),
            Some((_, outcome)) => format!("{}: {}", current.words, outcome_words(outcome)),
        };
        let client = Client {
            id: current.client,
            node: last.to,
            moved: last_move.map_or((last.to, 0), |pair| (pair[0].to, pair[1].asked.at)),
            waits: current.outcome(now.event).is_none(),
            words,
        };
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
