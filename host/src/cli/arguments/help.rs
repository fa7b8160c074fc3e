//! The arguments of `raftbox help`, which `commands/help.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Command, property, fault, move, setting or term, such as hunt, commit-rule, swizzle or digest
    #[arg(value_name = "WORD")]
    pub(crate) words: Vec<String>,
}
