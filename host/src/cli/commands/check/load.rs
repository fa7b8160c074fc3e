//! Reads the history that `check` checks: from a text file, from the folder of a Jepsen test, or from a run file.
//!
//! A *history* lists the calls and the replies of all clients. The checker refers to each entry by its *position*.
//! Messages turn a position into a line of the file, or into a simulated time if the file is a run.

use super::compression;
use crate::Error;
use crate::cli::results::history::LoadedHistory;
use raftbox_check::history::edn;
use raftbox_check::history::recorder::Recorder;
use raftbox_check::history::transactions::Isolation;
use raftbox_event::units::seconds;
use raftbox_observe::Observed;
use raftbox_observe::log_line::without_colours;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use raftbox_tools::run_file::{Body, MARK, RunFile};
use std::path::{Path, PathBuf};

/// The source of the true order of the entries in a text.
#[derive(Clone, Copy)]
enum EntryOrder {
    /// The programs of a simulated cluster printed the lines in their true order, so timestamps are ignored.
    Lines,
    /// The entries are sorted if their timestamps go back.
    Timestamps,
}

/// Returns the file itself, or the history in the folder of a test of Jepsen or Maelstrom, or of their latest test.
pub(crate) fn locate(path: &Path) -> Result<PathBuf, Error> {
    const NAMES: [&str; 4] = ["history.edn", "history.edn.gz", "history.txt", "jepsen.log"];

    if !path.is_dir() {
        return Ok(path.into());
    }
    for folder in [path, &path.join("latest")] {
        if let Some(file) = NAMES.iter().map(|name| folder.join(name)).find(|file| file.is_file()) {
            return Ok(file);
        }
    }
    let names = NAMES.join(", ");
    Err(wrong(format!("{}: this folder has none of {names}; name the folder of one test", path.display())))
}

/// Reads a file in any format, which may be compressed. `isolation` is the level that the user has given.
pub(crate) fn read(file: &Path, isolation: Option<Isolation>) -> Result<LoadedHistory, Error> {
    let bytes = compression::unpack(files::read(file, "history")?, compression::UNPACKED_MAX)
        .map_err(|error| wrong(format!("{}: {error}", file.display())))?;
    if bytes.starts_with(MARK.as_bytes()) {
        return read_run_file(file, &bytes, isolation);
    }

    let text = files::text(file, &bytes, "history")?;
    // A history can be large, and its parser needs the memory.
    drop(bytes);
    let order = if text.starts_with(files::PRINTED_MARK) { EntryOrder::Lines } else { EntryOrder::Timestamps };
    parse(file, &without_colours(&text), order, isolation.unwrap_or_default())
}

/// Derives the history from the events of a run.
fn read_run_file(file: &Path, bytes: &[u8], isolation: Option<Isolation>) -> Result<LoadedHistory, Error> {
    let name = file.display();
    let run = RunFile::read(bytes).map_err(|error| wrong(format!("{name}: {error}")))?;
    if run.head.body != Body::Events {
        let problem = "this run file has no effects";
        return Err(wrong(format!("{name}: {problem}; save the run without --causes-only and --plan-only")));
    }
    if run.head.header.plan.scenario.has_programs() {
        return read_printed_history(file, &run, isolation.unwrap_or(run.head.header.plan.scenario.isolation()));
    }
    if isolation.is_some_and(|level| !level.has_real_time()) {
        return Err(wrong(format!("{name}: the clients of guests have no transactions; remove --isolation")));
    }

    let mut recorder = Recorder::default();
    for (index, (at, event)) in (0..).zip(run.events()) {
        recorder.observe(index, at, &event);
    }
    let recorded = edn::Recorded::of_run(recorder.history());
    let describe_time = Box::new(move |position| seconds(recorder.time(position)));
    Ok(LoadedHistory { recorded, describe_time: Some(describe_time), warning: None })
}

/// Collects the history that the programs of a run have printed.
fn read_printed_history(file: &Path, run: &RunFile, isolation: Isolation) -> Result<LoadedHistory, Error> {
    let mut checks = run.header().plan.program_checks();
    for (index, (at, event)) in (0..).zip(run.events()) {
        checks.observe(&Observed { index, at, event: &event, note: None });
    }
    let (text, line_times) = checks.history();
    if line_times.is_empty() {
        return Err(wrong(format!("{}: the programs of this run printed no history", file.display())));
    }

    // A position is a line of the text, from 1.
    let describe_time = Box::new(move |position: u64| {
        let index = usize::try_from(position).ok().and_then(|line| line.checked_sub(1));
        index.and_then(|index| line_times.get(index)).map(|at| seconds(*at)).unwrap_or_default()
    });
    Ok(LoadedHistory { describe_time: Some(describe_time), ..parse(file, &text, EntryOrder::Lines, isolation)? })
}

fn parse(file: &Path, text: &str, order: EntryOrder, isolation: Isolation) -> Result<LoadedHistory, Error> {
    let name = file.display();
    let parsed = match order {
        EntryOrder::Lines => edn::parse_for(text, isolation),
        EntryOrder::Timestamps => edn::parse_by_time(text, isolation),
    };
    let recorded = parsed.map_err(|edn::Mistake { line, what }| {
        wrong(format!("{name}:{line}: {what}; see `raftbox check --help` for the formats"))
    })?;

    let mut warnings = Vec::new();
    if let Some((count, edn::Mistake { line, what })) = recorded.ignored() {
        warnings.push(match count {
            1 => format!("ignored line {line}, which looks like an operation: {what}"),
            _ => format!("ignored {count} lines that look like operations; the first is line {line}: {what}"),
        });
    }
    match recorded.order() {
        edn::Order::ByTime(line) => {
            warnings.push(format!("the time goes back in line {line}, so the entries were sorted by their time"));
        }
        edn::Order::Doubtful(line) => {
            let cause = "some entries have no time, or the time of one process goes back";
            let fix = "if the order of the entries is right, remove their times, or give each an index";
            return Err(wrong(format!("{name}:{line}: the time goes back here, but {cause}; {fix}")));
        }
        _ => {}
    }

    let warning = if warnings.is_empty() { None } else { Some(warnings.join("; ")) };
    Ok(LoadedHistory { recorded, describe_time: None, warning })
}
