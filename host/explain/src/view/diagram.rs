//! The content of a space-time diagram: lanes, marks and messages.
//!
//! Each node and each client has a lane, along which time passes. Events that change something visible are marks in a
//! lane, and messages are lines between lanes. If there are too many, the diagram keeps an even selection and counts
//! the others. It has no lines for the routine packets of TCP.
//!
//! The content comes from the [`Tables`], which cover the whole run. The browser draws it. In a cluster of *programs*,
//! ordinary servers, the clients are machines too, whose IDs follow those of the servers.

pub(super) mod marks;

pub use marks::{Mark, Marks};

use super::band::Band;
use super::client::Operation;
use super::message::{Message, Shape, What};
use super::{EventRef, Tables, View, in_order};
use raftbox_event::{ClientId, Endpoint, MessageName, Micros, SERVERS_MAX};

/// The part of a run that is shown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Window {
    /// The first time.
    pub from: Micros,
    /// The last time.
    pub to: Micros,
    /// The maximum number of marks, and of lines.
    pub most: usize,
    /// Whether to show clients and their messages.
    pub clients: bool,
}

/// The line of a message, from its start to its end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// The message.
    pub message: MessageName,
    /// The event that sent it.
    pub sent: EventRef,
    /// The event at its end; `None` if that is unknown yet.
    pub ends: Option<EventRef>,
    /// What happens to the message there; `None` if that is unknown yet.
    pub what: Option<What>,
}

/// A space-time diagram.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Diagram {
    /// Its lanes, from the top.
    pub lanes: Vec<Endpoint>,
    /// Marks, in order.
    pub marks: Vec<Mark>,
    /// Lines, in the order of their starts. A duplicated message has two.
    pub lines: Vec<Line>,
    /// The faults during this time.
    pub bands: Vec<Band>,
    /// Operations of clients, in their order.
    pub operations: Vec<(ClientId, Operation)>,
    /// The numbers of marks, lines and operations that are left out.
    pub left_out: [u64; 3],
}

impl Diagram {
    /// The diagram of a window; `before` is the state at its start.
    pub(super) fn new(tables: &Tables, before: &View, window: &Window) -> Self {
        let Window { from, to, most, clients } = *window;
        let shown = |endpoint: Endpoint| clients || matches!(endpoint, Endpoint::Node(_));
        let shown_clients: Vec<ClientId> = match &tables.programs {
            _ if !clients => Vec::new(),
            Some(programs) => programs.clients(u64::MAX).map(|(node, _)| node - SERVERS_MAX).collect(),
            None => tables.operations.clients().map(|(client, _)| client).collect(),
        };
        let nodes = before.nodes().map(|(node, _)| Endpoint::Node(node));
        let lanes = nodes.chain(shown_clients.iter().copied().map(Endpoint::Client)).collect();

        let marks = tables.marks.between(from, to).iter().filter(|mark| shown(mark.lane)).collect();
        let (marks, omitted_marks) = thin_marks(marks, most);

        // The messages in flight at the start of the window, and those sent within it.
        let in_flight = before.mail.iter().filter_map(|name| tables.messages.get(*name));
        let since = before.after.map_or(0, |moment| moment.at.saturating_add(1)).max(from);
        let mut messages: Vec<&Message> =
            in_flight.chain(tables.messages.sent_between(since, to.saturating_add(1))).collect();
        messages.retain(|message| shown(message.name.from) && shown(message.name.to) && !is_routine(tables, message));
        let messages = in_order(messages, |message| message.sent.event);
        let lines: Vec<Line> = messages.into_iter().flat_map(|message| message_lines(message, from)).collect();
        let (lines, omitted_lines) = thin(lines, most);

        let operations = shown_clients.into_iter().flat_map(|client| {
            tables.operations.between(client, from, to).iter().map(move |operation| (client, operation))
        });
        let (operations, omitted_operations) = thin(operations.collect(), most);
        Self {
            lanes,
            marks: marks.into_iter().cloned().collect(),
            lines,
            bands: tables.bands.between(from, to).cloned().collect(),
            operations: operations.into_iter().map(|(client, operation)| (client, operation.clone())).collect(),
            left_out: [omitted_marks, omitted_lines, omitted_operations],
        }
    }
}

/// Whether a packet only acknowledges data, or opens or closes a connection without a problem.
fn is_routine(tables: &Tables, message: &Message) -> bool {
    match tables.messages.shape(message) {
        Shape::Quiet => true,
        Shape::Connection => {
            message.grants.is_none() && message.fates.iter().all(|fate| matches!(fate.what, What::Arrives { .. }))
        }
        _ => false,
    }
}

/// At most `most` marks, and the number of the others. Marks with priority are chosen first.
fn thin_marks(marks: Vec<&Mark>, most: usize) -> (Vec<&Mark>, u64) {
    let count = marks.len();
    if count <= most {
        return (marks, 0);
    }
    let (important, others): (Vec<_>, Vec<_>) = marks.into_iter().partition(|mark| mark.weighty);
    let (mut kept, _) = thin(important, most);
    let (others, _) = thin(others, most.saturating_sub(kept.len()));
    kept.extend(others);
    let kept = in_order(kept, |mark| mark.moment.event);
    let omitted_count = (count - kept.len()) as u64;
    (kept, omitted_count)
}

/// Returns a line for each arrival or loss of a message, from the time `from` on.
fn message_lines(message: &Message, from: Micros) -> Vec<Line> {
    let line = |ends, what| Line { message: message.name, sent: message.sent, ends, what };
    if message.fates.is_empty() {
        return vec![line(None, None)];
    }
    let fates = message.fates.iter().filter(|fate| fate.moment.at >= from);
    fates.map(|fate| line(Some(fate.moment), Some(fate.what))).collect()
}

/// At most `most` items of a list, evenly chosen, and the number of the others.
fn thin<T>(list: Vec<T>, most: usize) -> (Vec<T>, u64) {
    let count = list.len();
    if count <= most {
        return (list, 0);
    }
    let kept: Vec<T> = list.into_iter().step_by(count.div_ceil(most.max(1))).take(most).collect();
    let omitted_count = (count - kept.len()) as u64;
    (kept, omitted_count)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_is_thinned_evenly() {
        assert_eq!(thin((0..10).collect(), 4), (vec![0, 3, 6, 9], 6));
        assert_eq!(thin((0..4).collect(), 4), (vec![0, 1, 2, 3], 0));
        assert_eq!(thin((0..4).collect::<Vec<_>>(), 0), (vec![], 4));
    }
}
