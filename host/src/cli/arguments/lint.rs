//! The arguments of `raftbox lint`, which `commands/lint.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.

use super::values::parse_quantity;
use clap::ValueHint;
use raftbox_event::units::Size;
use raftbox_scenario::Scenario;
use std::path::PathBuf;

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// WebAssembly module to check, or the folder of its crate
    #[arg(value_name = "GUEST", value_hint = ValueHint::FilePath)]
    pub(crate) guest: PathBuf,
    /// Memory of each node, like `arena` in a scenario and `raftbox run --arena`
    #[arg(long, value_name = "SIZE", value_parser = parse_quantity::<Size>, default_value_t = Scenario::default().arena)]
    pub(crate) arena: Size,
}
