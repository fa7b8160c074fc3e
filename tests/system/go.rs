//! Go tests, and clusters of Go programs.

mod accounts;
mod assertions;
mod causes;
mod children;
mod clusters;
pub(crate) mod course;
mod edits;
mod evidence;
mod failpoints;
mod gob;
mod liars;
mod linux;
mod looking;
mod mappings;
mod members;
mod modules;
mod moves;
mod plain_raft;
mod private;
mod promises;
mod replicas;
mod resources;
mod stores;
mod taps;
mod tests;
mod versions;
