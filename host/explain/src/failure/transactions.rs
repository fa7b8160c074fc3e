//! Chooses the lines for an anomaly of transactions, such as a read skew.
//!
//! The checker names a few transactions, and why each must come before the next. Each gets a line with the server that
//! answered it. The *culprit* is the one whose answer has revealed the anomaly, so the state of its server follows.

use super::answers::{WrongAnswer, add_lost_write, add_server_state};
use super::chain::Chain;
use raftbox_event::EventNumber;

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
