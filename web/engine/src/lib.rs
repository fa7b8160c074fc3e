//! Runs guests with the browser's own WebAssembly. The sandbox and the page that explains Raft use it.
//!
//! | file | content |
//! |---|---|
//! | `engine` | the browser as an [`Engine`](raftbox_sim::engine::Engine); with `engine.js`, all code that uses `WebAssembly` |
//! | [`copier`] | a module that copies between a guest's memory and the page's |
//! | [`guest`] | a guest that may run, and its description for the engine |
//! | [`built_in`] | the built-in guest |

pub mod built_in;
pub mod copier;
#[cfg(target_arch = "wasm32")]
pub mod engine;

pub use raftbox_sim::gate::portable as guest;
