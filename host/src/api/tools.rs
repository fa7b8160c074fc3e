//! *For compatibility.* Tests a node under many seeds, shrinks failures, and saves and shares runs.
//!
//! Earlier releases exported these names. They keep compiling, and none is added. New code starts with `Cluster` or
//! `Test` in the [crate] root.
//!
//! A *guest* is a Raft node written for raftbox. A *plan* is a scenario with a seed, and with *interventions*, the
//! steps that a user adds.

/// Branches: variants of one run with different interventions.
///
/// Details: [`raftbox_tools::branch`].
pub mod branch {
    pub use raftbox_tools::branch::{Branch, BranchId, Fork, Tree, Wrong};
}

/// Campaigns run many seeds of a scenario in `cargo test`. Each failure is reported with a command that reproduces it.
///
/// Details: [`raftbox_tools::campaign`].
#[cfg(feature = "wasmtime")]
pub mod campaign {
    pub use raftbox_tools::campaign::{Campaign, Report};
}

/// Runs a guest in known situations: public reports, the situations that teach Raft, the tests of a course, and random
/// faults.
#[cfg(not(target_family = "wasm"))]
pub mod conformance {
    pub use raftbox_tools::compat::failures::Verdict;
    pub use raftbox_tools::compat::plans::scenario;
    pub use raftbox_tools::conformance::{Case, GROUPS, REPORTS, cases, text_of};
}

#[cfg(not(target_family = "wasm"))]
#[doc(hidden)]
pub mod error {
    pub use raftbox_tools::error::{Error, wrong};
}

#[cfg(not(target_family = "wasm"))]
#[doc(hidden)]
pub mod files {
    pub use raftbox_tools::files::{
        CLUSTER_MARK, PACK_MARK, PRINTED_MARK, all_written, check_history, check_new, check_out, is_device, read,
        read_run, read_scenario, read_text, starts_with, text, unwritten, write_new, write_run,
    };
}

/// A hunt runs many seeds of a scenario, and checks every property in each run.
///
/// Details: [`raftbox_tools::hunt`].
#[cfg(not(target_family = "wasm"))]
pub mod hunt {
    pub use raftbox_scenario::compat::released::failures::Broken;
    pub use raftbox_tools::compat::failures::Outcome;
    pub use raftbox_tools::compat::plans::{
        judge, judge_and_observe, judge_twice, judge_twice_until, judge_until, twice,
    };
    #[doc(hidden)]
    pub use raftbox_tools::hunt::story;
    pub use raftbox_tools::hunt::{DETERMINISM, Difference, Hunt, cores};

    /// Groups the failures of a hunt by their cause, because one bug fails many seeds in nearly the same way.
    pub mod causes {
        pub use raftbox_tools::compat::failures::Cause;
        pub use raftbox_tools::hunt::causes::Causes;
        #[doc(hidden)]
        pub use raftbox_tools::hunt::causes::Tested;
    }

    #[doc(hidden)]
    pub mod coverage {
        pub use raftbox_tools::hunt::coverage::{Coverage, Covered, Summary};
    }

    /// The ledger of a hunt: the result of each seed as a line of JSON.
    ///
    /// Details: [`raftbox_tools::hunt::ledger`].
    pub mod ledger {
        pub use raftbox_tools::compat::plans::name;
        #[doc(hidden)]
        pub use raftbox_tools::hunt::ledger::name_of;
        pub use raftbox_tools::hunt::ledger::{Before, Entry, MARK, read};
    }

    /// Checks whether nodes accept the settings of a scenario. A guest halts at its first boot if it does not know a
    /// setting, and then every seed would fail.
    pub mod settings {
        pub use raftbox_tools::compat::plans::refused;
    }

    /// Counts the events of a run: faults by kind, states of the cluster, and the properties that the guest reports.
    pub mod tally {
        pub use raftbox_tools::hunt::tally::{Counts, Tally};
    }
}

#[cfg(not(target_family = "wasm"))]
#[doc(hidden)]
pub mod likelihood {
    pub use raftbox_tools::likelihood::{Likelihood, PATIENCE, Point, SAMPLES, measure};
}

#[cfg(not(target_family = "wasm"))]
#[doc(hidden)]
pub mod needed {
    pub use raftbox_tools::needed::{Needed, Start, find};
}

/// Run files save a run, to send, replay or compare it.
///
/// Details: [`raftbox_tools::run_file`].
pub mod run_file {
    pub use raftbox_tools::run_file::{Body, Broken, FORMAT, Head, MARK, PackedGuest, RunFile};
}

#[cfg(not(target_family = "wasm"))]
#[doc(hidden)]
pub mod search {
    pub use raftbox_tools::search::{About, Observer, Search, Searchable, Stop, Summary, Worker};

    pub mod merge {
        pub use raftbox_tools::search::merge::{Merged, read};
    }

    pub mod shard {
        pub use raftbox_tools::search::shard::{fill, of_this_process};
    }
}

/// Share links: a plan and a position in its run, as a text that fits after the `#` of a URL.
///
/// Details: [`raftbox_tools::share_link`].
pub mod share_link {
    pub use raftbox_tools::share_link::{Broken, FORMAT, LETTERS_MAX, Link, RECORDED, ShareLink, Written, recorded};
}

/// Shrinking reduces a failing run, and keeps its violation.
///
/// Details: [`raftbox_tools::shrink`].
#[cfg(not(target_family = "wasm"))]
pub mod shrink {
    pub use raftbox_tools::compat::shrinking::{Shrunk, materialized, shrink, shrink_until, shrunk_header, told};
    pub use raftbox_tools::shrink::ShrinkError as Failure;
    #[doc(hidden)]
    pub use raftbox_tools::shrink::{Engines, Progress, minimize, shrink_on, without};
}

#[cfg(not(target_family = "wasm"))]
#[doc(hidden)]
pub mod trials {
    pub use raftbox_tools::trials::{IsDropped, Job, Runner, Trials, on_threads};
}
