//! Chooses the lines for an anomaly of transactions, such as a read skew.
//!
//! The checker names a few transactions, and why each must come before the next. Each gets a line with the server that
//! answered it. The *culprit* is the one whose answer has revealed the anomaly, so the state of its server follows.

use super::answers::{WrongAnswer, add_lost_write, add_server_state};
use super::chain::Chain;
use raftbox_check::history::transactions::{Edge, Explanation};
use raftbox_event::EventNumber;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// An anomaly in the JSON of an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct NamedAnomaly {
    name: String,
    label: Option<String>,
    /// The event of the request of each transaction, by its name.
    requests: BTreeMap<String, u64>,
    cycle: Vec<NamedEdge>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct NamedEdge {
    from: String,
    to: String,
    kind: String,
    key: Option<String>,
    why: String,
}

impl From<&Explanation> for NamedAnomaly {
    fn from(Explanation { kind, participants, cycle, .. }: &Explanation) -> Self {
        let named_edge = |edge: &Edge| NamedEdge {
            from: participants[edge.from].name.clone(),
            to: participants[edge.to].name.clone(),
            kind: edge.kind.name().into(),
            key: edge.key.as_ref().map(|key| String::from_utf8_lossy(key).into()),
            why: edge.sentence.clone(),
        };
        Self {
            name: kind.name().into(),
            label: kind.label().map(String::from),
            requests: participants.iter().map(|one| (one.name.clone(), one.operation.asked)).collect(),
            cycle: cycle.iter().map(named_edge).collect(),
        }
    }
}

/// Adds the lines for the anomaly in the history. Returns `None`, and adds nothing, if there is none.
pub(super) fn explain(chain: &mut Chain<'_>) -> Option<WrongAnswer> {
    let evidence = chain.evidence;
    let anomaly = evidence.anomaly.as_ref()?;
    let culprit = evidence.wrong_answer()?;
    let server = evidence.deciding_server(culprit);
    let answered = culprit.last_event().number();

    let requests = anomaly.participants.iter().map(|participant| EventNumber::new(participant.operation.asked));
    let mut others: Vec<_> = requests.filter_map(|began| evidence.operation(began)).collect();
    others.retain(|op| op.began != culprit.began);

    chain.add([evidence.operation_line(culprit, None).marked_as_harm()]);
    chain.add_span(culprit);
    for op in &others {
        chain.add_operation(op, None);
    }

    // A crash can have taken a part of a transaction that had ended.
    others.retain(|op| op.last_event() < culprit.began);
    add_lost_write(chain, &others, answered);
    if let Some(server) = server {
        let since = others.last().unwrap_or(&culprit).began.number();
        add_server_state(chain, server, &(since..answered), &others);
    }
    Some(WrongAnswer { server, sentence: anomaly.in_one_line() })
}
