//! One file for each command. Its function `run` takes the arguments, calls the library, prints, and returns the exit
//! code.
//!
//! A command's own helpers lie in a folder with its name. These files serve several commands:
//!
//! | file | contents |
//! |---|---|
//! | `search` | the search of a cluster, for `hunt` and `cluster` |
//! | `session` | the loop over test programs, for `go`, `cargo` and `test_program` |
//! | `repeat` | runs the last failure again, for `replay` and `shrink` |
//! | `execute` | runs a request with the command of its subject |

pub(crate) mod cache;
pub(crate) mod cargo;
pub(crate) mod check;
pub(crate) mod cluster;
pub(crate) mod completions;
pub(crate) mod conformance;
pub(crate) mod debug;
pub(crate) mod diff;
pub(crate) mod edits;
pub(crate) mod execute;
pub(crate) mod go;
pub(crate) mod help;
pub(crate) mod hunt;
pub(crate) mod init;
pub(crate) mod keep;
pub(crate) mod lesson;
pub(crate) mod lint;
pub(crate) mod merge;
pub(crate) mod new;
pub(crate) mod repeat;
pub(crate) mod replay;
pub(crate) mod run;
pub(crate) mod scenarios;
pub(crate) mod search;
pub(crate) mod serve;
pub(crate) mod session;
pub(crate) mod show;
pub(crate) mod shrink;
pub(crate) mod site;
pub(crate) mod test;
pub(crate) mod test_program;
pub(crate) mod workshop;
