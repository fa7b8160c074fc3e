//! The notes that properties need, in the order in which the author of a node should write them.
//!
//! In a *note*, a Raft node reports a change of its state to the checkers. An author can add one kind of note at a
//! time, and each kind switches more properties on. [`NEEDS`] has that order, and becomes a table of the manual.
//! [`NoteKinds`] watches a run, to tell the author which kind to add next.

use crate::sight;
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
    /// The names of the properties that this note adds.
    pub properties: &'static [&'static str],
}

const fn need(kind: u32, properties: &'static [&'static str]) -> Need {
    Need { kind, note: sight::name_of(kind), properties }
}

/// The order in which the author of a node should add notes, and the properties that each note makes useful.
// The table in `judge.rs` is weaker: it has only the notes without which a rule could report a false violation.
pub const NEEDS: [Need; 8] = [
    need(kind::ROLE, &[crate::election_safety::NAME, crate::election_ends::NAME, crate::term_monotonic::NAME]),
    need(kind::HARD_STATE, &[crate::one_durable_vote::NAME]),
    need(kind::CONFIG, &[crate::leader_has_votes::NAME]),
    need(kind::RECOVERED, &[crate::durable_state_monotonic::NAME, crate::durable_is_synced::NAME, crate::notes::NAME]),
    need(
        kind::APPEND,
        &[crate::log_matching::NAME, crate::leader_append_only::NAME, crate::election_restriction::NAME],
    ),
    need(
        kind::COMMIT,
        &[
            crate::leader_completeness::NAME,
            crate::commit_monotonic::NAME,
            crate::configuration_safety::NAME,
            crate::member_catches_up::NAME,
            crate::snapshot_safety::NAME,
            crate::read_safety::NAME,
            crate::lease_safety::NAME,
            crate::members_follow_log::NAME,
            crate::one_change_at_a_time::NAME,
            crate::read_is_confirmed::NAME,
        ],
    ),
    need(
        kind::DURABLE,
        &[crate::commit_is_durable::NAME, crate::commit_rule::NAME, crate::keeps_matching_entries::NAME],
    ),
    need(kind::APPLY, &[crate::state_machine_safety::NAME]),
];

/// The kinds of notes in a run.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoteKinds {
    /// Bit `n` is set if any node has written a valid note of kind `n`.
    written_kinds: u32,
    /// Whether a client got an answer to a command, so that there must be an entry in a log.
    has_answer: bool,
}

impl NoteKinds {
    /// Processes the next event.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        match observed.event {
            Event::Effect(Effect::Note { kind, .. }) if observed.note.is_some() => {
                self.written_kinds |= 1_u32.checked_shl(*kind).unwrap_or(0);
            }
            Event::Effect(Effect::Received { body, .. }) if !self.has_answer => {
                self.has_answer = matches!(Reply::decode(body), Some(Reply::Ok(_)));
            }
            _ => {}
        }
    }

    /// Whether any node wrote a note of this kind.
    #[must_use]
    pub fn has(self, kind: u32) -> bool {
        (self.written_kinds >> kind) & 1 == 1
    }

    /// Whether the nodes write no notes of this kind, although they had a reason: a client got an answer, so there are
    /// a leader and entries. Nodes that write no notes at all lack each kind.
    #[must_use]
    pub fn lacks(self, kind: u32) -> bool {
        !self.has(kind) && (self.has_answer || self.written_kinds == 0)
    }

    /// The rest of [`NEEDS`], from the first note that the nodes lack. It is empty if they lack none.
    #[must_use]
    pub fn lacking(self) -> &'static [Need] {
        match NEEDS.iter().position(|need| self.lacks(need.kind)) {
            Some(first) => &NEEDS[first..],
            None => &[],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_judge_demands_no_later_note_for_a_property() {
        let mut judge = crate::RaftJudge::for_guests(crate::model::Model::new(3));
        for need in NEEDS {
            judge.model.sight.learn(need.kind);
            let off = Vec::from_iter(judge.disabled_rules().filter(|(rule, _)| need.properties.contains(rule)));
            assert_eq!(off, [], "after {}", need.note);
        }
    }

    #[test]
    fn the_next_note_is_the_first_that_is_missing() {
        let next = |kinds: NoteKinds| kinds.lacking().first().map(|need| need.note);
        let mut kinds = NoteKinds::default();
        assert_eq!(next(kinds), Some("Role"));
        kinds.written_kinds = 1 << kind::ROLE | 1 << kind::HARD_STATE | 1 << kind::COMMIT;
        assert_eq!(next(kinds), None, "no client got an answer, so there may be no entry");
        kinds.has_answer = true;
        assert_eq!(next(kinds), Some("Config"));
        NEEDS.iter().for_each(|need| kinds.written_kinds |= 1 << need.kind);
        assert_eq!(next(kinds), None);
    }
}
