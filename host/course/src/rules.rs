//! The rules that raftbox checks in a student's Raft (a *lab*), each with its source in figure 2 of the paper.
//!
//! The *watcher* reads the lab's RPCs, and checks some rules itself. For the others, it writes *notes* about the state
//! of each server, which raftbox's general *judge* of Raft checks. An *account* explains a violation to the student.

use raftbox_check::Sight;

/// How much the watcher understands of a lab's RPCs. Each level includes those before it, and each rule needs one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Level {
    Nothing,
    Terms,
    Votes,
    Logs,
}

impl Level {
    /// Returns the notes that the watcher promises at this level.
    pub(crate) const fn sight(self) -> Sight {
        const VOTES: Sight =
            Sight::of(&[Sight::ROLE, Sight::HARD_STATE, Sight::CONFIG, Sight::RECOVERED, Sight::SENDS]);
        match self {
            Self::Nothing => Sight::NOTHING,
            Self::Terms => Sight::ROLE,
            Self::Votes => VOTES,
            Self::Logs => {
                Sight::of(&[VOTES, Sight::APPEND, Sight::COMMIT, Sight::DURABLE, Sight::APPLY, Sight::RECEIVES])
            }
        }
    }
}

/// How much the watcher can check of the messages on `applyCh`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ApplyChecks {
    Nothing,
    /// The commands, but not their order, because the indexes of the snapshots between them are unknown.
    Commands,
    All,
}

/// A rule, with the text that an account prints for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LabRule {
    pub(crate) name: &'static str,
    pub(crate) needs: Level,
    /// The built-in lesson about it.
    pub(crate) lesson: &'static str,
    pub(crate) text: &'static str,
}

/// Defines a constant for each rule, and the list `ALL`. A row has the constant, the rule's name, the [`Level`] that it
/// needs, its lesson, and its text. The manual is generated from the rows.
macro_rules! rules {
    ($($constant:ident $name:literal $needs:ident $lesson:literal $text:literal)+) => {
        $(pub(crate) const $constant: LabRule = LabRule { name: $name, needs: Level::$needs, lesson: $lesson, text: $text };)+
        pub(crate) const ALL: &[LabRule] = &[$($constant),+];
    };
}

rules! {
    ELECTION_SAFETY "election-safety" Terms "two-leaders"
        "A term has at most one leader. Only a candidate that has won this term sends AppendEntries in it (figure 2, Candidates)"
    STALE_TERM "stale-term" Terms "two-leaders"
        "A server rejects a request whose term is lower than currentTerm (figure 2, step 1 of both RPCs)"
    DURABLE_TERM "durable-state-monotonic" Terms "vote-lost"
        "A server takes the term of each newer request, and keeps it across a restart (figure 2, All Servers and Persistent state)"
    ONE_VOTE "one-durable-vote" Votes "vote-lost"
        "A server votes for at most one candidate in a term, so only a newer term resets votedFor (figure 2, RequestVote, step 2)"
    HAS_VOTES "leader-has-votes" Votes "first-election"
        "A candidate leads only after a majority has voted for it in that term (figure 2, Candidates)"
    SAVES "saved-before-reply" Votes "vote-lost"
        "A server saves its term, vote and log before it replies (figure 2, Persistent state)"
    RESTRICTION "election-restriction" Logs "election-restriction"
        "A server votes only for a log that is at least as up to date as its own (figure 2, RequestVote, step 2)"
    LAST_ENTRY "last-log-entry" Logs "election-restriction"
        "A vote request has the index and the term of the candidate's last entry (figure 2, RequestVote)"
    KEEPS "keeps-acknowledged" Logs "late-append"
        "A server keeps an acknowledged entry until a newer leader has a conflicting one, and drops all conflicting ones \
         (figure 2, AppendEntries, step 3; figure 13, steps 6 and 7)"
    PREVIOUS "previous-entry" Logs "figure-7"
        "A follower rejects entries unless it has the entry at prevLogIndex with prevLogTerm (figure 2, AppendEntries, step 2)"
    LOG_MATCHING "log-matching" Logs "log-replication"
        "A leader sends the entries of its own log, and never changes them (figure 2, Leaders)"
    COMPLETENESS "leader-completeness" Logs "election-restriction"
        "A new leader has every committed entry (figure 3)"
    MAJORITY "commit-is-durable" Logs "first-write"
        "An entry is committed only when a majority has it (figure 2, Leaders)"
    COMMIT_RULE "commit-rule" Logs "figure-8"
        "A leader commits by counting only an entry of its own term, which a majority has acknowledged to it (figure 2, Leaders; figure 8)"
    APPLYING "state-machine-safety" Logs "late-append"
        "Each server applies the committed entries in order, each once (figure 2, All Servers)"
}

/// The name of the rule that a Raft does not panic. Go itself checks it.
pub const NO_PANIC: &str = "no-panic";
pub(crate) const PANIC: LabRule = LabRule {
    name: NO_PANIC,
    needs: Level::Nothing,
    lesson: "",
    text: "A server handles each request, reply and timer without a panic",
};

/// The rules that the judge applies to the notes, in the order in which one step reports them.
pub(crate) const CHECKED_BY_JUDGE: [LabRule; 10] = [
    ELECTION_SAFETY,
    ONE_VOTE,
    HAS_VOTES,
    LOG_MATCHING,
    COMPLETENESS,
    MAJORITY,
    APPLYING,
    RESTRICTION,
    SAVES,
    COMMIT_RULE,
];

/// The rules that a server breaks in the step that shows it. The others see only the result of an earlier step.
pub(crate) const BROKEN_BY_VISIBLE_STEP: [LabRule; 8] =
    [STALE_TERM, ONE_VOTE, HAS_VOTES, SAVES, RESTRICTION, PREVIOUS, MAJORITY, COMMIT_RULE];
