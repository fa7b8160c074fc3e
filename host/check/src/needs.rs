//! The notes that properties need, in the order in which the author of a node should write them.

use raftbox_abi::client::Reply;
use raftbox_abi::note::kind;
use raftbox_event::{Effect, Event};
use raftbox_observe::Observed;

/// A kind of note, and the properties that raftbox can check when a node writes it and those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Need {
    kind: u32,
    /// The name of the note, as in [`Body`](raftbox_abi::note::Body).
    pub note: &'static str,
    /// The properties.
    pub properties: &'static [&'static str],
}

/// All needs.
pub const NEEDS: [Need; 8] = [
    Need { kind: kind::ROLE, note: "Role", properties: &["election-safety", "election-ends", "term-monotonic"] },
    Need { kind: kind::HARD_STATE, note: "HardState", properties: &["one-durable-vote"] },
    Need { kind: kind::CONFIG, note: "Config", properties: &["leader-has-votes"] },
    Need {
        kind: kind::RECOVERED,
        note: "Recovered",
        properties: &["durable-state-monotonic", "durable-is-synced", "notes"],
    },
    Need {
        kind: kind::APPEND,
        note: "Append",
        properties: &["log-matching", "leader-append-only", "election-restriction"],
    },
    Need {
        kind: kind::COMMIT,
        note: "Commit",
        properties: &[
            "leader-completeness",
            "commit-monotonic",
            "configuration-safety",
            "member-catches-up",
            "snapshot-safety",
            "read-safety",
            "lease-safety",
            "members-follow-log",
            "one-change-at-a-time",
            "read-is-confirmed",
        ],
    },
    Need {
        kind: kind::DURABLE,
        note: "Durable",
        properties: &["commit-is-durable", "commit-rule", "keeps-matching-entries"],
    },
    Need { kind: kind::APPLY, note: "Apply", properties: &["state-machine-safety"] },
];

/// The kinds of notes in a run.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoteKinds {
    /// One bit for each kind.
    seen: u32,
    /// Whether a client got an answer to a command, so that there must be an entry in a log.
    answered: bool,
}

impl NoteKinds {
    /// Processes the next event.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        match observed.event {
            Event::Effect(Effect::Note { kind, .. }) if observed.note.is_some() => {
                self.seen |= 1_u32.checked_shl(*kind).unwrap_or(0);
            }
            Event::Effect(Effect::Received { body, .. }) if !self.answered => {
                self.answered = matches!(Reply::decode(body), Some(Reply::Ok(_)));
            }
            _ => {}
        }
    }

    /// Whether any node wrote a note of this kind.
    #[must_use]
    pub fn has(self, kind: u32) -> bool {
        self.seen >> kind & 1 == 1
    }

    /// Whether the nodes write no notes of this kind, although they had a reason: a client got an answer, so there are a leader and
    /// entries. Nodes that write no notes at all lack each kind.
    #[must_use]
    pub fn lacks(self, kind: u32) -> bool {
        !self.has(kind) && (self.answered || self.seen == 0)
    }

    /// The needs from the first note on that the nodes do not write; none if they write all.
    #[must_use]
    pub fn lacking(self) -> &'static [Need] {
        let first = NEEDS.iter().position(|need| self.lacks(need.kind));
        first.map_or(&[], |first| &NEEDS[first..])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_note_is_the_first_that_is_missing() {
        let next = |kinds: NoteKinds| kinds.lacking().first().map(|need| need.note);
        let mut kinds = NoteKinds::default();
        assert_eq!(next(kinds), Some("Role"));
        kinds.seen = 1 << kind::ROLE | 1 << kind::HARD_STATE | 1 << kind::COMMIT;
        assert_eq!(next(kinds), None, "no client got an answer, so there may be no entry");
        kinds.answered = true;
        assert_eq!(next(kinds), Some("Config"));
        NEEDS.iter().for_each(|need| kinds.seen |= 1 << need.kind);
        assert_eq!(next(kinds), None);
    }
}
