//! A failing run after shrinking. `work/shrinking.rs` finds it, and `output/shrunk_run.rs` prints it.
//!
//! The library returns a [`Shrunk`], the smallest scenario that it has found with the same violation. A [`ShrunkRun`]
//! adds its *account*, the few events that lead to the violation, and the other data of its text.
//!
//! A *walk* is a run of random *large steps*, such as "S2 times out until it leads". If a result has only such steps,
//! each one gets a [`Row`] with the logs of the nodes after it.

use super::account::SeedAccount;
use crate::cli::deadline::EarlyEnd;
use crate::cluster::Built;
use raftbox_scenario::plan::Header;
use raftbox_tools::shrink::{Shrunk, shrunk_header};
use raftbox_tools::steps::Row;

/// A seed whose walk violates a property.
#[derive(Clone, Copy)]
pub(crate) struct FailingWalk<'a> {
    pub(crate) seed: u64,
    pub(crate) property: &'a str,
}

/// The parts of a shrunk run that are needed to write its files, such as the HTML page.
pub(crate) struct ShrunkExample {
    pub(crate) header: Header,
    pub(crate) account: Option<SeedAccount>,
}

/// A shrunk run, with everything that its text says.
pub(crate) struct ShrunkRun {
    pub(crate) shrunk: Shrunk,
    /// The seed of the original run.
    pub(crate) seed: u64,
    /// The name of the original scenario.
    pub(crate) scenario_name: String,
    /// The flag that selects the user's node, with a leading space, or nothing.
    pub(crate) guest_flag: String,
    /// The release that made the run, if it is an earlier one.
    pub(crate) release: Option<&'static str>,
    /// The reason why the shrinking has ended early, if it has. The result can then have steps that it does not need.
    pub(crate) early_end: Option<EarlyEnd>,
    /// The account of the result, with the faults that it needs.
    pub(crate) seed_account: Option<SeedAccount>,
    /// Its large steps with the logs after each.
    pub(crate) rows: Vec<Row>,
}

impl ShrunkRun {
    pub(crate) fn into_example(self, built: &Built) -> ShrunkExample {
        ShrunkExample { header: shrunk_header(&built.header(self.seed), self.shrunk.plan), account: self.seed_account }
    }
}
