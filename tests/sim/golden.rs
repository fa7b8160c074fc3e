//! Runs the golden files in `tests/scripts`, and parses the arguments of their commands.
//!
//! A golden file, in the format of the library goldenscript, has commands and their expected output:
//!
//! ```text
//! command positional key=value
//! ---
//! the expected output
//! ```
//!
//! Each folder of golden files has a [`Runner`] that defines its commands, such as the one in `view.rs`.

use goldenscript::{ArgumentConsumer, Command, Runner};
use raftbox_event::units::Span;
use raftbox_test_support::{golden_files_in, on_all_cores};
use std::error::Error;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::str::FromStr;

pub(crate) type BoxError = Box<dyn Error>;

/// Runs each golden file in a folder of `tests/scripts` with a new runner. The folder must have at least `min_files`.
pub(crate) fn run_all<R: Runner>(folder: &str, min_files: usize, new_runner: impl Fn() -> R + Sync) {
    let path_if_failed = |path: PathBuf| {
        let result = catch_unwind(AssertUnwindSafe(|| goldenscript::run(&mut new_runner(), &path).unwrap()));
        result.is_err().then_some(path)
    };
    let results = on_all_cores(golden_files_in(folder, min_files), path_if_failed);
    let failed = Vec::from_iter(results.into_iter().flatten());
    assert!(failed.is_empty(), "run again with UPDATE_GOLDENFILES=1, and judge the diff: {failed:#?}");
}

/// The keys of a scenario whose values are strings, even if they look like integers.
const STRING_KEYS: [&str; 9] = ["loss", "duplicate", "reorder", "late", "survive", "key", "value", "expect", "answer"];

/// Returns the `key=value` arguments of a command as lines of TOML.
///
/// A value is quoted unless it is an integer, an array, a table or a boolean. So `nodes=3 for=2s` gives `nodes = 3` and
/// `for = "2s"`.
pub(crate) fn keys(command: &Command) -> String {
    let mut lines = String::new();
    let mut arguments = command.consume_args();
    while let Some((key, value)) = arguments.next_key() {
        let is_integer = !STRING_KEYS.contains(&key) && value.parse::<i64>().is_ok();
        let is_unquoted = is_integer || value.starts_with(['[', '{']) || value == "true" || value == "false";
        let line = if is_unquoted { format!("{key} = {value}\n") } else { format!("{key} = {value:?}\n") };
        lines.push_str(&line);
    }
    lines
}

/// Returns the positional arguments of a command.
pub(crate) fn words(command: &Command) -> Vec<String> {
    let mut arguments = command.consume_args();
    std::iter::from_fn(|| arguments.next_pos().map(str::to_owned)).collect()
}

/// Reads the next argument as a number.
pub(crate) fn number<T: FromStr<Err: Error + 'static>>(args: &mut ArgumentConsumer<'_>) -> Result<T, BoxError> {
    Ok(args.next_pos().ok_or("a number is missing")?.parse()?)
}

/// Reads the next argument as a time, in microseconds.
pub(crate) fn span(args: &mut ArgumentConsumer<'_>) -> Result<u64, BoxError> {
    Ok(args.next_pos().ok_or("a time is missing")?.parse::<Span>()?.0)
}

/// Reads the value of the argument `name=value`, or returns `default` if there is none.
pub(crate) fn key<T>(args: &mut ArgumentConsumer<'_>, name: &str, default: T) -> Result<T, BoxError>
where
    T: FromStr<Err: Error + 'static>,
{
    match args.take_key(name) {
        Some(value) => Ok(value.parse()?),
        None => Ok(default),
    }
}

/// Reads the index and the term of an entry: `3@1`.
pub(crate) fn position(entry: &str) -> Result<(u64, u64), BoxError> {
    let (index, term) = entry.split_once('@').ok_or("an entry is written index@term")?;
    Ok((index.parse()?, term.parse()?))
}

/// Reads a list of nodes: `1/2` or `S1/S2`.
pub(crate) fn ids(names: &str) -> Result<Vec<u32>, BoxError> {
    names.split('/').map(|name| Ok(name.trim_start_matches('S').parse()?)).collect()
}
