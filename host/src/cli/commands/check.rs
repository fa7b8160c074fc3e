//! `check`: checks whether histories are linearizable, and their transactions isolated. Any program can have recorded
//! them.
//!
//! A *history* lists the calls and the replies of all clients. The checker in `raftbox_check` searches for an order of
//! the operations that explains all replies. Its [`Judgement`] can carry a *doubt*: an order exists, but proves little,
//! for example because lines are damaged. This command reports that as inconclusive, like a search that hits a limit.
//!
//! `load` finds and parses a history, and `compression` unpacks it.

mod compression;
mod load;

use crate::Error;
use crate::cli::arguments::check::Args;
use crate::cli::exit_code;
use crate::cli::output::check;
use crate::cli::output::deferred::output_if;
use crate::cli::results::history::Totals;
use crate::cli::results::history::{LoadedHistory, Outcome, outcome};
use crate::environment::Environment;
use raftbox_check::history::judgement::Judgement;
use raftbox_check::history::linearizability::drawing::{self, PAGE_MARK, PICTURE_MARK};
use raftbox_check::history::linearizability::{Initial, Options, Verdict};
use raftbox_check::history::{shown, transactions};
use raftbox_event::units::{Size, Span};
use raftbox_tools::files;
use raftbox_tools::search::Stopwatch;
use std::io::Write;
use std::path::Path;
use std::time::{Duration, Instant};

/// The result for a history, with its cost.
struct CheckResult {
    outcome: Outcome,
    promise: &'static str,
    memory_bytes: u64,
}

/// Returns the real time.
#[allow(clippy::disallowed_methods, reason = "the time only limits the command")]
fn now() -> Instant {
    Instant::now()
}

/// Runs the command, and returns its exit code.
pub(crate) fn run(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let mut stopwatch = Stopwatch::start(|| false);
    let mut pending_pictures = Picture::requested_by(args)?;
    let mut results = Vec::new();
    for path in &args.histories {
        results.push(check_file(&load::locate(path)?, args, &mut pending_pictures, environment, out)?);
    }

    let text_out = &mut output_if(args.format.is_text(), out);
    for Picture { flag, file, .. } in pending_pictures {
        writeln!(text_out, "{flag} {}: not written, because no history failed", file.display())?;
    }

    let count = |outcome| results.iter().filter(|result| result.outcome == outcome).count();
    let totals = Totals {
        promise: results
            .first()
            .map(|first| first.promise)
            .filter(|first| results.iter().all(|one| one.promise == *first)),
        passed: count(Outcome::Passed),
        violated: count(Outcome::Violated),
        inconclusive: count(Outcome::Inconclusive),
        cpu_time: stopwatch.read().cpu,
        memory: Size(results.iter().map(|result| result.memory_bytes).max().unwrap_or(0)),
    };
    check::text::print_totals(&totals, args, text_out)?;

    if totals.violated > 0 {
        Ok(exit_code::FAILURE)
    } else if totals.inconclusive > 0 {
        Ok(exit_code::NO_RESULT)
    } else {
        Ok(exit_code::SUCCESS)
    }
}

/// Checks one history, and prints its result. The first history with a violation is drawn into the files of
/// `pending_pictures`, which empties that list.
fn check_file(
    file: &Path,
    args: &Args,
    pending_pictures: &mut Vec<Picture<'_>>,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<CheckResult, Error> {
    let loaded = load::read(file, args.isolation)?;
    let given_initial = args.initial.as_ref();
    let infers_first_values = *given_initial.unwrap_or(loaded.recorded.initial()) == Initial::Unknown;

    // The time limit starts after the file is read.
    let started = now();
    let has_timed_out = || args.timeout.is_some_and(|Span(micros)| started.elapsed() >= Duration::from_micros(micros));
    let options = Options { by_key: !args.together, memory: args.memory.0 };
    let judgement = loaded.recorded.judge(given_initial, options, &has_timed_out);
    let outcome = outcome(&judgement);
    let expired_limit = if has_timed_out() { args.timeout } else { None };
    let reason = inconclusive_reason(&loaded, &judgement, args, expired_limit);

    let is_text = args.format.is_text();
    if is_text && let Some(warning) = &loaded.warning {
        check::text::print_warning(file, warning, out)?;
    }
    let is_omitted = args.quiet && outcome == Outcome::Passed;
    if !is_omitted && is_text {
        check::text::print_result(file, &loaded, &judgement, reason.as_deref(), environment, out)?;
        if outcome == Outcome::Passed && infers_first_values {
            check::text::print_first_values(&judgement.first_values, environment, out)?;
        }
    } else if !is_omitted {
        writeln!(out, "{}", check::json::object(file, &loaded, &judgement, reason.as_deref(), infers_first_values))?;
    }

    let name_time = |position| loaded.describe_position(position);
    if let Some(anomaly) = loaded.anomaly(&judgement) {
        for picture in pending_pictures.drain(..) {
            let draw = if picture.is_page { transactions::drawing::page } else { transactions::drawing::draw };
            picture.write(&draw(&anomaly, &name_time), &mut output_if(is_text, out))?;
        }
    } else if let Verdict::Not(counterexample) = &judgement.checked.report.verdict {
        if is_text
            && !loaded.is_from_run_file()
            && loaded.recorded.needs_empty_reads(counterexample, given_initial, options, &has_timed_out)
        {
            check::text::print_note_on_knossos(environment, out)?;
        }
        for picture in pending_pictures.drain(..) {
            let draw = if picture.is_page { drawing::page } else { drawing::draw };
            picture.write(&draw(&loaded.recorded.history, counterexample, &name_time), &mut output_if(is_text, out))?;
        }
    }
    Ok(CheckResult { outcome, promise: loaded.promise(), memory_bytes: judgement.checked.report.bytes })
}

/// Returns why a result is inconclusive, and what the user can do. Returns `None` for any other result. `expired_limit`
/// is the time limit, if the check has reached it.
pub(crate) fn inconclusive_reason(
    loaded: &LoadedHistory,
    judgement: &Judgement<'_>,
    args: &Args,
    expired_limit: Option<Span>,
) -> Option<String> {
    let checked = &judgement.checked;
    let undecided_key = match (&checked.report.verdict, &judgement.inconclusive_reason) {
        (Verdict::Unknown(key), _) => shown(key),
        (Verdict::Linearizable, Some(doubt)) if doubt.is_about_first_values() => {
            return Some(format!("{doubt}; set the first value with --initial"));
        }
        (Verdict::Linearizable, Some(doubt)) => return Some(doubt.to_string()),
        _ => return None,
    };

    // The search has hit a limit. Say which one, and how far the search came.
    let mut reason = match expired_limit {
        Some(limit) => format!("the time limit of {limit} is over"),
        None if args.together => "the operations have too many possible orders for this memory limit".into(),
        None => format!("the operations on {undecided_key} have too many possible orders for this memory limit"),
    };
    if !args.together {
        reason += &match checked.reached {
            0 => format!("; no answer of {undecided_key} was checked"),
            position => format!("; {undecided_key} has an order up to {}", loaded.describe_position(position)),
        };
    }
    if checked.report.parts != 1 {
        reason += &format!("; {} of {} keys were decided", checked.decided, checked.report.parts);
    }

    let flag = if expired_limit.is_some() { "--timeout" } else { "--memory" };
    Some(format!("{reason}; raise {flag}"))
}

/// A requested drawing.
struct Picture<'a> {
    flag: &'static str,
    file: &'a Path,
    /// Whether it is part of an HTML page.
    is_page: bool,
}

impl<'a> Picture<'a> {
    /// Returns the requested drawings, if their files can be written.
    fn requested_by(args: &'a Args) -> Result<Vec<Self>, Error> {
        let mut pictures = Vec::new();
        if let Some(file) = &args.svg {
            pictures.push(Self { flag: "--svg", file, is_page: false });
        }
        if let Some(file) = &args.html {
            pictures.push(Self { flag: "--html", file, is_page: true });
        }
        pictures.iter().try_for_each(Self::check)?;
        Ok(pictures)
    }

    fn check(&self) -> Result<(), Error> {
        files::check_new(
            self.flag,
            self.file,
            if self.is_page { PAGE_MARK } else { PICTURE_MARK },
            "drawing by raftbox",
        )
    }

    fn write(&self, text: &str, out: &mut dyn Write) -> Result<(), Error> {
        self.check()?;
        files::write_new(self.flag, self.file, text.as_bytes())?;
        Ok(writeln!(out, "  drawing written to {}", self.file.display())?)
    }
}
