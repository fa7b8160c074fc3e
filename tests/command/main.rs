//! Tests of the command `raftbox`, which runs in the process of the test.

mod builds;
mod cli;
mod clusters;
mod conformance;
mod folder;
mod hunt;
mod kinds;
mod library;
mod programs;
mod searches;
mod serve;
