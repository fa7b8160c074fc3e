//! The flags of `raftbox test` for a WebAssembly module or a pack of tests, which `commands/test_program.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.

use super::program_options::{Options, ShrinkFlags};
use super::request::Request;
use super::values;
use crate::Error;
use crate::subject::{Module, Subject};
use clap::ValueHint;
use raftbox_tools::error::wrong;
use std::path::{Path, PathBuf};

#[derive(clap::Args, Debug)]
pub(crate) struct Flags {
    /// Arguments of the program
    #[arg(last = true, value_name = "ARGS")]
    args: Vec<String>,
    /// Folder that the program sees as its root; the program cannot change it
    #[arg(long, value_name = "FOLDER", default_value = ".", value_hint = ValueHint::DirPath, help_heading = "Run options")]
    dir: PathBuf,
    /// Variable of the program's environment; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = values::parse_setting, help_heading = "Run options")]
    env: Vec<(String, String)>,
    #[command(flatten)]
    options: Options,
    #[command(flatten)]
    shrink: ShrinkFlags,
    // The flags of clusters parse, so that the error can say why they do not apply.
    #[arg(long = "for", aliases = ["nodes", "without", "history", "out", "html"], hide = true)]
    of_clusters: Vec<String>,
}

impl Flags {
    /// Returns the request for a module. The flags add to those that it has.
    pub(crate) fn into_request(self, mut module: Module) -> Result<Request, Error> {
        if !self.of_clusters.is_empty() {
            let why = "a test runs alone until it ends, without faults or events; its seed repeats it";
            return Err(wrong(format!(
                "--for, --nodes, --without, --history, --out and --html are for clusters: {why}"
            )));
        }

        if self.dir != Path::new(".") {
            module.root = Some(self.dir);
        }
        module.env.extend(self.env);
        module.args.extend(self.args);

        let mut request = self.options.into_request(Subject::Module(module));
        request.outputs.shrink = self.shrink;
        Ok(request)
    }
}
