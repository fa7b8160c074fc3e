//! Tests `raftbox test` with several files: it checks them all first, and no file replaces the results of another.
//!
//! The servers of `bad.toml` and `worse.toml` fail in each seed, and those of `good.toml` pass. The exit code is 0 for a
//! pass, 1 for a failure, and 2 for wrong input.

use raftbox_test_support::command::{brief_streams, environment};
use raftbox_test_support::folder::Folder;
use raftbox_test_support::wasi::module;
use std::path::Path;

struct Project(Folder);

impl Project {
    fn new() -> Self {
        let folder = Folder::new();
        folder.write("good.wasm", module(r#"(func (export "_start") (call $sleep (i64.const 3600000000000)))"#));
        folder.write("bad.wasm", module(r#"(func (export "_start") (call $sleep (i64.const 1000000)) unreachable)"#));
        for (name, server) in [("good", "good"), ("bad", "bad"), ("worse", "bad"), ("typo", "gone")] {
            folder.write(&format!("{name}.toml"), format!("nodes = 1\nfor = '1s'\nprogram.wasm = '{server}.wasm'\n"));
        }
        Self(folder)
    }

    /// Runs a command, in which `@` stands for the folder, and checks its exit code. Returns its errors and its output.
    fn run(&self, line: &str, expected_code: u8) -> String {
        let words = Vec::from_iter(line.split(' ').map(|word| word.replace('@', &self.0.path(""))));
        let (out, err, code) = brief_streams(&environment(), &Vec::from_iter(words.iter().map(String::as_str)));
        let text = (err + &out).replace(&self.0.path(""), "");
        assert_eq!(code, expected_code, "{line}\n{text}");
        text
    }

    fn has(&self, name: &str) -> bool {
        Path::new(&self.0.path(name)).exists()
    }

    /// Writes a kept file of `bad.toml`.
    fn keep(&self, name: &str, cluster: &str) {
        std::fs::create_dir_all(Path::new(&self.0.path(name)).parent().unwrap()).unwrap();
        self.0.write(
            name,
            format!("[kept]\ncluster = '{cluster}'\nproperty = 'programs-end-well'\nseeds = 2\nsituation = {{}}\n"),
        );
    }
}

#[test]
fn the_last_line_sums_up_all_files() {
    let project = Project::new();
    let text = project.run("test @bad.toml --seeds 0..2 @good.toml", 1);
    assert!(text.ends_with("FAIL\t2 files: 1 failed (bad.toml), 1 passed\n"), "{text}");
    assert!(text.contains("raftbox test bad.toml --seeds 0\n"), "{text}");
    assert!(!project.run("test -q @good.toml --seeds 0..2", 0).contains("files:"));
}

#[test]
fn a_mistake_in_a_later_file_or_in_an_output_comes_before_the_first_seed() {
    let project = Project::new();
    project.0.write("notes.run", "my notes");
    for (rest, cause) in [
        ("@typo.toml", "gone.wasm"),
        ("@good.toml --out @notes.run", "notes.run"),
        ("@good.toml --pack @both.pack", "--pack holds one search, but there are several: bad.toml, good.toml"),
        ("@good.toml --data @both.csv", "--data holds one search"),
        ("@good.toml --plot @both.svg", "--plot holds one search"),
        ("calm --harm @harm.toml", "--harm is for servers"),
        ("calm --save-files @files", "--save-files is for programs"),
        ("calm --late 1ms", "--late is for programs"),
    ] {
        let text = project.run(&format!("test --seeds 0..2 @bad.toml {rest}"), 2);
        assert!(text.starts_with("error: ") && text.contains(cause) && !text.contains("FAIL"), "{text}");
    }
    assert!(!project.has("both.pack") && !project.has("both.csv"));
}

#[test]
fn an_error_in_one_search_keeps_the_results_of_the_others() {
    let project = Project::new();
    // Only a running guest knows which values it accepts.
    project.0.write("odd.toml", "for = '1s'\nnode.heartbeat = '0s'\n");
    let text = project.run("test @odd.toml @bad.toml --seeds 0..2 --artifacts @out", 1);
    assert!(text.ends_with("FAIL\t2 files: 1 failed (bad.toml), 1 could not run (odd.toml)\n"), "{text}");
    assert!(project.0.read("out/junit.xml").contains("<error message="));
    assert!(project.0.read("out/repeat.sh").contains("bad.toml --seeds 0"));
}

#[test]
fn the_files_of_one_run_have_the_first_failure() {
    let project = Project::new();
    let outputs = "--out @first.run --shrink @small.toml --artifacts @out";
    project.run(&format!("test @good.toml @bad.toml @worse.toml --seeds 3 {outputs}"), 1);
    assert!(project.0.read("small.toml").contains("bad.toml"));
    assert!(project.0.read("out/repeat.sh").contains("bad.toml --seeds 3"));
    assert!(project.run("replay @first.run --format json", 1).contains("\"scenario\": \"bad\""));

    // A single passing seed is saved only if no other file would replace it.
    project.run("test @good.toml calm --seeds 3 --for 300ms --out @pass.run", 0);
    assert!(!project.has("pass.run"));
    project.run("test @good.toml --seeds 3 --out @pass.run", 0);
    assert!(project.has("pass.run"));
}

#[test]
fn the_first_shard_runs_the_kept_files_however_it_is_written() {
    let project = Project::new();
    project.0.write("cluster.toml", project.0.read("good.toml"));
    project.keep("raftbox-kept/bad.toml", "../bad.toml");
    for shard in ["1/2", "01/02", "+1/2"] {
        project.run(&format!("test @ --seeds 0..4 --shard {shard}"), 1);
    }
    assert!(project.run("test @ --seeds 0..4 --shard 02/02", 0).contains("no kept file runs in a later shard"));
    assert!(project.run("test @raftbox-kept --data @all.csv", 2).contains("--data does not apply"));
}

#[test]
fn the_outputs_have_the_failure_of_a_kept_file() {
    let project = Project::new();
    project.0.write("cluster.toml", project.0.read("good.toml"));
    project.run("test @ --seeds 0..2 --ledger @all.ledger", 0);
    project.run("merge @all.ledger", 0);

    project.keep("raftbox-kept/bad.toml", "../bad.toml");
    let text = project.run("test @ --seeds 0..2 --ledger @all.ledger --shrink @small.toml", 1);
    assert!(text.ends_with("2 files: 1 failed (raftbox-kept/bad.toml), 1 skipped or interrupted\n"), "{text}");
    assert!(project.has("small.toml"));
    project.run("merge @all.ledger", 1);
}

#[cfg(unix)]
#[test]
fn kept_files_behind_symbolic_links_run() {
    use std::os::unix::fs::symlink;
    let project = Project::new();
    project.0.write("cluster.toml", project.0.read("good.toml"));
    project.keep("team/shared/bad.toml", "../../bad.toml");
    std::fs::create_dir(project.0.path("raftbox-kept")).unwrap();
    symlink("../team/shared", project.0.path("raftbox-kept/shared")).unwrap();
    symlink(".", project.0.path("raftbox-kept/circle")).unwrap();
    assert!(project.run("test @ --seeds 0..2", 1).contains("shared/bad.toml\t2 of 2 seeds failed"));

    symlink("../gone", project.0.path("raftbox-kept/nowhere")).unwrap();
    assert!(project.run("test @ --seeds 0..2", 2).contains("raftbox-kept/nowhere: cannot read"));
}
