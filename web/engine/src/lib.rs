//! Runs *guests*, Raft nodes as WebAssembly modules, in the browser. The sandbox, the intro and the workers use it.
//!
//! | file | content |
//! |---|---|
//! | `engine` | the simulator's [`Engine`](raftbox_sim::engine::Engine), on the browser's own API |
//! | [`copier`] | a module that copies between a guest's memory and the page's |
//! | [`guest`] | a guest that has been checked, with the properties that the engine needs |
//! | [`built_in`] | raftbox's own Raft node |

pub mod built_in;
pub mod copier;
#[cfg(target_arch = "wasm32")]
pub mod engine;

pub use raftbox_sim::gate::portable as guest;
