//! Go tests, and clusters of Go programs.

mod clusters;
mod linux;
mod looking;
mod stores;
mod tests;
mod versions;
