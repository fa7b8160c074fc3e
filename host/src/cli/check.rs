//! `check`: checks whether histories are linearizable. Any program can have recorded them.
//!
//! A *history* lists the calls and the replies of all clients. The checker in `raftbox_check` searches for an order of
//! the operations that explains all replies. Its [`Judgement`] can carry a *doubt*: an order exists, but proves little,
//! for example because lines are damaged. This command reports that as inconclusive, like a search that hits a limit.
//!
//! | file | contents |
//! |---|---|
//! | `load`, `compression` | find, unpack and parse a history |
//! | `scope` | says which parts of a history were judged |
//! | `json` | the result as JSON |

mod compression;
mod json;
mod load;
mod scope;

use super::paint::{self, BAD, DOUBT, FAINT, GOOD};
use super::{Environment, Error, Format, code, files, output_if, parse_quantity};
use clap::ValueHint;
use load::LoadedHistory;
use raftbox_check::history::judgement::Judgement;
use raftbox_check::history::linearizability::drawing::{self, PAGE_MARK, PICTURE_MARK};
use raftbox_check::history::linearizability::{Counterexample, Initial, Options, Verdict, explain};
use raftbox_check::history::{edn, shown};
use raftbox_event::units::{Size, Span};
use raftbox_explain::event_lines::printable;
use scope::HistoryScope;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

const EXAMPLES: &str = "\
Examples:
  raftbox check history.edn
      check a history that Jepsen recorded
  raftbox check jepsen.log
      check the same history from Jepsen's log
  raftbox check history.jsonl
      your own: {\"process\": 0, \"type\": \"invoke\", \"f\": \"read\", \"key\": \"x\"}
  raftbox check history.edn --initial 0
      every key had the value 0 before the first operation
  raftbox check history.edn --svg why.svg
      draw the operations that no order explains
  raftbox check history.edn --timeout 30s
      stop after 30 seconds, and say how far the check came
  raftbox run chaos --history 1.edn
      write the history of a run
  raftbox check my.run
      check the history of a run file that holds its events

Formats: EDN (history.edn), JSON, JSON lines, history.txt, Porcupine's
operations, and the logs of Jepsen and Maelstrom; also compressed with gzip.

An entry has a process, a type (invoke, ok, fail or info), an f, a value, and a
key if there are several. f is read or get, write or put, cas, append, delete,
increment or add, or decrement. Sets have add and read, lists append and read,
queues enqueue, dequeue and drain, and locks acquire and release.

A dequeue may return any element: FIFO order is not checked. An operation
without a reply, or with info, may take effect at any later time, or never.
docs/histories.md has the details and the limits.

Exit codes:
  0  every history is linearizable
  1  a history is not linearizable
  2  the input is invalid; the message says where, and how to fix it
  3  inconclusive: a history has nothing to check or damaged lines, or the check
     needs more memory or time than allowed";

#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(super) struct Args {
    /// Histories (EDN, JSON, logs or store folders of Jepsen and Maelstrom) or run files
    #[arg(required = true, value_name = "HISTORY", value_hint = ValueHint::FilePath)]
    histories: Vec<PathBuf>,
    /// Check all keys at once; that is slower, and gives the same answer
    #[arg(long)]
    together: bool,
    /// Value of every register before the first operation, or nil if keys were absent [default: nil for histories of
    /// raftbox; otherwise unknown, and the first operation that sees a value determines it]
    #[arg(long, value_name = "VALUE", value_parser = parse_initial, allow_hyphen_values = true)]
    initial: Option<Initial>,
    /// Memory limit for each key; if it needs more, the result is inconclusive
    #[arg(long, default_value = "1GiB", value_name = "SIZE", value_parser = parse_quantity::<Size>)]
    memory: Size,
    /// Time limit for each history, such as 30s, and at most 24h; beyond it, the result is inconclusive. Reading the file and
    /// ordering sets and queues do not count
    #[arg(long, value_name = "DURATION", value_parser = parse_quantity::<Span>)]
    timeout: Option<Span>,
    /// Draw the first history that is not linearizable, as SVG
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    svg: Option<PathBuf>,
    /// Draw the first history that is not linearizable, as an HTML page with the explanation
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    html: Option<PathBuf>,
    /// Omit histories that are linearizable
    #[arg(long, short)]
    quiet: bool,
    #[command(flatten)]
    format: Format,
}

fn parse_initial(text: &str) -> Result<Initial, String> {
    if text == "unknown" {
        return Ok(Initial::Unknown);
    }
    Ok(edn::value(text)?.map_or(Initial::Absent, Initial::Value))
}

/// The result for a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    Linearizable,
    NotLinearizable,
    Inconclusive,
}

fn outcome(judgement: &Judgement<'_>) -> Outcome {
    match &judgement.checked.report.verdict {
        Verdict::Linearizable if judgement.inconclusive_reason.is_none() => Outcome::Linearizable,
        Verdict::Not(_) => Outcome::NotLinearizable,
        Verdict::Linearizable | Verdict::Unknown(_) => Outcome::Inconclusive,
    }
}

/// The result for a history, with its cost.
struct CheckResult {
    outcome: Outcome,
    memory_bytes: u64,
}

/// Returns the real time.
#[allow(clippy::disallowed_methods, reason = "the time only limits the command and is printed")]
fn now() -> Instant {
    Instant::now()
}

/// Runs the command, and returns its exit code.
pub(super) fn run(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let started = now();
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
    let passed = count(Outcome::Linearizable);
    let failed = count(Outcome::NotLinearizable);
    let inconclusive = count(Outcome::Inconclusive);
    if results.len() > 1 {
        let millis = started.elapsed().as_millis();
        let memory = Size(results.iter().map(|result| result.memory_bytes).max().unwrap_or(0));
        writeln!(text_out, "{FAINT}speed       {FAINT:#}{millis} ms wall time, at most {memory} of memory")?;
        writeln!(text_out, "{passed} linearizable, {failed} not linearizable, {inconclusive} inconclusive")?;
    }

    // The explanation of a failure can fill the screen, so the verdict and the next command follow it.
    if failed > 0 {
        if let [path] = &args.histories[..] {
            writeln!(text_out, "{BAD}FAIL{BAD:#}\t{}", printable(&path.to_string_lossy()))?;
        }
        if args.svg.is_none() && args.html.is_none() && !args.quiet {
            writeln!(text_out, "{FAINT}next        {FAINT:#}the same with --html why.html, for a picture")?;
        }
    }

    if failed > 0 {
        Ok(code::FAILURE)
    } else if inconclusive > 0 {
        Ok(code::NO_RESULT)
    } else {
        Ok(code::SUCCESS)
    }
}

/// Checks one history, and prints its result. The first one that is not linearizable takes the pending pictures.
fn check_file(
    file: &Path,
    args: &Args,
    pending_pictures: &mut Vec<Picture<'_>>,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<CheckResult, Error> {
    let loaded = load::read(file)?;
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
        writeln!(out, "{DOUBT}!{DOUBT:#} {}: {}", file.display(), printable(warning))?;
    }
    let is_omitted = args.quiet && outcome == Outcome::Linearizable;
    if !is_omitted && is_text {
        print_result(file, &loaded, &judgement, reason.as_deref(), environment, out)?;
        if outcome == Outcome::Linearizable && infers_first_values {
            print_first_values(&judgement.first_values, environment, out)?;
        }
    } else if !is_omitted {
        writeln!(out, "{}", json::object(file, &loaded, &judgement, reason.as_deref(), infers_first_values))?;
    }

    if let Verdict::Not(counterexample) = &judgement.checked.report.verdict {
        // Knossos, the checker of Jepsen, can accept the same history. The user should know why.
        if is_text
            && !loaded.is_from_run_file()
            && loaded.recorded.needs_empty_reads(counterexample, given_initial, options, &has_timed_out)
        {
            let line = "Knossos lets a read of nil match any value. \
                        Without those reads, this history has no contradiction.";
            writeln!(out, "  {}", paint::wrap(line, 2, environment.width))?;
        }
        for picture in pending_pictures.drain(..) {
            picture.draw(&loaded, counterexample, &mut output_if(is_text, out))?;
        }
    }
    Ok(CheckResult { outcome, memory_bytes: judgement.checked.report.bytes })
}

/// Returns why a result is inconclusive, and what the user can do. Returns `None` for any other result.
fn inconclusive_reason(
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
            files::check_new("--svg", file, PICTURE_MARK, "drawing by raftbox")?;
            pictures.push(Self { flag: "--svg", file, is_page: false });
        }
        if let Some(file) = &args.html {
            files::check_new("--html", file, PAGE_MARK, "drawing by raftbox")?;
            pictures.push(Self { flag: "--html", file, is_page: true });
        }
        Ok(pictures)
    }

    /// Draws a counterexample.
    fn draw(&self, loaded: &LoadedHistory, counterexample: &Counterexample, out: &mut dyn Write) -> Result<(), Error> {
        let draw = if self.is_page { drawing::page } else { drawing::draw };
        let text = draw(&loaded.recorded.history, counterexample, &|position| loaded.describe_position(position));
        files::write_new(self.flag, self.file, text.as_bytes())?;
        Ok(writeln!(out, "  drawing written to {}", self.file.display())?)
    }
}

/// Prints the verdict on a history, its counterexample, and the parts that were not judged.
fn print_result(
    file: &Path,
    loaded: &LoadedHistory,
    judgement: &Judgement<'_>,
    inconclusive_reason: Option<&str>,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let name = file.display();
    let size = describe_size(&loaded.recorded, judgement);
    let scope = HistoryScope::new(judgement, loaded.recorded.left_out());

    if let Verdict::Not(counterexample) = &judgement.checked.report.verdict {
        writeln!(out, "{BAD}✗{BAD:#} {name}: {BAD}not linearizable{BAD:#} {FAINT}({size}){FAINT:#}")?;
        for line in explain(&loaded.recorded.history, counterexample, |position| loaded.describe_position(position)) {
            // Wrapping would drop the indentation of the line.
            let indent = line.len() - line.trim_start().len();
            let line = paint::wrap(&printable(line.trim_start()), 4 + indent, environment.width);
            writeln!(out, "  {:indent$}{line}", "")?;
        }
    } else if let Some(reason) = inconclusive_reason {
        writeln!(out, "{DOUBT}?{DOUBT:#} {name}: inconclusive: {} {FAINT}({size}){FAINT:#}", printable(reason))?;
    } else {
        writeln!(out, "{GOOD}✓{GOOD:#} {name}: {} {FAINT}({size}){FAINT:#}", scope.guarantee())?;
    }

    for line in scope.lines() {
        writeln!(out, "  {}", paint::wrap(&printable(&line), 4, environment.width))?;
    }
    Ok(())
}

/// Returns a text such as `80 operations, 2 without a reply, 5 failed, 3 keys`.
fn describe_size(recorded: &edn::Recorded, judgement: &Judgement<'_>) -> String {
    let operations = &recorded.history.operations;
    let noun = if operations.len() == 1 { "operation" } else { "operations" };
    let unanswered = operations.iter().filter(|operation| operation.answered.is_none()).count();
    let mut size = format!("{} {noun}, {unanswered} without a reply", operations.len());
    if !recorded.failed().is_empty() {
        size += &format!(", {} failed", recorded.failed().len());
    }

    // A set or a queue is one key, although the search has a part for each element.
    match judgement.checked.report.parts.min(judgement.objects.len() as u64) {
        1 => format!("{size}, 1 part"),
        keys => format!("{size}, {keys} keys"),
    }
}

/// Prints the values that the verdict assumes before the first operation, each with its key.
fn print_first_values(values: &[(&[u8], &[u8])], environment: &Environment, out: &mut dyn Write) -> Result<(), Error> {
    const LISTED_MAX: usize = 3;

    if values.is_empty() {
        return Ok(());
    }
    let pairs = values.iter().take(LISTED_MAX).map(|(key, value)| format!("{} = {}", shown(key), shown(value)));
    let mut list = Vec::from_iter(pairs).join(", ");
    if values.len() > LISTED_MAX {
        list += &format!(" and {} more", values.len() - LISTED_MAX);
    }

    let line = format!("assuming these values before the first operation: {list} (--initial nil if keys were absent)");
    writeln!(out, "  {}", paint::wrap(&printable(&line), 2, environment.width))?;
    Ok(())
}
