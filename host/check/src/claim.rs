//! The list of all built-in properties, each with its *claim*: one plain sentence that results show beside its name.
//!
//! For example, `election-safety` claims "A term has at most one leader". Most claims stand in the file of their
//! checker, and this file only collects them.

use crate::{
    Rules, acknowledged_writes, election_ends, linearizability, liveness, member_catches_up, own_properties, programs,
    stable_leader,
};
use raftbox_observe::client_line;

/// The properties of raftbox's own nodes whose checkers read a run's events, and not the changes of the nodes' state.
const EVENT_CHECKER_CLAIMS: &[(&str, &str)] = &[
    (acknowledged_writes::NAME, acknowledged_writes::CLAIM),
    (election_ends::NAME, election_ends::CLAIM),
    (linearizability::NAME, linearizability::CLAIM),
    (liveness::NAME, liveness::CLAIM),
    (member_catches_up::NAME, member_catches_up::CLAIM),
    (own_properties::NAME, own_properties::CLAIM),
    (stable_leader::NAME, stable_leader::CLAIM),
];

/// The rules that only apply to a student's solution of a course's lab. They are here because the web page shows them,
/// but does not link `host/course`.
const LAB_CLAIMS: &[(&str, &str)] = &[
    ("stale-term", "A server rejects requests of an old term"),
    ("last-log-entry", "A candidate names its real last entry"),
    ("keeps-acknowledged", "A server keeps the entries that it has acknowledged"),
    ("previous-entry", "A follower accepts entries only after a matching one"),
    ("test", "The test passes"),
];

/// The name and the sentence of each built-in property.
pub const CLAIMS: [&[(&str, &str)]; 5] =
    [Rules::CLAIMS, EVENT_CHECKER_CLAIMS, programs::CLAIMS, client_line::CHECKS, LAB_CLAIMS];

fn name_and_claim(property: &str) -> Option<&'static (&'static str, &'static str)> {
    CLAIMS.into_iter().flatten().find(|(name, _)| *name == property)
}

/// Returns the name of a built-in property as a `&'static str`; `None` if there is no such property.
#[must_use]
pub fn known(property: &str) -> Option<&'static str> {
    name_and_claim(property).map(|(name, _)| *name)
}

/// The sentence for a property. A property that is not built in has only its name.
#[must_use]
pub fn claim(property: &str) -> &str {
    name_and_claim(property).map_or(property, |(_, claim)| claim)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Checkers, OWN_PROPERTIES};

    #[test]
    fn every_property_claims_something() {
        let rulings = Checkers::new(3, 1).rulings();
        let missing: Vec<_> = rulings.iter().filter(|ruling| claim(ruling.property) == ruling.property).collect();
        assert!(missing.is_empty(), "{missing:?}");
        // A node's own properties are judged once it has asserted something, and `stable-leader` only for scripts.
        let is_known = |name: &str| {
            [OWN_PROPERTIES, stable_leader::NAME].contains(&name)
                || rulings.iter().any(|ruling| ruling.property == name)
        };
        assert!(EVENT_CHECKER_CLAIMS.iter().all(|(name, _)| is_known(name)));
    }
}
