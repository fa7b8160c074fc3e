//! Compares the speed of a `raftbox` executable with that of raft-rs in a bare loop, in turns per second. A *turn* is
//! one input to one node, such as a message. raftbox runs its *guests*, Raft nodes in WebAssembly. The two measurements
//! alternate, so that noise hits them alike.
//!
//! `cargo run --release --manifest-path benches/bare/Cargo.toml -- target/release/raftbox`

#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "a benchmark reads the real time")]

mod cluster;

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;
use std::process::Command;
use std::time::Instant;

const LOAD: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/load.toml");
const SEEDS: u64 = 12;
const ROUNDS: usize = 7;
/// The simulated microseconds of the bare loop.
const DURATION: u64 = 180_000_000;

fn raftbox(command: &str, args: &[&str]) -> Result<Value> {
    let output = Command::new(command).args(args).args([LOAD, "--format=json"]).output();
    let output = output.with_context(|| format!("cannot run {command}"))?;
    ensure!(output.status.success(), "{command} has failed: {}", String::from_utf8_lossy(&output.stderr));
    Ok(serde_json::from_slice(&output.stdout)?)
}

/// Returns the turns per second of some work that returns its turns.
fn speed(work: impl FnOnce() -> Result<u64>) -> Result<f64> {
    let start = Instant::now();
    Ok(work()? as f64 / start.elapsed().as_secs_f64())
}

fn main() -> Result<()> {
    let command = std::env::args().nth(1).context("expected the path of the command raftbox")?;
    // `raftbox hunt`, which runs a range of seeds, is timed below but prints no count of turns. So `raftbox run` counts
    // the turns of the same seeds first.
    let turns_of = |seed| raftbox(&command, &["run", &format!("--seed={seed}")])?["turns"].as_u64().context("no turns");
    let turns = (0..SEEDS).map(turns_of).sum::<Result<u64>>()?;
    let mut ratios = Vec::new();
    println!("bare loop   guests   share");
    for _ in 0..ROUNDS {
        let bare = speed(|| cluster::run(DURATION))?;
        let guests = speed(|| raftbox(&command, &["hunt", &format!("--seeds=0..{SEEDS}"), "--jobs=1"]).map(|_| turns))?;
        println!("{bare:9.0} {guests:8.0} {:7.3}", guests / bare);
        ratios.push(guests / bare);
    }
    ratios.sort_by(f64::total_cmp);
    println!("guests have {:.3} of the turns per second of the bare loop (median)", ratios[ROUNDS / 2]);
    Ok(())
}
