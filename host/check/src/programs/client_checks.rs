//! Collects the results of the checks that the built-in client makes by itself.

use crate::{Breach, Ruling, Status};
use raftbox_event::printable;
use raftbox_observe::EventRef;
use std::collections::BTreeMap;

/// The properties that the client has reported, each with the first of its worst results, and its number of reports.
#[derive(Clone, Debug, Default)]
pub(super) struct ClientChecks(BTreeMap<&'static str, (Status, usize)>);

impl ClientChecks {
    pub(super) fn reported(&mut self, now: EventRef, property: &'static str, holds: bool, text: &str) {
        let (status, reports) = self.0.entry(property).or_insert((Status::Held, 0));
        *reports += 1;
        if !holds && !matches!(status, Status::Violated(_)) {
            *status = Breach::new(property, now, printable(text).into_owned()).with_mentions_in(text).into();
        }
    }

    pub(super) fn undecided(&mut self, property: &'static str, why: &str) {
        if let (status @ Status::Held, _) = self.0.entry(property).or_insert((Status::Held, 0)) {
            *status = Status::Unknown(printable(why).into_owned());
        }
    }

    pub(super) fn rulings(&self) -> impl Iterator<Item = Ruling> {
        self.0
            .iter()
            .map(|(property, (status, reports))| Ruling::new(property, status.clone()).after_examining(*reports))
    }
}
