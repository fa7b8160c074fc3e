//! Prints the command that runs the unit tests of an optimised crate.
//!
//! Such a crate has `test = false`, so `cargo test -p CRATE` would pass without its unit tests, and say nothing. Each
//! one therefore has this file as a test program. `Cargo.toml` in this folder gives the reason.

fn main() {
    let package = env!("CARGO_PKG_NAME");
    let short_name = package.trim_start_matches("raftbox-");
    eprintln!("note: `cargo test --release --test unit_{short_name}` runs the unit tests of {package}\n");
}
