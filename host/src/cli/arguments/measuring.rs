//! The flags that ask a search for measurements, such as the time without a leader. `output/measure.rs` prints them.

use clap::ValueHint;
use raftbox_tools::measure::Quantity;
use raftbox_tools::search::shard;
use std::path::PathBuf;

/// The flags that ask for measurements.
#[derive(clap::Args, Clone, Debug, Default)]
pub(crate) struct Measuring {
    /// Print a table of outages, latencies, elections and messages. The plot and the printed commands are about one
    /// quantity: leaderless (the default), write-gap, latency, latency-p99, elections, terms, messages or recovery
    #[arg(long, value_name = "QUANTITY", num_args = 0..=1, require_equals = true, help_heading = "Output")]
    #[arg(default_missing_value = "leaderless", value_parser = str::parse::<Quantity>)]
    pub(crate) measure: Option<Quantity>,
    /// Write the measurements of each seed, as CSV or JSON. {shard} becomes the number of the shard
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(crate) data: Option<PathBuf>,
    /// Draw the distribution of the measured quantity. {shard} becomes the number of the shard
    #[arg(long, value_name = "SVG", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(crate) plot: Option<PathBuf>,
}

impl Measuring {
    pub(crate) fn is_wanted(&self) -> bool {
        self.measure.is_some() || self.data.is_some() || self.plot.is_some()
    }

    /// Gives each machine its own files, if their names have `{shard}`.
    pub(crate) fn for_shard(&self, shard: (u64, u64)) -> Self {
        let fill = |file: &Option<PathBuf>| file.as_deref().map(|file| shard::fill(file, shard));
        Self { measure: self.measure, data: fill(&self.data), plot: fill(&self.plot) }
    }
}
