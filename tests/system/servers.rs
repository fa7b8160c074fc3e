//! Runs two of the example clusters that `raftbox new --servers` creates from real Raft libraries. `benches/servers`
//! runs all six, and `benches/scoreboard` hunts more bugs.
//!
//! The scoreboard must find each planted bug, and the bug's *control*, the same cluster without it, must pass.

#![cfg(unix)]

use crate::tools::{RAFTBOX, needs_go, output, with_caches};
use raftbox_test_support::in_checkout;
use std::path::Path;
use std::process::Command;

#[test]
fn the_example_of_hashicorp_raft_finds_planted_bugs_and_its_control_passes() {
    needs_go();
    let mut script = with_caches(Command::new("bash"));
    // The arguments are the number of seeds for each bug, the number for its control, and the names of five bugs.
    script.arg(in_checkout("benches/scoreboard")).args([
        "20",
        "4",
        "vote-ignores-log",
        "conflicts-stay",
        "one-copy",
        "no-sync",
        "changes-overlap",
    ]);
    let (said, code) = output(script.env("RAFTBOX", RAFTBOX));
    assert!(code == 0 && said.matches("passes 4 seeds").count() == 5, "{said}");
    assert!(said.contains("saved-before-reply"), "{said}");
    // The scoreboard leaves its folder, so the next commands need no other build. `planted` selects the bug.
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("raftbox-servers/scoreboard/hashicorp-raft");
    let run = |words: &str| {
        let mut command = with_caches(Command::new(RAFTBOX));
        output(command.current_dir(&folder).arg("--verbose").args(words.split(' ')))
    };

    // `--harm` adds faults until the broken rule gives a client a wrong answer, and saves that scenario. It must fail
    // with the bug, and pass without it.
    let (said, _) = run("cluster cluster.toml --set planted=no-sync --quiet --harm harm.toml");
    assert!(said.contains("seed 0 does harm with"), "{said}");
    let (said, code) = run("cluster harm.toml --set planted=no-sync --quiet");
    assert!(code == 1 && said.contains("✗ linearizability"), "{said}");
    let (said, code) = run("cluster harm.toml --set planted=none --quiet --harm none.toml");
    assert!(code == 0 && said.contains("no seed has broken a rule"), "{said}");

    // The correct server passes a run with a failed sync.
    std::fs::copy(in_checkout("tests/programs/planted/failed-sync.toml"), folder.join("failed-sync.toml")).unwrap();
    let (said, code) = run("cluster failed-sync.toml");
    assert!(code == 0 && said.contains("failed to append to logs"), "{said}");
}

#[test]
fn the_example_of_openraft_installs_snapshots_and_repeats_its_runs() {
    // For ten runs, the optimisers of Rust and of the host take much longer than they save.
    let settings = Path::new(env!("CARGO_TARGET_TMPDIR")).join("raftbox-servers/.cargo");
    std::fs::create_dir_all(&settings).unwrap();
    let profile = "[profile.dev.package]\n'*'.opt-level = 0\nopenraft-server.opt-level = 0\n";
    std::fs::write(settings.join("config.toml"), profile).unwrap();
    let mut script = with_caches(Command::new("bash"));
    script.arg(in_checkout("benches/servers")).args(["--once", "5", "openraft"]).env("RAFTBOX", RAFTBOX);
    let (said, code) = output(script.env("RAFTBOX_COMPILER", "baseline"));
    assert!(code == 0 && said.contains("openraft: 0 of 5 seeds failed") && !said.contains("warning"), "{said}");
    // The *tap* is the code that raftbox adds to the Raft library to report votes and commits. This property needs it.
    assert!(said.contains("saved-before-reply"), "the tap must report: {said}");
}
