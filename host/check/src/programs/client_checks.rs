//! Collects the results of the checks that the built-in client makes by itself.

use crate::Verdict;
use raftbox_event::printable;
use raftbox_observe::EventRef;
use std::collections::BTreeMap;

/// The properties that the client has reported, each with its first violation.
#[derive(Clone, Debug, Default)]
pub(super) struct ClientChecks(BTreeMap<&'static str, Verdict>);

impl ClientChecks {
    pub(super) fn reported(&mut self, now: EventRef, property: &'static str, holds: bool, text: &str) {
        let first = self.0.entry(property).or_insert(Verdict::Pass);
        if !holds && !first.is_violated() {
            *first = Verdict::Violated { event: now.event, at: now.at, what: printable(text).into_owned() };
        }
    }

    pub(super) fn verdicts(&self) -> impl Iterator<Item = (&'static str, Verdict)> {
        self.0.clone().into_iter()
    }
}
