//! Writes the kinds of text that people go on editing, such as a report or a shrunk scenario.
//!
//! raftbox must not replace such a file once it was changed. So its last line, the *seal*, is a comment with the hash
//! of all other lines. Only a file that still has that hash is replaced.

use super::{check_new, read_text, starts_with, write_new};
use crate::error::{Error, wrong};
use crate::hunt::ledger::short_hash;
use raftbox_scenario::SHRUNK_MARK;
use std::path::Path;

/// The words of a seal. The hash follows.
const SEAL: &str = "raftbox replaces this file only while it has the hash";

/// A kind of text with a seal.
#[derive(Clone, Copy, Debug)]
pub struct Sealed {
    /// The start of each file of this kind.
    pub mark: &'static str,
    /// The name of the kind in errors.
    pub what: &'static str,
    /// The texts before and after a comment.
    pub comment: [&'static str; 2],
}

impl Sealed {
    /// The scenario of `--shrink` or `--harm`.
    pub const SCENARIO: Self = Self { mark: SHRUNK_MARK, what: "scenario by raftbox", comment: ["# ", ""] };

    /// Checks that a file can be written: it is new, or still has what raftbox wrote.
    pub fn check(self, flag: &str, file: &Path) -> Result<(), Error> {
        check_new(flag, file, self.mark, self.what)?;
        if !starts_with(file, self.mark) {
            return Ok(());
        }

        let text = with_unix_line_ends(&read_text(file, self.what)?);
        let body = text.rsplit_once(&format!("{}{SEAL}", self.comment[0])).map(|(body, _)| body);
        if body.is_some_and(|body| self.with_seal(body).trim_end() == text) {
            return Ok(());
        }
        let why = "this file was changed, or comes from an earlier release; remove it, or use another name";
        Err(wrong(format!("{flag} {}: {why}", file.display())))
    }

    /// Writes a text with its seal, and returns both. It checks the file again, because a search can take hours.
    pub fn write(self, flag: &str, file: &Path, text: &str) -> Result<String, Error> {
        self.check(flag, file)?;
        let sealed = self.with_seal(text);
        write_new(flag, file, sealed.as_bytes())?;
        Ok(sealed)
    }

    fn with_seal(self, text: &str) -> String {
        let [open, close] = self.comment;
        let text = with_unix_line_ends(text.trim_end());
        format!("{text}\n\n{open}{SEAL} {}{close}\n", short_hash(text.as_bytes()))
    }
}

/// Git and editors convert line ends, which is no change of a file.
fn with_unix_line_ends(text: &str) -> String {
    Vec::from_iter(text.lines().map(|line| line.trim_end_matches('\r'))).join("\n")
}
