//! Collects the results of the checks that raftbox's built-in client makes by itself.
//!
//! The client runs inside the simulation, and prints a line for each result. A property can get many results in one
//! run. Its *ruling* is the first violation, or else the first undecided result, or else a pass.

use super::MEMBER_CATCHES_UP;
use crate::{Breach, Ruling, Status};
use raftbox_event::{NodeId, printable};
use raftbox_observe::EventRef;
use std::collections::BTreeMap;

#[derive(Clone, Debug, Default)]
pub(super) struct ClientChecks {
    by_property: BTreeMap<&'static str, Results>,
    /// Replaces the ruling on `member-catches-up` if the client could not read all of a server's state.
    pub(super) incomplete_state: Option<Ruling>,
}

#[derive(Clone, Debug)]
struct Results {
    /// The first of the worst results.
    status: Status,
    decided_count: usize,
}

impl ClientChecks {
    fn results(&mut self, property: &'static str) -> &mut Results {
        self.by_property.entry(property).or_insert(Results { status: Status::Held, decided_count: 0 })
    }

    /// Adds a pass, or a violation that `text` describes.
    pub(super) fn add_result(&mut self, now: EventRef, property: &'static str, holds: bool, text: &str) {
        let results = self.results(property);
        results.decided_count += 1;
        if !holds && !matches!(results.status, Status::Violated(_)) {
            results.status = Breach::new(property, now, printable(text).into_owned()).with_mentions_in(text).into();
        }
    }

    pub(super) fn add_undecided(&mut self, property: &'static str, why: &str) {
        let results = self.results(property);
        if matches!(results.status, Status::Held) {
            results.status = Status::Unknown(printable(why).into_owned());
        }
    }

    pub(super) fn add_incomplete_state(&mut self, server: NodeId, why: &str) {
        let why = format!("cannot tell whether S{server} has caught up: {}", printable(why));
        self.incomplete_state = Some(Ruling::new(MEMBER_CATCHES_UP, Status::Unknown(why)));
    }

    pub(super) fn rulings(&self) -> impl Iterator<Item = Ruling> {
        self.by_property.iter().map(|(property, results)| {
            Ruling::new(property, results.status.clone()).after_examining(results.decided_count)
        })
    }
}
