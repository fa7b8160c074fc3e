//! Replays a cluster run that release 0.1.1 saved, and prints the result. Such a file has a digest, but no events.
//!
//! The simulator of that release recorded only text, so no run file can hold its run. `--out` saves a [`Transcript`]
//! instead, which opens without that simulator.

use crate::Error;
use crate::cli::output::paint::{BAD, GOOD};
use crate::cli::output::replay::print_saved;
use crate::cli::output::scope::status_line;
use crate::environment::Environment;
use raftbox_event::trace::Digest;
use raftbox_event::{Micros, printable};
use raftbox_programs::ProgramError;
use raftbox_programs::compat::v0_1_1;
use raftbox_scenario::gzip;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use raftbox_tools::search::Conclusion;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::io::{self, Write};
use std::path::Path;

/// The first line of a transcript. Its JSON follows, compressed with gzip.
const TRANSCRIPT_MARK: &str = "{\"raftbox_cluster\":2}\n";
/// The most bytes of that JSON.
const TRANSCRIPT_BYTES_MAX: usize = 1 << 30;

/// The flags of `replay`, as far as they matter here.
#[derive(Clone, Copy)]
pub(crate) struct Flags<'a> {
    /// Whether the user has given a flag that such a file cannot serve.
    pub(crate) has_unsupported: bool,
    pub(crate) is_json: bool,
    pub(crate) is_quiet: bool,
    pub(crate) out: Option<&'a Path>,
}

/// All that the replay of such a run prints.
#[derive(Serialize, Deserialize)]
struct Transcript {
    name: String,
    seed: u64,
    digest: Digest,
    recorded_digest: Digest,
    /// The name and the message of each failure.
    failures: Vec<(String, String)>,
    ended_at: Micros,
    text: String,
}

/// Whether a file is such a run, or its transcript.
pub(crate) fn is_cluster_run(path: &Path) -> bool {
    files::starts_with(path, files::CLUSTER_MARK)
}

/// Replays the file. It passes if the run has the recorded digest and no failure.
pub(crate) fn replay(
    path: &Path,
    flags: Flags<'_>,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<Conclusion, Error> {
    let name = path.to_string_lossy();
    if flags.has_unsupported {
        return Err(wrong(format!(
            "{name}: release 0.1.1 saved this run without its events; only --quiet, --format and --out work here"
        )));
    }
    // A transcript lacks the programs, so it must not replace the original file.
    if let Some(file) = flags.out {
        files::check_new("--out", file, TRANSCRIPT_MARK, "transcript of a run of release 0.1.1")?;
    }

    let bytes = files::read(path, "run file")?;
    let compressed = bytes.strip_prefix(TRANSCRIPT_MARK.as_bytes());
    let transcript = match compressed {
        Some(compressed) => Transcript::unpack(compressed),
        None => Transcript::of_replay(&bytes, environment),
    };
    let transcript = transcript.map_err(|failure| wrong(format!("{name}: {failure}")))?;
    transcript.print(flags, compressed.is_none(), out)?;

    if let Some(file) = flags.out {
        if !transcript.is_same() {
            return Err(wrong("--out: the replay differs from the recorded run, so it was not saved"));
        }
        let size = files::write_private("--out", file, &transcript.pack())?;
        if !flags.is_json {
            print_saved(file, size, out)?;
            writeln!(out, "note: that file has the text and the verdict of this run, but not its programs")?;
        }
    }
    Ok(if transcript.is_same() { transcript.conclusion() } else { Conclusion::Failure })
}

impl Transcript {
    /// Runs the programs in a file again, on the simulator of release 0.1.1.
    fn of_replay(bytes: &[u8], environment: &Environment) -> Result<Self, ProgramError> {
        let compile =
            |module: &[u8]| environment.compile("a program", module).map_err(|error| ProgramError(error.to_string()));
        let v0_1_1::Replayed { name, seed, recorded, run, failures } = v0_1_1::replay(bytes, &compile)?;
        Ok(Self {
            name,
            seed,
            digest: run.digest(),
            recorded_digest: recorded,
            failures,
            ended_at: run.time.as_micros(),
            text: String::from_utf8_lossy(&run.output).into_owned(),
        })
    }

    fn unpack(compressed: &[u8]) -> Result<Self, ProgramError> {
        let json = gzip::unpack(compressed, TRANSCRIPT_BYTES_MAX);
        let transcript = json.and_then(|json| serde_json::from_slice(&json).ok());
        transcript.ok_or_else(|| ProgramError("this file is damaged or incomplete; copy it again".into()))
    }

    /// Returns the bytes of its file.
    fn pack(&self) -> Vec<u8> {
        let json = serde_json::to_vec(self).expect("every field has a JSON form");
        [TRANSCRIPT_MARK.as_bytes(), &gzip::pack(&json)].concat()
    }

    fn is_same(&self) -> bool {
        self.digest == self.recorded_digest
    }

    fn conclusion(&self) -> Conclusion {
        if self.failures.is_empty() { Conclusion::Pass } else { Conclusion::Failure }
    }

    /// `is_repeated` says whether the programs have run again.
    fn print(&self, flags: Flags<'_>, is_repeated: bool, out: &mut dyn Write) -> io::Result<()> {
        if flags.is_json {
            let failures =
                Vec::from_iter(self.failures.iter().map(|(name, what)| json!({ "name": name, "message": what })));
            let object = json!({
                "program": self.name, "seed": self.seed, "failures": failures, "digest": self.digest.to_string(),
                "recorded_digest": self.recorded_digest.to_string(), "same": self.is_same(), "repeated": is_repeated,
                "ok": self.is_same() && failures.is_empty(),
            });
            return writeln!(out, "{object}");
        }

        if !flags.is_quiet {
            // The file may come from a stranger, so tabs are the only control characters that reach the terminal.
            for line in self.text.lines() {
                writeln!(out, "{}", Vec::from_iter(line.split('\t').map(printable)).join("\t"))?;
            }
        }
        writeln!(out, "{}", status_line(&printable(&self.name), self.conclusion(), self.ended_at))?;
        match (self.is_same(), is_repeated) {
            (true, true) => writeln!(out, "{GOOD}✓ as recorded{GOOD:#}"),
            (true, false) => writeln!(out, "(this is the recorded text; raftbox 0.1.1 ran it)"),
            (false, _) => writeln!(out, "{BAD}✗ not as recorded{BAD:#}: another version of raftbox made this file"),
        }
    }
}
