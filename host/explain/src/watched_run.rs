//! Stores and loads the result of a run that raftbox has only watched, and not controlled.
//!
//! That is the case in the *lab* of a course, where the course's own tests drive a student's Raft. Such a run cannot be
//! repeated or judged again from its file. So its last event is a *note*, a record with a kind and some bytes, which
//! has the result and the *account*, the short explanation of the failure:
//!
//! ```text
//! [["stale-term"], null]                                          one rule was checked, and the run has passed
//! [["stale-term"], {"property": "stale-term", "server": 2, …}]    S2 has broken that rule
//! ```

use crate::failure::{FailureAccount, LabHints, Line};
use raftbox_abi::note::OWN_KINDS;
use raftbox_check::Breach;
use raftbox_event::{Effect, Endpoint, Event, EventNumber, Micros, NodeId};
use raftbox_observe::EventRef;
use raftbox_scenario::plan::Header;
use serde::{Deserialize, Serialize};

/// The name of the Raft module in the header of a watched run. The messages of such a run are plain text.
pub const GUEST: &str = "recorded";
/// The kind of the note with the hash and the label of a command.
pub const COMMAND: u32 = OWN_KINDS | 0x7262_0001;
/// The kind of the last note. It has a list in JSON: the checked rules, and the account or `null`.
pub const RESULT: u32 = OWN_KINDS | 0x7262_0002;

/// Whether a header is that of a watched run.
#[must_use]
pub fn is_one(header: &Header) -> bool {
    header.guests.first().is_some_and(|guest| guest == GUEST)
}

/// The stored form of an account. Its JSON is in an event, so it is part of the run's digest.
#[derive(Serialize, Deserialize)]
struct StoredAccount {
    property: String,
    promise: String,
    broken: String,
    /// The culprit, or 0.
    server: NodeId,
    #[serde(flatten)]
    lab: LabHints,
    event: EventNumber,
    at_us: Micros,
    chain: Vec<Line>,
}

impl StoredAccount {
    fn store(account: &FailureAccount) -> Self {
        let FailureAccount { property, promise, broken, chain, lab, breach, .. } = account.clone();
        let server = breach.culprit.map_or(0, Endpoint::program);
        let lab = lab.expect("only labs are recorded");
        Self { property, promise, broken, server, lab, event: breach.event, at_us: breach.at, chain }
    }

    fn load(self) -> FailureAccount {
        let Self { property, promise, broken, server, lab, event, at_us, chain } = self;
        let breach = Breach::new(property, EventRef::new(event, at_us), broken);
        FailureAccount::of_lines(if server == 0 { breach } else { breach.by(server) }, &promise, chain, Some(lab))
    }
}

/// Returns the body of the [last note](RESULT).
#[must_use]
pub fn result_note(checked: &[&str], account: Option<&FailureAccount>) -> String {
    serde_json::json!([checked, account.map(StoredAccount::store)]).to_string()
}

/// Returns the checked rules and the account in the events of a run, if it is a watched run.
#[must_use]
pub fn result<'a>(events: impl Iterator<Item = (Micros, Event<'a>)>) -> Option<(Vec<String>, Option<FailureAccount>)> {
    let (_, Event::Effect(Effect::Note { kind: RESULT, body, .. })) = events.last()? else { return None };
    let (checked, stored): (_, Option<StoredAccount>) = serde_json::from_slice(body).ok()?;
    Some((checked, stored.map(StoredAccount::load)))
}

/// Returns the account of a watched run, with the data for its diagram. Each call of `events` reads the run from its
/// start.
pub fn account<'a, I: Iterator<Item = (Micros, Event<'a>)>>(
    header: &Header,
    events: &dyn Fn() -> I,
) -> Option<FailureAccount> {
    let (_checked_rules, account) = result(events())?;
    let mut account = account?;
    account.add_lanes(&header.plan.scenario, events(), &mut |words| Some(String::from_utf8_lossy(words).into()));
    Some(account)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_finding_is_an_account_and_keeps_its_form() {
        let note = serde_json::json!([["stale-term"], {
            "property": "stale-term", "promise": "No old terms", "broken": "S2 accepts one", "server": 2,
            "place": "raft.go:9", "suspect": "", "lesson": "two-leaders", "event": 7, "at_us": 1_000, "chain": [],
        }]);
        let note = note.to_string();
        let event = Event::Effect(Effect::Note { node: 1, kind: RESULT, body: note.as_bytes() });
        let account = result([(0, event)].into_iter()).unwrap().1.unwrap();
        assert_eq!((account.breach.culprit, account.breach.event.get()), (Some(Endpoint::Node(2)), 7));
        assert_eq!(account.summary(), "stale-term: S2 accepts one (raft.go:9)");
        assert_eq!(result_note(&["stale-term"], Some(&account)), note);
    }
}
