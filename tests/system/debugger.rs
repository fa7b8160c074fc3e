//! The fixture for the tests of `raftbox debug`, which are in the submodules.
//!
//! A test copies a program from `tests/programs/debugger`, lets it fail, and then queries the debugger about that run.
//! Lines of these programs are marked with comments such as `// stop: NAME`, and a parameter `stop` is such a name. A
//! visit is one execution of a line, and a moment is a point in the run. Probes are the instrumentation that raftbox
//! adds to the user's code.

#![cfg(unix)]

mod clusters;
mod editor;
mod go;
mod guests;
mod judges;
mod replies;
mod rust;

use crate::tools::{brief_raftbox, needs_go, output};
use raftbox_test_support::in_checkout;
use serde_json::Value;
use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// A copy of a program. Each test has its own, because a folder has only one last failure.
struct Project {
    folder: PathBuf,
    /// The file whose lines have comments such as `stop: NAME`.
    main_file: &'static str,
}

impl Project {
    /// With the same `name` each time, the caches keep the builds.
    fn copy(program: &str, main_file: &'static str, name: &str) -> Self {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("debugger").join(name);
        fs::create_dir_all(&folder).unwrap();

        let original = in_checkout("tests/programs/debugger").join(program).join(".");
        let (printed, code) = output(Command::new("cp").arg("-Rp").arg(original).arg(&folder));
        assert_eq!(code, 0, "{printed}");
        Self { folder, main_file }
    }

    /// Returns the tests in Go, after one of them has failed.
    fn of_go_test(test: &str, name: &str) -> Self {
        needs_go();
        let project = Self::copy("go", "values_test.go", name);
        project.fail(&["go", "test", "--seeds=0", "-run", test]);
        project
    }

    fn command(&self, args: &[&str]) -> Command {
        let mut command = brief_raftbox(args);
        command.current_dir(&self.folder);
        command
    }

    /// Runs a command that finds a failure, and returns its output.
    fn fail(&self, args: &[&str]) -> String {
        let (printed, code) = output(&mut self.command(args));
        assert_eq!(code, 1, "{printed}");
        printed
    }

    /// Returns the number of a marked line.
    fn line(&self, stop: &str) -> u64 {
        let text = fs::read_to_string(self.folder.join(self.main_file)).unwrap();
        let index = text.lines().position(|line| line.ends_with(&format!("// stop: {stop}")));
        index.unwrap_or_else(|| panic!("no line has the stop {stop}")) as u64 + 1
    }

    /// Returns a marked line as `FILE:LINE`.
    fn place(&self, stop: &str) -> String {
        format!("{}:{}", self.main_file, self.line(stop))
    }

    /// Returns the text of an answer, followed by the notes.
    fn ask_for_text(&self, question: &[&str]) -> (String, i32) {
        output(&mut self.command(&[&["debug"], question].concat()))
    }

    fn ask(&self, question: &[&str]) -> Value {
        let (printed, code) = self.ask_for_text(&[question, &["--format=json"]].concat());
        assert_eq!(code, 0, "{question:?}: {printed}");
        serde_json::from_str(printed.lines().next().unwrap()).unwrap_or_else(|error| panic!("{error}: {printed}"))
    }

    /// Returns the texts of some values at the last visit of a marked line. A missing one has its reason in brackets.
    fn values_at(&self, stop: &str, expressions: &[&str]) -> Vec<String> {
        let answer = self.ask(&[&["print", &self.place(stop), "--last=1", "--depth=4"], expressions].concat());
        items(&answer["visits"][0]["values"]).iter().map(value_text).collect()
    }

    /// Checks the text of each value at the last visit of a marked line.
    fn check_values(&self, stop: &str, expected: &[(&str, &str)]) {
        let expressions = Vec::from_iter(expected.iter().map(|(expression, _)| *expression));
        let values = self.values_at(stop, &expressions);
        assert_eq!(Vec::from_iter(expressions.into_iter().zip(values.iter().map(String::as_str))), expected);
    }

    /// Returns the number of visits of a marked line at which a condition is true, and of those where it has no value.
    fn count_matches(&self, stop: &str, condition: &str) -> [u64; 2] {
        let answer = self.ask(&["print", &self.place(stop), "--last=1", "--if", condition]);
        ["match_count", "unknown_count"].map(|field| answer[field].as_u64().unwrap_or_else(|| panic!("{answer}")))
    }

    /// Returns the last visit of a marked line as a moment.
    fn moment_of(&self, stop: &str) -> String {
        let answer = self.ask(&["print", &self.place(stop), "--last=1"]);
        format!("@{}", answer["visits"][0]["position"]["moment"])
    }

    /// Returns the changes of a value before a moment, latest first, each as the new value and the line that wrote it.
    /// Changes by code without probes are left out.
    fn changes(&self, moment: &str, expression: &str) -> Vec<(String, u64)> {
        let answer = self.ask(&["why", moment, expression]);
        let with_writer = items(&answer["changes"]).iter().filter(|change| !change["writer"].is_null());
        with_writer.map(|change| (value_text(&change["value"]), line_of(&change["writer"]))).collect()
    }

    /// Types some lines at the prompt, and returns the answers.
    fn type_at_prompt(&self, lines: &[&str]) -> Vec<Value> {
        let mut command = self.command(&["debug", "--format=json"]);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(lines.join("\n").as_bytes()).unwrap();

        let result = child.wait_with_output().unwrap();
        let errors = String::from_utf8_lossy(&result.stderr);
        assert!(result.status.success() && !errors.contains("error"), "{errors}");
        String::from_utf8_lossy(&result.stdout).lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }
}

fn items(list: &Value) -> &[Value] {
    list.as_array().unwrap_or_else(|| panic!("{list} is no list"))
}

fn value_text(named_value: &Value) -> String {
    match named_value["value"].as_str() {
        Some(text) => text.into(),
        None => format!("({})", named_value["missing"].as_str().unwrap_or_else(|| panic!("{named_value}"))),
    }
}

/// Returns the line of a position or of a frame.
fn line_of(position: &Value) -> u64 {
    position["location"]["line"].as_u64().unwrap_or_else(|| panic!("{position} has no line"))
}

/// Whether another task than the running one waits at a line.
fn has_task_at(state: &Value, line: u64) -> bool {
    let mut frames = items(&state["other_tasks"]).iter().flat_map(|task| items(&task["frames"]));
    frames.any(|frame| frame["location"]["has_probes"] == true && line_of(frame) == line)
}
