//! raftbox in a browser: the same guest, world and scheduler as in the command, over the browser's own WebAssembly engine.
//!
//! | file | what it does |
//! |---|---|
//! | `run` | the functions that JavaScript calls |
//! | `compat` | recognises the run files of earlier releases |
//! | [`settings`] | the settings of a run that differ from its scenario |
//!
//! A page is one thread that also draws and listens, so nothing here runs to its end at once: whoever calls gives a budget
//! of steps. What few need is left out of the page's module, so that it loads quickly: the gate, which is a module of its own
//! (`raftbox-web-analysis`), and TOML, since the bundler reads the built-in scenarios. The engine and what is exported exist on `wasm32` alone; elsewhere the crate is there to be tested.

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
