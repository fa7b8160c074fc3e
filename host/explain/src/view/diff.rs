//! Compares two states of a cluster, of one run at two events or of two runs, for the inspector in the browser.
//!
//! Each state becomes a list of fields with their values as texts. A [`Row`] is a field whose texts differ:
//!
//! ```text
//! of        field   before   after
//! S2        term    2        3
//! network   S1→S2            cut
//! ```
//!
//! A node is a Raft module, whose reported state is in its field `noted`, or a *program*, an ordinary server.

use super::View;
use super::node::{Node, name_or};
use super::program::Program;
use crate::phrases::{clock, node_names};
use raftbox_event::NodeId;
use raftbox_event::sorted::Map;
use raftbox_event::units::seconds;

/// A field that differs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// The node, or the network.
    pub of: FieldOwner,
    /// Its name.
    pub field: String,
    /// The old value; empty if there was none.
    pub before: String,
    /// The new value; empty if there is none.
    pub after: String,
}

/// The owner of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FieldOwner {
    /// A node.
    Node(NodeId),
    /// Links and messages.
    Network,
}

impl std::fmt::Display for FieldOwner {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Node(node) => write!(f, "S{node}"),
            Self::Network => f.write_str("network"),
        }
    }
}

/// The maximum length of a value that is shown.
const VALUE_SHOWN: usize = 32;

/// The fields that differ between two states.
#[must_use]
pub fn diff(before: &View, after: &View) -> Vec<Row> {
    let mut rows = Vec::new();
    for (node, now) in after.nodes() {
        let was = before.node(node);
        compare(FieldOwner::Node(node), &was.map(node_fields).unwrap_or_default(), &node_fields(now), &mut rows);
    }
    compare(FieldOwner::Network, &network_fields(before), &network_fields(after), &mut rows);
    rows
}

/// Each field's name, and its value.
type Fields = Vec<(String, String)>;

fn compare(of: FieldOwner, before: &Fields, after: &Fields, rows: &mut Vec<Row>) {
    let old_values: Map<&str, &str> = before.iter().map(|(field, value)| (field.as_str(), value.as_str())).collect();
    let new_values: Map<&str, &str> = after.iter().map(|(field, value)| (field.as_str(), value.as_str())).collect();
    let gone = before.iter().filter(|(field, _)| !new_values.contains_key(field.as_str()));
    for (field, _) in after.iter().chain(gone) {
        let [before, after] =
            [&old_values, &new_values].map(|side| side.get(field.as_str()).copied().unwrap_or_default());
        if before != after {
            rows.push(Row { of, field: field.clone(), before: before.into(), after: after.into() });
        }
    }
}

/// The fields of a node with their values as texts.
#[must_use]
pub fn node_fields(node: &Node) -> Vec<(String, String)> {
    let mut fields = state_fields(node);
    if node.program.is_some() {
        return fields;
    }
    let Some(values) = node.machine.values() else {
        fields.push(("values".into(), "unknown".into()));
        return fields;
    };
    for (key, value) in values {
        let is_long = value.len() > VALUE_SHOWN;
        let shown = if is_long { format!("({} bytes)", value.len()) } else { format!("\"{}\"", value.escape_ascii()) };
        fields.push((format!("value of {}", key.escape_ascii()), shown));
    }
    fields
}

/// The fields of a node without the values of its state machine.
#[must_use]
pub fn state_fields(node: &Node) -> Vec<(String, String)> {
    let noted = &node.noted;
    if let Some(program) = node.program {
        let state = match program.exited {
            Some(code) if noted.state.is_up() => Program::end(code),
            _ => noted.state.word().to_owned(),
        };
        let fields = [
            ("state", state),
            ("writes not synced", node.unsynced.operations().to_string()),
            ("bytes not synced", node.unsynced.bytes().to_string()),
            ("pending syncs", node.syncs.len().to_string()),
            ("clock", clock(0, node.clock.ppm())),
            ("starts", noted.boots.to_string()),
            ("crashes", noted.crashes.to_string()),
        ];
        return fields.map(|(field, value)| (field.to_owned(), value)).to_vec();
    }

    let log = match (noted.log.first(), noted.log.last()) {
        (_, 0) => "empty".to_owned(),
        (first, last) if first > last => format!("a snapshot up to {last}"),
        (1, last) => format!("1 to {last}, last term {}", noted.log.term(last)),
        (first, last) => {
            let term = noted.log.term(last);
            format!("a snapshot up to {}, then {first} to {last}, last term {term}", first - 1)
        }
    };
    let alarm = match node.alarm.map(|alarm| alarm.rings) {
        None => "off".to_owned(),
        Some(None) => "never rings".to_owned(),
        Some(Some(at)) => format!("rings at {}", seconds(at)),
    };

    let mut fields = vec![
        ("state", noted.state.word().to_owned()),
        ("role", noted.role.map_or("unknown", raftbox_abi::note::Role::word).to_owned()),
        ("term", noted.term.to_string()),
        ("vote", node.vote().words_or("nobody")),
        ("leader", name_or(noted.leader, "nobody")),
        ("log", log),
        ("durable", noted.durable.to_string()),
        ("commit", noted.commit.to_string()),
        ("applied", noted.applied.to_string()),
        ("alarm", alarm),
        ("unsynced", format!("{} bytes", node.unsynced.bytes())),
        ("syncs", node.syncs.len().to_string()),
        ("drift", format!("{} ppm", node.clock.ppm())),
        ("boots", noted.boots.to_string()),
        ("crashes", noted.crashes.to_string()),
    ];
    if let Some(members) = &node.members {
        let old = &members.outgoing;
        let old = if old.is_empty() { String::new() } else { format!("; old voters {}", node_names(old)) };
        fields.push(("voters", node_names(&members.voters) + &old));
    }
    if node.lease > 0 {
        fields.push(("lease", format!("until {} on its clock", seconds(node.lease).trim())));
    }
    fields.into_iter().map(|(field, value)| (field.to_owned(), value)).collect()
}

fn network_fields(view: &View) -> Fields {
    let cuts = view.cuts.iter().map(|(from, to)| (format!("{from}→{to}"), "cut".to_owned()));
    cuts.chain([("messages".to_owned(), view.mail.len().to_string())]).collect()
}
