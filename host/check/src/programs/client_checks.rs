//! Collects the results of the checks that the built-in client makes by itself.

use crate::{Breach, Ruling};
use raftbox_event::printable;
use raftbox_observe::EventRef;
use std::collections::BTreeMap;

/// The properties that the client has reported, each with its first violation.
#[derive(Clone, Debug, Default)]
pub(super) struct ClientChecks(BTreeMap<&'static str, Option<Breach>>);

impl ClientChecks {
    pub(super) fn reported(&mut self, now: EventRef, property: &'static str, holds: bool, text: &str) {
        let first = self.0.entry(property).or_default();
        if !holds {
            first.get_or_insert_with(|| Breach::new(property, now, printable(text).into_owned()).quoting(text));
        }
    }

    pub(super) fn rulings(&self) -> impl Iterator<Item = Ruling> {
        self.0.iter().map(|(property, first)| Ruling::new(property, first.clone().into()))
    }
}
