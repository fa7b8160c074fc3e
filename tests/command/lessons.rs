//! Tests `raftbox lesson` with a teacher's own lesson: the example in `docs/learn/lessons.md`, and mistakes in it.
//!
//! A lesson explains a run in *beats*: sentences about one moment each, with facts that must hold then. Its *goal* is a
//! task for the student. In the example, the leader S1 commits x=1, is cut off at 400 ms, and then cannot commit x=2.
//! The line numbers in the tests are those of the example's `my.toml`, whose three beats begin in the lines 9, 13 and
//! 19.
//!
//! In a command line and its output, `@` stands for the test's temporary folder. The exit code is 2 for wrong input.

use raftbox_test_support::folder::Folder;
use raftbox_test_support::manual::toml_blocks;

/// Returns a TOML block of the manual: 0 is the scenario, 1 the lesson without the comment that names its file, and 2
/// its goal.
fn block(place: usize) -> String {
    toml_blocks(include_str!("../../docs/learn/lessons.md"))[place].trim_start_matches("# my.toml\n").to_owned()
}

/// Runs the example of the manual, with a change of the lesson.
fn run(change: impl Fn(&str) -> Vec<u8>) -> (String, u8) {
    let folder = Folder::new();
    folder.write("cut.toml", block(0));
    folder.write("my.toml", change(&block(1)));
    folder.command("lesson @my.toml")
}

#[test]
fn a_file_of_the_other_kind_is_named() {
    let folder = Folder::new();
    folder.write("my.toml", block(1));
    for (command, why) in [
        ("run @my.toml", "`raftbox lesson` runs it"),
        ("lesson @guests.toml", "`raftbox run` runs it"),
        ("lesson @no.toml", "no such lesson"),
    ] {
        let (said, code) = folder.command(command);
        assert!(code == 2 && said.contains(why), "{said}");
    }
    let (said, _) = run(|text| format!("{text}{}", block(2).replace("fact = ", "violates = ")).into());
    assert!(said.contains("my.toml:26:") && said.contains("property"), "{said}");
}

#[test]
fn the_example_of_the_manual_prints_its_beats_however_it_is_saved() {
    let (said, code) = run(|text| text.into());
    let words = said.split_whitespace().collect::<Vec<_>>().join(" ");
    let figure = "C1: write x=2 to S1 → waiting… on 1 of 3 servers term vote 1 2 3 \
                  S1 leader 1 S1 ·1· [1 x=1] (1 x=2) ✗ 1 of 3 copies: no majority ╌╌╌ network split ╌╌╌ S2 follower";
    for text in [figure, "so C1 waits. The answer is b: No", "raftbox serve @my.toml"] {
        assert!(code == 0 && words.contains(text), "{text}: {said}");
    }
    assert_eq!(run(|text| format!("\u{feff}{}", text.replace('\n', "\r\n")).into()).0, said);
    let (said, _) = run(|text| text.replace("A leader alone", "A \\u001b[2Jleader").into());
    assert!(said.contains("2Jleader") && !said.contains('\u{1b}'), "{said}");
}

#[test]
fn equal_rows_of_nine_servers_and_the_start_of_a_long_log_are_folded() {
    let folder = Folder::new();
    let writes = (0..20).map(|n| {
        format!(
            "{{ at = '{}ms', do = 'request', client = 'C1', ask = 'put', key = 'x', value = '{n}', node = 'S1' }}",
            200 + 20 * n
        )
    });
    let steps =
        format!("step = [{{ at = '100ms', do = 'timeout', node = 'S1' }}, {}]", Vec::from_iter(writes).join(", "));
    folder.write("nine.toml", format!("profile = 'scripted'\nnodes = 9\nfor = '1s'\n{steps}"));
    let beat = "beat = [{ say = 'Look.', at = '900ms', holds = 'commit of S9 = 21' }]";
    folder.write("my.toml", format!("scenario = 'nine.toml'\ntitle = 'A'\ntopic = 'B'\nabout = []\nwhy = 'C'\n{beat}"));
    let words = folder.command("lesson @my.toml").0.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(
        words.contains("1–19 20 21 S1 leader 1 S1 ·1· [1 x=18] [1 x=19] S2–S9 follower 1 S1 ·1· [1 x=18] [1 x=19] Try"),
        "{words}"
    );
}

#[test]
fn a_mistake_is_named_with_its_line_and_a_false_claim_with_its_figure() {
    // Each row below has a replacement in the lesson, the line of the error, and a part of its message.
    let long = "so ".repeat(25);
    for (old, new, line, why) in [
        ("commit of S1 = 2", "commit of S1 = 3", 22, "at 1s, \"commit of S1 = 3\" is false; the value is 2"),
        ("commit of S1 = 2", "S2 has voted for S3", 22, "S1  leader    1     S1    ·1·  [1 x=1]  (1 x=2)"),
        ("does not reach S2", "reaches S2", 16, "\"S1 reaches S2\" is false"),
        (
            "log of S1 = 3",
            "log of S1 = 4",
            15,
            "never true after 209ms; at the end, \"log of S1 = 4\" is false (the value is 3)",
        ),
        ("log of S1 = 3", "log of S1 = 2", 15, "already true at the previous beat"),
        ("C1 = none", "C1 = refused", 17, "exactly one option must be true at 1s"),
        ("commit of S1", "commit of S4", 22, "S4"),
        ("commit of S1", "comit of S1", 22, "did you mean \"commit of S1\""),
        ("\"copies\"", "\"vote\"", 23, "did you mean votes"),
        ("\"copies\"", "\"C2\"", 23, "C2"),
        ("\"copies\"", "\"entry 30\"", 23, "the longest one has 3"),
        ("at = \"1s\"", "at = \"300ms\"", 21, "the previous beat is at 501ms"),
        ("at = \"1s\"", "at = \"1m\"", 21, "the scenario lasts for 2s"),
        ("at = \"1s\"", "rule = \"on\"", 21, "only the beats of a lesson with a [rule]"),
        ("at = \"1s\"", "variant = \"other\"", 17, "a later beat of the same run must answer"),
        ("holds = \"commit of S1 = 2\"", "", 19, "a beat needs a fact"),
        ("so C1 waits", &long, 20, "expected 1 to 25"),
        ("learnt", "learned", 6, "did you mean learnt"),
        ("cut.toml", "cutt.toml", 1, "cutt.toml"),
    ] {
        let (said, code) = run(|text| text.replace(old, new).into());
        assert!(code == 2 && said.contains(&format!("my.toml:{line}:")) && said.contains(why), "{new}: {said}");
    }

    // A goal is valid only if its own steps reach it, and the run does not reach it by itself.
    let goal = |fact: &str| block(2).replace("answer to C1 = done", fact);
    for (fact, wanted, why) in
        [("C1 = done", 0, "◆ Let the second"), ("C1 = none", 2, "by itself"), ("C1 = 7", 2, "the value is done")]
    {
        let (said, code) = run(|text| format!("{text}{}", goal(&format!("answer to {fact}"))).into());
        assert!(code == wanted && said.contains(why), "{fact}: {said}");
    }
    let (said, code) = run(|text| format!("{text}{}from = '1h'", block(2)).into());
    assert!(code == 2 && said.contains("after the end"), "{said}");
}

#[test]
fn a_goal_has_the_variant_of_its_lesson() {
    let folder = Folder::new();
    folder.write("cut.toml", block(0) + "[variant.healed]\nstep = [{ at = '1100ms', do = 'heal' }]");
    for (scenario, wanted, why) in [("cut.toml", 0, "◆ Let the second"), ("cut.toml:healed", 2, "by itself")] {
        folder.write("my.toml", block(1).replace("cut.toml", scenario) + &block(2));
        let (said, code) = folder.command("lesson @my.toml");
        assert!(code == wanted && said.contains(why), "{scenario}: {said}");
    }
}

/// This lesson has the older form of release 0.1.3, with steps in place of beats. The line numbers are those of its
/// file.
#[test]
fn a_mistake_in_a_lesson_with_steps_is_named_with_its_line() {
    for (old, new, line, why) in [
        ("commit of S1 = 2", "commit of S1 = 3", 22, "at 1s, \"commit of S1 = 3\" is false; the value is 2"),
        ("C1 = none", "C1 = refused", 26, "exactly one option must be true at the end"),
        ("commit of S1", "commit of S4", 22, "S4"),
        ("entry 3, C1", "entry 3, vote", 21, "did you mean votes"),
        ("entry 3, C1", "C2", 21, "C2"),
        ("until = \"1s\"", "until = \"300ms\"", 18, "the step begins at 350ms"),
        ("until = \"1s\"", "until = \"1m\"", 18, "until is"),
        ("asks = 1", "asks = 2", 19, "there is no question 2"),
        ("entry 3, C1", "entry 30", 21, "the longest one has 3"),
        ("[\"Only S1 has x=2, so C1 waits.\", \"commit of S1 = 2\"]", "'a'", 22, "a sentence and its fact"),
    ] {
        let (said, code) = run(|_| include_str!("../released/0.1.3/lesson.toml").replace(old, new).into());
        assert!(code == 2 && said.contains(&format!("my.toml:{line}:")) && said.contains(why), "{new}: {said}");
    }
}

/// *Broken nodes* are builds of the Raft node with a planted bug, which some lessons run.
#[test]
fn a_command_without_broken_nodes_prints_all_that_it_can() {
    let (said, code) = Folder::new().command("lesson leader-crash");
    assert!(code == 0 && !said.contains("broken nodes"), "{said}");
    let (said, code) = Folder::new().command("lesson figure-8");
    assert!(
        code == 2 && said.contains("1 This needs the broken nodes,") && said.contains(" 26 S2 and S3 deny"),
        "{said}"
    );
}
