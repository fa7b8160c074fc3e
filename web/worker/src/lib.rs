//! The WebAssembly module for the page's web workers. A run can take any time there, because the page can end a worker.
//!
//! Two pages use it. In the *workshop*, users write a Raft node in JavaScript. The *experiments* measure many seeds.
//!
//! Workers share no memory. So a run travels between them as a *plan file*: a run file without events. Structured
//! results are JSON, and `workshop-types.d.ts` and `settings-types.d.ts` have their types.
//!
//! | file | content |
//! |---|---|
//! | `replay` | records a run of any guest, and returns its picture at any moment |
//! | `probe` | the variables and the log lines of each server at any moment |
//! | `settings` | reads and changes the text of a scenario, and makes its links |
//! | `study` | measures seeds, and draws their plot |
//! | `workshop` | stages, scripts and their links |

#![cfg(target_arch = "wasm32")]

mod probe;
pub mod replay;
pub mod settings;
pub mod study;
pub mod workshop;

use raftbox_event::trace::{Keep, Trace};
use raftbox_scenario::plan::Header;
use raftbox_tools::run_file::RunFile;

/// Returns the plan file of a run whose digest starts with `identity`.
fn plan_file(header: &Header, identity: &[u8]) -> Vec<u8> {
    RunFile::of(header.clone(), &Trace::new(identity, Keep::Nothing)).write()
}
