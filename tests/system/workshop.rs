//! The stages, invitations and links of the workshop, and `raftbox workshop`.

use crate::scripts::{edited, run_in, run_script};
use crate::tools::folder_with;
use raftbox_guest_build::script::{self, RAFT};
use raftbox_scenario::plan::{Header, sha256};
use raftbox_sim::engine::wasmtime::{Compiled, Options, Wasmtime};
use raftbox_sim::gate;
use raftbox_test_support::in_checkout;
use raftbox_tools::workshop::{self, ARENA, SKELETON, UNKNOWN_INTERPRETER, WorkshopLink, invitations, stages};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs;
use std::rc::Rc;

const STUDENT: &str = include_str!("../guests/workshop/student.js");
const STYLES: &str = include_str!("../guests/workshop/styles.toml");
/// Never write this file again: it stands for the links that people have saved.
const FROZEN_LINK: &str = include_str!("../guests/workshop/format-1.link");

/// Returns the object at the start of an output. Notes of builds can follow it.
fn json(output: &str) -> Value {
    serde_json::Deserializer::from_str(output).into_iter().next().expect(output).expect(output)
}

/// Returns the result of a script in each stage that the flags choose.
fn grade(script: &str, flags: &str) -> Vec<Value> {
    let (output, code) = run_script(script, &format!("workshop raft.js --format json {flags}"));
    assert!(code <= 1, "{output}");
    json(&output)["stages"].as_array().unwrap().clone()
}

fn failed_stages(script: &str, flags: &str) -> Vec<Value> {
    grade(script, flags).iter().filter(|stage| stage["ok"] != true).map(|stage| stage["stage"].clone()).collect()
}

/// Returns the missing duty of a stage's failure, or else its marked line.
fn diagnosis(stage: &Value) -> String {
    let failure = &stage["failure"];
    failure["account"]["duty"]["name"].as_str().map_or_else(|| failure["stack"][0]["line"].to_string(), str::to_owned)
}

fn student_after(stage_number: usize) -> String {
    STUDENT.replace("STAGE = 10", &format!("STAGE = {stage_number}"))
}

fn invited(id: &str) -> String {
    invitations(RAFT).iter().find(|invitation| invitation.id == id).unwrap().apply(RAFT)
}

#[track_caller]
fn assert_has(output: &str, texts: &[&str]) {
    for text in texts {
        assert!(output.contains(text), "{text:?} is missing in:\n{output}");
    }
}

#[test]
fn two_complete_rafts_pass_all_stages() {
    for (script, flags) in [(RAFT, ""), (RAFT, "--stage break-it"), (STUDENT, "")] {
        let (output, code) = run_script(script, &format!("workshop raft.js {flags}"));
        assert_eq!(code, 0, "{output}");
    }
}

#[test]
fn each_correct_style_passes_all_stages() {
    let styles: BTreeMap<String, BTreeMap<String, Vec<[String; 2]>>> = toml::from_str(STYLES).unwrap();
    for (base, original) in [("raft", RAFT), ("student", STUDENT)] {
        for (name, edits) in &styles[base] {
            let mut script = original.to_owned();
            for [old, new] in edits {
                assert_eq!(script.matches(old).count(), 1, "{base}, {name}: {old}");
                script = script.replace(old, new);
            }
            let (output, code) = run_script(&script, "workshop raft.js");
            assert_eq!(code, 0, "{base}, {name}: {output}");
        }
    }
}

#[test]
fn a_script_that_does_nothing_passes_no_stage() {
    assert_eq!(failed_stages("", "").len(), stages().len());

    let results = grade(SKELETON, "");
    assert!(results.iter().all(|stage| stage["failure"].is_object()));
    assert_eq!(diagnosis(&results[0]), "election-timer");
}

#[test]
fn each_stage_needs_its_own_task_and_no_later_one() {
    let mut flags = String::new();
    for (done, stage) in stages().iter().enumerate() {
        let script = match stage.id.as_str() {
            "election" => SKELETON.into(),
            // This stage has no rule of its own. Only its random runs show that the `min` of figure 2 can go back.
            "chaos" => {
                edited(&[("commitIndex = Math.max(commitIndex, ", "if (m.leaderCommit > commitIndex) commitIndex = (")])
            }
            _ => student_after(done),
        };
        flags += &format!(" --stage {}", stage.id);
        assert_eq!(failed_stages(&script, &flags), [stage.id.as_str()]);
    }
}

#[test]
fn each_invitation_fails_at_its_wrong_step_or_duty() {
    let results = invitations(RAFT).into_iter().map(|invitation| {
        let stages = grade(&invitation.apply(RAFT), "--stage break-it");
        format!("{} in {}: {}", invitation.id, invitation.line, diagnosis(&stages[0]))
    });
    let expected = [
        "vote-not-saved in 72: 75",
        "votes-twice in 69: 71",
        "figure-8 in 170: 170",
        "no-timer-reset in 129: reset-timer",
        "longer-log-wins in 68: 71",
        "always-truncates in 137: 137",
        "heartbeat-unchecked in 131: 141",
        "never-commits in 141: follow-commit",
        "fixed-timeout in 50: end-split-votes",
        "old-votes-count in 79: 85",
        "old-replies-count in 154: 170",
    ];
    assert_eq!(Vec::from_iter(results), expected);
}

#[test]
fn a_forgotten_timer_copy_or_bound_fails_its_own_stage() {
    let no_timer = edited(&[("\"leader\") resetElectionTimer();", "\"leader\") clearTimeout(timer);")]);
    assert_eq!(diagnosis(&grade(&no_timer, "--stage re-election")[0]), "election-timer");

    let no_own_copy = edited(&[("copies = 1 + ", "copies = ")]);
    assert_eq!(diagnosis(&grade(&no_own_copy, "--stage commit")[0]), "commit");

    let no_bound = STUDENT.replace(" && nextIndex[from] > matchIndex[from] + 1", "");
    assert_eq!(grade(&no_bound, "--stage late-messages")[0]["failure"]["property"], "guest-trap");
}

#[test]
fn a_goal_that_a_run_never_gets_to_is_missed() {
    let too_strict = edited(&[("m.lastLogTerm > lastTerm() || (m.lastLogTerm === ", "(m.lastLogTerm >= ")]);
    assert_eq!(grade(&too_strict, "--stage crashes")[0]["failure"]["property"], "expectation");

    // Slow elections last until the end of the run, so it skips the step that checks their result.
    let slow = too_strict.replace("(electionMax - electionMin)", "(electionMax - electionMin) + 300");
    assert_has(&run_script(&slow, "workshop raft.js --stage crashes").0, &["did not get that far in 8s"]);
}

#[test]
fn all_lessons_exist() {
    let of_stages = stages().iter().chain(workshop::stage(workshop::BREAK_IT)).map(|stage| stage.lesson.clone());
    for lesson in of_stages.chain(invitations(RAFT).into_iter().map(|invitation| invitation.lesson)) {
        assert!(in_checkout(&format!("host/scenarios/lessons/{lesson}.toml")).exists(), "{lesson}");
    }
}

#[test]
fn a_flood_ends_its_run_and_that_of_its_link() {
    let echo = edited(&[("  if (m.success &&", "  sendEntries(from); sendEntries(from); if (m.success &&")]);
    let stage = &grade(&echo, "--stage heartbeats")[0];
    assert_eq!(stage["failure"]["property"], "flood");
    assert_eq!(stage["failure"]["stack"][1]["line"], 155);

    let (output, _) = run_script("", &format!("run --link {} --format json", stage["link"].as_str().unwrap()));
    assert!(json(&output)["events"].as_u64() > stage["failure"]["event"].as_u64(), "{output}");
}

#[test]
fn large_messages_and_leaked_timers_are_floods_too() {
    let padded = "setInterval(() => send(peers[0], { type: 'RequestVoteReply', term: 0, voteGranted: false, pad }), 1)";
    let leaked = "for (let i = 0; i < 30; i++) setInterval(() => {}, 1 + i / 100)";
    for (code, excess) in [(padded, "16 MiB"), (leaked, "20000 timers")] {
        let script = edited(&[("onStart() {", &format!("onStart() {{ const pad = 'x'.repeat(20000); {code};"))]);
        let (output, _) = run_script(&script, "workshop raft.js --stage 1");
        assert_has(&output, &["flood: ", excess]);
    }
}

#[test]
fn a_walk_and_random_faults_shrink_to_the_same_line() {
    // The command builds the interpreter, because only it knows where zig is.
    grade("", "--stage 1");
    let folder = raftbox_mutants::target_dir(&in_checkout("")).join(script::NAME);
    let interpreter = script::interpreter(&folder, raftbox_guest_bytes::ABI).unwrap();
    let mut admitted = gate::admit(&interpreter, Some(ARENA)).unwrap().metered();
    admitted.bytes = gate::script::attach(&admitted.bytes, &invited("figure-8")).unwrap();
    let guest = sha256(&admitted.bytes);
    let options = Options { cache: raftbox_test_support::cache(), watchdog: None };
    let engine = Rc::new(Wasmtime::new(&Compiled::new(vec![admitted], &options).unwrap()).unwrap());

    let plans = workshop::stage("chaos").unwrap().runs(&gate::declaration(&interpreter));
    for name in ["walk", "chaos"] {
        let mut named = plans.iter().filter(|plan| plan.scenario.name == name);
        let finding =
            named.find_map(|plan| workshop::judge(&engine, &Header::new(plan.clone(), guest.clone())).unwrap());
        let finding = finding.expect(name);

        let mut trials = 0;
        let smaller = workshop::shrink(&engine, &finding, &mut |count, _| trials = count).unwrap().expect(name);
        let scenario = &smaller.header.plan.scenario;
        assert_eq!((smaller.stack[0].line, scenario.arena.0), (170, ARENA));
        assert!(trials > 0 && smaller.event < finding.event && scenario.step.len() <= 20, "{scenario:?}");
    }
}

#[test]
fn a_teacher_gets_a_row_for_each_script_however_it_was_saved() {
    let windows = format!("\u{feff}{}", invited("vote-not-saved").replace('\n', "\r\n"));
    let folder = folder_with(&[("bo.js", &windows), ("._bo.js", "hidden"), ("notes.txt", "")]);
    for student in ["cy", "di"] {
        fs::create_dir(folder.path().join(student)).unwrap();
    }
    fs::write(folder.path().join("al.js"), " ".repeat(70_000)).unwrap();
    fs::write(folder.path().join("cy/raft.js"), student_after(1)).unwrap();

    let (output, code) = run_in(&folder, "workshop . --stage heartbeats,1,2 --site https://example.org");
    assert_eq!(code, 1, "{output}");
    assert_has(&output, &["./al.js       ?  ?\n./bo.js       ✗  ✗\n./cy/raft.js  ✓  ✗\n", "✗ 0 of 3 scripts passed"]);
    assert_has(&output, &["? ./al.js: ", "./bo.js:75: send(from,", "missing: ", "./di has no .js file"]);
    assert_has(&output, &["raftbox workshop ./bo.js --stage election", "https://example.org/workshop.html#script="]);
    assert_has(&run_in(&folder, "replay").0, &["saved-before-reply", "raft.js:75"]);

    for (arguments, expected_code, text) in [
        ("cy --stage 1", 0, "✓ 1 of 1 script passed"),
        ("gone.js cy --stage 1", 2, "? 1 of 2 scripts passed"),
        ("di", 2, "there is no script to check"),
        ("cy --stage 11", 2, "expected a number from 1 to 10"),
        ("cy --stage 1 --stage-timeout 0s", 3, "--stage-timeout allows more"),
    ] {
        let (output, code) = run_in(&folder, &format!("workshop {arguments}"));
        assert!(code == expected_code && output.contains(text), "{arguments}: {code}\n{output}");
    }
}

#[test]
fn a_shared_script_opens_without_its_file() {
    let (output, _) = run_script(RAFT, "run lossy --for 1s --guest raft.js --share --format json");
    let shared = &json(&output);
    let link = shared["link"].as_str().unwrap();
    let open = |link: &str, flags: &str| run_script(STUDENT, &format!("run --link {link} {flags}"));

    let opened = &json(&open(link, "--share --format json").0);
    assert_eq!((&opened["digest"], &opened["link"]), (&shared["digest"], &shared["link"]));
    assert_eq!(opened["opened"]["same"], true);
    assert_eq!(open(link, "--current").1, 0);
    assert_has(&open(link, "--guest raft.js").0, &["another guest made it"]);
    assert_has(&open(&link[..link.len() - 9], "").0, &["this link is damaged or incomplete"]);

    let foreign = WorkshopLink { interpreter: "0".repeat(64), ..WorkshopLink::decode(link).unwrap() };
    assert_has(&open(&foreign.encode().unwrap(), "").0, &[UNKNOWN_INTERPRETER]);
}

#[test]
fn a_saved_link_still_shows_its_failure() {
    let link = WorkshopLink::decode(FROZEN_LINK).unwrap();
    assert_eq!((link.stage.as_str(), link.script.lines().count()), ("figure-8", 173));

    let (output, code) = run_script("", &format!("run --link {FROZEN_LINK}"));
    assert_eq!(code, 1, "{output}");
    assert_has(&output, &["commit-rule", "raft.js:170"]);
    assert!(!output.contains("differs from the shared run"), "{output}");
}
