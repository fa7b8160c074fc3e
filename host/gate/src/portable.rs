//! Serializes a *guest*, a Raft node in WebAssembly, that has passed the checks of this crate.
//!
//! In a browser those checks are a separate module, which loads on demand. It sends its result to the page as bytes.

use raftbox_scenario::Declaration;
use raftbox_scenario::plan::sha256;
use serde::{Deserialize, Serialize};

/// A guest that can run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Admitted {
    /// The SHA-256 of the original module, in hex.
    pub sha256: String,
    /// The names of its mutable globals.
    pub globals: Vec<String>,
    /// Whether it exports `inspect`.
    pub has_inspect: bool,
    /// Whether it exports `describe`.
    pub has_describe: bool,
    /// The guest's own list of the faults that it survives, and of the values of its settings.
    #[serde(default)]
    pub declaration: Declaration,
    /// The module with the requested memory size.
    #[serde(skip)]
    pub bytes: Vec<u8>,
}

impl Admitted {
    /// Creates the portable form of an admitted guest. `guest` is the original module.
    #[must_use]
    pub fn of(guest: &[u8], admitted: crate::Admitted) -> Self {
        Self {
            sha256: sha256(guest),
            globals: admitted.globals.into_iter().map(|global| global.name).collect(),
            has_inspect: admitted.has_inspect,
            has_describe: admitted.has_describe,
            declaration: admitted.declaration,
            bytes: admitted.bytes,
        }
    }

    /// Returns the guest as bytes: a line of JSON, and the module.
    ///
    /// # Panics
    /// Never: every field has a JSON form.
    #[must_use]
    pub fn write(&self) -> Vec<u8> {
        let mut bytes = serde_json::to_vec(self).expect("every field has a JSON form");
        bytes.push(b'\n');
        bytes.extend_from_slice(&self.bytes);
        bytes
    }

    /// Reads the output of [`Admitted::write`]. Returns `None` if the bytes have another form.
    #[must_use]
    pub fn read(bytes: &[u8]) -> Option<Self> {
        let end = bytes.iter().position(|byte| *byte == b'\n')?;
        let head: Self = serde_json::from_slice(&bytes[..end]).ok()?;
        Some(Self { bytes: bytes[end + 1..].to_vec(), ..head })
    }
}
