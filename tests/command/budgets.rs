//! Tests `--budget` of searches, `shrink` and `keep`.
//!
//! No test depends on the speed of the machine: a budget of `0s` is used up at once, and one of `1h` never is. The
//! server of a `Project` fails after a crash.

use crate::kept::{KEPT, Project};
use raftbox::Search;
use raftbox_test_support::wasi::module;
use raftbox_tools::hunt::Outcome;
use raftbox_tools::search::{OPEN_SEED_COUNT, Searchable, Stop, TimeSpent};
use std::time::Duration;

const INCOMPLETE: &str = "the budget ended before the explanation was complete";
const BEST_SO_FAR: &str = "the budget ended, so this is the best result so far";

fn failing_seed(project: &Project) -> u64 {
    let search = project.folder.json("cluster @cluster.toml --seeds 0..20 --fail-fast --jobs 1");
    search["causes"][0]["seed"].as_u64().unwrap()
}

/// Returns a project whose last failure is that of the returned seed.
fn failed_project() -> (Project, u64) {
    let project = Project::new();
    let seed = failing_seed(&project);
    project.run(&format!("test @ --seeds {seed}"), 1);
    (project, seed)
}

#[test]
fn a_budget_alone_replaces_the_default_seeds_of_each_command() {
    let project = Project::new();
    project.folder.write("fails.wasm", module(r#"(func (export "_start") (call $exit (i32.const 1)))"#));
    for command in ["test @", "test @cluster.toml", "cluster @cluster.toml", "hunt @guests.toml", "test @fails.wasm"] {
        let wanted =
            |flags| project.folder.json(&format!("{command} --budget 1h --fail-fast{flags}"))["wanted"].clone();
        assert_eq!([wanted(""), wanted(" --seeds 0..7")], [OPEN_SEED_COUNT, 7], "{command}");
    }

    // The text does not show that number.
    let text = project.run("test @ --budget 1h --fail-fast", 1);
    assert!(text.contains("cluster.toml --budget 1h\n") && text.contains("cluster.toml, seeds from 0\n"), "{text}");
    assert!(text.contains("; stopped by --fail-fast\n") && !text.contains(INCOMPLETE), "{text}");
}

#[test]
fn a_search_uses_no_budget_while_it_compiles() {
    let search = |is_compiling, seeds| {
        let run = |seed| {
            Ok(Some(Outcome {
                seed,
                digest: Default::default(),
                events: 0,
                broken: Vec::new(),
                tally: Default::default(),
            }))
        };
        let subject = Searchable {
            inputs: None,
            probes: None,
            forecast: None,
            is_compiling,
            about: Default::default(),
            run_name: String::new(),
            secrets: Default::default(),
            read_earlier_results: Box::new(|_| Ok(Default::default())),
            create_worker: Box::new(move |_| Ok(Box::new(run))),
            describe_run: Box::new(|_| Ok(String::new())),
        };
        Search::new(Ok(subject), seeds).jobs(1).budget(Duration::from_nanos(1)).run().unwrap()
    };

    let compiling = search(|| true, 0..1_000);
    assert_eq!((compiling.seeds, compiling.stopped, compiling.spent), (1_000, None, TimeSpent::default()));
    assert_eq!(search(|| false, 0..OPEN_SEED_COUNT).stopped, Some(Stop::Budget));
}

#[test]
fn a_used_budget_leaves_the_first_account_but_no_trials() {
    let (project, seed) = failed_project();
    let complete = project.run(&format!("test @ --seeds {seed} --budget 1h"), 1);
    assert!(complete.contains("  needed  ") && !complete.contains(INCOMPLETE), "{complete}");

    let short = project.run(&format!("test @ --seeds {seed} --budget 0s"), 1);
    assert!(short.contains(" crashes") && short.contains(INCOMPLETE) && !short.contains("  needed  "), "{short}");
}

#[test]
fn the_artifacts_of_a_used_budget_are_complete_and_run_no_trials() {
    let project = Project::new();
    let seed = failing_seed(&project);
    for (budget, has_trials) in [("0s", false), ("1h", true)] {
        project.run(&format!("test @ --seeds {seed} --budget {budget} --artifacts @{budget}"), 1);
        let report = project.folder.read(&format!("{budget}/failure.md"));
        assert_eq!(report.contains("- needed: "), has_trials, "{report}");
        project.run(&format!("replay @{budget}/failure.run"), 1);
    }
}

#[test]
fn shrinking_that_its_budget_ends_has_a_result_that_still_fails() {
    let (project, seed) = failed_project();
    assert!(!project.run("shrink --budget 1h", 1).contains(BEST_SO_FAR));

    let text = project.run("shrink --budget 0s --out @best.run", 1);
    assert!(text.contains(BEST_SO_FAR) && text.contains("; 1 runs.") && !text.contains(" promise "), "{text}");
    project.run("replay @best.run", 1);

    let text = project.run(&format!("cluster @cluster.toml --seeds {seed} --budget 0s --shrink @best.toml"), 1);
    assert!(text.contains("in 1 runs, then the budget ended"), "{text}");
    project.run(&format!("test @best.toml --seeds {seed}"), 1);
}

#[test]
fn a_test_is_shrunk_within_a_budget_too() {
    let project = Project::new();
    project.folder.write("fails.wasm", module(r#"(func (export "_start") (call $exit (i32.const 1)))"#));
    project.run("test @fails.wasm --seeds 1", 1);
    assert!(project.run("shrink --budget 0s", 1).contains(BEST_SO_FAR));
    assert!(!project.run("shrink --budget 1h", 1).contains(BEST_SO_FAR));
}

#[test]
fn a_kept_file_without_time_for_its_measurement_claims_no_rate() {
    let (project, _) = failed_project();
    let text = project.run("keep --budget 0s", 3);
    assert!(
        text.contains("the budget ended, so this is the best file") && text.contains("no fresh seed has run"),
        "{text}"
    );
    let file = project.folder.read(KEPT);
    assert!(file.contains("unmeasured = true") && file.contains("seeds = 20"), "{file}");
    assert!(!file.contains("1 %") && !text.contains("1 %"), "{file}{text}");

    project.run("test @raftbox-kept", 1);
    project.fix_server();
    assert!(project.run("test @raftbox-kept", 0).contains("is unmeasured, so it can pass with the bug"));
}

#[test]
fn a_sufficient_budget_changes_no_kept_file() {
    let (project, _) = failed_project();
    assert!(!project.run("keep --budget 1h", 0).contains("so far"));
    project.run("keep --out @raftbox-kept/usual.toml", 0);
    assert_eq!(project.folder.read(KEPT), project.folder.read("raftbox-kept/usual.toml"));

    project.fix_server();
    assert!(!project.run("test @raftbox-kept", 0).contains("unmeasured"));
}
