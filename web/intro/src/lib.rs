//! The page that explains Raft: the reader's write among real nodes.
//!
//! A [`Tale`](tale::Tale) is one chapter of the page. It runs one cluster, or two that differ in one rule, and says where the write is.
//! The nodes are the built-in guest, and broken ones of `node-guest/mutants`. They decide everything; this crate only chooses how long
//! messages and timeouts take, so that people can follow them.
//!
//! | file | content |
//! |---|---|
//! | [`cluster`] | runs the nodes, at a pace for people |
//! | [`computer`] | the state of a node, as its notes report it |
//! | [`scene`] | how each chapter begins |
//! | [`tale`] | a chapter: what the reader can do, when time stops, and when the answer has been shown |
//! | [`welcome`] | the first screen, where words arrive by themselves |
//! | `rule_off` | the first screen with a broken node, where the reader can lose a word |
//! | [`sentence`] | says where the write is |
//! | [`picture`] | all of it as JSON, for the page's script |

pub mod cluster;
pub mod computer;
#[cfg(target_arch = "wasm32")]
pub mod export;
pub mod picture;
mod rule_off;
pub mod scene;
pub mod sentence;
pub mod tale;
pub mod welcome;
