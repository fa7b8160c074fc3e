//! Tests the web page with clusters of *programs*: real servers that are compiled to WebAssembly. The page cannot run
//! them, so it shows a recorded run. If the user changes that run, `raftbox serve` simulates it again.
//!
//! The *ring* is the drawing of the cluster. The *account* explains a failure, and its *wrong step* is the one that
//! breaks a rule of Raft. The *digest*, a hash of all events, identifies a run.

use super::stage::{Page, with_any_document};
use crate::go::course;
use raftbox::cli::{Environment, main_with};
use raftbox_test_support::command::complete_command;
use raftbox_test_support::wasi::{ONE_CRASH, fails_after_a_restart, module};
use raftbox_test_support::{cache, in_checkout};
use serde_json::json;
use std::fs;
use std::io::{self, Write};

use std::sync::mpsc::{Receiver, Sender, channel};
use tempfile::TempDir;

/// A server that prints a line each second.
fn server() -> Vec<u8> {
    let body = r#"(data (i32.const 100) "ready\n")
        (func (export "_start")
          (loop (call $print (i32.const 100) (i32.const 6)) (call $sleep (i64.const 1000000000)) (br 0)))"#;
    module(body)
}

/// Two such servers.
const TWO: &str = "nodes = 2\nfor = '2s'\nprogram.wasm = 'server.wasm'";

/// Writes a cluster file beside its `server.wasm`. Returns their folder, and the path of the file.
fn written(server: &[u8], cluster: &str) -> (TempDir, String) {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("cluster.toml");
    fs::write(folder.path().join("server.wasm"), server).unwrap();
    fs::write(&file, cluster).unwrap();
    (folder, file.display().to_string())
}

/// Sends the output of a command to a test.
struct Lines(Sender<String>);

impl Write for Lines {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        drop(self.0.send(String::from_utf8_lossy(bytes).into_owned()));
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Runs `raftbox serve` on a cluster file until the process ends, and opens its run.
#[allow(clippy::disallowed_methods, reason = "a server and who asks it are two threads")]
fn serve<'a>(page: &Page<'a>, file: &str) -> Page<'a> {
    let environment = Environment { cache: cache(), checkout: Some(in_checkout("")), ..Environment::default() };
    let (sender, lines): (_, Receiver<String>) = channel();
    let args = ["raftbox", "serve", "--port", "0", file].map(str::to_owned);
    std::thread::spawn(move || main_with(args, &environment, &mut Lines(sender), &mut io::stderr()));
    let mut text = String::new();
    while !text.contains(".run\n") {
        text += &lines.recv().unwrap_or_else(|_| panic!("it does not serve: {text}"));
    }
    let (address, path) = text.lines().find(|line| line.starts_with("http://")).unwrap().rsplit_once('/').unwrap();
    let served = Page { browser: page.browser, address: format!("{address}/") };
    served.open_sandbox(path);
    served
}

#[test]
fn a_server_crashes_in_the_page_and_the_command_runs_the_cluster_again() {
    with_any_document(|page| {
        let (_folder, cluster) = written(&server(), "nodes = 3\nfor = '5s'\nprogram.wasm = 'server.wasm'");
        let served = serve(page, &cluster);
        served.go(2.0);
        served.eval("$('#tab-Output').click(); await turn()");
        served.eval("await until('showed the output', () => $('#output').textContent.includes('S1 ready'))");
        let before = served.text("#digest");
        assert_eq!(served.text("#first-offer.primary"), "Crash S1");
        // The command makes the next run, so the page waits for it.
        let changed = "
            const before = time();
            buttonOf('Crash S1').click();
            await until('showed the change', () => $('#title').textContent.includes('S1'));
            await over();
            return [$('#digest').textContent, $('#title').textContent, $('[data-node=\"1\"]').ariaLabel, before, time()];";
        let told = served.eval(changed);
        assert_ne!(told[0], before, "{told}");
        assert!(told[2].as_str().unwrap().starts_with("S1, crashed"), "{told}");
        assert!(told[3].as_f64().unwrap() > 1.0 && told[3] == told[4], "it goes on from the same time: {told}");
        served.wait_for("#sum", "liveness is not checked after your actions");
        served.eval("$('#undo').click(); await until('went back', () => !$('#undo')); await over()");
        assert_eq!(served.text("#digest"), before);
    });
}

#[test]
fn without_a_wrong_step_the_ring_marks_nobody_and_no_button_stands_out() {
    with_any_document(|page| {
        let (_folder, cluster) = written(&wat::parse_str(fails_after_a_restart()).unwrap(), ONE_CRASH);
        let served = serve(page, &cluster);
        let script = "
            const marked = () => Object.entries(readCluster($('#cluster canvas')))
                .filter(([, words]) => words.includes('!') && words.includes('suspect')).map(([name]) => name);
            await over();
            await go(0.7);
            const before = marked();
            await go(2.5);
            return [before, marked(), $('#first-offer').className];";
        assert_eq!(served.eval(script), json!([[], [], "act"]));
    });
}

#[test]
fn a_document_without_the_values_of_env_shows_the_digest_of_the_command() {
    with_any_document(|page| {
        let (folder, cluster) = written(&server(), &format!("{TWO}\nprogram.env.PASSWORD = 'made-up-password'"));
        let digest = raftbox::Cluster::open(cluster).unwrap().run(3).unwrap().digest;
        page.open_written(&folder, "cluster @cluster.toml --seeds 3", 0);
        assert_eq!(page.text("#digest"), digest.to_string());
    });
}

#[test]
fn a_document_shows_a_recorded_run_without_a_server() {
    with_any_document(|page| {
        let (folder, _) = written(&server(), TWO);
        page.open_written(&folder, "cluster @cluster.toml", 0);
        let script = "await over(); return [$('#story').textContent, Boolean($('#open-more')), Boolean($('#share'))]";
        let told = page.eval(script);
        assert!(told[0].as_str().unwrap().contains("Two servers start."), "{told}");
        assert_eq!((&told[1], &told[2]), (&json!(false), &json!(false)), "nothing can be done to it");
        page.click("#sum");
        page.wait_for("#scope", "judged: programs-end-well");
        assert_eq!(page.text("#sum"), "✓ 1 check holds");
    });
}

/// The *lab* is a student's Raft in Go. With `votes-twice`, its servers can vote twice in one term.
#[test]
fn the_lab_of_a_course_opens_at_its_wrong_step_with_the_lesson() {
    with_any_document(|page| {
        let folder = tempfile::tempdir().unwrap();
        let document = folder.path().join("run.html");
        let (said, _) =
            course::run("votes-twice", &format!("--faults --seeds 3..20 --shrink --html {}", document.display()));
        let broken =
            said.lines().find_map(|line| line.trim().strip_prefix("broken")).unwrap_or_else(|| panic!("{said}")).trim();
        page.open_file(&document);
        let script = "
            await until('showed the account', () => $('#rule-lesson'));
            await until('marked the wrong step', () => $('#failure .figure .wrong') && $('#failure .figure').getAttribute('aria-label').includes('but says yes'));
            const [account, lesson] = [$('#account').textContent, $('#rule-lesson').href];
            $('#tab-Output').click();
            await until('showed the output', () => $('#output')?.textContent.includes('lines'));
            return [account, lesson, $('#output').textContent, $('#sum').textContent];";
        let told = page.eval(script);
        let [account, lesson, output, sum] = [0, 1, 2, 3].map(|place| told[place].as_str().unwrap());
        assert!(account.starts_with(broken) && account.contains("in RequestVote") && sum.contains("1 of 15"), "{told}");
        assert!(output.contains("S2 2026/01/01 00:00:00 server 1 starts"), "a line belongs to its server: {told}");
        page.browser.leave().unwrap();
        page.browser.open(lesson).unwrap();
        page.eval(
            "await until('showed the lesson', () => document.body.textContent.includes('Five servers elect a leader'))",
        );
    });
}

#[test]
fn a_link_shows_a_small_run_of_programs() {
    with_any_document(|page| {
        let (_folder, cluster) = written(&server(), TWO);
        let (out, code) = complete_command(&["cluster", &cluster, "--share"]);
        assert_eq!(code, 0, "{out}");
        let link = out.split_whitespace().find(|word| word.starts_with("run=events:")).unwrap();
        page.open(link);
        let script = "await over(); return [$('#story').textContent, $('#digest').textContent, location.hash]";
        let shown = page.eval(script);
        let [story, digest, address] = [0, 1, 2].map(|place| shown[place].as_str().unwrap());
        assert!(story.contains("Two servers start."), "{story}");
        assert!(digest.len() >= 8 && out.contains(digest), "{digest} is not in {out}");
        assert!(address.contains(link), "a reload keeps the run: {address}");
    });
}
