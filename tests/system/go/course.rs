//! Tests raftbox on a *lab*: the Raft that a student writes in Go for a course. raftbox *watches* its RPCs and checks
//! rules on them. Each rule and each diagnosis must fire on a planted bug, and none on the correct Raft.
//!
//! The lab is in `tests/programs/course`, and `COURSE_BUG` selects a planted bug or a correct variant. An *account* is
//! the explanation that raftbox prints for a failure. In it, `!` marks the step that broke the rule, and `✗` the step
//! at which the violation shows. A *standstill* is a failure in which the cluster makes no progress.

use crate::tools::{command_in, needs_go, output, raftbox_in};
use raftbox_test_support::accounts::{WIDTHS, check_picture, true_lab_account};
use raftbox_test_support::in_checkout;
use std::fs;
use std::path::Path;
use std::process::Command;

const LAB: &str = "tests/programs/course";

fn test_in(package: &str, bug: &str, words: &str) -> Command {
    needs_go();
    let mut command = raftbox_in(in_checkout(LAB).join(package), &format!("go test {words}"));
    command.env("COURSE_BUG", bug);
    command
}

/// Runs `raftbox go test` in the package of the Raft, with a planted bug.
pub(crate) fn run(bug: &str, words: &str) -> (String, i32) {
    output(&mut test_in("raft", bug, words))
}

#[test]
fn the_correct_raft_is_watched_and_passes() {
    let cases = [
        ("", "--seeds 0..4 --twice"),
        ("", "--faults --seeds 0..40"),
        ("", "-buffer=2"),
        ("sends-in-select", "-buffer=2 -run Backup"),
        ("discards-first-command", "-run Disconnected"),
    ];
    for (style, words) in cases {
        let (said, code) = run(style, words);
        let is_partial = ["entries 0", "warning", "left out"].iter().any(|words| said.contains(words));
        assert!(code == 0 && said.contains("watched: RPCs") && !is_partial, "{style}: {said}");
    }
}

#[test]
fn a_partial_view_is_reported() {
    let (said, code) = run("hides-from-the-watcher", "-run TestElection");
    let reasons = ["another function than Make has created", "two calls of Make got the same applyCh"];
    assert!(code == 0 && reasons.iter().all(|reason| said.contains(reason)), "{said}");
}

/// Runs `raftbox go test` in a copy of the Raft's package. Each edit replaces a text in one of its files.
fn run_edited(edits: &[(&str, &str, &str)], words: &str) -> (String, i32) {
    needs_go();
    let folder = tempfile::tempdir().unwrap();
    assert_eq!(output(Command::new("cp").arg("-R").arg(in_checkout(LAB)).arg(folder.path())).1, 0);

    let package = folder.path().join("course/raft");
    for (file, old, new) in edits {
        let text = fs::read_to_string(package.join(file)).unwrap();
        assert!(text.contains(old), "{file} lacks {old:?}");
        fs::write(package.join(file), text.replace(old, new)).unwrap();
    }
    command_in(package, &format!("go test {words}"))
}

#[test]
fn a_crash_keeps_all_fields_of_the_persister() {
    let edits = [
        ("persister.go", "\tsnapshot []byte\n}", "\tsnapshot []byte\n\tbase int\n}"),
        ("raft.go", "\trf.persister.Save(", "\trf.persister.base = rf.base\n\trf.persister.Save("),
        ("raft.go", "state.CurrentTerm, state.Base,", "state.CurrentTerm, rf.persister.base,"),
    ];
    let (said, code) = run_edited(&edits, "--faults --seeds 0..10");
    assert_eq!(code, 0, "{said}");
}

#[test]
fn a_lab_that_is_not_watched_says_why() {
    let edits = [(
        "raft.go",
        "func Make(peers []*labrpc.ClientEnd,",
        "type ends = []*labrpc.ClientEnd\n\nfunc Make(peers ends,",
    )];
    let (said, code) = run_edited(&edits, "-run TestElection");
    assert!(code == 0 && said.contains("not watched") && said.contains("Make has other parameters"), "{said}");
}

#[test]
fn watching_changes_no_run() {
    let printed = |more: &str| {
        let (said, _) = output(&mut test_in("raft", "", &format!("-v --seeds 5 -run Crash|Backup {more}")));
        Vec::from_iter(said.lines().filter(|line| !line.contains("watched")).map(str::to_owned))
    };
    let watched = printed("");
    assert!(watched.iter().any(|line| line.starts_with("--- PASS")), "{watched:?}");
    assert_eq!(watched, printed("--no-watch"));
}

#[test]
fn each_rule_fires_and_names_its_place() {
    // Each row has a rule, a bug that breaks it, a flag that the bug needs, and the function that the report must name.
    let rules = [
        ("election-safety", "leader-never-steps-down", "--faults", "sendEntries"),
        ("stale-term", "appends-in-old-term", "", "AppendEntries"),
        ("durable-state-monotonic", "term-not-saved", "--faults", "askForVote"),
        ("one-durable-vote", "votes-twice", "", "RequestVote"),
        ("leader-has-votes", "elected-by-minority", "", "sendEntries"),
        ("saved-before-reply", "vote-not-saved", "", "RequestVote"),
        ("saved-before-reply", "follower-log-not-saved", "", "AppendEntries"),
        ("election-restriction", "votes-for-any-log", "", "RequestVote"),
        ("last-log-entry", "snapshot-loses-term", "", "Snapshot"),
        ("keeps-acknowledged", "always-truncates", "--faults", "AppendEntries"),
        ("previous-entry", "no-prev-term-check", "--faults", "AppendEntries"),
        ("log-matching", "stamps-entries", "", "sendEntries"),
        ("leader-completeness", "leader-log-not-saved", "", "sendEntries"),
        ("commit-is-durable", "commit-by-minority", "", "deliver"),
        ("commit-rule", "commit-old-term", "-buffer=100", "deliver"),
        ("state-machine-safety", "apply-skips-entries", "--faults", "deliver"),
    ];
    for (rule, bug, flag, function) in rules {
        let (said, code) =
            run(bug, &format!("{flag} --seeds 0..{} --verbose", if flag == "--faults" { 40 } else { 4 }));
        let fires = |line: &str| line.contains(&format!(": {rule}: S")) && line.ends_with(&format!(" in {function})"));
        assert!(code == 1 && said.lines().any(fires), "{bug}: {said}");
        assert_ne!(raftbox_check::claim(rule), rule, "the page needs its sentence");
    }
}

/// Returns the output of a seed of `--faults` with the trace of the Raft, and its account, which must be true and have
/// a legible picture.
fn traced(bug: &str, seed: &str, width: u16) -> (String, String) {
    let (folder, pictures) = (in_checkout(LAB).join("raft"), tempfile::tempdir().unwrap());
    let mut command = test_in("raft", bug, &format!("--faults --seeds {seed} --width={width} --report"));
    let (said, _) = output(command.arg(pictures.path().join("a.md")).env("COURSE_TRACE", "1"));
    let picture = fs::read_to_string(pictures.path().join("a.svg")).unwrap_or_else(|_| panic!("{said}"));
    check_picture(&picture).unwrap_or_else(|why| panic!("{bug}, seed {seed}: {why}"));
    let account = true_lab_account(&said, &folder).unwrap_or_else(|why| panic!("{bug}, seed {seed}: {why}"));
    (said, account)
}

/// With `COURSE_ALL`, this also hunts each planted bug, which takes some minutes.
#[test]
fn each_line_of_an_account_is_true_and_only_a_wrong_step_is_marked() {
    let (folder, all) = (in_checkout(LAB).join("raft"), fs::read_to_string(in_checkout(LAB).join("bugs.tsv")).unwrap());
    let bugs = all.lines().skip(1).filter_map(|line| line.split('\t').next());
    for bug in bugs.filter(|_| std::env::var_os("COURSE_ALL").is_some()) {
        let (said, _) = run(bug, "--faults --seeds 0..1000 --fail-fast --budget 10s");
        let seed = said.split_once("✗ seed ").and_then(|(_, rest)| rest.split(':').next());
        println!(
            "{bug}: {:?}",
            seed.map(|seed| (seed, WIDTHS.map(|width| traced(bug, seed, width).1.contains(" s  ! "))))
        );
    }

    // Each row has two texts that the account must contain. `step` begins with `!` if the account must mark a wrong
    // step.
    for (bug, seed, step, place) in [
        ("snapshot-drops-log", "166", "InstallSnapshot in term 11, up to entry 8 of term 11", "in InstallSnapshot\n"),
        ("snapshot-loses-term", "0", "calls Snapshot for index", "in Snapshot\n"),
        ("snapshot-in-goroutine", "19", "S3 applies index 18", "in deliver\n"),
        ("snapshot-beyond-the-log", "0", "the handler panics", "in termAt ← snapshot.go:"),
        ("snapshot-not-restored", "3", "S2 restarts", "but its service has"),
        ("own-vote-not-recorded", "5", "! S2 → S3 RequestVote in term 6", "in RequestVote\n"),
        ("vote-not-restored", "3", "S3 restarts", "in RequestVote\n"),
        ("always-truncates", "2", "its saved state shrinks", "in AppendEntries\n"),
        ("commit-old-term", "0", "! S1 applies index 11", "in deliver\n"),
    ] {
        let [(said, account), _] = WIDTHS.map(|width| traced(bug, seed, width));
        assert_eq!(account.contains(" s  ! "), step.starts_with('!'), "{bug}: {account}");
        assert!(account.contains(step) && account.contains(place), "{bug}: {account}");
        // The control: with a wrong server in its marked steps, such as S12 for S2, the account must fail the check.
        assert!(
            true_lab_account(&said.replace(" s  ! S", " s  ! S1").replace(" s  ✗ S", " s  ✗ S1"), &folder).is_err(),
            "{bug}: {account}"
        );
    }
}

#[test]
fn a_wrong_answer_of_a_service_names_the_write_that_it_missed() {
    let (said, code) = run("reads-without-raft", "-run TestStore");
    let missed =
        r#"answered C1's Get of "k" with "first" at version 1, but that misses C1's Put "second" of "k" as version 2"#;
    for fact in [missed, " in Get\n", "leads term 2; its Raft accepted no command"] {
        assert!(code == 1 && said.contains(fact), "no {fact:?} in {said}");
    }
}

#[test]
fn a_standstill_gets_its_diagnosis() {
    let diagnoses = [
        ("no-random-timeout", "ReElection", "and no candidate won"),
        ("slow-backup", "Backup", "nextIndex falls by one each time"),
        ("lock-during-call", "Disconnected", "holds its lock during calls"),
        ("lock-during-apply", "Snapshots", "during a send on applyCh"),
        ("forgets-unlock", "ReElection", "in AppendEntries, and is still held"),
        ("no-heartbeats", "TestElection", "a leader, stopped sending"),
        ("applier-not-woken", "Disconnected", "is committed, but has applied nothing after index 0"),
    ];
    for (bug, test, diagnosis) in diagnoses {
        let (said, code) = run(bug, &format!("-run {test} --seeds 0..6"));
        assert!(code == 1 && said.contains("; liveness: ") && said.contains(diagnosis), "{bug}: {said}");
    }
}

#[test]
fn the_faults_shrink_to_a_command_that_repeats_the_failure() {
    let (said, _) = run("commit-by-minority", "--faults --seeds 0..20 --fail-fast --shrink");
    let command = said.lines().rfind(|line| line.contains("--steps")).unwrap_or_else(|| panic!("{said}"));
    assert!(command.matches(',').count() < 3, "{said}");
    let (again, code) = run("commit-by-minority", command.trim().strip_prefix("raftbox go test").unwrap());
    assert!(code == 1 && again.contains("the first wrong step") && again.contains("raftbox lesson "), "{again}");
}

#[test]
fn servers_that_are_processes_are_watched() {
    let run = |bug, words| output(&mut test_in("daemons", bug, words));
    let (said, code) = run("", "--seeds 0..6 --twice");
    assert!(code == 0 && !said.contains("entries 0") && !said.contains("warning"), "{said}");
    let (said, code) = run("follower-log-not-saved", "--seeds 0..2");
    assert!(code == 1 && said.contains("saved-before-reply"), "{said}");
    assert!(!in_checkout(LAB).join("main/raftd").exists());
}

#[test]
fn a_lab_without_a_module_and_with_other_names_needs_one_line() {
    // Imitate an old lab: no `go.mod`, other names of fields, a space in the path, byte order marks and CRLF.
    let root = Path::new(env!("CARGO_TARGET_TMPDIR")).join("lab of 2018");
    drop(fs::remove_dir_all(&root));
    for package in ["labrpc", "raft"] {
        fs::create_dir_all(root.join("src").join(package)).unwrap();
        for file in fs::read_dir(in_checkout(LAB).join(package)).unwrap().map(Result::unwrap) {
            let text = fs::read_to_string(file.path())
                .unwrap()
                .replace("example.com/course/", "")
                .replace("chan ApplyMsg) *Raft", "chan ApplyMsg, group ...int) *Raft")
                .replace("SnapshotValid", "IsSnapshot")
                .replace("VoteGranted", "Yes");
            let text = format!("\u{feff}//go:build go1.22\n\n{text}").replace('\n', "\r\n");
            fs::write(root.join("src").join(package).join(file.file_name()), text).unwrap();
        }
    }

    // raftbox does not know the field `Yes`, until one line in `raftbox.toml` names it.
    let folder = root.join("src/raft");
    let run = || output(raftbox_in(&folder, "go test --faults --seeds 0..12").env("COURSE_BUG", "votes-twice"));
    let (said, _) = run();
    let warning = "left out: the rules on votes and logs (1): RequestVoteReply has no known field for vote_granted";
    assert!(said.contains(warning) && !said.contains("one-durable-vote"), "{said}");
    fs::write(folder.join("raftbox.toml"), "\u{feff}vote_granted = \"Yes\"\r\n").unwrap();
    let (said, _) = run();
    assert!(said.contains("one-durable-vote") && !said.contains("warning") && !said.contains("left out"), "{said}");

    // Before the lab had snapshots, a service outlived a crash.
    let (said, code) =
        output(raftbox_in(&folder, "go test --faults --seeds=0..8").env("COURSE_BUG", "resumes-applying"));
    assert!(code == 0 && !said.contains("left out"), "{said}");

    fs::write(folder.join("raftbox.toml"), "granted = \"Yes\"").unwrap();
    let (said, code) = run();
    assert!(code == 2 && said.contains("raftbox.toml:1:1: unknown key \"granted\""), "{said}");
}
