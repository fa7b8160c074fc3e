//! Rewrites modules before they are compiled.
//!
//! | file | contents |
//! |---|---|
//! | `bundle` | stores the programs that a test can start in its module |
//! | `go_stacks` | lets the host read the stacks of Go programs |
//! | `jumps` | makes the jumps of Go programs direct, and marks their rare branches |
//! | `line_tables` | reads the line tables of a Rust module |
//! | `lower` | rewrites a Rust program, so that one of its threads can run at a time |
//! | `origins` | tells the user's code from libraries, and names their functions |
//! | `places` | the call sites of a Rust program, and their lines |

pub(crate) mod bundle;
pub(crate) mod go_stacks;
pub(crate) mod jumps;
pub(crate) mod line_tables;
pub(crate) mod lower;
pub(crate) mod origins;
pub(crate) mod places;
