//! Rewrites modules before they are compiled.
//!
//! | file | contents |
//! |---|---|
//! | `jumps` | makes the jumps of Go programs direct |
//! | `lower` | rewrites a Rust program, so that one of its threads can run at a time |
//! | `places` | the call sites of a Rust program, and their lines |

pub(crate) mod jumps;
pub(crate) mod lower;
pub(crate) mod places;
