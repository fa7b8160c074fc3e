//! Collects and prints the reasons why a WebAssembly module cannot run as a *guest*, a Raft node in raftbox.
//!
//! The checks of this crate, the *gate*, add each problem to [`Findings`]. If there is any, the user gets a
//! [`Refusal`]:
//!
//! ```text
//! this module cannot run as a guest, for 2 reasons:
//!   import `raftbox.sned`: unknown; did you mean `send`?
//!   memory: 64-bit; build for wasm32
//! ```

use super::arena::MODULE_HEADER_BYTES;
use std::fmt;
use thiserror::Error;
use wasmparser::BinaryReader;

/// The maximum number of findings to describe. The gate only counts the others.
pub const FINDINGS_MAX: usize = 20;
/// The maximum number of characters to print of a name in a module.
pub(super) const NAME_CHARS_MAX: usize = 64;
/// The maximum number of characters to print of a message from the validator.
const MESSAGE_CHARS_MAX: usize = 200;

/// The reasons why a module cannot run as a guest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The first findings, at most [`FINDINGS_MAX`].
    pub findings: Vec<Finding>,
    /// The total number of findings.
    pub total: u64,
}

/// A problem of a module.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{place}: {what}; {remedy}")]
pub struct Finding {
    /// Its place, for example an import, or a function with an offset.
    pub place: String,
    /// A description of the problem.
    pub what: String,
    /// A way to fix it.
    pub remedy: String,
}

impl Finding {
    pub(super) fn new(place: impl Into<String>, what: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self { place: place.into(), what: what.into(), remedy: remedy.into() }
    }
}

impl std::error::Error for Refusal {}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.total {
            1 => write!(f, "this module cannot run as a guest:")?,
            total => write!(f, "this module cannot run as a guest, for {total} reasons:")?,
        }
        for finding in &self.findings {
            write!(f, "\n  {finding}")?;
        }
        match self.total.saturating_sub(self.findings.len() as u64) {
            0 => Ok(()),
            more => write!(f, "\n  and {more} more"),
        }
    }
}

/// The findings so far.
#[derive(Debug, Default)]
pub(super) struct Findings {
    kept: Vec<Finding>,
    total: u64,
    /// Whether a finding names a feature of WebAssembly that wasmparser's validator rejects too.
    has_feature_finding: bool,
}

impl Findings {
    /// Adds a finding, or only counts it if there are enough.
    pub(super) fn add(&mut self, finding: Finding) {
        self.total += 1;
        if self.kept.len() < FINDINGS_MAX {
            self.kept.push(finding);
        }
    }

    pub(super) fn found(&mut self, place: impl Into<String>, what: impl Into<String>, remedy: impl Into<String>) {
        self.add(Finding::new(place, what, remedy));
    }

    /// Adds a finding that the validator also reports, so its message is not needed.
    pub(super) fn found_feature(
        &mut self,
        place: impl Into<String>,
        what: impl Into<String>,
        remedy: impl Into<String>,
    ) {
        self.has_feature_finding = true;
        self.found(place, what, remedy);
    }

    /// Whether a finding explains why the validator rejects the features of the module.
    pub(super) fn explain_features(&self) -> bool {
        self.has_feature_finding
    }

    pub(super) fn is_empty(&self) -> bool {
        self.total == 0
    }

    /// Adds a finding for a module that the gate cannot read.
    pub(super) fn damaged(&mut self, error: &wasmparser::Error, bytes: &[u8]) {
        if is_cut_short(bytes) {
            let what = format!("incomplete: it has {} bytes, and its last section declares more", bytes.len());
            self.found("file", what, "build or copy it again");
        } else {
            self.found(
                format!("offset {:#x}", error.offset()),
                format!("not a valid module ({})", line(error.message(), MESSAGE_CHARS_MAX)),
                "the file is damaged, or the compiler has a bug: build or copy it again",
            );
        }
    }

    /// Adds a finding for an unsupported feature, with the message of the validator.
    pub(super) fn beyond_features(&mut self, error: &wasmparser::Error) {
        self.found(
            format!("offset {:#x}", error.offset()),
            format!("a feature that engines run differently ({})", line(error.message(), MESSAGE_CHARS_MAX)),
            "turn this feature off in the compiler",
        );
    }

    pub(super) fn refusal(self) -> Refusal {
        Refusal { findings: self.kept, total: self.total }
    }
}

/// Whether a module ends within its last section.
fn is_cut_short(bytes: &[u8]) -> bool {
    let mut reader = BinaryReader::new(bytes, 0);
    let mut walk = || -> wasmparser::Result<()> {
        reader.read_bytes(MODULE_HEADER_BYTES)?;
        while !reader.eof() {
            reader.read_u8()?;
            let len = reader.read_var_u32()?;
            reader.read_bytes(len as usize)?;
        }
        Ok(())
    };
    walk().is_err()
}

/// Returns a name from the module for a message: in backquotes, on one line, and not too long.
pub(super) fn quoted(name: &str) -> String {
    format!("`{}`", line(name, NAME_CHARS_MAX))
}

/// Returns a text on one line, and not too long. It does not escape quotation marks.
pub(super) fn line(text: &str, chars_max: usize) -> String {
    let mut line = String::new();
    for (count, char) in text.chars().enumerate() {
        match char {
            _ if count == chars_max => return line + "...",
            '"' | '\'' => line.push(char),
            _ => line.extend(char.escape_debug()),
        }
    }
    line
}
