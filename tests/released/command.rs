//! Tests that the `raftbox` command still accepts the flags, scenario keys and steps of each earlier release. Its exit
//! codes must keep their meanings, and its reports their fields.
//!
//! `KEPT` lists the releases from 0.1.0 on, each with its flags, its node settings and its guide to scenarios. A *link*
//! is a text that encodes the scenario and the seed of a run.

use super::{KEPT, Release};
use raftbox::cli::{Environment, main_with};
use raftbox_scenario::Scenario;
use raftbox_scenario::compat::schedule_flag::without_schedule;
use raftbox_test_support::json::fields;
use raftbox_test_support::manual::toml_blocks;
use raftbox_tools::share_link::Written;
use std::fs;
use std::io::{self, Write};

/// Runs the command with this standard output. Returns its standard error and its exit code.
fn run(args: &[&str], out: &mut dyn Write) -> (String, u8) {
    let surroundings = Environment { cache: raftbox_test_support::cache(), ..Environment::default() };
    let mut err = anstream::StripStream::new(Vec::new());
    let code = main_with(["raftbox"].iter().chain(args), &surroundings, out, &mut err);
    (String::from_utf8(err.into_inner()).unwrap(), code)
}

/// Runs the command. Returns its standard output, its standard error and its exit code.
pub(crate) fn raftbox(args: &[&str]) -> (String, String, u8) {
    let mut out = anstream::StripStream::new(Vec::new());
    let (err, code) = run(args, &mut out);
    (String::from_utf8(out.into_inner()).unwrap(), err, code)
}

/// Returns the path of each value in the JSON that the command prints, such as `operations.failed`. The output can be
/// one object, or one object on each line.
pub(crate) fn keys(args: &[&str]) -> Vec<String> {
    let (out, err, _) = raftbox(args);
    fields(&out).unwrap_or_else(|error| panic!("{error}: {out}{err}")).into_iter().map(|(path, _)| path).collect()
}

/// Asserts that the JSON that the command prints has each of the space-separated paths in `wanted`.
pub(crate) fn has(args: &[&str], wanted: &str) {
    let found = keys(args);
    let missing: Vec<&str> = wanted.split(' ').filter(|key| !found.iter().any(|found| found == key)).collect();
    assert!(missing.is_empty(), "{args:?} lacks {missing:?}");
}

#[test]
fn every_flag_is_taken() {
    for line in KEPT.iter().flat_map(|release| release.flags.lines()) {
        // These two flags are gone.
        let words = Vec::from_iter(line.split(' ').map(|word| if word == "--keep" { "--save-files" } else { word }));
        let line = &without_schedule(&words).join(" ");
        let args: Vec<&str> = line.split(' ').collect();
        if let Some(flags) = line.strip_prefix("go test ").or(line.strip_prefix("cargo test ")) {
            // Flags that raftbox does not know go to Go or cargo, so only its definitions tell which are known.
            let name = args[..2].join(" ");
            let command = raftbox::cli::definitions().into_iter().find(|command| command.get_name() == name).unwrap();
            let aliases = command.get_arguments().flat_map(|flag| flag.get_all_aliases().unwrap_or_default());
            let known = Vec::from_iter(command.get_arguments().filter_map(|flag| flag.get_long()).chain(aliases));
            assert!(
                flags.split(' ').filter_map(|word| word.strip_prefix("--")).all(|flag| known.contains(&flag)),
                "{line}"
            );

            let (_, err, code) = raftbox(&[args.as_slice(), &["--help"]].concat());
            assert_eq!(code, 0, "{line}: {err}");
            continue;
        }
        // The error names the first unknown argument. If that is the added one, the command knows all earlier ones.
        let (_, err, code) = raftbox(&[args.as_slice(), &["--no-such-flag"]].concat());
        assert!(err.contains("unexpected argument '--no-such-flag'") && code == 2, "{line}: {err}");
    }
}

#[test]
fn the_flag_for_earlier_schedules_is_refused_with_advice() {
    for flag in [&["--schedule", "7"][..], &["--schedule=3"]] {
        let (_, err, code) = raftbox(&[&["go", "test", "./a"], flag].concat());
        assert!(code == 2 && err.contains("--schedule") && err.contains("run the command without it"), "{err}");
    }
}

/// An output on a full disk: each write fails.
struct Full;

impl Write for Full {
    fn write(&mut self, _: &[u8]) -> io::Result<usize> {
        Err(io::ErrorKind::StorageFull.into())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn exit_codes_mean_what_they_meant() {
    assert_eq!(raftbox(&["run", "calm", "--for", "300ms", "--quiet"]).2, 0, "all is well");
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("wrong.toml");
    fs::write(&file, "for = \"100ms\"\n[expect]\nfacts = [\"elections = 9\"]\n").unwrap();
    assert_eq!(raftbox(&["run", file.to_str().unwrap(), "--quiet"]).2, 1, "not as expected");
    assert_eq!(raftbox(&["run", "no-such-scenario"]).2, 2, "wrong input");
    assert_eq!(run(&["run", "calm", "--for", "300ms"], &mut Full).1, 3, "no room to write");

    // In this history, a read returns 1 without any write. So the initial value decides whether it is linearizable.
    let path = |name: &str, text: &[u8]| {
        fs::write(folder.path().join(name), text).unwrap();
        folder.path().join(name).display().to_string()
    };
    let read = path("a.edn", b"{:process 0, :type :invoke, :f :read}\n{:process 0, :type :ok, :f :read, :value 1}\n");
    assert_eq!(raftbox(&["check", &read, "--initial", "1"]).2, 0, "linearizable");
    assert_eq!(raftbox(&["check", &read, "--initial", "0"]).2, 1, "not linearizable");
    assert_eq!(raftbox(&["lint", &path("empty.wasm", b"\0asm\x01\0\0\0")]).2, 2, "no guest");
    assert_eq!(raftbox(&["test", &program(&path("program.wasm", &[]), 0)]).2, 0, "a program that ends well");
    assert_eq!(raftbox(&["test", &program(&path("program.wasm", &[]), 3)]).2, 1, "a program that fails");
}

/// Writes a WASI command that ends with an exit code, and returns its path.
fn program(path: &str, code: u32) -> String {
    let text = format!(
        r#"(module (import "wasi_snapshot_preview1" "proc_exit" (func $exit (param i32))) (memory (export "memory") 1)
            (func (export "_start") (call $exit (i32.const {code}))))"#
    );
    fs::write(path, wat::parse_str(text).unwrap()).unwrap();
    path.to_owned()
}

/// The scenarios in the guide of a release.
fn examples(release: &Release) -> Vec<Scenario> {
    let read = |example: &String| {
        let has_nodes = example.lines().any(|line| line.starts_with("nodes = ") && !line.contains('['));
        // Since 0.1.7, each example is a whole file.
        let is_whole =
            release.version >= "0.1.7" || has_nodes || example.contains("nodes = 5") || example.contains("name = ");
        let text = if is_whole { example.clone() } else { format!("nodes = 5\n{example}") };
        Scenario::read("guide", &text, None).unwrap_or_else(|mistake| panic!("{mistake}\n{example}"))
    };
    toml_blocks(release.guide).iter().map(read).collect()
}

#[test]
fn every_key_and_step_of_a_scenario_is_read() {
    for release in KEPT {
        assert!(examples(release).len() >= 10, "{}", release.version);
    }
}

#[test]
fn links_with_every_step_have_the_same_steps() {
    // A link stores each verb and key as its index in a list, so a reordered list would change old links.
    for release in &KEPT[1..] {
        let links = fs::read_to_string(release.file("guide-links.txt")).unwrap();
        let mut examples = examples(release);
        // The command wrote the links of later releases, and it writes none for the plan of a cluster.
        examples.retain(|example| release.version <= "0.1.3" || example.program.is_none());
        assert_eq!(links.lines().count(), examples.len());
        for (link, example) in links.lines().zip(examples) {
            assert_eq!(Written::decode(link).unwrap().link.plan.scenario.step, example.step, "{link}");
        }
    }
}

#[test]
fn every_setting_of_a_node_is_taken() {
    for release in KEPT {
        let set: Vec<&str> = release.settings.lines().flat_map(|line| ["--set", line]).collect();
        let (out, err, code) = raftbox(&[&["run", "calm", "--for", "300ms", "--quiet"], set.as_slice()].concat());
        assert_eq!((err.as_str(), code), ("", 0), "{out}");
        assert_eq!(release.settings.lines().count(), 19);
    }
}

#[test]
fn reports_have_their_fields() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).display().to_string();
    let (run, junit) = (path("a.run"), path("a.xml"));
    let common = "digest events expectations guest_sha256 nodes ok operations operations.acknowledged operations.failed \
                  operations.unknown remarks scenario seed seed_text sim_us turns verdicts verdicts.election-safety wall_us";
    has(
        &["run", "calm", "--for", "300ms", "--format", "json", "--share", "--out", &run],
        &format!("{common} link reproduce"),
    );
    has(
        &["replay", &run, "--format", "json", "--event", "0..3"],
        &format!(
            "{common} first_difference recorded_digest recorded_release same event_list event_list.event \
             event_list.at_us event_list.who event_list.what event_list.detail"
        ),
    );
    // A link to the built-in scenario `tour`.
    let link = "AQFF3nljARTanMS-8FNRAAAEdG91cgA2tbhT";
    has(
        &["run", "--format", "json", "--link", link],
        "first_difference opened.cursor opened.release opened.same opened.same_guest",
    );
    raftbox(&["hunt", "calm", "--seeds", "0..2", "--for", "300ms", "--junit", &junit]);
    let has_parts = |parts: &[&str]| {
        let report = fs::read_to_string(&junit).unwrap();
        parts.iter().for_each(|part| assert!(report.contains(part), "{part}: {report}"));
    };
    has_parts(&[
        "<testsuites name=\"raftbox hunt\"",
        "<testsuite name=\"calm --for 300ms\"",
        "<testcase name=\"seeds 0..2\"",
        "classname=\"calm --for 300ms\"",
    ]);
    let program = program(&path("program.wasm"), 3);
    has(
        &["test", &program, "--seeds", "0..2", "--format", "json", "--junit", &junit],
        "command failed failures failures.message failures.name program seed seeds",
    );
    has_parts(&[
        "<testsuites name=\"raftbox test\"",
        "<testcase name=\"program\"",
        "<failure message=\"program failed in 2 seeds\"",
        "seed 0: exit code 3",
    ]);
}
