//! Tests of the command `raftbox`, which runs in the process of the test.

mod builds;
mod cli;
mod clusters;
mod conformance;
mod hunt;
mod programs;
mod serve;
