//! Go tests, and clusters of Go programs.

mod assertions;
mod clusters;
mod failpoints;
mod linux;
mod looking;
mod replicas;
mod stores;
mod tests;
mod versions;
