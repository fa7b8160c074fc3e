//! Tests the built-in lessons, and the text that `raftbox lesson` prints.
//!
//! - A *situation* is a built-in scenario with expected results. `told()` returns all of them.
//! - A lesson is a list of *beats*. Each is one sentence about one moment of a run, with a figure.
//!   Those of release 0.1.3 had *steps* instead. The build of the web page checks the beats of the built-in lessons.
//! - A *challenge* asks the user to violate a property with a few faults, its *actions*. `goal.by` solves it.
//! - A *guest* is a build of a Raft node, here often one with a planted bug.

use raftbox_scenario::Scenario;
use raftbox_scenario::parted;
use raftbox_scenario::step::Step;
use raftbox_scenario::teaching::Lesson;
use raftbox_scenario::teaching::challenge::{CHALLENGES, Challenge};
use raftbox_test_support::command::complete_command;
use raftbox_test_support::situations::{Ready, guests, told};
use raftbox_test_support::verdicts;
use std::collections::BTreeSet;
use std::fs;

/// Runs `raftbox lesson` on a file with this text. Returns the output, with all white space reduced to single spaces.
fn printed(text: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("lesson.toml");
    fs::write(&path, text).unwrap();
    let (said, code) = complete_command(&["lesson", path.to_str().unwrap()]);
    assert_eq!(code, 0, "{said}");
    said.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn every_situation_has_a_lesson() {
    let told = told();
    let situations = told.iter().map(|(name, _)| parted(name).0);
    let situations: BTreeSet<&str> =
        situations.filter(|name| !name.starts_with("lab-") && !name.starts_with("lecture-")).collect();
    for name in &situations {
        Lesson::built_in(name).unwrap_or_else(|mistake| panic!("{mistake}"));
    }
    assert!(situations.len() >= 20);
}

#[test]
fn each_lesson_asks_within_its_first_six_beats() {
    for (name, lesson) in Lesson::all() {
        assert!(lesson.sides[0].iter().take(6).any(|beat| beat.question.is_some()), "{name}");
    }
}

#[test]
fn each_step_of_a_released_lesson_is_a_beat() {
    let folder = raftbox_mutants::here().join("tests/released/0.1.3/lessons");
    for name in ["figure-7", "figure-8", "stale-read"] {
        let text = fs::read_to_string(folder.join(format!("{name}.toml"))).unwrap();
        let words = printed(&text);

        let file: toml::Value = toml::from_str(&text).unwrap();
        let [steps, questions] = ["step", "question"].map(|key| file[key].as_array().unwrap());
        let of_steps = steps.iter().flat_map(|step| [&step["text"], &step["says"][0]]);
        let of_questions = questions.iter().flat_map(|question| [&question["ask"], &question["told"]]);
        for text in of_steps.chain(of_questions) {
            assert!(words.contains(text.as_str().unwrap()), "{name}: {text}");
        }
        let answers = ["a", "b", "c", "d"].map(|letter| words.matches(&format!("The answer is {letter}: ")).count());
        assert_eq!(answers.iter().sum::<usize>(), questions.len(), "{name}");
    }
}

/// Each case is a scenario, the keys of a beat, a text that its figure must have, and one that it must not have.
///
/// A name such as `lecture-commits:off` selects a variant of a scenario. `at`, `until` and `then` choose the moment of
/// the beat, and `shows` the parts of its figure. In a figure, `(3 pear)` is an entry of term 3 with the value "pear".
#[test]
fn a_figure_shows_the_evidence_of_its_decision_and_no_other() {
    #[rustfmt::skip]
    let cases = [
        ("lecture-commits", "until = 'winner of term 5 = S5', shows = 'votes'", "S5’s last (3 pear) beats own (2 plum) ✓ yes", "✗"),
        ("lecture-commits:own-entry", "at = '2010ms', shows = 'votes'", "S5’s last (3 pear) loses to own (4 fig) ✗ no", "✓ 2 of 5"),
        ("lecture-commits", "at = '1950ms', shows = 'votes'", "already voted for S1 ✗ no", "← S1"),
        ("lecture-commits", "at = '1615ms', shows = 'copies'", "✗ 3 of 5 copies, but term 2, not 4", "[2 plum]"),
        ("lecture-commits:off", "at = '1615ms', shows = 'copies, C1'", "✓ “done” on 3 of 5 servers", "lost"),
        ("lecture-commits:off", "at = '1615ms', shows = 'copies'", "✗ 3 of 5 copies, term 2, not 4, but commits", "✓"),
        ("lecture-commits:off", "until = 'commit of S5 = 4', shows = 'copies'", "✗ 4 of 5 copies, term 3, not 5, but commits", "✓"),
        ("lecture-restriction:off", "until = 'commit of S5 = 3', shows = 'copies'", "copies, but a 2nd commit here", "✓"),
        ("lecture-commits:own-entry", "at = '1630ms', shows = 'copies, entry 4'", "✓ 3 of 5 copies: commits", "✗"),
        ("lecture-votes:off", "at = '910ms', shows = 'votes'", "yes, but before it saves", "✓ yes"),
        ("lecture-votes:off", "until = 'commit of S3 = 3', shows = 'copies of S3'", "✓ 2 of 3 copies", "✗"),
        ("lecture-previous", "until = 'entry 3 of S2 = 2', shows = 'append'", "← AppendEntries: prevLogIndex 2, prevLogTerm 1, leaderCommit 2, term 2", "breaks"),
        ("figure-7", "until = 'winner of term 8 = S1', shows = 'S5, S7'", "(3) (3)", "·3·"),
        ("lecture-commits:off", "at = '3s', shows = 'C1'", "✓ “done” ✗ lost: on no server", "plum]"),
        ("figure-7:by-one", "until = 'appends refused by S7 = 2', shows = 'S1 to S7, next, S1, S7'", "nextIndex 10, previous entry: term 3, not 6 ✗ rejects", "S2"),
        ("heartbeat:not-compared", "until = 'commit of S3 = 3', shows = 'append'", "previous entry: term 1, not 2 but accepts", "matches"),
        ("lecture-restriction:off", "until = 'winner of term 2 = S5', shows = 'votes'", "S5’s log is shorter: 2 vs own 3 but says yes", "✗"),
        ("stale-read:unconfirmed", "until = 'answer to C3 = 1', then = '1ms', shows = 'C2, C3'", "C3: read from S1 → “1” ✗ an old value", "C1:"),
        ("stale-read", "at = '3s', shows = 'read, C3'", "1 of 3 confirm: waits", "old value"),
        ("joint-consensus", "at = '1500ms', shows = 'members, copies of S3, entry 4'", "1 of 3 old, 3 of 5 new: needs both", "commits"),
        ("snapshot-sent", "until = 'snapshots installed by S3 = 1', shows = 'snapshot'", "← S1: snapshot up to 6 ✓ installed", "not installed"),
    ];
    for (scenario, keys, has, lacks) in cases {
        let words = printed(&format!(
            "scenario = '{scenario}'\n{HEAD}beat = [{{ say = 'Look.', holds = 'elections > 0', {keys} }}]"
        ));
        let figure = words.split_once("Look.").unwrap().1;
        assert!(figure.contains(has) && !figure.contains(lacks), "{scenario}, {keys}: {figure}");
    }
}

/// The other keys of a minimal lesson file.
const HEAD: &str = "title = 'A'\ntopic = 'B'\nabout = []\nwhy = 'C'\n";

#[test]
fn the_figure_has_the_logs_of_figure_7() {
    // The logs in figure 7 of the Raft paper. Each digit is the term of one entry.
    let figure_7 = ["1114455666", "111445566", "1114", "11144556666", "111445566677", "1114444", "11122233333"];
    let (said, _) = complete_command(&["lesson", "figure-7"]);
    let terms =
        |row: &str| String::from_iter(row.split_whitespace().skip(4).flat_map(|cell| cell.matches(char::is_numeric)));
    assert_eq!(Vec::from_iter(said.lines().filter(|line| line.starts_with("      S")).take(7).map(terms)), figure_7);
}

#[test]
fn a_challenge_is_won_by_the_moves_that_it_names_and_not_by_itself() {
    let challenge = |name: &str| Challenge::built_in(name).unwrap_or_else(|mistake| panic!("{mistake}"));
    let scenario = |name: &str| Scenario::built_in(&challenge(name).scenario(), None).unwrap();
    let all: Vec<_> = CHALLENGES.iter().map(|(name, _)| ((*name).to_owned(), scenario(name))).collect();
    let guests = guests(&all);
    for (name, scenario) in &all {
        let Challenge { actions, hint, goal, .. } = challenge(name);
        assert!(goal.by.len() <= actions && !hint.is_empty(), "{name}");
        let broken = goal.violates.as_deref().expect("a challenge is to break a promise");
        let ready = Ready::new(scenario, &guests);
        let breaks = |by: &[Step]| {
            let verdicts = verdicts(&ready.run(1, by).record().checkers);
            verdicts.iter().any(|(property, verdict)| *property == broken && verdict.is_violated())
        };
        assert!(!breaks(&[]), "{name} is won by itself");
        assert!(breaks(&goal.by), "{name} is not won by what it names");
    }
}
