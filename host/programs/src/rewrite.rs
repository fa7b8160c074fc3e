//! Rewrites modules before they are compiled.
//!
//! | file | contents |
//! |---|---|
//! | `bundle` | stores the programs that a test can start in its module |
//! | `jumps` | makes the jumps of Go programs direct |
//! | `lower` | rewrites a Rust program, so that one of its threads can run at a time |
//! | `origins` | tells the user's code from libraries, and names their functions |
//! | `places` | the call sites of a Rust program, and their lines |

pub(crate) mod bundle;
pub(crate) mod jumps;
pub(crate) mod lower;
mod origins;
pub(crate) mod places;
