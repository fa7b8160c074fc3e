//! `check`: checks whether histories are linearizable. Any program can have recorded them.

mod compression;
mod json;
mod scope;

use super::paint::{self, BAD, DOUBT, FAINT, GOOD};
use super::{Environment, Error, Format, code, files, output_if, parse_quantity, wrong};
use clap::ValueHint;
use raftbox_check::history::judgement::Judgement;
use raftbox_check::history::linearizability::drawing::{self, PAGE_MARK, PICTURE_MARK};
use raftbox_check::history::linearizability::{Counterexample, Initial, Options, Verdict, explain};
use raftbox_check::history::{edn, recorder::Recorder, shown};
use raftbox_event::units::{Size, Span, seconds};
use raftbox_explain::event_lines::printable;
use raftbox_observe::Observed;
use raftbox_observe::log_line::without_colours;
use raftbox_tools::run_file::{Body, MARK, RunFile};
use scope::HistoryScope;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

const EXAMPLES: &str = "\
Examples:
  raftbox check history.edn                check a history that Jepsen recorded
  raftbox check jepsen.log                 check the same history from Jepsen's log
  raftbox check history.jsonl              your own: {\"process\": 0, \"type\": \"invoke\", \"f\": \"read\", \"key\": \"x\"}
  raftbox check history.edn --initial 0    every key had the value 0 before the first operation
  raftbox check history.edn --svg why.svg  draw the operations that no order explains
  raftbox check history.edn --timeout 30s  stop after 30 seconds, and say how far the check came
  raftbox run chaos --history 1.edn        write the history of a run
  raftbox check my.run                     check the history of a run file that holds its events

Formats: EDN (history.edn), JSON, JSON lines, history.txt, Porcupine's operations, and the logs of
Jepsen and Maelstrom; also compressed with gzip.
An entry has a process, a type (invoke, ok, fail or info), an f, a value, and a key if there are several.
f is read or get, write or put, cas, append, delete, increment or add, or decrement.
Sets have add and read, lists append and read, queues enqueue, dequeue and drain, and locks acquire and release.
A dequeue may return any element: FIFO order is not checked.
An operation without a reply, or with info, may take effect at any later time, or never.
docs/histories.md has the details and the limits.

Exit codes:
  0  every history is linearizable
  1  a history is not linearizable
  2  the input is invalid; the message says where, and how to fix it
  3  inconclusive: a history has nothing to check or damaged lines, or the check needs more memory or time than allowed";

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
    #[arg(long, value_name = "VALUE", value_parser = initial, allow_hyphen_values = true)]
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

fn initial(text: &str) -> Result<Initial, String> {
    if text == "unknown" {
        return Ok(Initial::Unknown);
    }
    Ok(edn::value(text)?.map_or(Initial::Absent, Initial::Value))
}

/// A history that was read from a file.
struct Source {
    recorded: edn::Recorded,
    /// Describes a place in the history of a run file, which has no lines.
    time: Option<Box<dyn Fn(u64) -> String>>,
    /// A warning about lines that look like entries, but are none.
    warning: Option<String>,
}

impl Source {
    fn place(&self, place: u64) -> String {
        self.time.as_ref().map_or_else(|| self.recorded.place(place), |time| time(place))
    }

    fn line(&self, place: u64) -> Option<u64> {
        self.recorded.line(place).filter(|_| self.time.is_none())
    }
}

/// Returns the file itself, or the history in the folder of a test of Jepsen or Maelstrom, or in that of their latest test.
fn locate(path: &Path) -> Result<PathBuf, Error> {
    const NAMES: [&str; 4] = ["history.edn", "history.edn.gz", "history.txt", "jepsen.log"];
    if !path.is_dir() {
        return Ok(path.into());
    }
    let mut files =
        [path.into(), path.join("latest")].into_iter().flat_map(|folder| NAMES.map(|name| folder.join(name)));
    let missing = || {
        wrong(format!("{}: this folder has none of {}; name the folder of one test", path.display(), NAMES.join(", ")))
    };
    files.find(|file| file.is_file()).ok_or_else(missing)
}

fn read(file: &Path) -> Result<Source, Error> {
    let bytes = compression::unpack(files::read(file, "history")?, compression::UNPACKED_MAX)
        .map_err(|why| wrong(format!("{}: {why}", file.display())))?;
    if bytes.starts_with(MARK.as_bytes()) {
        let run = RunFile::read(&bytes).map_err(|broken| wrong(format!("{}: {broken}", file.display())))?;
        if run.head.body != Body::Events {
            let name = file.display();
            let what = "this run file has no effects";
            return Err(wrong(format!("{name}: {what}; save the run without --causes-only and --plan-only")));
        }
        if run.head.header.plan.scenario.has_programs() {
            let mut programs = run.header().plan.program_checks();
            for (index, (at, event)) in (0..).zip(run.events()) {
                programs.observe(&Observed { index, at, event: &event, note: None });
            }
            let (text, times) = programs.history();
            if times.is_empty() {
                return Err(wrong(format!("{}: the programs of this run printed no history", file.display())));
            }
            let time = move |place: u64| Some(seconds(*times.get(usize::try_from(place).ok()?.checked_sub(1)?)?));
            let place = Box::new(move |place| time(place).unwrap_or_default());
            return Ok(Source { time: Some(place), ..parse(file, &text, true)? });
        }
        let mut recorder = Recorder::default();
        for (index, (at, event)) in (0..).zip(run.events()) {
            recorder.observe(index, at, &event);
        }
        let recorded = edn::Recorded::of_run(recorder.history());
        let place = Box::new(move |place| seconds(recorder.time(place)));
        return Ok(Source { recorded, time: Some(place), warning: None });
    }
    let text = files::text(file, bytes, "history")?;
    parse(file, &without_colours(&text), text.starts_with(files::PRINTED_MARK))
}

/// Parses a history. If the programs of a cluster printed it, the lines are in the true order, so their timestamps are ignored.
fn parse(file: &Path, text: &str, is_printed: bool) -> Result<Source, Error> {
    let recorded = if is_printed { edn::parse(text) } else { edn::parse_by_time(text) };
    let recorded = recorded.map_err(|edn::Mistake { line, what }| {
        let place = format!("{}:{line}: {what}", file.display());
        wrong(format!("{place}; see `raftbox check --help` for the formats"))
    })?;
    let warning = recorded.ignored().map(|(count, edn::Mistake { line, what })| match count {
        1 => format!("ignored line {line}, which looks like an operation: {what}"),
        _ => format!("ignored {count} lines that look like operations; the first is line {line}: {what}"),
    });
    let sorted = match recorded.order() {
        edn::Order::ByTime(line) => {
            Some(format!("the time goes back in line {line}, so the entries were sorted by their time"))
        }
        edn::Order::Doubtful(line) => {
            let cause = "some entries have no time, or the time of one process goes back";
            let fix = "if the order of the entries is right, remove their times, or give each an index";
            return Err(wrong(format!("{}:{line}: the time goes back here, but {cause}; {fix}", file.display())));
        }
        _ => None,
    };
    let warning = [warning, sorted].into_iter().flatten().reduce(|one, other| format!("{one}; {other}"));
    Ok(Source { recorded, time: None, warning })
}

/// The result for a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    Linearizable,
    Not,
    Inconclusive,
}

fn outcome(judgement: &Judgement<'_>) -> Outcome {
    match &judgement.checked.report.verdict {
        Verdict::Linearizable if judgement.doubt.is_none() => Outcome::Linearizable,
        Verdict::Not(_) => Outcome::Not,
        Verdict::Linearizable | Verdict::Unknown(_) => Outcome::Inconclusive,
    }
}

/// Checks histories.
#[allow(clippy::disallowed_methods, reason = "the time only limits the command and is printed")]
pub(super) fn run(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let options = Options { by_key: !args.together, memory: args.memory.0 };
    let (mut outcomes, mut bytes, started) = (Vec::new(), 0, Instant::now());
    let is_text = args.format.is_text();
    let mut pictures = Picture::wanted(args)?;
    for path in &args.histories {
        let file = &locate(path)?;
        let source = read(file)?;
        let initial = args.initial.as_ref().unwrap_or(source.recorded.initial());
        let begun = Instant::now();
        let is_over = || args.timeout.is_some_and(|limit| begun.elapsed() >= Duration::from_micros(limit.0));
        let judgement = source.recorded.judge(args.initial.as_ref(), options, &is_over);
        let outcome = outcome(&judgement);
        outcomes.push(outcome);
        bytes = bytes.max(judgement.checked.report.bytes);
        let is_shown = outcome != Outcome::Linearizable || !args.quiet;
        let why = inconclusive(&source, &judgement, args, is_over());
        if !is_text && is_shown {
            writeln!(out, "{}", json::object(file, &source, &judgement, why.as_deref(), *initial == Initial::Unknown))?;
        }
        let notes = &mut output_if(is_text, out);
        if let Some(warning) = &source.warning {
            writeln!(notes, "{DOUBT}!{DOUBT:#} {}: {}", file.display(), printable(warning))?;
        }
        if is_shown {
            tell(file, &source, &judgement, why.as_deref(), environment, notes)?;
        }
        if let Verdict::Not(found) = &judgement.checked.report.verdict {
            if is_text
                && source.time.is_none()
                && source.recorded.needs_empty_reads(found, args.initial.as_ref(), options, &is_over)
            {
                let line = "Knossos lets a read of nil match any value. Without those reads, this history has no contradiction.";
                writeln!(notes, "  {}", paint::wrap(line, 2, environment.width))?;
            }
            // Only the first counterexample is drawn.
            pictures.drain(..).try_for_each(|picture| picture.draw(&source, found, notes))?;
        }
        if outcome == Outcome::Linearizable && !args.quiet && *initial == Initial::Unknown {
            show_first_values(&judgement.first_values, environment, notes)?;
        }
    }
    let notes = &mut output_if(is_text, out);
    for Picture { flag, file, .. } in pictures {
        writeln!(notes, "{flag} {}: not written, because no history failed", file.display())?;
    }
    let count = |wanted| outcomes.iter().filter(|outcome| **outcome == wanted).count();
    let [well, not, unclear] = [Outcome::Linearizable, Outcome::Not, Outcome::Inconclusive].map(count);
    if outcomes.len() > 1 {
        writeln!(notes, "{well} linearizable, {not} not linearizable, {unclear} inconclusive")?;
        let millis = started.elapsed().as_millis();
        writeln!(notes, "{FAINT}speed       {FAINT:#}{millis} ms wall time, at most {} of memory", Size(bytes))?;
    }
    Ok(match (not, unclear) {
        (0, 0) => code::SUCCESS,
        (0, _) => code::NO_RESULT,
        _ => code::FAILURE,
    })
}

/// Returns why a result is inconclusive, and what the user can do; `None` if it is not.
fn inconclusive(source: &Source, judgement: &Judgement<'_>, args: &Args, is_over: bool) -> Option<String> {
    let checked = &judgement.checked;
    let key = match (&checked.report.verdict, &judgement.doubt) {
        (Verdict::Unknown(key), _) => key,
        (Verdict::Linearizable, Some(doubt)) if doubt.is_about_first_values() => {
            return Some(format!("{doubt}; set the first value with --initial"));
        }
        (Verdict::Linearizable, Some(doubt)) => return Some(doubt.to_string()),
        _ => return None,
    };
    let limit = match args.timeout.filter(|_| is_over) {
        Some(limit) => format!("the time limit of {limit} is over"),
        None if args.together => "the operations have too many possible orders for this memory limit".into(),
        None => format!("the operations on {} have too many possible orders for this memory limit", shown(key)),
    };
    let more = if is_over { "--timeout" } else { "--memory" };
    let reached = match checked.reached {
        _ if args.together => String::new(),
        0 => format!("; no answer of {} was checked", shown(key)),
        reached => format!("; {} has an order up to {}", shown(key), source.place(reached)),
    };
    let decided = match checked.report.parts {
        1 => String::new(),
        keys => format!("; {} of {keys} keys were decided", checked.decided),
    };
    Some(format!("{limit}{reached}{decided}; raise {more}"))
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
    fn wanted(args: &'a Args) -> Result<Vec<Self>, Error> {
        let mut wanted = Vec::new();
        if let Some(file) = &args.svg {
            files::check_new("--svg", file, PICTURE_MARK, "drawing by raftbox")?;
            wanted.push(Self { flag: "--svg", file, is_page: false });
        }
        if let Some(file) = &args.html {
            files::check_new("--html", file, PAGE_MARK, "drawing by raftbox")?;
            wanted.push(Self { flag: "--html", file, is_page: true });
        }
        Ok(wanted)
    }

    /// Draws a counterexample.
    fn draw(&self, source: &Source, found: &Counterexample, out: &mut dyn Write) -> Result<(), Error> {
        let draw = if self.is_page { drawing::page } else { drawing::draw };
        let text = draw(&source.recorded.history, found, &|place| source.place(place));
        files::write_new(self.flag, self.file, text.as_bytes())?;
        Ok(writeln!(out, "  drawing written to {}", self.file.display())?)
    }
}

fn tell(
    file: &Path,
    source: &Source,
    judgement: &Judgement<'_>,
    why: Option<&str>,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let (name, report) = (file.display(), &judgement.checked.report);
    let operations = source.recorded.history.operations.len();
    let open = source.recorded.history.operations.iter().filter(|operation| operation.answered.is_none()).count();
    // A set or a queue is one key, although the search has a part for each element.
    let parts = report.parts.min(judgement.objects.len() as u64);
    let keys = if parts == 1 { "1 part".to_owned() } else { format!("{parts} keys") };
    let scope = HistoryScope::new(judgement, source.recorded.left_out());
    let failed = source.recorded.failed().len();
    let failed = if failed == 0 { String::new() } else { format!("{failed} failed, ") };
    let noun = if operations == 1 { "operation" } else { "operations" };
    let size = format!("{operations} {noun}, {open} without a reply, {failed}{keys}");
    match &report.verdict {
        Verdict::Not(found) => {
            writeln!(out, "{BAD}✗{BAD:#} {name}: {BAD}not linearizable{BAD:#} {FAINT}({size}){FAINT:#}")?;
            for line in explain(&source.recorded.history, found, |place| source.place(place)) {
                let indent = line.len() - line.trim_start().len();
                let line = paint::wrap(&printable(line.trim_start()), 4 + indent, environment.width);
                writeln!(out, "  {:indent$}{line}", "")?;
            }
        }
        Verdict::Linearizable | Verdict::Unknown(_) => match why {
            Some(why) => {
                let why = printable(why);
                writeln!(out, "{DOUBT}?{DOUBT:#} {name}: inconclusive: {why} {FAINT}({size}){FAINT:#}")?;
            }
            None => writeln!(out, "{GOOD}✓{GOOD:#} {name}: {} {FAINT}({size}){FAINT:#}", scope.guarantee())?,
        },
    }
    for line in scope.lines() {
        writeln!(out, "  {}", paint::wrap(&printable(&line), 4, environment.width))?;
    }
    Ok(())
}

/// The maximum number of first values to print.
const FIRST_SHOWN: usize = 3;

/// Prints the values that the verdict assumes before the first operation.
fn show_first_values(found: &[(&[u8], &[u8])], environment: &Environment, out: &mut dyn Write) -> Result<(), Error> {
    let shown_values = found.iter().take(FIRST_SHOWN).map(|(key, value)| format!("{} = {}", shown(key), shown(value)));
    let mut list = shown_values.collect::<Vec<_>>().join(", ");
    if list.is_empty() {
        return Ok(());
    }
    if found.len() > FIRST_SHOWN {
        list += &format!(" and {} more", found.len() - FIRST_SHOWN);
    }
    let line = format!("assuming these values before the first operation: {list} (--initial nil if keys were absent)");
    writeln!(out, "  {}", paint::wrap(&printable(&line), 2, environment.width))?;
    Ok(())
}
