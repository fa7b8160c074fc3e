//! A teacher's own lesson: the example of the manual, and its mistakes.

use crate::folder::Folder;

/// Returns an example of the manual: the scenario, the lesson, or its goal.
fn block(place: usize) -> &'static str {
    include_str!("../../docs/lessons.md").split("```toml\n").nth(place + 1).unwrap().split("```").next().unwrap()
}

/// Runs the example of the manual, with a change of the lesson.
fn run(change: impl Fn(&str) -> Vec<u8>) -> (String, u8) {
    let folder = Folder::new();
    folder.write("cut.toml", block(0));
    folder.write("my.toml", change(block(1)));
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
    assert!(said.contains("my.toml:30:") && said.contains("property"), "{said}");
}

#[test]
fn the_example_of_the_manual_prints_its_boards_however_it_is_saved() {
    let (said, code) = run(|text| text.into());
    let words = said.split_whitespace().collect::<Vec<_>>().join(" ");
    let board = "S1 leader 1 [1 session] [1 x=1] 1 x=2 S2 follower 1 [1 session] [1 x=1] S3";
    for text in [board, "C1 asks S1: put x \"2\" → waits Only S1 has x=2", "1 b: No", "raftbox serve @my.toml"] {
        assert!(code == 0 && words.contains(text), "{text}: {said}");
    }
    let (windows, _) = run(|text| format!("\u{feff}{}", text.replace('\n', "\r\n")).into());
    let steps = |said: &str| said.split_once("Step by step").map(|(_, steps)| steps.to_owned());
    assert_eq!(steps(&windows), steps(&said));
    let (said, _) = run(|text| text.replace("A leader alone", "A \\u001b[2Jleader").into());
    assert!(said.contains("2Jleader") && !said.contains('\u{1b}'), "{said}");
}

#[test]
fn a_mistake_is_named_with_its_line_and_so_is_a_false_claim() {
    for (old, new, line, why) in [
        ("commit of S1 = 2", "commit of S1 = 3", 22, "at 1s, \"commit of S1 = 3\" is false; the value is 2"),
        ("C1 = none", "C1 = refused", 26, "exactly one option must be true"),
        ("commit of S1", "commit of S4", 22, "S4"),
        ("entry 3, C1", "entry 3, vote", 21, "did you mean votes"),
        ("entry 3, C1", "C2", 21, "C2"),
        ("until = \"1s\"", "until = \"300ms\"", 18, "the step begins at 350ms"),
        ("until = \"1s\"", "until = \"1m\"", 18, "until is"),
        ("asks = 1", "asks = 2", 19, "there is no question 2"),
        ("entry 3, C1", "entry 30", 21, "the longest one has 3"),
        (
            "says = [\"Only S1 has x=2, so C1 waits.\", \"commit of S1 = 2\"]",
            "says = 'a'",
            22,
            "a sentence and its fact",
        ),
        ("learnt", "learned", 6, "did you mean learnt"),
        ("cut.toml", "cutt.toml", 1, "cutt.toml"),
    ] {
        let (said, code) = run(|text| text.replace(old, new).into());
        assert!(code == 2 && said.contains(&format!("my.toml:{line}:")) && said.contains(why), "{new}: {said}");
    }
    let goal = |fact: &str| block(2).replace("answer to C1 = done", fact);
    for (fact, wanted, why) in
        [("C1 = done", 0, "◆ Let the second"), ("C1 = none", 2, "by itself"), ("C1 = 7", 2, "the value is done")]
    {
        let (said, code) = run(|text| format!("{text}{}", goal(&format!("answer to {fact}"))).into());
        assert!(code == wanted && said.contains(why), "{fact}: {said}");
    }
}

#[test]
fn the_commands_on_the_first_page_do_what_it_says() {
    let page = include_str!("../../web/static/index.html");
    let commands = page.split("<code>").nth(1).unwrap().split("</code>").next().unwrap().replace("\\\n  ", "");
    let ran: Vec<_> =
        commands.lines().map(|line| Folder::new().command(line.strip_prefix("raftbox ").unwrap())).collect();
    let [(_, 0), (found, 1)] = &ran[..] else { panic!("{ran:?}") };
    assert!(found.contains("raftbox run chaos --seed") && found.contains("[[step]]"), "{found}");
}

#[test]
fn a_command_without_broken_nodes_prints_all_that_it_can() {
    let (said, code) = Folder::new().command("lesson figure-8");
    assert!(code == 0 && !said.contains("broken nodes"), "only its goal needs them: {said}");
    let (said, code) = Folder::new().command("lesson heartbeat");
    assert!(code == 2 && said.contains("1 b: ") && said.contains("2 This needs the broken nodes."), "{said}");
}
