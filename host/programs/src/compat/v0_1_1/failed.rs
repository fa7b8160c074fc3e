//! Finds the failed tests in the output of a Go test as release 0.1.1 did, because its digests cover their messages.

use raftbox_check::reasons::test_in;

/// The starts of the lines by which Go ends a program.
const CRASHES: [&str; 3] = ["panic: ", "fatal error: ", "raftbox: "];

/// Returns the failed tests in an output, in order. Subtests belong to their test.
pub(super) fn tests(output: &str) -> Vec<(String, String)> {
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
        failed.push((test, message.to_owned()));
    }
    if let (true, Some(crash)) = (failed.is_empty(), crash) {
        // After a timeout Go lists the tests that still run.
        let running = lines.iter().skip_while(|line| line.trim() != "running tests:").nth(1);
        let running = running.and_then(|line| line.trim().split([' ', '/']).next());
        let test = running.or_else(|| lines.iter().find_map(|line| test_in(line))).unwrap_or("panic");
        failed.push((test.to_owned(), (*crash).to_owned()));
    }
    failed
}
