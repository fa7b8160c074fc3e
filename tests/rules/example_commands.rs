//! Tests the commands that the manual and the README show.
//!
//! | a command in | must |
//! |---|---|
//! | a `console` block | be on a page that a test follows, as `tests/system/guides.rs` does |
//! | an `sh` block | be accepted by the parser of the command line |
//! | a code span | have only flags that exist; it can be incomplete, or have placeholders |

use crate::docs::{docs, prose, read};
use crate::tidy::sources;
use clap::Command;
use raftbox::cli::{definitions, parse_only};
use raftbox_test_support::manual::blocks;

/// The commands to which `test` and `replay` pass their flags.
const SEARCHES: [&str; 4] = ["cluster", "hunt", "go test", "cargo test"];

/// The flags that each command has.
const COMMON_FLAGS: [&str; 2] = ["--help", "--verbose"];

/// The long flags of `cargo test` that an example may use. raftbox passes any unknown flag to cargo, also a wrong one.
const CARGO_FLAGS: [&str; 13] = [
    "--all-features",
    "--bin",
    "--exclude",
    "--features",
    "--lib",
    "--locked",
    "--manifest-path",
    "--no-default-features",
    "--package",
    "--release",
    "--test",
    "--tests",
    "--workspace",
];

/// Asserts that `mistakes` finds nothing in the manual and in the README.
pub(crate) fn assert_no_page_has(mistakes: impl Fn(&str) -> Vec<String>) {
    let mut found = Vec::new();
    for page in docs().into_iter().chain(["README.md".to_owned()]) {
        found.extend(mistakes(&read(&page)).iter().map(|mistake| format!("{page}: {mistake}")));
    }
    assert!(found.is_empty(), "these examples are wrong:\n{}", found.join("\n"));
}

/// Splits a line as a shell would, and returns the words of each of its commands. It drops comments and redirections.
fn shell_commands(line: &str) -> Vec<Vec<String>> {
    let mut commands = vec![Vec::new()];
    let mut word = String::new();
    let mut quote = None;
    let mut is_redirected = false;
    for letter in line.chars().chain([' ']) {
        match letter {
            _ if quote == Some(letter) => quote = None,
            _ if quote.is_some() => word.push(letter),
            '\'' | '"' => quote = Some(letter),
            '#' if word.is_empty() => break,
            '<' | '>' => {
                // The word so far is the number of a stream, as in `2>`.
                word.clear();
                is_redirected = true;
            }
            ' ' | '|' | '&' | ';' => {
                let ended = std::mem::take(&mut word);
                if !ended.is_empty() && !std::mem::take(&mut is_redirected) {
                    commands.last_mut().unwrap().push(ended);
                }
                if letter != ' ' {
                    commands.push(Vec::new());
                }
            }
            _ => word.push(letter),
        }
    }
    commands
}

/// Returns the words of each call of raftbox in a line, from `raftbox` on.
fn calls(line: &str) -> Vec<Vec<String>> {
    let mut calls = shell_commands(line);
    for words in &mut calls {
        let is_prefix = |word: &&String| word.contains('=') || ["do", "then", "time"].contains(&word.as_str());
        let start = words.iter().take_while(is_prefix).count();
        words.drain(..start);
    }
    calls.retain(|words| words.first().is_some_and(|first| first == "raftbox"));
    calls
}

/// Returns the long flags among some words, up to the arguments of a test program.
fn long_flags(words: &[String]) -> impl Iterator<Item = &str> {
    let own_words = words.iter().take_while(|word| !["--", "-args", "--args"].contains(&word.as_str()));
    own_words.filter(|word| word.starts_with("--")).filter_map(|word| word.split(['=', '[']).next())
}

/// Parses a call with the real parser.
fn parse(words: &[String]) -> Result<(), String> {
    let tool_words = parse_only(words).map_err(|message| message.lines().next().unwrap_or_default().to_owned())?;
    match long_flags(&tool_words).find(|flag| words[1] != "cargo" || !CARGO_FLAGS.contains(flag)) {
        Some(flag) => Err(format!("there is no flag {flag}")),
        None => Ok(()),
    }
}

/// Checks a complete call. The flags of `test` and `replay` can also be those of a command that they stand for.
fn check_call(words: &[String]) -> Result<(), String> {
    // Only the shell knows the value of a variable.
    if words.iter().any(|word| word.contains('$')) {
        return check_flags(words);
    }

    let Err(message) = parse(words) else { return Ok(()) };
    let mut flags = Vec::from_iter(words.iter().skip_while(|word| !word.starts_with('-')).cloned());
    match words[1].as_str() {
        "replay" if words.len() == flags.len() + 2 => {}
        "test" => {
            flags.retain(|word| word != "--fresh-seeds");
            if let Some(index) = flags.iter().position(|word| word == "--artifacts") {
                flags.drain(index..flags.len().min(index + 2));
            }
        }
        _ => return Err(message),
    }

    let takes_the_flags = |search| {
        let start = calls(&format!("raftbox {search} FILE")).remove(0);
        parse(&[start, flags.clone()].concat()).is_ok()
    };
    if SEARCHES.into_iter().any(takes_the_flags) { Ok(()) } else { Err(message) }
}

/// Whether a command or one of its subcommands has a long flag.
fn has_flag(command: &Command, flag: &str) -> bool {
    let name = flag.trim_start_matches("--");
    let is_it = |argument: &clap::Arg| {
        argument.get_long() == Some(name) || argument.get_all_aliases().is_some_and(|aliases| aliases.contains(&name))
    };
    command.get_arguments().any(is_it) || command.get_subcommands().any(|inner| has_flag(inner, flag))
}

/// Checks only that the flags of a call exist.
fn check_flags(words: &[String]) -> Result<(), String> {
    let rest = words[1..].join(" ") + " ";
    let is_placeholder = rest.starts_with(|letter: char| letter.is_uppercase() || ".…".contains(letter));
    let passes_flags_on = rest.starts_with("test ") || rest.starts_with("replay ");

    let mut commands = definitions();
    commands.retain(|command| {
        let name = command.get_name();
        is_placeholder || rest.starts_with(&format!("{name} ")) || (passes_flags_on && SEARCHES.contains(&name))
    });
    let runs_cargo = commands.iter().any(|command| command.get_name() == "cargo test");

    let exists = |flag: &str| {
        COMMON_FLAGS.contains(&flag)
            || (flag == "--version" && rest.starts_with(flag))
            || (runs_cargo && CARGO_FLAGS.contains(&flag))
            || commands.iter().any(|command| has_flag(command, flag))
    };
    match long_flags(words).find(|flag| !exists(flag)) {
        Some(flag) => Err(format!("there is no flag {flag}")),
        None => Ok(()),
    }
}

/// Returns a message for each call in some lines that `check` refuses.
fn refused<'a>(lines: impl Iterator<Item = &'a str>, check: fn(&[String]) -> Result<(), String>) -> Vec<String> {
    let message = |words: Vec<String>| check(&words).err().map(|why| format!("`{}`: {why}", words.join(" ")));
    lines.flat_map(calls).filter_map(message).collect()
}

fn wrong_calls_in_blocks(page: &str) -> Vec<String> {
    let scripts = blocks(page).into_iter().filter(|(language, _)| *language == "sh");
    let script = String::from_iter(scripts.map(|(_, text)| text.replace("\\\n", " ")));
    refused(script.lines(), check_call)
}

fn wrong_calls_in_spans(page: &str) -> Vec<String> {
    let mut found = Vec::new();
    // A span can go on in the next line, but not in the next paragraph.
    for paragraph in prose(page).split(|line| line.is_empty()) {
        found.extend(refused(paragraph.join(" ").split('`').skip(1).step_by(2), check_flags));
    }
    found
}

#[test]
fn the_parser_accepts_each_command_in_a_block_of_shell() {
    assert_no_page_has(wrong_calls_in_blocks);
}

#[test]
fn a_wrong_command_in_a_block_is_found() {
    let count = |line: &str| wrong_calls_in_blocks(&format!("```sh\n{line}\n```\n")).len();
    for right in [
        "raftbox",
        "A=b raftbox run chaos --seed 7 2> log | less   # not --this",
        "raftbox test a.toml b.toml --fresh-seeds --artifacts out \\\n  --nodes 5 --set 'a=b c'",
        "raftbox replay --seeds 3",
        "raftbox go test ./... -run X --seeds 0..9 -args --any",
        "raftbox cargo test --release -- --exact",
        "raftbox hunt --shard \"$I/4\"",
    ] {
        assert_eq!(count(right), 0, "{right}");
    }
    for wrong in [
        "raftbox fly",
        "cd a && raftbox cluster",
        "raftbox hunt --seeds many",
        "raftbox run \\\n  --budget 1m",
        "raftbox test --sedes 3",
        "raftbox replay 7.run --seeds 3",
        "raftbox go test --nodes 3",
        "raftbox cargo test --sedes 3",
        "raftbox hunt --shrad \"$I/4\"",
    ] {
        assert_eq!(count(wrong), 1, "{wrong}");
    }
}

#[test]
fn each_flag_in_a_code_span_exists() {
    assert_no_page_has(wrong_calls_in_spans);
}

#[test]
fn a_wrong_flag_in_a_code_span_is_found() {
    let page =
        "`raftbox test --nodes N`, `raftbox COMMAND --help`, `raftbox debug why --last N`, `raftbox keep\n--seeds`.";
    assert_eq!(wrong_calls_in_spans(page), ["`raftbox keep --seeds`: there is no flag --seeds"]);
}

/// Whether a page shows a session that none of these tests follows.
fn has_untested_session(path: &str, page: &str, tests: &str) -> bool {
    let name = path.trim_start_matches("docs/");
    let is_named = tests.contains(&format!("\"{name}\"")) || tests.contains(&format!("{path}\""));
    !is_named && blocks(page).iter().any(|(language, _)| *language == "console")
}

#[test]
fn a_test_follows_each_page_with_a_session() {
    // The rules read many pages, but run nothing.
    let tests = sources("tests").into_iter().filter(|(path, _)| !path.starts_with("tests/rules/"));
    let tests = String::from_iter(tests.map(|(_, text)| text));

    let mut pages = docs();
    pages.push("README.md".to_owned());
    pages.retain(|path| has_untested_session(path, &read(path), &tests));
    assert!(pages.is_empty(), "{pages:?} have a `console` block, and need a test in tests/system/guides.rs");
}

#[test]
fn a_session_without_a_test_is_found() {
    let tests = r#"Session::new().follow_page("a/b.md");"#;
    let session = "```console\n$ raftbox\n```\n";
    assert!(has_untested_session("docs/a/c.md", session, tests));
    assert!(!has_untested_session("docs/a/b.md", session, tests));
    assert!(!has_untested_session("docs/a/c.md", "```sh\nraftbox\n```\n", tests));
}
