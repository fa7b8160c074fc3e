//! Tests of the command `raftbox`, which runs in the process of the test.

mod accounts;
mod aimed;
mod answer;
mod bugs;
mod builds;
mod cli;
mod clusters;
mod hunt;
mod kept;
mod kinds;
mod lessons;
mod library;
mod limits;
mod links;
mod measure;
mod odd_calls;
mod outputs;
mod private;
mod programs;
mod real_logs;
mod scope;
mod searches;
mod serve;
mod several_files;
mod split;
mod starts;
