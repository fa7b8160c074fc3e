//! Runs the scripts of a folder, and reads the arguments of their commands.

use goldenscript::{ArgumentConsumer, Command, Runner};
use raftbox::event::units::Span;
use raftbox_test_support::{on_all_cores, scripts_in};
use std::error::Error;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::str::FromStr;

pub(crate) type Failure = Box<dyn Error>;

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

/// Reads the next argument as a number.
pub(crate) fn number<T: FromStr<Err: Error + 'static>>(args: &mut ArgumentConsumer<'_>) -> Result<T, Failure> {
    Ok(args.next_pos().ok_or("a number is missing")?.parse()?)
}

/// Reads the next argument as a time, in microseconds.
pub(crate) fn span(args: &mut ArgumentConsumer<'_>) -> Result<u64, Failure> {
    Ok(args.next_pos().ok_or("a time is missing")?.parse::<Span>()?.0)
}

/// Reads the value of a key, which may be missing.
pub(crate) fn key<T>(args: &mut ArgumentConsumer<'_>, name: &str, default: T) -> Result<T, Failure>
where
    T: FromStr<Err: Error + 'static>,
{
    args.take_key(name).map_or(Ok(default), |value| Ok(value.parse()?))
}

/// Reads the index and the term of an entry: `3@1`.
pub(crate) fn position(entry: &str) -> Result<(u64, u64), Failure> {
    let (index, term) = entry.split_once('@').ok_or("an entry is written index@term")?;
    Ok((index.parse()?, term.parse()?))
}

/// Reads a list of nodes: `1/2` or `S1/S2`.
pub(crate) fn ids(names: &str) -> Result<Vec<u32>, Failure> {
    names.split('/').map(|name| Ok(name.trim_start_matches('S').parse()?)).collect()
}
