//! The flags that change a scenario, for `run`, `hunt` and `cluster`.
//!
//! A *guest* is a Raft node written for raftbox, and its *arena* is its memory. A *profile* is a named set of defaults.

use super::values::{parse_quantity, parse_setting, parse_whole_number};
use crate::cluster::Changes;
use clap::ValueHint;
use raftbox_event::units::{Size, Span};
use std::path::PathBuf;

/// The options that determine a run, in addition to the scenario and the seed.
#[derive(clap::Args, Clone, Debug, Default)]
pub(crate) struct RunOptions {
    /// Number of nodes, 1 to 9 [default: from the scenario]
    #[arg(long, value_name = "N", value_parser = parse_whole_number, allow_negative_numbers = true, help_heading = "Run options")]
    pub(crate) nodes: Option<u32>,
    /// Take the values that the scenario does not set from this profile, such as calm, lossy or chaos
    #[arg(long, value_name = "NAME", help_heading = "Run options")]
    pub(crate) profile: Option<String>,
    /// Virtual time in which faults happen and clients send requests: 500ms, 20s, 5m
    #[arg(long = "for", value_name = "DURATION", value_parser = parse_quantity::<Span>, help_heading = "Run options")]
    pub(crate) duration: Option<Span>,
    /// Change one value; can be repeated. NAME is a key such as network.loss, a placeholder {NAME} of a cluster file,
    /// or a setting of nodes such as election_min. A version that has the setting keeps its own value
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse_setting, help_heading = "Run options")]
    pub(crate) set: Vec<(String, String)>,
    /// Switch these random faults off, such as replace,rot. The other faults stay the same, except in bursts
    #[arg(long, value_name = "KINDS", value_delimiter = ',', help_heading = "Run options")]
    pub(crate) without: Vec<String>,
    /// Your own Raft node: a script (.js), a WebAssembly module, or the folder of its crate, which raftbox builds
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Run options")]
    pub(crate) guest: Option<PathBuf>,
    /// Older build of your node, to run beside the other one: on every second node, or as the scenario says (see
    /// `rolling-upgrade`)
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Run options")]
    pub(crate) old: Option<PathBuf>,
    /// Memory of each node, 1MiB to 256MiB [default: from the scenario, or 4MiB]
    #[arg(long, value_name = "SIZE", value_parser = parse_quantity::<Size>, help_heading = "Run options")]
    pub(crate) arena: Option<Size>,
}

impl RunOptions {
    /// Returns the options that make some changes.
    pub(crate) fn of(changes: Changes) -> Self {
        let Changes { nodes, profile, duration, set, without, guest, old, arena, .. } = changes;
        Self { nodes, profile, duration, set, without, guest, old, arena }
    }

    /// Returns the changes that these options make to a scenario.
    pub(crate) fn changes(&self) -> Changes {
        let Self { nodes, profile, duration, set, without, guest, old, arena } = self.clone();
        Changes { nodes, profile, duration, set, without, guest, old, arena, ..Changes::default() }
    }
}
