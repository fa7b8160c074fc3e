//! *For compatibility.* Checks the properties of Raft and linearizability, by the events of a run.
//!
//! Earlier releases exported these names. They keep compiling, and none is added. New code starts with `Cluster` or
//! `Test` in the [crate] root.
//!
//! A *note* is a Raft node's report of its own state, such as its role. A *program* is an ordinary server or client.
//!
//! Details: [`raftbox_check`].

pub use raftbox_check::{
    Checkers, Contradiction, Expected, LINEARIZABILITY, Observed, TRAP, Verdict, Violation, claim,
};
#[doc(hidden)]
pub use raftbox_check::{OWN_PROPERTIES, audited_key_kind as family, known};

#[doc(hidden)]
pub mod assertions {
    pub use raftbox_check::assertions::{Assertion, Counts, shown, start, take};
}

/// Assumptions of the properties that a fault or a step can break by itself.
pub mod assumptions {
    pub use raftbox_check::assumptions::{ASSUMPTIONS, Assumption};
}

/// Histories: the requests of clients to a key/value store, and the answers, in the order in which the clients saw
/// them.
///
/// Details: [`raftbox_check::history`].
pub mod history {
    #[doc(hidden)]
    pub use raftbox_check::history::REGISTER;
    pub use raftbox_check::history::{Answer, Call, History, Operation, by_key, shown};

    /// Histories as text: reads many formats, and writes the format of Jepsen.
    ///
    /// Details: [`raftbox_check::history::edn`].
    pub mod edn {
        pub use raftbox_check::history::edn::{
            MARK, Mistake, Order, Recorded, is_written_by_raftbox, parse, parse_by_time, value, write,
        };
    }

    #[doc(hidden)]
    pub mod judgement {
        pub use raftbox_check::history::judgement::{InconclusiveReason as Doubt, Judgement, judge};
    }

    /// Checks whether a history is linearizable: each operation could have taken effect at one point between its
    /// request and its answer (Herlihy and Wing, 1990).
    ///
    /// Details: [`raftbox_check::history::linearizability`].
    pub mod linearizability {
        #[doc(hidden)]
        pub use raftbox_check::history::linearizability::{Checked, in_one_line};
        pub use raftbox_check::history::linearizability::{
            Counterexample, Initial, Options, Report, Verdict, check, check_from, explain,
        };

        #[doc(hidden)]
        pub mod drawing {
            pub use raftbox_check::history::linearizability::drawing::{PAGE_MARK, PICTURE_MARK, draw, escaped, page};
        }
    }

    /// Records the history of a run from the requests and answers of its clients. Notes of nodes are not used.
    ///
    /// Details: [`raftbox_check::history::recorder`].
    pub mod recorder {
        pub use raftbox_check::history::recorder::Recorder;
    }
}

/// The notes that properties need, in the order in which the author of a node should write them.
pub mod needs {
    pub use raftbox_check::needs::{NEEDS, Need, NoteKinds};
}

/// Judges a cluster of programs: by how they end, and by the logs, assertions and history that they print.
pub mod programs {
    pub use raftbox_check::programs::{
        ELECTION_SAFETY, Failure, HISTORY, Judged, LIVENESS, LOG_RULES, PROGRAMS, Programs, is_entry,
    };
    #[doc(hidden)]
    pub use raftbox_check::programs::{STABLE, Starts};
}

#[doc(hidden)]
pub mod reasons {
    pub use raftbox_check::reasons::{
        IsLog, begins_crash, crash_reason as crash, failed_tests, last_line, rust_panic, test_in,
    };
}
