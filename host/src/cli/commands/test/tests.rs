//! Property tests of the command line: a printed command parses back to its runs, wherever its files stand.

use super::plan::Plan;
use super::target;
use crate::cli::arguments::command_line::{Cli, Command};
use crate::cli::arguments::{cargo, go};
use crate::cli::results::runs::Runs;
use crate::cluster::Changes;
use crate::scheduling::{FaultSteps, Scheduling};
use crate::subject::{GoTests, Module, Subject};
use clap::Parser as _;
use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use proptest::test_runner::{Config, RngSeed};
use raftbox_event::units::{Size, Span};
use raftbox_programs::Order;
use raftbox_scenario::schedule::Overrides;
use std::ffi::OsString;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::{fs, io};

fn config() -> Config {
    Config { cases: 200, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() }
}

/// A name or a value with letters that a shell treats specially.
fn word() -> impl Strategy<Value = String> {
    r#"[a-z][a-z '"\\$*;#ä]{0,5}[a-z]"#
}

fn span() -> impl Strategy<Value = Span> {
    (1..100_000_000_u64).prop_map(Span)
}

fn seeds() -> impl Strategy<Value = Range<u64>> {
    (0..1_000_u64, select(&[1, 2, 100][..])).prop_map(|(start, count)| start..start + count)
}

fn scheduling() -> impl Strategy<Value = Scheduling> {
    let times = prop::array::uniform4(option::of(span()));
    let order = option::of(select(&[Order::Queue, Order::Shuffled][..]));
    let interrupt = option::of(select(&["none", "1/5", "sites", "7:3,8:1"][..]));
    let vary = option::of(select(&["none", "ports,clock"][..]));
    (times, order, interrupt, vary, any::<bool>()).prop_map(|(times, order, interrupt, vary, is_strict)| {
        let [look, oversleep, late, loop_pause] = times;
        let interrupt = interrupt.map(|text| text.parse().unwrap());
        let vary = vary.map(|text| text.parse().unwrap());
        let overrides = Overrides { look, oversleep, late, loop_pause, order, interrupt, vary };
        Scheduling { overrides, fault_steps: None, is_strict }
    })
}

fn changes_of_scenario() -> impl Strategy<Value = Changes> {
    let sizes = (option::of(1..=9_u32), option::of(span()), option::of((1..256_u64).prop_map(|mib| Size(mib << 20))));
    let modules = prop::array::uniform2(option::of(word().prop_map(PathBuf::from)));
    (sizes, modules, option::of(word()), vec((word(), word()), 0..3), vec(word(), 0..3)).prop_map(
        |((nodes, duration, arena), [guest, old], profile, set, without)| Changes {
            nodes,
            profile,
            duration,
            set,
            without,
            guest,
            old,
            arena,
            scheduling: Scheduling::default(),
            kept: None,
        },
    )
}

/// The words for Go or cargo. The arguments of the test program can look like flags of raftbox.
fn tool_words(mark: &'static str) -> impl Strategy<Value = Vec<String>> {
    let arguments = option::of(vec(prop_oneof![word(), Just("--seeds".to_owned())], 0..3));
    (vec(word(), 0..2), option::of(word()), arguments).prop_map(move |(mut words, pattern, arguments)| {
        words.extend(pattern.into_iter().flat_map(|pattern| ["-run".to_owned(), pattern]));
        words.extend(arguments.into_iter().flat_map(|arguments| [vec![mark.to_owned()], arguments].concat()));
        words
    })
}

/// Returns the runs of each kind of subject. None of their files exists.
fn runs() -> impl Strategy<Value = Runs> {
    let of_test = |scheduling| Changes { scheduling, ..Changes::default() };
    let steps = option::of(prop_oneof![Just(FaultSteps::All), vec(1..9_usize, 1..3).prop_map(FaultSteps::Only)]);
    let subject_and_changes = prop_oneof![
        (word(), changes_of_scenario())
            .prop_map(|(name, changes)| (Subject::Scenario(name.replace('\\', "")), changes)),
        (word(), changes_of_scenario(), scheduling()).prop_map(|(name, changes, scheduling)| {
            (Subject::Cluster(format!("{name}.toml")), Changes { scheduling, ..changes })
        }),
        (word(), option::of(word()), vec((word(), word()), 0..3), vec(word(), 0..3), scheduling()).prop_map(
            move |(name, root, env, args, scheduling)| {
                let module = Module { file: format!("{name}.wasm").into(), root: root.map(PathBuf::from), env, args };
                (Subject::Module(module), of_test(scheduling))
            }
        ),
        (tool_words("-args"), any::<[bool; 2]>(), steps, scheduling()).prop_map(
            move |(words, [no_tap, no_watch], fault_steps, scheduling)| {
                // The parser refuses these two pairs of flags.
                let no_tap = no_tap && !scheduling.is_strict;
                let no_watch = no_watch && fault_steps.is_none();
                let tests = GoTests { words, no_tap, no_watch };
                (Subject::Go(tests), of_test(Scheduling { fault_steps, ..scheduling }))
            }
        ),
        (tool_words("--"), scheduling())
            .prop_map(move |(words, scheduling)| (Subject::Cargo(words), of_test(scheduling))),
    ];
    (subject_and_changes, seeds()).prop_map(|((subject, changes), seeds)| Runs { subject, seeds: Some(seeds), changes })
}

/// Returns the plan of `raftbox test` with these words.
fn plan_of(words: &[String]) -> Plan {
    let (words, targets) = target::find_all(&Vec::from_iter(words.iter().map(OsString::from)));
    Plan::new(targets.unwrap(), &words.flags).unwrap()
}

/// Splits a command as a shell does, and parses it as `dispatch.rs` does.
fn parse(command: &str) -> Runs {
    let words = shlex::split(command).unwrap();
    if words[1] == "test" {
        let plan = plan_of(&words[2..]);
        assert_eq!(plan.requests().count(), 1, "{command}");
        return plan.requests().next().unwrap().runs.clone();
    }
    match Cli::try_parse_from(words).unwrap().command.unwrap() {
        Command::Run(args) => args.runs(),
        Command::Go(args) => go::parse(&args, &mut io::sink()).unwrap().unwrap().runs,
        Command::Cargo(args) => cargo::parse(&args, &mut io::sink()).unwrap().unwrap().runs,
        other => panic!("raftbox does not print {other:?}"),
    }
}

/// Flags with all forms of values: none, the next word, one behind `=`, and an optional one.
const FLAGS: [&str; 9] = [
    "-q",
    "-v",
    "--twice",
    "--seeds 2..9",
    "--shard=01/02",
    "--set b.toml=a.toml",
    "--profile calm",
    "--measure",
    "--shrink small.toml",
];

fn write_clusters(folder: &Path) -> [String; 3] {
    ["a.toml", "b.toml", "c.toml"].map(|name| {
        let file = folder.join(name);
        fs::write(&file, "program.wasm = 'server.wasm'\n").unwrap();
        file.to_string_lossy().into_owned()
    })
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn each_printed_command_parses_back_to_its_runs(runs in runs()) {
        let command = runs.to_string();
        prop_assert_eq!(format!("{:?}", parse(&command)), format!("{runs:?}"), "{}", command);
    }

    #[test]
    fn the_record_of_a_failure_keeps_its_runs(runs in runs()) {
        let stored: Runs = serde_json::from_slice(&serde_json::to_vec(&runs).unwrap()).unwrap();
        prop_assert_eq!(format!("{stored:?}"), format!("{runs:?}"));
    }

    #[test]
    fn files_can_stand_before_between_and_after_flags(
        flags in subsequence(&FLAGS[..], 0..=FLAGS.len()).prop_shuffle(),
        mut positions in vec(0..=FLAGS.len(), 1..=3),
    ) {
        let folder = tempfile::tempdir().unwrap();
        let files = &write_clusters(folder.path())[..positions.len()];
        let flags = Vec::from_iter(flags.iter().map(|flag| Vec::from_iter(flag.split(' ').map(str::to_owned))));

        // The files keep their order, so the last one goes in first.
        let mut mixed = flags.clone();
        positions.sort_unstable();
        for (file, position) in files.iter().zip(positions).rev() {
            mixed.insert(position.min(flags.len()), vec![file.clone()]);
        }

        let usual = plan_of(&[files.to_vec(), flags.concat()].concat());
        prop_assert_eq!(Vec::from_iter(usual.jobs.iter().map(|job| job.name.clone())), files);
        let describe = |plan: &Plan| format!("{:?}", Vec::from_iter(plan.requests()));
        prop_assert_eq!(describe(&plan_of(&mixed.concat())), describe(&usual));
    }
}

#[test]
fn the_command_of_a_link_parses_back() {
    let mut runs = Runs::new(Subject::Link { text: "https://example.com/#a b".into(), is_current: true });
    assert_eq!(parse(&runs.to_string()).subject, runs.subject);
    runs.subject = Subject::Link { text: "AQ".into(), is_current: false };
    runs.changes.guest = Some("my node".into());
    assert_eq!(format!("{:?}", parse(&runs.to_string())), format!("{runs:?}"));
}

#[test]
fn the_word_behind_shrink_is_an_output_only_for_a_cluster() {
    let folder = tempfile::tempdir().unwrap();
    let [cluster, ..] = write_clusters(folder.path());
    let outputs = |words: &[&str]| {
        let plan = plan_of(&Vec::from_iter(words.iter().map(|word| (*word).to_owned())));
        let request = plan.requests().next().unwrap();
        (request.runs.subject.name(), request.outputs.shrunk_cluster.clone(), request.outputs.shrink.shrink)
    };
    assert_eq!(outputs(&["--shrink", "small.toml", &cluster]), (cluster.clone(), Some("small.toml".into()), false));
    assert_eq!(outputs(&["--shrink", "calm"]), ("calm".into(), None, true));
}
