//! A plain sentence for each property.

/// Each property, and its sentence.
const CLAIMS: [(&str, &str); 38] = [
    ("election-safety", "A term has at most one leader"),
    ("leader-append-only", "A leader never removes entries from its log"),
    ("log-matching", "Logs that share an entry are equal up to it"),
    ("leader-completeness", "A new leader has every committed entry"),
    ("state-machine-safety", "All nodes apply the same entries with the same results"),
    ("one-durable-vote", "A node votes for one candidate in a term"),
    ("durable-state-monotonic", "Saved terms, votes and entries survive a restart"),
    ("leader-has-votes", "A leader has the votes of a majority"),
    ("commit-is-durable", "A committed entry is on the disks of a majority"),
    ("configuration-safety", "Majorities before and after a membership change overlap"),
    ("commit-monotonic", "A running node never takes back a commit"),
    ("snapshot-safety", "Snapshots of the same log have the same state"),
    ("read-safety", "A linearizable read sees every earlier commit"),
    ("lease-safety", "No new leader is elected during a lease"),
    ("exactly-once", "A repeated command returns its first result"),
    ("guest-trap", "No node's program traps"),
    ("notes", "Each node's notes are consistent"),
    ("acknowledged-writes", "No acknowledged write is lost"),
    ("durable-is-synced", "State is synced before a node calls it durable"),
    ("election-ends", "Without faults, elections end in time"),
    ("member-catches-up", "Without faults, every member learns of commits"),
    ("own-properties", "The nodes' own assertions hold"),
    ("liveness", "The cluster recovers in time after the faults"),
    ("linearizability", "One order of operations explains every answer"),
    ("programs-end-well", "Every program ends well"),
    ("history", "The printed history is complete and readable"),
    ("term-monotonic", "The term of a running server never falls"),
    ("etcd-revisions", "Each write has its own revision, and revisions never fall"),
    ("etcd-watch", "A watch delivers each change once, in order"),
    ("etcd-transactions", "Each transaction is atomic, and sees the one before it"),
    ("stale-term", "A server rejects requests of an old term"),
    ("saved-before-reply", "A server saves its state before it replies"),
    ("election-restriction", "A server votes only for an up-to-date log"),
    ("last-log-entry", "A candidate names its real last entry"),
    ("keeps-acknowledged", "A server keeps the entries that it has acknowledged"),
    ("previous-entry", "A follower accepts entries only after a matching one"),
    ("commit-rule", "A leader counts copies only for entries of its term"),
    ("test", "The test passes"),
];

/// The name of a built-in property, for as long as the program runs.
#[doc(hidden)]
#[must_use]
pub fn known(property: &str) -> Option<&'static str> {
    CLAIMS.iter().map(|(name, _)| *name).find(|name| *name == property)
}

/// The sentence for a property. A property that is not built in has only its name.
#[must_use]
pub fn claim(property: &str) -> &str {
    CLAIMS.iter().find(|(name, _)| *name == property).map_or(property, |(_, claim)| claim)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Checkers, OWN_PROPERTIES};

    #[test]
    fn every_property_claims_something() {
        let verdicts = Checkers::new(3, 1).verdicts();
        let missing: Vec<_> = verdicts.iter().filter(|(name, _)| claim(name) == *name).collect();
        assert!(missing.is_empty(), "{missing:?}");
        // A node's own properties are judged once it has asserted something.
        let of_programs =
            ["programs-end-well", "history", "term-monotonic", "etcd-revisions", "etcd-watch", "etcd-transactions"];
        let is_known = |name: &str| {
            name == OWN_PROPERTIES || of_programs.contains(&name) || verdicts.iter().any(|(known, _)| *known == name)
        };
        // The last ones are those of a course's lab, whose tests ask for them.
        assert!(CLAIMS.iter().take_while(|(name, _)| *name != "stale-term").all(|(name, _)| is_known(name)));
    }
}
