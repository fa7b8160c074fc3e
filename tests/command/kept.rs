//! Tests `raftbox keep`, and how `raftbox test` runs kept files and several files. `tests/system/kept.rs` does that
//! with real code.
//!
//! `keep` turns the last failure into a regression test: a *kept file* in `raftbox-kept`, which names the cluster file
//! and the faults that the failure needs. `test` runs kept files before its search of seeds.
//!
//! The folder of a `Project` also has `guests.toml` (built-in Raft nodes that never elect a leader) and `servers.toml`
//! (another cluster of `server.wasm`). The exit code is 0 for a pass, 1 for a failure, 2 for wrong input, and 3 if
//! there is no result.

use crate::cli::CURRENT_FOLDER;
use raftbox::cli::Environment;
use raftbox_test_support::command::{brief_streams, environment};
use raftbox_test_support::folder::Folder;
use raftbox_test_support::wasi::{fails_after_a_restart, module};
use std::path::Path;
use std::sync::{PoisonError, RwLockReadGuard};

/// Of these faults, only a crash restarts the server, which it does not survive.
const CLUSTER: &str = "nodes = 3\nfor = '2s'\nprogram.wasm = 'server.wasm'\ndisk = { survive = '0', names = 'ext4' }
[faults]
swarm = true
pause = { every = '500ms', lasts = '50ms' }
crash = { every = '1s', lasts = '10ms' }
clock = { every = '500ms', jump = '1s', drift = 0 }
";
/// The kept file. It is named after the violated property.
pub(crate) const KEPT: &str = "raftbox-kept/programs-end-well.toml";

/// A cluster with its own cache, and so with its own last failure.
pub(crate) struct Project {
    pub(crate) folder: Folder,
    /// The last failure is remembered for the working directory, so no other test may change that directory meanwhile.
    _current_folder: RwLockReadGuard<'static, ()>,
}

impl Project {
    pub(crate) fn new() -> Self {
        let folder = Folder::new();
        folder.write("cluster.toml", CLUSTER);
        folder.write("server.wasm", wat::parse_str(fails_after_a_restart()).unwrap());
        Self { folder, _current_folder: CURRENT_FOLDER.read().unwrap_or_else(PoisonError::into_inner) }
    }

    fn with_kept_failure() -> Self {
        let project = Self::new();
        project.run("test @", 1);
        project.run("keep", 0);
        project
    }

    /// Runs a command, in which `@` stands for the folder, and checks its exit code. Returns its errors and its output.
    pub(crate) fn run(&self, line: &str, expected_code: u8) -> String {
        let words = Vec::from_iter(line.split(' ').map(|word| word.replace('@', &self.folder.path(""))));
        let environment = Environment { cache: Some(self.folder.path("cache").into()), ..environment() };
        let (out, err, code) = brief_streams(&environment, &Vec::from_iter(words.iter().map(String::as_str)));
        let text = err + &out;
        assert_eq!(code, expected_code, "{line}\n{text}");
        text
    }

    pub(crate) fn fix_server(&self) {
        self.folder.write("server.wasm", module(r#"(func (export "_start") (call $sleep (i64.const 3600000000000)))"#));
    }
}

/// Returns the commands that `raftbox test` says it runs: one for each kept file or search.
fn commands(text: &str) -> Vec<&str> {
    text.lines().filter_map(|line| line.strip_prefix("running raftbox ")).collect()
}

#[test]
fn a_kept_file_has_only_the_needed_fault_and_fails_until_the_fix() {
    let project = Project::with_kept_failure();
    let file = project.folder.read(KEPT);
    assert!(file.contains("cluster = \"../cluster.toml\"\n") && file.contains("faults = [\"crash\"]\n"), "{file}");

    // The file follows the cluster, and the search does not run after its failure.
    project.folder.write("cluster.toml", CLUSTER.replace("nodes = 3", "nodes = 5"));
    let failed = project.run("test @ --seeds 100..200 --budget 1us --without crash", 1);
    assert!(matches!(commands(&failed)[..], [only] if only.ends_with(".toml --seeds 0..5")), "{failed}");
    assert!(!failed.contains("raftbox keep") && project.run("keep", 2).contains("is kept already"), "{failed}");

    project.fix_server();
    let passed = project.run("test @", 0);
    assert_eq!(commands(&passed).len(), 2, "{passed}");
    assert!(
        passed.contains("(the fault crash, ") && passed.contains("was reached in 4 of 5 seeds, and none failed"),
        "{passed}"
    );
}

#[test]
fn a_kept_file_that_misses_its_situation_has_no_result() {
    let project = Project::with_kept_failure();
    project.folder.write("cluster.toml", CLUSTER.replace("crash = ", "# "));
    let text = project.run("test @ --junit @report.xml --junit-by cause", 3);
    assert!(
        text.contains("no seed reached the kept situation, for example because the fault crash had no effect"),
        "{text}"
    );
    assert!(project.folder.read("report.xml").contains("tests=\"2\" skipped=\"0\" failures=\"0\" errors=\"1\""));
    project.run(&format!("run @{KEPT} --seed 1"), 3);
    assert!(
        project.run("test @raftbox-kept --annotate", 3).contains("programs-end-well.toml,title=raftbox%3A no result::")
    );
}

#[test]
fn a_wrong_property_or_path_is_no_pass() {
    let project = Project::with_kept_failure();
    let file = project.folder.read(KEPT);
    project.fix_server();
    // Each row has a replacement in the kept file, the exit code, and a part of the output.
    for (old, new, code, why) in [
        ("end-well", "end-wel", 3, "has no property programs-end-wel;"),
        ("programs-end-well", "linearizability", 3, "linearizability was not judged"),
        ("cluster.toml", "gone.toml", 2, "programs-end-well.toml:6:1: there is no ../gone.toml"),
    ] {
        project.folder.write(KEPT, file.replace(old, new));
        let text = project.run("test @raftbox-kept", code);
        assert!(text.contains(why), "{text}");
    }
}

#[test]
fn a_failure_that_other_seeds_hardly_repeat_gets_no_file() {
    let project = Project::new();
    let mut texts = vec![""; 14];
    texts[0] = "panic: rare\n";
    project.folder.server(&texts);
    project.folder.write("cluster.toml", "nodes = 1\nfor = '1s'\nprogram.wasm = 'server.wasm'\n");
    project.run("test @ --seeds 0..100", 1);

    assert!(project.run("keep --runs 10", 3).contains("found no reliable file, and wrote none"));
    assert!(!Path::new(&project.folder.path("raftbox-kept")).exists());
    project.run("keep", 0);
    project.run("test @raftbox-kept", 1);
}

#[test]
fn keep_takes_a_chosen_seed_only_if_that_fails() {
    let project = Project::new();
    let found = project.run("test @", 1);
    let seed = found.split("--seeds ").skip(1).find_map(|rest| rest.split_whitespace().next()?.parse::<u64>().ok());
    let seed = seed.unwrap_or_else(|| panic!("{found}"));
    let kept = project.run(&format!("keep --seed {seed}"), 0);
    assert!(kept.contains("keeping programs-end-well") && kept.contains(&format!("--seeds {seed}\n")), "{kept}");

    project.fix_server();
    assert!(project.run("keep --seed 1", 2).contains("has no violation or failed test to keep"));
}

#[test]
fn keep_replaces_no_file() {
    let project = Project::with_kept_failure();
    assert!(project.run("keep", 0).contains("programs-end-well-2.toml"));
    assert!(project.run("keep --out @cluster.toml", 2).contains("this file exists"));

    project.run("keep --out @raftbox-kept/down/a.toml", 0);
    assert!(project.folder.read("raftbox-kept/down/a.toml").contains("cluster = \"../../cluster.toml\""));
    assert_eq!(commands(&project.run("test @raftbox-kept", 1)).len(), 3);
}

#[test]
fn a_cluster_file_runs_only_its_own_kept_files_and_one_seed_runs_none() {
    let project = Project::with_kept_failure();
    project.folder.write("calm.toml", "nodes = 1\nfor = '1s'\nprogram.wasm = 'server.wasm'\n");
    for (line, code, has_kept_file) in [
        ("test @calm.toml", 0, false),
        ("test @calm.toml @cluster.toml", 1, true),
        ("test @cluster.toml --shard 1/2", 1, true),
        ("test @cluster.toml --shard 2/2 --without crash", 0, false),
        ("test @cluster.toml --seed 1 --without crash", 0, false),
    ] {
        assert_eq!(project.run(line, code).contains(KEPT), has_kept_file, "{line}");
    }

    // A damaged file must not drop out of the tests unnoticed.
    project.folder.write(KEPT, project.folder.read(KEPT).replace("[kept]", "[kept"));
    assert!(project.run("test @", 2).contains(KEPT));
}

#[test]
fn one_report_has_all_files_and_each_cause_once_with_its_account() {
    let project = Project::new();
    project.run("test @cluster.toml @guests.toml --seeds 0..8 --junit @report.xml --junit-by cause", 1);
    let report = project.folder.read("report.xml");
    let cases = Vec::from_iter(report.split("<testcase name=\"").skip(1).map(|rest| rest.split('"').next().unwrap()));
    assert_eq!(cases, ["search", "programs-end-well", "search", "liveness"], "{report}");
    assert_eq!(report.matches("    broken    ").count(), 2, "{report}");

    assert!(project.run("test @cluster.toml @missing.toml", 2).ends_with("missing.toml: there is no such file\n"));
}

#[test]
fn fresh_seeds_differ_each_time_and_the_output_has_them() {
    let project = Project::new();
    let searches = [0; 3].map(|_| commands(&project.run("test calm --for 1s --seeds 5..7 --fresh-seeds", 0)).concat());
    assert!(searches[0] != searches[1] || searches[1] != searches[2], "{searches:?}");

    let (start, end) = searches[0].strip_prefix("test calm --seeds ").unwrap().split_once("..").unwrap();
    let end = end.strip_suffix(" --for 1s").unwrap();
    assert_eq!(start.parse::<u64>().unwrap() + 2, end.parse::<u64>().unwrap());
}

#[test]
fn hunt_takes_the_flags_of_cluster_and_guests_refuse_those_of_programs() {
    let project = Project::new();
    let flags = "--seeds 3 --late 0s --order queue --events --node S2";
    let [hunt, cluster] =
        ["hunt", "cluster"].map(|verb| project.folder.command(&format!("{verb} @servers.toml {flags}")).0);
    let digest = |text: &str| text.lines().find(|line| line.starts_with("digest")).map(str::to_owned);
    assert!(digest(&hunt).is_some() && digest(&hunt) == digest(&cluster), "{hunt}\n{cluster}");

    let link = |line| project.run(line, 1).lines().find(|line| line.starts_with("link")).unwrap().to_owned();
    assert_eq!(link("hunt @guests.toml --seeds 4..6 --share"), link("run @guests.toml --seed 4 --share"));
    for flag in ["--late 0s", "--strict-raft", "--harm @harm.toml", "--save-files @files"] {
        let refusal = project.run(&format!("hunt calm {flag}"), 2);
        assert!(refusal.starts_with(&format!("error: {} is for ", flag.split(' ').next().unwrap())), "{refusal}");
    }
}

#[test]
fn the_help_of_test_has_the_flags_that_apply() {
    let project = Project::new();
    for (line, listed, unlisted) in [
        ("test @ --help", ["--harm", "--late", "[default: 0..20]"], ["--guest", "--dir"]),
        ("test chaos -h", ["--guest", "--fresh-seeds", "--compare"], ["--harm", "--late"]),
    ] {
        let help = project.run(line, 0);
        assert!(listed.iter().all(|text| help.contains(text)), "{help}");
        assert!(unlisted.iter().all(|flag| !help.contains(&format!("{flag} <"))), "{help}");
    }
}
