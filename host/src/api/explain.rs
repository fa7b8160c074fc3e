//! *For compatibility.* Describes a run to people: as lines, as a story, and as views of the cluster after any event.
//!
//! Earlier releases exported these names. They keep compiling, and none is added. New code starts with `Cluster` or
//! `Test` in the [crate] root.
//!
//! The *page* is raftbox's web application. A *program* is an ordinary server or client. A *note* is a Raft node's
//! report of its own state.
//!
//! Details: [`raftbox_explain`].

/// An account of a run of programs for the page: its story, the verdicts, and the history that the programs printed.
pub mod account {
    pub use raftbox_explain::compat::account::Account;
    pub use raftbox_explain::judged_run::Printed;
}

/// One line for each event.
///
/// Details: [`raftbox_explain::event_lines`].
pub mod event_lines {
    pub use raftbox_explain::event_lines::{
        Line, Text, Tone, clock, level, log_line, milliseconds, names, operation, printable, read_mode, refusal, reply,
        role, seconds,
    };
}

/// The facts of a run that explain a failure: its faults, its operations, its messages and its output.
pub mod evidence {
    pub use raftbox_explain::evidence::{Details, Evidence, Output};
}

/// The account of a failure: the promise, the server that broke it, and the events that led there.
///
/// Details: [`raftbox_explain::failure`].
pub mod failure {
    pub use raftbox_explain::compat::failures::first;
    pub use raftbox_explain::failure::{FailureAccount, Line};
}

/// Writes a run in the JSON form of traces that Perfetto and Chrome's viewer open.
pub mod perfetto {
    pub use raftbox_explain::perfetto::{EVENTS_MAX, MARK, write};
}

#[doc(hidden)]
pub mod recorded {
    pub use raftbox_explain::watched_run::{COMMAND, GUEST, RESULT, is_one, result};
}

#[doc(hidden)]
pub mod summary {
    pub use raftbox_explain::summary::Summary;
}

/// The story of a run: one sentence for each important event.
///
/// Details: [`raftbox_explain::timeline`].
pub mod timeline {
    pub use raftbox_explain::compat::failures::with_violations;
    pub use raftbox_explain::timeline::{Entry, Tally, Timeline, dropped, seconds};
}

/// Views of a run: nodes, messages, links, clients, faults and reasons after any event.
///
/// Details: [`raftbox_explain::view`].
pub mod view {
    #[doc(no_inline)]
    pub use self::marker as tick;
    pub use raftbox_explain::view::{EventRef, EventRef as Moment, Recording, Seen, Tables, View, in_order, lane};

    /// Spans of time with a fault: a node is down or paused, links are cut or slow, a clock drifts, a disk lies or
    /// stalls.
    pub mod band {
        pub use raftbox_explain::view::band::{Band, Bands, Fault};
    }

    /// The board: the subject of a lesson's step as a table, as in the figures of the Raft paper. Each entry of a log
    /// shows its term.
    pub mod board {
        pub use raftbox_explain::compat::board::{Board, Cell, Request, Row};
    }

    /// The causal past and future of an event: Lamport's happens-before.
    pub mod causality {
        pub use raftbox_explain::view::causality::{Arrivals, Cone};
    }

    /// The operations of clients, with their attempts, answers and outcomes.
    pub mod client {
        pub use raftbox_explain::view::client::{Answer, Attempt, Operation, Operations, Outcome, Read};
    }

    /// The content of a space-time diagram: lanes, marks and messages.
    pub mod diagram {
        pub use raftbox_explain::view::diagram::{Diagram, Line, Mark, Marks, Window};
    }

    /// The differences between two states, of one run at two events or of two runs.
    pub mod diff {
        pub use raftbox_explain::view::diff::{FieldOwner as Subject, Row, diff, node_fields};
    }

    /// Log entries: their commands, the clients behind them, and their commits.
    pub mod entry {
        pub use raftbox_explain::view::entry::{Cell, Commit, Entries, Entry, NOOP, Request};
    }

    /// A run as a film: its speed on the screen, and its captions.
    ///
    /// Details: [`raftbox_explain::view::film`].
    pub mod film {
        pub use raftbox_explain::view::film::{Caption, Film, Speed};

        /// The turning points of a run with the details that the film needs: vote requests, new leaders, leaders that
        /// step down, deleted entries.
        pub mod beat {
            pub use raftbox_explain::view::milestone::{Milestone as Beat, Milestones as Beats, Reason, What};
        }

        /// The pace of a film.
        ///
        /// Details: [`raftbox_explain::view::film::pace`].
        pub mod pace {
            pub use raftbox_explain::view::film::pace::{Claim, Pace};
        }

        /// A part of a film as data. A page shows it while its engine loads.
        pub mod reel {
            pub use raftbox_explain::film_clip::{Reel, TRAIL};
        }

        /// The storyboard of a film: a sentence for each turning point, its reason, and the time on the screen that it
        /// claims.
        ///
        /// Details: [`raftbox_explain::view::film::storyboard`].
        pub mod script {
            pub use raftbox_explain::view::film::line::{FilmLine as Told, Weight, upper};
            pub use raftbox_explain::view::film::storyboard::Storyboard as Script;
        }

        /// The subject of a film: one write, from the client's request to its answer.
        pub mod subject {
            pub use raftbox_explain::view::film::followed_write::FollowedWrite as Subject;
            pub use raftbox_explain::view::film::lost_write::LostWrite as Evidence;
        }
    }

    /// The state after one event.
    pub mod frame {
        pub use raftbox_explain::view::frame::View;
    }

    /// Short labels for operations, such as `x=9`. They fit on a block of a log.
    pub mod label {
        pub use raftbox_explain::view::label::label;
    }

    /// The values of a node's state machine, as far as events prove them.
    ///
    /// Details: [`raftbox_explain::view::machine`].
    pub mod machine {
        pub use raftbox_explain::view::machine::Machine;
    }

    /// The markers of the timeline: elections, commits, faults, repairs, violations, and clients without an answer.
    pub mod marker {
        pub use raftbox_explain::view::marker::{Kind, Tick, Ticks};
    }

    /// Messages: their content, their start, and their fate.
    pub mod message {
        pub use raftbox_explain::view::message::{Fate, Message, Messages, Shape, What};
    }

    /// The state of one node: its notes, clock, alarm, disk and configuration.
    pub mod node {
        pub use raftbox_explain::view::node::{Alarm, Changed, Members, Node, PendingSync, Vote};
    }

    /// A picture of the cluster after an event: nodes, the ends of their logs, clients, links, and messages in flight.
    pub mod picture {
        pub use raftbox_explain::view::picture::{Client, Entry, Flight, Loss, Member, Node, Picture, outcome_words};
    }

    /// Programs in the view: the lines that they print, and their ends.
    pub mod program {
        pub use raftbox_explain::view::program::{Program, Programs};
        pub use raftbox_explain::view::recording::printed_line as line;
    }

    /// A recorded run: its events, and views after any of them.
    ///
    /// Details: [`raftbox_explain::view::recording`].
    pub mod recording {
        pub use raftbox_explain::view::recording::Recording;
    }

    /// The match and next index that each leader has for its followers, as far as messages prove them.
    ///
    /// Details: [`raftbox_explain::view::replication`].
    pub mod replication {
        pub use raftbox_explain::view::replication::{Mode, Progress, Replications};
    }

    /// One sentence for each event, with numbers.
    pub mod sentence {
        pub use raftbox_explain::view::sentence::Scene;
    }

    /// Tables about the whole run so far.
    pub mod tables {
        pub use raftbox_explain::view::tables::Tables;
    }

    /// The rule behind an event, with the values that were compared.
    pub mod why {
        pub use raftbox_explain::view::why::{Why, of};

        /// Why an entry is committed, or is not.
        pub mod commit {
            pub use raftbox_explain::view::why::commit::of;
        }

        /// The rules that a `Why` names: those of Raft, close to the words of the paper, and those of raftbox.
        pub mod rule {
            pub use raftbox_explain::view::why::rule::{
                ALARM, ALL, ANSWER, APPEND_CONFLICT, APPEND_NEW, APPEND_PREVIOUS, APPEND_TERM, APPLY, BOOT, CATCH_UP,
                CHECK_QUORUM, COMMIT_FOLLOWER, CONFIGURATION, CRASH, CUT, DISK, DISK_STALL, ELECTION_TIMEOUT, FOLLOW,
                HALT, HIGHER_TERM, JOINT, LEADER_APPEND, LEADER_COMMIT, LEADER_NOOP, LEADER_OLD_TERM, LEASE, LOG_FULL,
                LOSS, MAJORITY, MALFORMED, MOOT, NO_LEADER, ONE_CHANGE, ONE_VOTER, OTHER_LEADER, OWN_COMMIT,
                PERSISTENT, PRE_VOTE, PROPERTY, READ, REDIRECT, REMOVED, RETRY, Rule, SESSION, SNAPSHOT, STALE,
                SYNC_FAILED, TRANSFER, TRAP, UNCOMMITTED, UNKNOWN, VOTE_ALIVE, VOTE_LOG, VOTE_ONCE, VOTE_TERM, VOTERS,
            };
        }
    }
}
