//! The list of *duties*: the steps that Raft demands of a node, such as the reply to a request.
//!
//! Duties decide no verdict. When a run has failed or stood still, raftbox names the first duty that a node has missed,
//! to explain that failure. Each duty has a name, a lesson of the web page that teaches it, and its rule in the words
//! of figure 2 of the Raft paper.

/// Defines [`Duty`]. A row is `Variant "name" "lesson" "rule"`.
macro_rules! duties {
    ($($variant:ident $name:literal $lesson:literal $rule:literal,)+) => {
        /// A step that Raft demands of a node.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Duty { $(#[doc = $rule] $variant,)+ }

        impl Duty {
            /// All duties, from the first timer to the applied entry.
            pub const ALL: &[Self] = &[$(Self::$variant,)+];

            /// Returns its name in JSON and in the manual.
            #[must_use]
            pub fn name(self) -> &'static str {
                [$($name,)+][self as usize]
            }

            /// Returns the name of the built-in lesson about it.
            #[must_use]
            pub fn lesson(self) -> &'static str {
                [$($lesson,)+][self as usize]
            }

            /// Returns the demand, as a sentence.
            #[must_use]
            pub fn rule(self) -> &'static str {
                [$($rule,)+][self as usize]
            }
        }
    };
}

duties! {
    // Elections.
    ElectionTimer "election-timer" "election-timeout" "A follower or a candidate always has an election timer running",
    StartElection "start-election" "election-timeout" "A server that hears from no leader becomes a candidate",
    BecomeCandidate "become-candidate" "election-timeout" "A server becomes a candidate before it asks for votes",
    NewTerm "new-term" "election-timeout" "A candidate increments `currentTerm` for each election",
    OwnVote "own-vote" "election-timeout" "A candidate votes for itself, and saves its term and its vote",
    RequestVotes "request-votes" "election-timeout" "A candidate sends `RequestVote` to all other servers",
    AdoptTerm "adopt-term" "election-timeout" "A server that sees a higher term in any message adopts that term",
    AnswerVote "answer-vote" "election-timeout" "A server replies to each `RequestVote`",
    GrantVote "grant-vote" "election-timeout"
        "Each new term clears `votedFor`, and a free vote goes to a candidate whose log is at least as up to date",
    Lead "lead" "election-timeout" "A candidate with votes from a majority, its own included, becomes the leader",
    StepDown "step-down" "election-timeout"
        "A server becomes a follower when it sees a higher term, or the leader of its own term",
    EndSplitVotes "end-split-votes" "split-vote"
        "Election timeouts are random and longer than a round trip, so that one candidate comes first and gets its votes",

    // Keeping a leader. `is_about_elections` relies on this being the first row after the elections.
    Heartbeat "heartbeat" "heartbeat"
        "A leader sends `AppendEntries` to each server at once, and repeats that before any election timeout ends",
    ResetTimer "reset-timer" "heartbeat"
        "A server cancels and restarts its election timer when it grants a vote, or hears from its leader",
    StopTimer "stop-timer" "heartbeat" "A leader stops its election timer",
    StopHeartbeats "stop-heartbeats" "heartbeat" "A leader that steps down stops sending `AppendEntries`",

    // Entries.
    AppendCommand "append-command" "log-replication" "A leader appends each command of a client to its log",
    SaveEntries "save-entries" "log-replication" "A leader saves a new entry before it counts its own copy",
    SendEntries "send-entries" "log-replication" "A leader sends each follower the entries from its `nextIndex` on",
    AnswerAppend "answer-append" "log-replication" "A server replies to each `AppendEntries`",
    AcceptEntries "accept-entries" "log-replication"
        "A follower whose log matches at `prevLogIndex` appends the new entries, and acknowledges the last one",
    AdvanceNextIndex "advance-next-index" "log-replication"
        "After a success, a leader raises `nextIndex` and `matchIndex` of that follower",
    Retry "retry" "figure-7" "After a rejection, a leader lowers `nextIndex` and retries, until the logs match",
    SkipBack "skip-back" "figure-7"
        "Steps of one entry, as in figure 2, are safe but too slow for a long gap: let the follower say where to retry (5.3)",
    Rest "rest" "heartbeat" "A leader answers a success with another request only if it has entries that it has not sent",
    Commit "commit" "log-replication" "A leader commits an entry of its term once a majority has it, the leader included",
    AnnounceCommit "announce-commit" "log-replication" "A leader sends its `commitIndex` as `leaderCommit`",
    FollowCommit "follow-commit" "log-replication"
        "A follower raises `commitIndex` to `leaderCommit`, but not beyond the last entry of the request",
    KeepCommit "keep-commit" "log-replication"
        "The minimum in figure 2 can be below `commitIndex` if a request has only old entries: keep the higher index",
    Apply "apply" "log-replication" "Each server applies its committed entries, in order",
}

impl Duty {
    /// Whether a cluster needs it to get a leader.
    pub(super) fn is_about_elections(self) -> bool {
        self < Self::Heartbeat
    }

    /// Whether a node that misses it goes on to break a rule.
    pub(super) fn is_needed_for_safety(self) -> bool {
        matches!(
            self,
            Self::BecomeCandidate
                | Self::NewTerm
                | Self::OwnVote
                | Self::AdoptTerm
                | Self::StepDown
                | Self::StopHeartbeats
        )
    }

    /// Whether a node still owes it after a leader has been elected.
    pub(super) fn outlasts_elections(self) -> bool {
        self.is_needed_for_safety() || matches!(self, Self::ElectionTimer | Self::Apply)
    }
}
