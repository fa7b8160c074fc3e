//! Tests that need more than Rust, or minutes of compilers: Go, tokio, a browser, real servers, long searches, and all
//! broken nodes.
//!
//! `cargo test-system` runs them. A test that lacks a tool fails and names it.

mod action;
mod adapters;
mod anchors;
mod answer;
mod c;
mod captions;
mod challenges;
mod cover;
mod crates;
mod data;
mod debugger;
mod deployed;
mod duties;
mod endings;
mod experiments;
mod go;
mod guests;
mod guides;
mod init;
mod kept;
mod lessons;
mod lock_files;
mod long;
mod mutants;
mod page;
mod portable;
mod released;
mod rust_blocks;
mod schedulers;
mod scripts;
mod secrets;
mod servers;
mod situations;
mod steady;
#[cfg(target_os = "linux")]
mod terminal;
mod tokio;
mod tools;
mod verdicts;
mod workshop;
