//! Searches of many seeds, and tests that build a crate with a node. They need only Rust, but take too long for
//! `cargo test`.

mod acts;
mod campaign;
mod conformance;
mod crashes;
mod disk_model;
mod first_page;
mod replay;
mod reports;
mod shrink;
mod walks;
