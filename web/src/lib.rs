//! raftbox in a browser: the command's simulator, on the browser's own WebAssembly engine, with a user interface.
//!
//! | file | purpose |
//! |---|---|
//! | `page` | the user interface of the sandbox, in Leptos |
//! | `run` | the functions that JavaScript calls |
//! | `last_engine` | reuses the engine of the previous run |
//! | `compat` | recognises the run files of earlier releases |
//! | [`settings`] | the settings of a run that differ from its scenario |
//!
//! The page has one thread, which must also draw and handle input. So a caller simulates a limited number of steps at a
//! time.
//!
//! This module must load quickly, so it leaves out rarely needed code. `raftbox-web-analysis` checks a user's own Raft
//! node, and loads on demand. The bundler parses the TOML of the built-in scenarios in advance.
//!
//! Most of the crate exists only on `wasm32`. The rest also builds natively, for its tests.

#[cfg(target_arch = "wasm32")]
mod compat;
#[cfg(target_arch = "wasm32")]
mod last_engine;
#[cfg(target_arch = "wasm32")]
mod page;
#[cfg(target_arch = "wasm32")]
pub mod run;
pub mod settings;

#[cfg(target_arch = "wasm32")]
use raftbox_web_engine::engine;
pub use raftbox_web_engine::{built_in, copier, guest};
