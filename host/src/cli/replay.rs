//! `replay` and `diff`: compare a run with its recording, and two recordings with each other.

use super::account::{self, SeedAccount};
use super::json::Replayed;
use super::paint::{BAD, BOLD, FAINT, GOOD, cut, format_thousands};
use super::programs::status_line;
use super::report::Report;
use super::run::{print_numbers, print_verdicts};
use super::watch::{Watch, datagram_describer};
use super::{Diff, Environment, Error, OutputOptions, Replay, brief, code, files, output_if, plan, scope, wrong};
use crate::cluster::guests::Guests;
use crate::cluster::{self, Nodes, Servers, with_engine};
use crate::environment::quoted;
use raftbox_event::trace::{self, CHECKPOINT_EVENTS, Keep};
use raftbox_event::{Event, Micros};
use raftbox_explain::event_lines::{Line, Text, printable, seconds};
use raftbox_explain::view::note;
use raftbox_observe::Observed;
use raftbox_programs::Failure;
use raftbox_programs::compat::corrections::{self, Correction};
use raftbox_programs::compat::{Version, v0_1_1};
use raftbox_programs::engine::Programs;
use raftbox_scenario::Scenario;
use raftbox_scenario::judgement::{self, first_breach};
use raftbox_scenario::plan::Header;
use raftbox_scenario::release;
use raftbox_sim::simulation::Record;
use raftbox_sim::stacks;
use raftbox_tools::run_file::{Body, PackedGuest, RunFile};
use raftbox_tools::search::{Conclusion, examples};
use raftbox_tools::share_link::Written;
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::io::Write;
use std::path::Path;
use std::rc::Rc;

/// The text for two runs that do not differ.
pub(super) const SAME: &str = "every event is the same";

/// The number of events to print before a difference.
const CONTEXT: usize = 3;

/// Replays a saved run of any release.
pub(super) fn replay(path: &Path, args: &Replay, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    args.bug_report.check()?;
    if files::starts_with(path, files::CLUSTER_MARK) {
        args.bug_report.write([].iter(), &mut output_if(args.show.format.is_text(), out))?;
        return of_0_1_1(path, args, environment, out);
    }
    of_run_file(path, args, environment, out)
}

/// Replays a run file, and compares the result with the recording.
fn of_run_file(path: &Path, args: &Replay, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let file = &files::read_run(path)?;
    let header = &file.header();
    let nodes = match args.current {
        true => current(file, path, args, environment, &mut output_if(args.show.format.is_text(), out))?,
        false => Nodes::recorded(path, file, args.guest.as_deref(), environment)?,
    };
    let (engine, now) = (nodes.engine()?, args.current.then(|| nodes.header(header.plan.clone())));
    let mut watch = Watch::new(&nodes, now.as_ref().unwrap_or(header), &args.show, environment, out);
    watch.title()?;
    let diverged = if args.current { None } else { divergence(file, &nodes)? };
    let (record, turns) = with_engine!(engine.clone(), |engine| match &now {
        None if diverged.is_some() => watch.recorded(file),
        Some(header) => watch.live(engine, &header.bytes(), Keep::All),
        None => watch.again(engine, file),
    })?;
    let report = watch.end(record, turns)?;
    report.check_settings_accepted()?;
    let release = plan::recorder(release::of(header), file.head.raftbox_run);
    let recorded = file.head.digest;
    let same = diverged.is_none() && recorded.is_none_or(|digest| digest == report.digest());
    let failures =
        if args.show.has_account() || args.bug_report.report.is_some() { report.failures() } else { Vec::new() };
    let accounts = &explain(file, diverged.is_some(), &report.record, &failures, &nodes, environment)?;
    let difference = match &now {
        None if let Some(diverged) = &diverged => Some(diverged.parting.clone()),
        Some(_) => parting(&with_events(path, file.clone(), None, environment)?, &report.record, &engine)?,
        None if same => None,
        None => Some(first_difference(file, &report.record, &engine)?),
    };
    let conclusion = report.compared(same || args.current);
    if args.show.format.is_json() {
        let correction = diverged.and_then(|diverged| diverged.correction);
        let mut json = report.json(accounts, conclusion);
        json.first_difference = Some(difference.as_ref().map(FirstDifference::json));
        json.replayed = Some(Replayed {
            same,
            recorded_digest: recorded.map(|digest| digest.to_string()),
            recorded_release: release,
            corrections: correction.iter().map(Correction::to_string).collect(),
            program: header.plan.scenario.has_programs().then(|| header.plan.scenario.name.clone()),
        });
        report.write_json(&json, out)?;
    } else {
        print_report(&report, accounts, &args.show, environment, out)?;
        let (verdict, style) = match recorded {
            _ if args.current && nodes.guests().is_none() => ("(run with the current programs)", FAINT),
            _ if args.current => ("(run with the current node)", FAINT),
            _ if diverged.is_some() => ("(these are the recorded events; this version runs them differently)", BAD),
            Some(_) if same => ("✓ as recorded", GOOD),
            Some(_) => ("✗ not as recorded", BAD),
            None => ("(no digest was recorded)", FAINT),
        };
        writeln!(out, "{FAINT}digest      {FAINT:#}{}  {style}{verdict}{style:#}", report.digest())?;
        if let (Some(recorded), false) = (recorded, same || diverged.is_some()) {
            writeln!(out, "{FAINT}recorded    {FAINT:#}{recorded}")?;
        }
        diverged.iter().try_for_each(|diverged| diverged.print_cause(out))?;
        plan::print_release(release, args.current, out)?;
        match difference {
            Some(difference) => difference.print(["recorded", "now"], environment, out)?,
            None if args.current => writeln!(out, "{SAME}")?,
            None => {}
        }
    }
    write_report(path, args, accounts, out)?;
    print_ending(path, &report, conclusion, &mut output_if(args.show.is_brief(), out))?;
    Ok(scope::exit_code(conclusion))
}

/// Prints a replay from its story to its digest, without that.
fn print_report(
    report: &Report<'_>,
    accounts: &[SeedAccount],
    show: &OutputOptions,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), Error> {
    if show.is_brief() {
        return brief::run::print_replay(report, accounts, environment, out);
    }
    print_verdicts(report, show, environment, out)?;
    for seed_account in accounts {
        seed_account.print(&account::title(seed_account.seed), environment, out)?;
    }
    print_numbers(report, accounts, out)
}

/// Prints the verdict, and the next commands for the file.
fn print_ending(path: &Path, report: &Report<'_>, conclusion: Conclusion, out: &mut dyn Write) -> std::io::Result<()> {
    brief::run::print_verdict(report, conclusion, out)?;

    let name = quoted(&path.to_string_lossy());
    let serve = format!("raftbox serve {name}");
    let shrink = format!("raftbox shrink {name}");
    let mut next = vec![(serve.as_str(), "shows it in your browser")];
    if first_breach(&report.failures()).is_some() {
        next.push((&shrink, "prints a small scenario"));
    }
    brief::print_next(&next, out)
}

fn write_report(path: &Path, args: &Replay, accounts: &[SeedAccount], out: &mut dyn Write) -> Result<(), Error> {
    let command =
        format!("raftbox replay {}{}", quoted(&path.to_string_lossy()), if args.current { " --current" } else { "" });
    let mut accounts = Vec::from_iter(accounts.iter().map(|one| one.account.clone()));
    accounts.iter_mut().for_each(|account| account.command = Some(command.clone()));
    args.bug_report.write(accounts.iter(), &mut output_if(args.show.format.is_text(), out))
}

/// Returns the accounts of a replay's failures. `is_shown` means that the replay diverged, so the file's recorded events are used.
fn explain(
    file: &RunFile,
    is_shown: bool,
    record: &Record,
    failures: &[judgement::Failure],
    nodes: &Nodes,
    environment: &Environment,
) -> Result<Vec<SeedAccount>, Error> {
    let (header, Some(_)) = (&file.header(), first_breach(failures)) else { return Ok(Vec::new()) };
    let again = (!is_shown && record.trace.keep() != Keep::All).then(|| nodes.replay(file, Keep::All)).transpose()?;
    let trace = &again.as_ref().unwrap_or(record).trace;
    let events = || if is_shown { Box::new(file.events()) as stacks::Events<'_> } else { Box::new(trace.iter()) };
    let explain =
        |breach| Ok(SeedAccount::new(header, nodes.account_of(header, &events, breach, failures, [], environment)?));
    examples::of_run(&header.plan.scenario, failures).map(explain).collect()
}

/// A run that an earlier version of the machine saved, and that does not repeat.
struct Divergence {
    parting: FirstDifference,
    /// The correction that causes the first difference, if one does.
    correction: Option<Correction>,
}

impl Divergence {
    fn print_cause(&self, out: &mut dyn Write) -> std::io::Result<()> {
        match self.correction {
            Some(correction) => writeln!(out, "{FAINT}corrected   {FAINT:#}{correction}"),
            None => writeln!(out, "{BAD}✗{BAD:#} no known correction explains the difference"),
        }
    }
}

/// Compares a run with its replay, if an earlier version of the machine saved it.
fn divergence(file: &RunFile, nodes: &Nodes) -> Result<Option<Divergence>, Error> {
    let Nodes::Programs(servers) = nodes else { return Ok(None) };
    if servers.version >= Version::CURRENT || file.head.body != Body::Events {
        return Ok(None);
    }
    let record = nodes.replay(file, Keep::All)?;
    if file.head.digest.is_none_or(|digest| digest == record.trace.digest()) {
        return Ok(None);
    }
    let parting = first_difference(file, &record, &nodes.engine()?)?;
    let (recorded, replayed) = (file.events().map(|(_, event)| event), record.trace.iter().map(|(_, event)| event));
    Ok(Some(Divergence { parting, correction: corrections::explain(servers.version, recorded, replayed) }))
}

/// Replays a cluster run that release 0.1.1 saved.
fn of_0_1_1(path: &Path, args: &Replay, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let name = path.to_string_lossy();
    if args.guest.is_some() || args.current || args.show.lists_events() {
        return Err(wrong(format!(
            "{name}: release 0.1.1 saved this run without its events; only --quiet and --format work here"
        )));
    }
    let compile = |module: &[u8]| environment.compile("a program", module).map_err(|error| Failure(error.to_string()));
    let replayed = v0_1_1::replay(&files::read(path, "run file")?, &compile);
    let v0_1_1::Replayed { name, seed, recorded, run, failures } =
        replayed.map_err(|failure| wrong(format!("{name}: {failure}")))?;
    let (is_same, is_well) = (run.digest() == recorded, failures.is_empty());
    if args.show.format.is_json() {
        let failures: Vec<_> = failures.iter().map(|(name, what)| json!({ "name": name, "message": what })).collect();
        let object = json!({
            "program": name, "seed": seed, "failures": failures, "digest": run.digest().to_string(),
            "recorded_digest": recorded.to_string(), "same": is_same, "ok": is_same && is_well,
        });
        writeln!(out, "{object}")?;
    } else {
        out.write_all(if args.show.quiet { &[] } else { &run.output })?;
        writeln!(
            out,
            "{}",
            status_line(&name, if is_well { Conclusion::Pass } else { Conclusion::Failure }, run.time)
        )?;
        match is_same {
            true => writeln!(out, "{GOOD}✓ as recorded{GOOD:#}")?,
            false => writeln!(out, "{BAD}✗ not as recorded{BAD:#}: another version of raftbox made this file")?,
        }
    }
    Ok(if is_same && is_well { code::SUCCESS } else { code::FAILURE })
}

/// Returns today's nodes for a recorded run: its programs from their sources, the built-in node, or the guest in the arguments. Other
/// modules stay those of the run file.
fn current(
    file: &RunFile,
    path: &Path,
    args: &Replay,
    environment: &Environment,
    warnings: &mut dyn Write,
) -> Result<Nodes, Error> {
    let Header { plan, guests, .. } = &file.header();
    if plan.scenario.has_programs() {
        if args.guest.is_some() {
            return Err(wrong("--guest is a Raft node, and this is a run of programs"));
        }
        let mut sources = plan.scenario.programs().flat_map(|(_, program)| program.sources());
        if let Some((_, path)) = sources.find(|(_, path)| !path.exists()) {
            let path = printable(&path.to_string_lossy()).into_owned();
            return Err(wrong(format!(
                "--current: there is no {path}; run this in the folder in which the run was saved"
            )));
        }
        return Servers::build(&plan.scenario, environment, warnings).map(Nodes::Programs);
    }
    let names: Vec<_> = plan.scenario.guests();
    let usual = plan.scenario.guest.as_deref();
    let held = |name: &str| {
        if let Some(guest) = args.guest.as_deref().filter(|_| usual == Some(name)) {
            return files::read(guest, "guest");
        }
        let sha256 = names.iter().position(|known| *known == Some(name)).and_then(|place| guests.get(place));
        let packed = file.guests().iter().find(|packed| Some(&packed.sha256) == sha256);
        packed.and_then(PackedGuest::unpack).ok_or_else(|| {
            wrong(format!("{}: this run file does not contain the module {}", path.display(), printable(name)))
        })
    };
    let guests = Guests::read_by(&plan.scenario, args.guest.as_deref(), environment, held)?;
    Nodes::of_guests(guests, &plan.scenario, environment)
}

/// Finds the first difference between a shared run and a run of the same plan with another node.
pub(super) fn compared_with_link(
    written: &Written,
    record: &Record,
    nodes: &Nodes,
    environment: &Environment,
) -> Result<Option<FirstDifference>, Error> {
    let plan = &written.link.plan.load();
    let guests = Guests::linked(&written.link, environment)?;
    let header = Header::by(plan.clone(), guests.sha256());
    if !written.link.is_by(&header.guests[0]) {
        return Err(wrong("--current: raftbox does not have the guest that made this run, so it cannot compare them"));
    }
    let then = Nodes::of_guests(guests, &plan.scenario, environment)?;
    let then = then.run(&header, &header.bytes(), &then.disk(), Keep::All)?;
    parting(&RunFile::of(header.store(), &then.trace), record, &nodes.engine()?)
}

fn parting(then: &RunFile, record: &Record, engine: &cluster::Engine) -> Result<Option<FirstDifference>, Error> {
    let Some(difference) = trace::difference(then.events(), record.trace.iter()) else { return Ok(None) };
    parted_at(difference.event, then.events(), record.trace.iter(), engine).map(Some)
}

/// The first difference between two runs.
#[derive(Clone)]
pub(super) struct FirstDifference {
    /// The number of the event. If only a range is known, the first event of the range.
    event: u64,
    /// The number of events in the range.
    among: u64,
    /// The last events that are equal in both runs.
    before: Vec<Line>,
    /// The event in each run, or `None` if that run has ended.
    there: Option<[Option<Line>; 2]>,
}

impl FirstDifference {
    pub(super) fn json(&self) -> Value {
        let line = |line: &Option<Line>| line.as_ref().map(|line| line.to_string().trim_start().to_owned());
        let there = self.there.as_ref().map(|there| there.iter().map(line).collect::<Vec<_>>());
        serde_json::json!({ "event": self.event, "among": self.among, "there": there })
    }

    pub(super) fn print(&self, names: [&str; 2], environment: &Environment, out: &mut dyn Write) -> Result<(), Error> {
        let Some(there) = &self.there else {
            let (from, to) = (self.event, self.event + self.among - 1);
            return Ok(writeln!(
                out,
                "the first difference is in events {from} to {to}; the file has no effects to find the exact event"
            )?);
        };
        let at = there.iter().flatten().map(|line| line.at).min().unwrap_or(0);
        writeln!(out, "the first difference is event {}, at {} s:", format_thousands(self.event), seconds(at).trim())?;
        let width = names.iter().map(|name| name.chars().count()).max().unwrap_or(0);
        let room = environment.width.map(|columns| columns.saturating_sub(width + 2));
        for line in &self.before {
            writeln!(out, "{FAINT}{:width$}  {}{FAINT:#}", "", cut(&line.to_string(), room))?;
        }
        for (name, line) in names.iter().zip(there) {
            let line = line.as_ref().map_or_else(|| "     (the run has ended)".into(), Line::to_string);
            writeln!(out, "{BOLD}{name:<width$}{BOLD:#}  {}", cut(&line, room))?;
        }
        Ok(())
    }
}

/// Returns the line of an event, and the lines of a few events before it.
fn lines<'a>(
    events: impl Iterator<Item = (Micros, Event<'a>)>,
    event: u64,
    engine: &cluster::Engine,
) -> Result<(Vec<Line>, Option<Line>), Error> {
    type Describer = Box<dyn FnMut(&[u8]) -> Option<String>>;
    let mut text = Text::new(with_engine!(engine, |engine| Box::new(datagram_describer(&**engine)?) as Describer));
    let mut before = VecDeque::new();
    for (index, (at, found)) in (0..).zip(events) {
        let line = text.line(&Observed { index, at, event: &found, note: note(&found).as_ref() });
        if index == event {
            return Ok((before.into(), Some(line)));
        }
        before.push_back(line);
        if before.len() > CONTEXT {
            before.pop_front();
        }
    }
    Ok((before.into(), None))
}

/// Finds the first difference between a replay and its run file.
fn first_difference(file: &RunFile, record: &Record, engine: &cluster::Engine) -> Result<FirstDifference, Error> {
    let trace = &record.trace;
    if file.head.body == Body::Events {
        let difference = trace::difference(file.events(), trace.iter());
        let event = difference.map_or(0, |difference| difference.event);
        return parted_at(event, file.events(), trace.iter(), engine);
    }
    let (recorded, now) = (file.checkpoints(), trace.checkpoints());
    let common = recorded.iter().zip(now).take_while(|(recorded, now)| recorded == now).count() as u64;
    let event = common * CHECKPOINT_EVENTS;
    let among = CHECKPOINT_EVENTS.min(file.head.events.max(trace.events()).saturating_sub(event)).max(1);
    Ok(FirstDifference { event, among, before: Vec::new(), there: None })
}

/// Returns a run file with all events. If the file does not contain them, raftbox runs it again.
fn with_events(name: &Path, file: RunFile, guest: Option<&Path>, environment: &Environment) -> Result<RunFile, Error> {
    if file.head.body == Body::Events {
        return Ok(file);
    }
    let record = Nodes::recorded(name, &file, guest, environment)?.replay(&file, Keep::All)?;
    match file.head.digest {
        Some(digest) if digest != record.trace.digest() => Err(wrong(format!(
            "{}: the replay of this file differs from the recorded run; see `raftbox replay {}`",
            name.display(),
            quoted(&name.to_string_lossy())
        ))),
        _ => Ok(RunFile::of(file.head.header, &record.trace)),
    }
}

/// Compares two run files.
pub(super) fn diff(args: &Diff, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let [first, second] = [files::read_run(&args.first)?, files::read_run(&args.second)?];
    let names = [&args.first, &args.second].map(|name| name.display().to_string());
    let plans = plans(&first.header(), &second.header());
    let is_of_programs = first.head.header.plan.scenario.has_programs();
    let [one, other] = [(&args.first, first), (&args.second, second)]
        .map(|(name, file)| with_events(name, file, args.guest.as_deref(), environment));
    let (one, other) = (one?, other?);
    let difference = trace::difference(one.events(), other.events()).map(|difference| difference.event);
    if plans.is_empty() && difference.is_none() {
        writeln!(
            out,
            "{GOOD}✓{GOOD:#} the runs are the same: {} events",
            format_thousands(one.events().count() as u64)
        )?;
        return Ok(code::SUCCESS);
    }
    if !plans.is_empty() {
        writeln!(out, "{BOLD}the runs have different plans{BOLD:#}")?;
        for [key, one, other] in &plans {
            writeln!(out, "  {key}: {one} in {}, {other} in {}", names[0], names[1])?;
        }
    }
    let Some(event) = difference else {
        writeln!(out, "every event is the same: {} events", format_thousands(one.events().count() as u64))?;
        return Ok(code::FAILURE);
    };
    let engine = if is_of_programs {
        cluster::Engine::Programs(Rc::new(Programs::new(Vec::new())))
    } else {
        // Only the guest of a run can describe its messages. The built-in guest reports messages that it cannot read.
        let guests = Guests::read(&Scenario::default(), args.guest.as_deref(), environment)?;
        cluster::Engine::Guests(guests.engine(4 << 20, environment)?)
    };
    let parting = parted_at(event, one.events(), other.events(), &engine)?;
    parting.print([&names[0], &names[1]], environment, out)?;
    Ok(code::FAILURE)
}

/// Describes the first difference between two runs.
fn parted_at<'a>(
    event: u64,
    one: impl Iterator<Item = (Micros, Event<'a>)>,
    other: impl Iterator<Item = (Micros, Event<'a>)>,
    engine: &cluster::Engine,
) -> Result<FirstDifference, Error> {
    let (before, first) = lines(one, event, engine)?;
    let (_, second) = lines(other, event, engine)?;
    Ok(FirstDifference { event, among: 1, before, there: Some([first, second]) })
}

/// Returns the values that differ between two headers, each as key, first value and second value.
fn plans(first: &Header, second: &Header) -> Vec<[String; 3]> {
    let value = |header: &Header| -> Value {
        serde_json::from_slice(&header.bytes_of_format_1()).expect("what was written can be read")
    };
    let mut found = Vec::new();
    compare("", &value(first), &value(second), &mut found);
    found
}

fn compare(key: &str, first: &Value, second: &Value, found: &mut Vec<[String; 3]>) {
    match (first, second) {
        _ if first == second => {}
        (Value::Object(one), Value::Object(other)) => {
            let keys: std::collections::BTreeSet<&String> = one.keys().chain(other.keys()).collect();
            for name in keys {
                let path = if key.is_empty() { name.clone() } else { format!("{key}.{name}") };
                compare(&path, one.get(name).unwrap_or(&Value::Null), other.get(name).unwrap_or(&Value::Null), found);
            }
        }
        _ => {
            let key = key.strip_prefix("plan.").unwrap_or(key);
            found.push([key.to_owned(), first.to_string(), second.to_string()]);
        }
    }
}
