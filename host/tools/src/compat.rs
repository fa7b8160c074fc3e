//! Reads the files of earlier releases.
//!
//! | file | contents |
//! |---|---|
//! | `formats` | the quirks of old run files and share links |
//! | `ledgers` | the quirks of old ledgers, and the names that runs had in them |

pub mod formats;
#[cfg(not(target_family = "wasm"))]
pub(crate) mod ledgers;
