//! Runs the scripts of a folder, and reads the arguments of their commands.

use goldenscript::{Command, Runner};
use raftbox_test_support::{on_all_cores, scripts_in};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;

/// Runs each script in a folder of `tests/scripts` with a new runner. The folder must have `least` or more.
pub(crate) fn run_all<R: Runner>(folder: &str, least: usize, runner: impl Fn() -> R + Sync) {
    let run = |script: PathBuf| {
        let result = catch_unwind(AssertUnwindSafe(|| goldenscript::run(&mut runner(), &script).unwrap()));
        result.is_err().then_some(script)
    };
    let failed = Vec::from_iter(on_all_cores(scripts_in(folder, least), run).into_iter().flatten());
    assert!(failed.is_empty(), "run again with UPDATE_GOLDENFILES=1, and judge the diff: {failed:#?}");
}

/// A command's keys as lines of TOML: what does not look like a number, a list, a table or a switch is a text.
pub(crate) fn keys(command: &Command) -> String {
    let mut lines = String::new();
    let mut arguments = command.consume_args();
    while let Some((key, value)) = arguments.next_key() {
        let text =
            ["loss", "duplicate", "reorder", "late", "survive", "key", "value", "expect", "answer"].contains(&key);
        let bare = !text && value.parse::<i64>().is_ok()
            || value.starts_with(['[', '{'])
            || value == "true"
            || value == "false";
        let line = if bare { format!("{key} = {value}\n") } else { format!("{key} = {value:?}\n") };
        lines.push_str(&line);
    }
    lines
}

/// The positional arguments of a command.
pub(crate) fn words(command: &Command) -> Vec<String> {
    let mut arguments = command.consume_args();
    std::iter::from_fn(|| arguments.next_pos().map(str::to_owned)).collect()
}
