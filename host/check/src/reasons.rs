//! Finds the reason of a failure in the output of a Go or Rust program.

use raftbox_event::abridged;
use raftbox_observe::host_line;

/// The starts of the lines by which Go or the host ends a program.
const CRASHES: [&str; 3] = ["panic: ", "fatal error: ", host_line::PREFIX];
/// The starts of the messages with which the runtimes of Go and Rust report a defect.
const DEFECTS: [&str; 22] = [
    "runtime error: ",
    "assignment to entry in nil map",
    "interface conversion: ",
    "send on closed channel",
    "close of closed channel",
    "close of nil channel",
    "sync: negative WaitGroup",
    "sync: WaitGroup",
    "sync: unlock of",
    "sync: Unlock of",
    "sync: RUnlock of",
    "concurrent map ",
    "all goroutines are asleep",
    "stack overflow",
    "called `Option::unwrap()`",
    "index out of bounds",
    "range start index",
    "range end index",
    "slice index starts",
    "attempt to ",
    "RefCell already",
    "internal error: entered unreachable",
];
/// The number of those at the start that are panics of Go, from which a program can recover.
const OF_RECOVERED: usize = 8;
/// The most characters of a reason.
const REASON_MAX: usize = 500;
/// Go's own packages, by their first name. A failure is not in their frames.
const LIBRARY: &str = "archive bufio bytes cmp compress container context crypto database encoding errors fmt hash html internal io iter \
    log maps math mime net os panic path reflect regexp runtime slices sort strconv strings sync syscall testing text time unicode";
/// The loggers of Go. The schedule of goroutines skips them, so a change of this list changes the run of a seed.
const LOGGERS: [&str; 11] = [
    "log.",
    "log/slog.",
    "go.uber.org/zap",
    "github.com/hashicorp/go-hclog",
    "github.com/sirupsen/logrus",
    "github.com/rs/zerolog",
    "github.com/go-kit/log",
    "github.com/go-logr/",
    "github.com/golang/glog",
    "github.com/charmbracelet/log",
    "k8s.io/klog",
];

/// Whether a function of Go belongs to a logger.
#[doc(hidden)]
#[must_use]
pub fn is_logger(function: &str) -> bool {
    LOGGERS.iter().any(|logger| function.starts_with(logger))
}

/// Whether a line begins the report of a crash.
#[must_use]
pub fn begins_crash(line: &str) -> bool {
    CRASHES.iter().any(|start| line.starts_with(start))
        || line.starts_with("thread '") && line.contains(" panicked at ")
}

/// Whether a line in the report of a crash names a defect, such as a nil pointer. No program ends in this way on purpose.
pub(crate) fn names_defect(line: &str) -> bool {
    let message = CRASHES.iter().find_map(|start| line.strip_prefix(start)).unwrap_or(line);
    DEFECTS.iter().any(|start| message.starts_with(start))
}

/// Whether a line has the message of a defect of Go anywhere, because the program has recovered from it.
pub(crate) fn mentions_defect(line: &str) -> bool {
    // The other messages also occur in ordinary sentences.
    DEFECTS[..OF_RECOVERED].iter().any(|message| line.contains(message))
}

/// Returns the message of a panic that Go's HTTP server has recovered and logged, if it names a defect.
pub(crate) fn recovered_defect(line: &str) -> Option<String> {
    let (_, message) = line.split_once(": panic serving ")?.1.split_once(": ")?;
    // A logger of JSON has the stack in the same line.
    names_defect(message).then(|| short(message.split_once("\\n").map_or(message, |(first, _)| first)))
}

fn short(text: &str) -> String {
    abridged(text.trim(), REASON_MAX)
}

/// Returns the place and the message of the first panic of a Rust program.
#[must_use]
pub fn rust_panic(output: &str) -> Option<String> {
    let mut lines = output.lines().skip_while(|line| !line.contains(" panicked at "));
    let (_, place) = lines.next()?.split_once(" panicked at ")?;
    Some(short(&format!("{place} {}", lines.next().unwrap_or_default())))
}

/// Returns the reason why a program crashed, with its place in the program's own code.
#[must_use]
pub fn crash(output: &str) -> Option<String> {
    let mut lines = output.lines().skip_while(|line| !CRASHES.iter().any(|start| line.starts_with(start)));
    if let Some(panic) = rust_panic(output) {
        let limit = if panic.contains("capacity overflow") { " (in raftbox, `usize` has 32 bits)" } else { "" };
        return Some(format!("panicked at {panic}{limit}"));
    }
    let line = lines.next()?;
    let line = short(line.split(" [recovered").next().unwrap_or(line));
    let stack = lines.skip_while(|line| !line.starts_with("goroutine ")).skip(1).take_while(|line| !line.is_empty());
    let stack: Vec<&str> = stack.collect();
    // The message is that of the first panic. The frames above it are deferred functions, which can panic again.
    let first = stack.iter().rposition(|line| line.starts_with("panic(")).unwrap_or(0);
    let place = |frames: &[&str]| frames.windows(2).find_map(|frame| own_place(frame[0], frame[1]).map(str::to_owned));
    Some(match place(&stack[first..]).or_else(|| place(&stack)) {
        Some(place) => format!("{line}; at {place}"),
        None => line,
    })
}

/// Returns the file and the line of a frame of Go, unless it belongs to Go itself or to a logger.
fn own_place<'a>(function: &str, place: &'a str) -> Option<&'a str> {
    let place = place.strip_prefix('\t')?.split(" +0x").next()?.rsplit('/').next()?;
    let function = function.trim_start_matches("created by ");
    let first = function.split(['/', '.', '(']).next()?;
    let name = function.rsplit_once('(').map_or(function, |(name, _)| name).rsplit('.').next()?;
    let is_foreign = LIBRARY.split_whitespace().any(|package| package == first)
        || is_logger(function)
        || name.starts_with("Panic")
        || place.starts_with("_testmain.go");
    (!is_foreign).then_some(place)
}

/// Returns the last line with any text, without the date and time that Go's package `log` puts before it.
#[must_use]
pub fn last_line(output: &str) -> Option<String> {
    let mut line = output.lines().rfind(|line| !line.trim().is_empty())?;
    for separator in ['/', ':'] {
        let is_stamp =
            |word: &str| word.contains(separator) && word.chars().all(|c| c.is_ascii_digit() || "/:.".contains(c));
        line = line.split_once(' ').filter(|(word, _)| is_stamp(word)).map_or(line, |(_, rest)| rest);
    }
    Some(short(line))
}

/// Says whether a line of a source file only logs. Returns `None` if the file is not known.
pub type IsLog<'a> = &'a dyn Fn(&str, usize) -> Option<bool>;

/// Whether the output of a Go program reports a failed test.
pub(crate) fn has_failed_test(output: &str) -> bool {
    output.lines().any(|line| line.starts_with("--- FAIL: "))
}

/// Returns the failed tests in the output of a Go test, in order, each with its error. Subtests belong to their test.
#[must_use]
pub fn failed_tests(output: &str, is_log: IsLog<'_>) -> Vec<(String, String)> {
    let lines: Vec<&str> = output.lines().collect();
    let (mut failed, crash) = (Vec::new(), crash(output));
    let mut from = 0;
    for (number, line) in lines.iter().enumerate() {
        if line.starts_with("--- PASS: ") {
            from = number + 1;
        }
        let Some(rest) = line.strip_prefix("--- FAIL: ") else { continue };
        let test = rest.split(' ').next().unwrap_or(rest);
        let end = number + 1 + lines[number + 1..].iter().take_while(|line| line.starts_with("    ")).count();
        // With -v the messages come before this line.
        let start = lines[..number].iter().rposition(|line| line.strip_prefix("=== RUN   ") == Some(test));
        let own = &lines[start.unwrap_or(from)..end];
        let has_panicked = lines.get(end).is_some_and(|line| begins_crash(line));
        // A crash that does not follow this failure can be that of another test, so the test's own error comes first.
        let message = match wrong_output(&lines[end..]) {
            Some(difference) => Some(difference),
            None if has_panicked && crash.is_some() => crash.clone(),
            None => error(own, is_log).or_else(|| crash.clone()),
        };
        failed.push((test.to_owned(), message.unwrap_or_else(|| "it failed".into())));
        from = end;
    }
    // After a timeout Go lists the tests that still run.
    let running = lines.iter().skip_while(|line| line.trim() != "running tests:").nth(1);
    let running = running.and_then(|line| line.trim().split([' ', '/']).next());
    let test = running.or_else(|| lines.iter().find_map(|line| test_in(line))).unwrap_or("panic");
    let is_new = |crash: &String| {
        failed.is_empty() || !crash.starts_with(host_line::PREFIX) && failed.iter().all(|(_, message)| message != crash)
    };
    let crash = crash.filter(is_new);
    failed.extend(crash.map(|crash| (test.to_owned(), crash)));
    failed
}

/// Describes the output of an example, which Go prints after its result.
fn wrong_output(lines: &[&str]) -> Option<String> {
    let rest = lines.strip_prefix(&["got:"])?;
    let (got, rest) = rest.split_at(rest.iter().position(|line| ["want:", "want (unordered):"].contains(line))?);
    let is_wanted = |line: &&&str| !["FAIL", "--- ", "=== "].iter().any(|start| line.starts_with(start));
    let want = Vec::from_iter(rest[1..].iter().take_while(is_wanted).copied());
    Some(short(&format!("it printed {:?}, and expects {:?}", got.join("\n").trim(), want.join("\n").trim())))
}

/// Returns the error and the user's message in the table that an assertion of testify prints, without the diff.
fn of_testify(lines: &[&str]) -> String {
    let (mut words, mut is_wanted) = (Vec::new(), false);
    for (label, text) in lines.iter().map_while(|line| line.split_once('\t')?.1.split_once('\t')) {
        match (label.trim(), text.trim()) {
            ("Error:" | "Messages:", _) => is_wanted = true,
            ("", text) if text != "Diff:" => {}
            _ => is_wanted = false,
        }
        if is_wanted {
            words.extend(text.split_whitespace());
        }
    }
    words.join(" ")
}

/// Returns the error among the lines of a test. Go prints errors and log lines alike, so without the sources it is the last message.
/// A test without an error may have printed its reason.
fn error(lines: &[&str], is_log: IsLog<'_>) -> Option<String> {
    let message = |place: usize| {
        let line = lines[place].strip_prefix("    ")?.trim();
        let (file, rest) = line.split_once(':').filter(|(file, _)| file.ends_with(".go"))?;
        let (number, text) = rest.split_once(':')?;
        let more = if text.is_empty() { of_testify(&lines[place + 1..]) } else { String::new() };
        Some((is_log(file, number.parse().ok()?), short(&format!("{line} {more}"))))
    };
    // The trace of testify names a file too.
    let messages: Vec<_> = (0..lines.len()).filter(|place| !lines[*place].contains('\t')).filter_map(message).collect();
    // The first message of a call such as `t.Error` is certain. A test often ends after its error, so else the last message that is not
    // from `t.Log` is the best guess.
    let certain = messages.iter().find(|(is_log, _)| *is_log == Some(false));
    if let Some((_, text)) = certain.or_else(|| messages.iter().rfind(|(is_log, _)| is_log.is_none())) {
        return Some(text.clone());
    }
    // A test that only calls `t.Fail` may have printed its reason, or logged it.
    let is_printed = |line: &&&str| !["    ", "--- ", "=== "].iter().any(|start| line.starts_with(start));
    let printed = lines.iter().rev().filter(is_printed).find_map(|line| last_line(line));
    printed.or_else(|| messages.last().map(|(_, text)| text.clone()))
}

/// Returns the test in a line of a stack, such as `TestA` in `example.com/a.TestA.func1()`.
#[must_use]
pub fn test_in(line: &str) -> Option<&str> {
    let name = &line[line.find(".Test")? + 1..];
    let end = name.find(|letter: char| !letter.is_alphanumeric() && letter != '_').unwrap_or(name.len());
    (line.ends_with(')') && !line.starts_with("testing") && &name[..end] != "TestMain").then(|| &name[..end])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The failed tests, if lines below 10 log, and `b_test.go` is not known.
    fn failed(output: &str) -> Vec<String> {
        let is_log = |file: &str, line: usize| (file != "b_test.go").then_some(line < 10);
        failed_tests(output, &is_log).into_iter().map(|(test, message)| format!("{test}: {message}")).collect()
    }

    #[test]
    fn the_error_of_a_test_is_not_its_log() {
        let a = "    a_test.go:3: begins\n    a_test.go:12: wrong\n    a_test.go:13: more\n    a_test.go:4: ends\n";
        let b = "--- FAIL: TestB (0.00s)\n    --- FAIL: TestB/x (0.00s)\n        b_test.go:1: log\n        b_test.go:2: inner\n";
        let expected = ["TestA: a_test.go:12: wrong", "TestB: b_test.go:2: inner"];
        assert_eq!(failed(&format!("--- FAIL: TestA (0.00s)\n{a}{b}FAIL\n")), expected);
        assert_eq!(failed(&format!("=== RUN   TestA\n{a}--- FAIL: TestA (0.00s)\n=== RUN   TestB\n{b}")), expected);
        let testify = "--- FAIL: TestA (0.00s)\n    a_test.go:12: \n        \tError Trace:\t/a/a_test.go:12\n        \tError:      \tNot equal\n";
        assert_eq!(failed(testify), ["TestA: a_test.go:12: Not equal"]);
        let rows =
            [" \texpected: 1", " \tactual  : 2", " \t", " \tDiff:", " \t-1", "Test: \tTestA", "Messages: \tat x"];
        let longer = rows.iter().fold(testify.to_owned(), |all, row| all + "        \t" + row + "\n");
        assert_eq!(failed(&longer), ["TestA: a_test.go:12: Not equal expected: 1 actual : 2 at x"]);
        assert_eq!(failed("--- PASS: TestA (0.00s)\nPASS\n"), [""; 0]);
    }

    #[test]
    fn a_test_without_an_error_has_its_printed_reason() {
        let output =
            "one\nFatal: two leaders\n--- FAIL: TestA (0.00s)\n    a_test.go:3: log\n--- FAIL: TestB (0.00s)\nFAIL\n";
        assert_eq!(failed(output), ["TestA: Fatal: two leaders", "TestB: it failed"]);
        let example = "--- FAIL: Example (0.00s)\ngot:\n1\n2\nwant:\n1\nFAIL\n";
        assert_eq!(failed(example), [r#"Example: it printed "1\n2", and expects "1""#]);
        assert_eq!(last_line("a\n2000/01/01 00:00:00.5 no 1/2\n\n").unwrap(), "no 1/2");
    }

    #[test]
    fn a_crash_belongs_to_the_test_in_its_stack() {
        let output = "panic: closed\n\ngoroutine 7 [running]:\n";
        assert_eq!(failed(output), ["panic: panic: closed"]);
        let frame = "example.com/a.TestA_b.func2()\n\t/a/a_test.go:7\n";
        assert_eq!(failed(&format!("{output}{frame}")), ["TestA_b: panic: closed; at a_test.go:7"]);
        let others = "a.TestMain(0x1)\ntesting/synctest.Test(0x1)\n";
        assert_eq!(failed(&format!("{output}{others}a.TestB(0x1)\n")), ["TestB: panic: closed"]);
        assert_eq!(failed(&format!("{output}\n\trunning tests:\n\t\tTestC/d (10m0s)\n")), ["TestC: panic: closed"]);
        let earlier = "--- FAIL: TestA (0.00s)\n    a_test.go:12: wrong\n";
        assert_eq!(failed(&format!("{earlier}{output}")), ["TestA: panic: closed"]);
        assert_eq!(
            failed(&format!("{earlier}x\n{output}a.TestB()\n")),
            ["TestA: a_test.go:12: wrong", "TestB: panic: closed"]
        );
    }

    #[test]
    fn a_panic_has_the_first_frame_of_the_program() {
        let stack = "panic: no [recovered]\n\ngoroutine 1 [running]:\npanic({0x1})\n\truntime/panic.go:8 +0x1\n\
                     go.uber.org/zap.(*Logger).check(0x1)\n\tzap/logger.go:2\nkv.(*logger).Panicf(...)\n\tkv/log.go:3\n\
                     kv/log.(*Log).Cut(0x1)\n\tkv/log/cut.go:41 +0x2f\nmain.main()\n\tkv/main.go:9\n";
        assert_eq!(crash(stack).unwrap(), "panic: no; at cut.go:41");
        assert_eq!(crash(&stack.replace("go.uber.org/zap", "k8s.io/klog/v2")), crash(stack));
        let again = stack.replace("[running]:\n", "[running]:\nkv.job.func1()\n\tkv/job.go:5\n");
        assert_eq!(crash(&again), crash(stack));
        let rust = "thread 'main' (1) panicked at src/main.rs:3:5:\nno quorum\nnote";
        assert_eq!(crash(rust).unwrap(), "panicked at src/main.rs:3:5: no quorum");
        assert_eq!(crash("http: panic serving 10.0.1.1"), None);
    }
}
