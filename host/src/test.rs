//! Runs tests in Go and Rust, and other WASI commands, on one simulated machine: without a cluster's network or faults.
//!
//! The library's `Test` and the commands `raftbox go test`, `raftbox cargo test` and `raftbox test` work alike:
//!
//! ```text
//! package ──Go or cargo──▶ Binary (WebAssembly) ──compile──▶ Runner (machine code) ──seed──▶ Outcome
//! ```
//!
//! A package can have several test programs, and so several runners. A seed decides the *schedule*: the order of
//! threads, their delays, and their *interruptions*, which are forced switches to another thread. An outcome has the
//! failures of a seed, and its *scope*, which lists what was tested and what was left out.
//!
//! | file | contents |
//! |---|---|
//! | `build` | builds test programs |
//! | `runner` | runs one of them under a seed, and collects its failures |
//! | `search` | sums up the programs of a seed, for a search over many seeds |
//! | `shrink` | finds the interruptions that a failure needs |
//! | `needs` | finds the unusual parts of a schedule that a failure needs |
//! | `private_inputs` | finds the variables and the hidden or ignored files that a failure needs |
//! | `go` | runs each Go test alone |
//! | `go_output` | finds the failed Go tests in their output |
//! | `count` | counts the tests that ran, for the scope |
//! | `raft` | reports the rules of Raft that the nodes in a test have broken |
//! | `judge` | the trait `Judge`, which runs a test and can add a diagnosis to its failure |
//! | `lab` | the judge for the Raft lab of a university course |
//! | `course` | shrinks raftbox's own faults in a lab, and records a run for the web page |
//! | `excerpt` | chooses the steps of a shrunk test that fit one screen |
//! | `keep` | finds the schedule under which a test fails most often |
//! | `kept_test` | checks that the test of a kept file has really run |
//! | `debug` | runs a test in the debugger, or counts its lines |

pub(crate) mod build;
pub(crate) mod count;
mod course;
#[cfg(feature = "cli")]
mod debug;
#[cfg(feature = "cli")]
mod excerpt;
mod go;
mod go_output;
pub(crate) mod judge;
#[cfg(feature = "cli")]
mod keep;
mod kept_test;
mod lab;
mod needs;
mod private_inputs;
mod raft;
mod runner;
mod search;
mod shrink;

pub(crate) use crate::scheduling::{FaultSteps, Scheduling};
pub(crate) use crate::test_binary::{Binary, Language};
pub(crate) use course::ShrunkFaults;
#[cfg(feature = "cli")]
pub(crate) use excerpt::Excerpt;
#[cfg(feature = "cli")]
pub(crate) use keep::KeptSchedule;
#[cfg(feature = "cli")]
pub(crate) use kept_test::KeptTest;
pub(crate) use needs::FailureCondition;
pub(crate) use private_inputs::{PrivateInput, Stop, Trials};
pub(crate) use runner::{Compiled, RunObserver, Runner};
pub(crate) use shrink::{Shrinking, ShrinkingStatus, ShrunkFailure};
