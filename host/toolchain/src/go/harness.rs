//! Selects single tests of a Go test program. Each runs in an instance of its own, so no other test changes what its seed does.

use crate::census::{Census, Reason};
use raftbox_programs::{Ending, Outcome, Program, Schedule, Settings};
use std::collections::BTreeMap;

/// The flag that selects tests.
const RUN: &str = "-test.run=";
/// The flags with which all tests run in one instance.
const TOGETHER: [&str; 3] = ["-test.bench", "-test.list", "-test.shuffle"];
/// The starts of the names of tests.
const KINDS: [&str; 3] = ["Test", "Fuzz", "Example"];

/// The line of a run without tests.
pub const NO_TESTS: &str = "testing: warning: no tests to run\n";

/// A test that the arguments select.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Test {
    /// Its name.
    pub name: String,
    /// The pattern for it and its selected subtests.
    pub pattern: String,
}

/// Whether a text can be the name of a test.
pub(super) fn is_name(text: &str) -> bool {
    KINDS.iter().any(|kind| text.starts_with(kind)) && text.chars().all(|c| c.is_alphanumeric() || c == '_')
}

/// Splits a pattern as Go does: into alternatives, each with a part for the test and the rest for its subtests.
fn alternatives(pattern: &str) -> Vec<(&str, &str)> {
    let (mut found, mut start, mut slash) = (Vec::new(), 0, None);
    let (mut brackets, mut parentheses, mut is_escaped) = (0_u32, 0_i32, false);
    for (place, letter) in pattern.char_indices().chain([(pattern.len(), '|')]) {
        let is_outside = brackets == 0 && parentheses == 0 || place == pattern.len();
        match letter {
            _ if std::mem::take(&mut is_escaped) && place < pattern.len() => {}
            '\\' => is_escaped = true,
            '[' => brackets += 1,
            ']' => brackets = brackets.saturating_sub(1),
            '(' if brackets == 0 => parentheses += 1,
            ')' if brackets == 0 => parentheses -= 1,
            '/' if is_outside => slash = slash.or(Some(place)),
            '|' if is_outside => {
                let end = slash.take().unwrap_or(place);
                found.push((&pattern[start..end], &pattern[end..place]));
                start = place + 1;
            }
            _ => {}
        }
    }
    found
}

/// Returns the settings with another pattern.
#[must_use]
pub fn selecting(settings: &Settings, pattern: &str) -> Settings {
    let mut own = settings.clone();
    own.args.retain(|arg| !arg.starts_with(RUN));
    own.args.insert(1, format!("{RUN}{pattern}"));
    own
}

/// Returns the names in the output of `-test.list`, each once. The program can print too, also without a line break before the first name.
/// `without_tests` returns its output for a pattern that matches no test.
fn names_in(listing: &str, without_tests: &dyn Fn() -> Option<String>) -> Option<Vec<String>> {
    let (mut own, mut names) = (None, Vec::<String>::new());
    for line in listing.lines() {
        let start = line.char_indices().map(|(start, _)| start).find(|start| is_name(&line[*start..]));
        let name = match start {
            None => continue,
            Some(0) => line,
            Some(_) if line.starts_with("Benchmark") => continue,
            Some(_) if own.get_or_insert_with(without_tests).as_ref()?.lines().any(|printed| printed == line) => {
                continue;
            }
            Some(start) => &line[start..],
        };
        if names.iter().all(|known| known != name) {
            names.push(name.into());
        }
    }
    Some(names)
}

/// Lists the selected tests, in order. Returns `None` if they must run together, or if the program lists none.
#[must_use]
pub fn list(program: &Program, settings: &Settings) -> Option<Vec<Test>> {
    if settings.args.iter().any(|arg| TOGETHER.contains(&arg.split('=').next().unwrap_or(arg))) {
        return None;
    }
    let listing = |pattern: &str| {
        let mut own = settings.clone();
        own.args.insert(1, format!("-test.list={}", if pattern.is_empty() { "." } else { pattern }));
        let Outcome { ending, output, .. } = program.run(&own, 0, Schedule::USUAL).ok()?;
        (ending == Ending::Exit(0)).then(|| String::from_utf8_lossy(&output).into_owned())
    };
    let names = |pattern: &str| names_in(&listing(pattern)?, &|| listing("^$"));
    let all = alternatives(settings.args.iter().rev().find_map(|arg| arg.strip_prefix(RUN)).unwrap_or_default());
    let joined = |wanted: Option<&str>| {
        let parts = all.iter().filter(|(_, rest)| wanted.is_none_or(|wanted| wanted == *rest));
        Vec::from_iter(parts.map(|(first, _)| *first)).join("|")
    };
    let mut by_rest: BTreeMap<&str, Option<Vec<String>>> = all.iter().map(|(_, rest)| (*rest, None)).collect();
    if by_rest.len() > 1 {
        for (rest, selected) in &mut by_rest {
            *selected = Some(names(&joined(Some(rest)))?);
        }
    }
    let test = |name: String| {
        let own = by_rest.iter().filter(|(_, selected)| selected.as_ref().is_none_or(|names| names.contains(&name)));
        Test { pattern: Vec::from_iter(own.map(|(rest, _)| format!("^{name}${rest}"))).join("|"), name }
    };
    Some(Vec::from_iter(names(&joined(None))?.into_iter().map(test))).filter(|tests| !tests.is_empty())
}

/// Lets parallel tests overlap as on four cores. Go would run one at a time, because it sees one processor.
pub fn allow_overlap(settings: &mut Settings, module: &[u8]) {
    // The linker removes this function unless a test calls it. A flag of the user comes later, and wins.
    if memchr::memmem::find(module, b"testing.(*T).Parallel").is_some() {
        settings.args.insert(1, "-test.parallel=4".into());
    }
}

/// Gives the program a file and an absolute path, as `go test` does.
pub fn install(settings: &mut Settings) {
    settings.args[0].insert_str(0, Settings::PROGRAMS);
}

/// Whether a test of a program can skip itself. Otherwise the linker has removed this function.
#[must_use]
pub fn can_skip(module: &[u8]) -> bool {
    memchr::memmem::find(module, b"testing.(*common).SkipNow").is_some()
}

/// Counts the tests in the output of an instance with `-v` that has exited with code 0. `wanted` names the tests that it was to run.
#[must_use]
pub fn census(output: &str, wanted: &str) -> Census {
    let (mut census, mut running) = (Census::default(), Vec::new());
    for line in output.lines() {
        // A test need not end its own output with a line break.
        let after = |mark: &str| line.split_once(mark)?.1.split(' ').next();
        let (skipped, judged) = (after("--- SKIP: "), after("--- PASS: ").or(after("--- FAIL: ")));
        running.extend(after("=== RUN   ").filter(|name| is_name(name)));
        running.retain(|name| Some(*name) != skipped.or(judged));
        census.left_out.extend(skipped.map(|name| (Reason::Skipped, name.to_owned())));
        let is_benchmark = line.starts_with("Benchmark") && line.contains('\t') || line.contains(" ns/op");
        census.ran += u64::from(judged.is_some_and(is_name) || is_benchmark);
        census.names.extend(judged.filter(|name| is_name(name)).map(str::to_owned));
    }
    if output.contains(NO_TESTS) {
        // A test passes if the pattern matches none of its subtests.
        (census.ran, census.names) = (0, Vec::new());
    } else if census == Census::default() && running.is_empty() && output.lines().all(|line| line != "PASS") {
        running.push(wanted);
    }
    census.left_out.extend(running.into_iter().map(|name| (Reason::EarlyExit, name.to_owned())));
    census
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_test_with_a_result_has_run() {
        let without = |ran, reason, name: &str| Census {
            names: vec!["TestA".into(); ran],
            left_out: vec![(reason, name.into())],
            ..Census::of(ran)
        };
        let after_start = |rest: &str| census(&format!("=== RUN   TestA\n{rest}"), "all");
        assert_eq!(after_start("text--- PASS: TestA (0s)\n    --- PASS: TestA/b (0s)\nPASS\n"), Census::named("TestA"));
        assert_eq!(after_start("--- SKIP: TestA (0s)\nPASS\n"), without(0, Reason::Skipped, "TestA"));
        assert_eq!(
            after_start("--- PASS: TestA (0s)\n    --- SKIP: TestA/b (0s)\n"),
            without(1, Reason::Skipped, "TestA/b")
        );
        assert_eq!(after_start(&format!("--- PASS: TestA (0s)\n{NO_TESTS}PASS\n")), Census::of(0));
        assert_eq!(after_start(""), without(0, Reason::EarlyExit, "TestA"));
        assert_eq!(census("no database\n", "all"), without(0, Reason::EarlyExit, "all"));
        assert_eq!(census("BenchmarkA\nBenchmarkA \t1\t5 ns/op\nPASS\n", "all"), Census::of(1));
    }

    #[test]
    fn the_output_of_a_program_hides_no_test_and_adds_none() {
        let listing = "in TestMain\nloading... TestA\nTestB\nBenchmarkTestC\nTestB\n";
        let names = names_in(listing, &|| Some("in TestMain\nloading... ".into()));
        assert_eq!(names.unwrap(), ["TestA", "TestB"]);
    }

    #[test]
    fn a_pattern_is_split_as_go_splits_it() {
        assert_eq!(alternatives(""), [("", "")]);
        assert_eq!(alternatives("A/x/y|B"), [("A", "/x/y"), ("B", "")]);
        assert_eq!(alternatives(r"(A|B/c)[/|]\/\|d/e"), [(r"(A|B/c)[/|]\/\|d", "/e")]);
        assert_eq!(alternatives("(A|\\"), [("(A|\\", "")]);
    }
}
