//! Finds the failed tests in the output of a Go test.

/// A test that failed, and its first message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failed {
    /// The name of the test, or `panic` if the output names no test.
    pub test: String,
    /// The first message.
    pub message: String,
}

/// The starts of the lines by which Go ends a program.
const CRASHES: [&str; 3] = ["panic: ", "fatal error: ", "raftbox: "];

/// Returns the failed tests in an output, in order. Subtests belong to their test.
#[must_use]
pub fn failed(output: &str) -> Vec<Failed> {
    let lines: Vec<&str> = output.lines().collect();
    let mut failed = Vec::new();
    let crash = lines.iter().find(|line| CRASHES.iter().any(|start| line.starts_with(start)));
    for (number, line) in lines.iter().enumerate() {
        let Some(rest) = line.strip_prefix("--- FAIL: ") else { continue };
        let test = rest.split(' ').next().unwrap_or(rest).to_owned();
        let is_message = |line: &&&str| line.starts_with("    ") && !line.trim_start().starts_with("--- ");
        // With -v the messages come before this line.
        let own = lines[number + 1..].iter().take_while(|line| line.starts_with("    ")).find(is_message);
        let before = || {
            let from = lines[..number].iter().rposition(|line| *line == format!("=== RUN   {test}"))?;
            lines[from..number].iter().find(is_message)
        };
        let message = own.or_else(before).or(crash).map_or("it failed", |line| line.trim());
        failed.push(Failed { test, message: message.to_owned() });
    }
    if let (true, Some(crash)) = (failed.is_empty(), crash) {
        // After a timeout Go lists the tests that still run.
        let running = lines.iter().skip_while(|line| line.trim() != "running tests:").nth(1);
        let running = running.and_then(|line| line.trim().split([' ', '/']).next());
        let test = running.or_else(|| lines.iter().find_map(|line| test_in(line))).unwrap_or("panic");
        failed.push(Failed { test: test.to_owned(), message: (*crash).to_owned() });
    }
    failed
}

/// Returns the test in a line of a stack, such as `TestA` in `example.com/a.TestA.func1()`.
fn test_in(line: &str) -> Option<&str> {
    let name = &line[line.find(".Test")? + 1..];
    let end = name.find(|letter: char| !letter.is_alphanumeric() && letter != '_').unwrap_or(name.len());
    (line.ends_with(')') && !line.starts_with("testing") && &name[..end] != "TestMain").then(|| &name[..end])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_tests_are_found_with_their_messages() {
        let output = "--- FAIL: TestA (0.00s)\n    a_test.go:3: wrong\n    a_test.go:4: more\n--- FAIL: TestB (0.00s)\n    --- FAIL: TestB/x (0.00s)\n        b_test.go:1: inner\nFAIL\n";
        let failed = failed(output);
        let found: Vec<_> = failed.iter().map(|one| (one.test.as_str(), one.message.as_str())).collect();
        assert_eq!(found, [("TestA", "a_test.go:3: wrong"), ("TestB", "b_test.go:1: inner")]);
    }

    #[test]
    fn a_crash_belongs_to_the_test_in_its_stack() {
        let output = "panic: close of closed channel\n\ngoroutine 7 [running]:\n";
        let crash = |test: &str| Failed { test: test.into(), message: "panic: close of closed channel".into() };
        assert_eq!(failed(output), [crash("panic")]);
        assert_eq!(failed(&format!("{output}example.com/a.TestA_b.func2()\n\t/a/a_test.go:7\n")), [crash("TestA_b")]);
        let others = "a.TestMain(0x1)\ntesting/synctest.Test(0x1)\n";
        assert_eq!(failed(&format!("{output}{others}a.TestB(0x1)\n")), [crash("TestB")]);
        assert_eq!(failed(&format!("{output}\trunning tests:\n\t\tTestC/d (10m0s)\na.TestB(0x1)\n")), [crash("TestC")]);
    }
}
