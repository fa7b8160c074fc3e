//! Replays a cluster run that release 0.1.1 saved, and prints the result. Such a file has a digest, but no events.

use crate::Error;
use crate::cli::output::paint::{BAD, GOOD};
use crate::cli::output::scope::status_line;
use crate::environment::Environment;
use raftbox_programs::ProgramError;
use raftbox_programs::compat::v0_1_1;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use raftbox_tools::search::Conclusion;
use serde_json::json;
use std::io::Write;
use std::path::Path;

/// The flags of `replay`, as far as they matter here.
#[derive(Clone, Copy)]
pub(crate) struct Flags {
    /// Whether the user has given a flag that such a file cannot serve.
    pub(crate) has_unsupported: bool,
    pub(crate) is_json: bool,
    pub(crate) is_quiet: bool,
}

/// Whether a file is such a run.
pub(crate) fn is_cluster_run(path: &Path) -> bool {
    files::starts_with(path, files::CLUSTER_MARK)
}

/// Replays the file. It passes if the run has the recorded digest and no failure.
pub(crate) fn replay(
    path: &Path,
    flags: Flags,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<Conclusion, Error> {
    let name = path.to_string_lossy();
    if flags.has_unsupported {
        return Err(wrong(format!(
            "{name}: release 0.1.1 saved this run without its events; only --quiet and --format work here"
        )));
    }

    let compile =
        |module: &[u8]| environment.compile("a program", module).map_err(|error| ProgramError(error.to_string()));
    let replayed = v0_1_1::replay(&files::read(path, "run file")?, &compile);
    let v0_1_1::Replayed { name, seed, recorded, run, failures } =
        replayed.map_err(|failure| wrong(format!("{name}: {failure}")))?;
    let is_same = run.digest() == recorded;
    let conclusion = if failures.is_empty() { Conclusion::Pass } else { Conclusion::Failure };

    if flags.is_json {
        let failures: Vec<_> = failures.iter().map(|(name, what)| json!({ "name": name, "message": what })).collect();
        let object = json!({
            "program": name, "seed": seed, "failures": failures, "digest": run.digest().to_string(),
            "recorded_digest": recorded.to_string(), "same": is_same, "ok": is_same && failures.is_empty(),
        });
        writeln!(out, "{object}")?;
    } else {
        out.write_all(if flags.is_quiet { &[] } else { &run.output })?;
        writeln!(out, "{}", status_line(&name, conclusion, run.time.as_micros()))?;
        match is_same {
            true => writeln!(out, "{GOOD}✓ as recorded{GOOD:#}")?,
            false => writeln!(out, "{BAD}✗ not as recorded{BAD:#}: another version of raftbox made this file")?,
        }
    }
    Ok(if is_same { conclusion } else { Conclusion::Failure })
}
