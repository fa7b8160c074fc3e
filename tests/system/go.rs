//! Go tests, and clusters of Go programs.

mod clusters;
mod linux;
mod tests;
mod versions;
