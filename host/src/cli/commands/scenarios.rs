//! `scenarios`: lists the built-in scenarios, or prints one of them, their guide or their JSON Schema.

use crate::Error;
use crate::cli::arguments::scenarios::Args;
use crate::cli::exit_code;
use crate::cli::output::scenarios;
use crate::environment::Environment;
use raftbox_scenario::{parted, text_of};
use raftbox_tools::conformance;
use raftbox_tools::error::wrong;
use std::io::Write;

/// `tests/rules/schema.rs` generates this file.
const SCHEMA: &[u8] = include_bytes!("../../../schema.json");

/// Runs the command, and returns its exit code.
pub(crate) fn run(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    if args.guide {
        scenarios::print_guide(out)?;
    } else if args.schema {
        out.write_all(SCHEMA)?;
    } else if let Some(name) = &args.name {
        out.write_all(find_text(name)?.as_bytes())?;
    } else {
        scenarios::print_list(environment, out)?;
    }
    Ok(exit_code::SUCCESS)
}

/// Returns the file of a built-in scenario. A name such as `figure-8:by-count` stands for the whole file.
fn find_text(name: &str) -> Result<&'static str, Error> {
    conformance::scenario(name, None).map_err(|mistake| wrong(mistake.to_string()))?;
    let (file_name, _variant) = parted(name);
    Ok(conformance::text_of(file_name).or_else(|| text_of(file_name)).unwrap_or_default())
}
