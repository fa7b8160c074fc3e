//! Measures how well a cluster works: how long it is down, how fast it writes, and what that costs.
//!
//! Each run gives one number for each [`Quantity`]. All but `recovery` cover only the *fault window*, the time in which
//! clients work and faults happen (the key `for`). All times are simulated. The runs of one scenario are a [`Series`],
//! and an experiment compares several of those.
//!
//! ```text
//! events ──Meter──▶ Measurement ──seeds──▶ Series ──one quantity──▶ Distribution ──▶ table, plot, CSV, JSON
//! ```
//!
//! That window can end during an outage. Its time is then *open*: the outage would have lasted longer. Such a run
//! counts with its time so far, and is marked.
//!
//! The command line and raftbox's web page use this same code. It has no floats, so both give the same digits.
//!
//! | file | contents |
//! |---|---|
//! | `quantity` | the quantities, with their names and units |
//! | `meter` | follows the events of a run |
//! | `writes` | finds the gaps and latencies in the history of its clients |
//! | `repairs` | finds the time from a repair to the next success |
//! | `distribution` | sorts the runs of a series by one quantity |
//! | `cutoff` | gives unfinished runs one lower limit |
//! | `growth` | sums up the memory, tasks and descriptors of servers |
//! | `plot`, `axis`, `labels` | draw distributions as SVG |
//! | `answer` | compares them in one sentence |
//! | `export` | writes all runs as CSV or JSON |

pub mod answer;
mod axis;
pub mod cutoff;
mod distribution;
pub mod export;
mod growth;
mod labels;
mod meter;
pub mod plot;
mod quantity;
mod repairs;
mod writes;

pub use distribution::{Distribution, Point};
pub use growth::LargestGroup;
pub use meter::Meter;
pub use quantity::Quantity;
pub use quantity::decimal;

use raftbox_event::{Micros, NodeId};
use raftbox_observe::census::Census;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::Not;

/// The numbers of one run. A ledger, the file with the result of each seed, stores them under these names. A number is
/// missing if the run does not show it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[allow(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct Measurement {
    #[serde(skip_serializing_if = "Option::is_none")]
    leaderless: Option<Micros>,
    #[serde(skip_serializing_if = "Option::is_none")]
    write_gap: Option<Micros>,
    /// The median and the 99th percentile.
    #[serde(skip_serializing_if = "Option::is_none")]
    latency: Option<[Micros; 2]>,
    #[serde(skip_serializing_if = "Option::is_none")]
    elections: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    terms: Option<u64>,
    /// The number of messages between servers, and the highest commit index.
    #[serde(skip_serializing_if = "Option::is_none")]
    messages: Option<[u64; 2]>,
    #[serde(skip_serializing_if = "Option::is_none")]
    recovery: Option<Micros>,
    #[serde(skip_serializing_if = "Not::not")]
    is_recovery_open: bool,
    /// Whether the cluster was down from the end of the fault window to the end of the run.
    #[serde(skip_serializing_if = "Not::not")]
    never_recovered: bool,
    // These two are about the end of the fault window.
    #[serde(skip_serializing_if = "Not::not")]
    ends_without_leader: bool,
    #[serde(skip_serializing_if = "Not::not")]
    ends_without_writes: bool,
    /// The memory, tasks and descriptors of each server that was running at the end.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    servers: Vec<(NodeId, Census)>,
}

impl Measurement {
    /// Whether the cluster was still down at the end of the fault window.
    #[must_use]
    pub fn is_down_at_end(&self) -> bool {
        self.ends_without_leader || self.ends_without_writes
    }
}

/// The runs of one scenario.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Series {
    /// Its name in tables and plots, such as `nodes=3`.
    pub label: String,
    /// The measurement of each seed.
    pub runs: BTreeMap<u64, Measurement>,
    /// The command that repeats a run: the parts before and after the seed.
    pub command: Option<[String; 2]>,
}

impl Series {
    fn count(&self, is_counted: impl Fn(&Measurement) -> bool) -> u64 {
        self.runs.values().filter(|run| is_counted(run)).count() as u64
    }

    /// Returns the number of runs in which the cluster was still down at the end of the fault window.
    #[must_use]
    pub fn down_at_end(&self) -> u64 {
        self.count(Measurement::is_down_at_end)
    }

    /// Returns the number of runs in which the cluster did not come back after that window either.
    #[must_use]
    pub fn never_recovered(&self) -> u64 {
        self.count(|run| run.never_recovered)
    }

    /// Says how many runs were down at the end of the fault window, what they lacked, and how many never recovered.
    #[must_use]
    pub fn describe_unrecovered(&self) -> Option<String> {
        let runs = self.runs.len();
        let count = self.down_at_end();
        let leaderless = self.count(|run| run.ends_without_leader);
        let state = match (leaderless, count - leaderless) {
            (0, 0) => None,
            (_, 0) => Some("no leader".to_owned()),
            (0, _) => Some("no writes".to_owned()),
            (_, others) => Some(format!("no leader ({leaderless}) or no writes ({others})")),
        };

        let down = state.map(|state| format!("{count} of {runs} runs had {state} at the end of the measured time"));
        let never = match self.never_recovered() {
            0 => None,
            count => Some(format!("{count} of {runs} runs never recovered")),
        };
        down.into_iter().chain(never).reduce(|down, never| format!("{down}; {never}"))
    }

    /// Returns the command that repeats a run.
    #[must_use]
    pub fn command_of(&self, seed: u64) -> Option<String> {
        self.command.as_ref().map(|command| command_with_seed(command, seed))
    }
}

/// Puts a seed between the two parts of a command.
pub(crate) fn command_with_seed([before, after]: &[String; 2], seed: u64) -> String {
    format!("{before}{seed}{after}")
}

/// Returns a percentile of a sorted list by the nearest-rank method, so the result is always one of its items.
fn percentile<T>(sorted: &[T], percent: usize) -> Option<&T> {
    sorted.get((sorted.len() * percent).div_ceil(100).saturating_sub(1))
}
