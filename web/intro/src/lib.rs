//! The introduction to Raft on the front page, in which the reader follows one write through a real cluster.
//!
//! The reader stores a *word*, such as "plum". Each chapter then lets the reader break something, and says in a
//! sentence where the word is. The nodes are raftbox's own Raft node, and broken ones from `node-guest/mutants`. They
//! decide everything; this crate only chooses how long messages and timeouts take, so that a person can follow them.
//!
//! | file | content |
//! |---|---|
//! | [`cluster`] | runs the nodes slowly |
//! | [`computer`] | the state of one node |
//! | [`scene`] | the first state of each chapter |
//! | [`tale`] | runs a chapter: its buttons, its speed, and the moments at which time stops |
//! | [`welcome`] | the first screen, where words arrive by themselves |
//! | `rule_off` | the first screen with a broken node, where the reader can lose a word |
//! | [`sentence`] | says where the write is |
//! | [`picture`] | one frame as JSON |
//! | `export` | the classes that JavaScript calls |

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
