//! Measures how well a cluster works: how long it is down, how fast it writes, and what that costs.
//!
//! Each run gives one number for each [`Quantity`]. It covers the fault window (`for`), and not the repair after it. All
//! times are simulated. The runs of one scenario are a [`Series`], and an experiment compares several of those.
//!
//! ```text
//! events ──Meter──▶ Measurement ──seeds──▶ Series ──one quantity──▶ Distribution ──▶ table, plot, CSV, JSON
//! ```
//!
//! A run can end during an outage. Its time is then *open*: the outage would have lasted longer. Such a run counts with
//! its time so far, and is marked.
//!
//! The command and the page use this same code. It has no floats, so both give the same digits.
//!
//! | file | contents |
//! |---|---|
//! | `quantity` | the quantities, with their names and units |
//! | `meter` | follows the events of a run |
//! | `writes` | finds the gaps and latencies in the history of its clients |
//! | `distribution` | sorts the runs of a series by one quantity |
//! | `plot`, `axis` | draw distributions as SVG |
//! | `export` | writes all runs as CSV or JSON |

mod axis;
mod distribution;
pub mod export;
mod meter;
pub mod plot;
mod quantity;
mod writes;

pub use distribution::{Distribution, Point};
pub use meter::Meter;
pub use quantity::Quantity;
pub(crate) use quantity::decimal;

use raftbox_event::Micros;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::Not;

/// The numbers of one run. A ledger stores them under these names. A number is missing if the run does not show it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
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
    #[serde(skip_serializing_if = "Not::not")]
    ends_without_leader: bool,
    #[serde(skip_serializing_if = "Not::not")]
    ends_without_writes: bool,
}

impl Measurement {
    /// Whether the cluster was still down at the end of the fault window.
    #[must_use]
    pub fn never_recovered(&self) -> bool {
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
    /// Returns the number of runs in which the cluster was still down at the end.
    #[must_use]
    pub fn never_recovered(&self) -> u64 {
        self.runs.values().filter(|run| run.never_recovered()).count() as u64
    }

    /// Says how many runs never recovered, and what they lacked. Returns `None` if all did.
    #[must_use]
    pub fn describe_unrecovered(&self) -> Option<String> {
        let count = self.never_recovered();
        let leaderless = self.runs.values().filter(|run| run.ends_without_leader).count() as u64;
        let state = match (leaderless, count - leaderless) {
            (0, 0) => return None,
            (_, 0) => "no leader".to_owned(),
            (0, _) => "a leader, but writes had not resumed".to_owned(),
            (_, others) => format!("no leader ({leaderless}), or writes had not resumed ({others})"),
        };
        Some(format!("{count} of {} runs never recovered: at their end there was {state}", self.runs.len()))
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

/// Returns the smallest item that is at least as large as this share of a sorted list. So it is always a real item.
fn percentile<T>(sorted: &[T], percent: usize) -> Option<&T> {
    sorted.get((sorted.len() * percent).div_ceil(100).saturating_sub(1))
}
