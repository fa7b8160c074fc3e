//! Keeps the API and the files of earlier releases working. `tests/released/api` lists that API.
//!
//! Each released function converts its arguments to the types that raftbox works on, and calls the current function.
//!
//! | file | contents |
//! |---|---|
//! | `formats` | the quirks of old run files and share links |
//! | `ledgers` | the quirks of old ledgers, and the names that runs had in them |

pub mod formats;
#[cfg(not(target_family = "wasm"))]
pub(crate) mod ledgers;
