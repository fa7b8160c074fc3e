//! Repeats the runs of clusters that release 0.1.1 saved. New runs never use this simulator.
//!
//! The first line of such a file is JSON with the version of the format, the `Mark`. Everything after it is one gzip stream: a
//! line of JSON, the `Head`, then the modules, and then the files of the machine that the programs read. The digest is one of the
//! printed text, so this file has the texts of that release.
//!
//! | file | contents |
//! |---|---|
//! | `cluster` | the loop of a run |
//! | `failed` | the failed tests in the output of a client |
//! | `machine` | a machine with its program: start, turns, crash |
//! | `network` | delivery times of packets, and broken links |
//! | `sockets` | the connections of a program |
//! | `context` | the connection between a running program and the cluster |
//! | `log` | the events of a run, for people |

mod cluster;
mod context;
mod failed;
mod log;
mod machine;
mod network;
mod sockets;
mod undo;

use crate::{Disk, Ending, Outcome, Program, ProgramError, Recording, Schedule, Settings};
use cluster::{Cluster, Member, Report, Step};
use log::{Event, Kind};
use network::Latencies;
use raftbox_check::history::edn;
use raftbox_check::history::judgement::{InconclusiveReason, Judgement, judge};
use raftbox_check::history::linearizability::{Initial, Options, Verdict, explain, in_one_line};
use raftbox_event::trace::Digest;
use raftbox_event::units::seconds;
use raftbox_scenario::gzip;
use serde::Deserialize;
use std::fmt::Write as _;
use std::path::PathBuf;

/// A microsecond in nanoseconds.
const MICROSECOND: u64 = 1_000;
/// The start of each run. This simulator keeps its times as plain numbers of nanoseconds.
const START: u64 = crate::clock::START.as_nanos();

/// The version of the format.
const FORMAT: u32 = 1;
/// The most bytes after the first line, unpacked.
const CONTENTS_MAX: usize = 1 << 30;

/// The first line of a file.
#[derive(Deserialize)]
struct Mark {
    /// The version of the format.
    raftbox_cluster: u32,
}

/// Everything that determines a run, except the modules and files.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Head {
    /// The name of the cluster in the output.
    name: String,
    seed: u64,
    schedule: Schedule,
    programs: Vec<SavedMember>,
    latencies: Latencies,
    sync: (u64, u64),
    duration: u64,
    settle: u64,
    steps: Vec<Step>,
    /// Whether the client is a Go test.
    is_tested: bool,
    digest: Digest,
    /// The machine's folders, as the programs saw them.
    machine: Recording,
    /// The sizes of the modules.
    modules: Vec<usize>,
    /// The files that the programs read, with their sizes.
    files: Vec<(PathBuf, usize)>,
}

/// A [`Member`]. Its program is the number of a module.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SavedMember {
    name: String,
    ip: [u8; 4],
    module: usize,
    settings: Settings,
    is_client: bool,
}

/// Splits bytes after their first line.
fn split_line(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let end = bytes.iter().position(|byte| *byte == b'\n')?;
    Some((&bytes[..end], &bytes[end + 1..]))
}

/// A saved run that has run again.
pub struct Replayed {
    /// The name of its cluster.
    pub name: String,
    /// Its seed.
    pub seed: u64,
    /// The digest in the file.
    pub recorded: Digest,
    /// The new run, with its text.
    pub run: Outcome,
    /// Its failures: names and messages.
    pub failures: Vec<(String, String)>,
}

/// Runs a saved run again. `compile` compiles its programs.
///
/// # Errors
/// If the file is damaged, or a program cannot run.
pub fn replay(
    bytes: &[u8],
    compile: &dyn Fn(&[u8]) -> Result<Program, ProgramError>,
) -> Result<Replayed, ProgramError> {
    let damaged = || ProgramError("this file is damaged or incomplete; copy it again".into());
    let (line, packed) = split_line(bytes).ok_or_else(damaged)?;
    let mark: Mark = serde_json::from_slice(line).map_err(|_| damaged())?;
    if mark.raftbox_cluster != FORMAT {
        let found = mark.raftbox_cluster;
        return Err(ProgramError(format!(
            "this run has format {found}, which this raftbox cannot read; use a newer raftbox"
        )));
    }
    let contents = gzip::unpack(packed, CONTENTS_MAX).ok_or_else(damaged)?;
    let (line, mut rest) = split_line(&contents).ok_or_else(damaged)?;
    let mut head: Head = serde_json::from_slice(line).map_err(|_| damaged())?;
    let mut next = |size: usize| {
        let (part, after) = rest.split_at_checked(size).ok_or_else(damaged)?;
        rest = after;
        Ok::<_, ProgramError>(part)
    };
    let mut programs = Vec::new();
    for size in &head.modules {
        programs.push(compile(next(*size)?)?);
    }
    for (path, size) in &head.files {
        head.machine.files.insert(path.clone(), next(*size)?.to_vec());
    }
    let disk = Disk::replay(std::mem::take(&mut head.machine));
    let mut members = Vec::new();
    for saved in std::mem::take(&mut head.programs) {
        let SavedMember { name, ip, module, settings, is_client } = saved;
        let program = programs.get(module).ok_or_else(damaged)?.clone();
        members.push(Member { name, ip, program, settings: Settings { disk: disk.clone(), ..settings }, is_client });
    }
    let (latencies, sync) = (head.latencies.clone(), head.sync);
    let cluster = Cluster { members, latencies, sync, duration: head.duration, settle: head.settle };
    let report = cluster.run(head.seed, head.schedule, &head.steps, false)?;
    let failures = failures(&report, head.is_tested);
    let run = judged(&report, &failures, head.is_tested);
    Ok(Replayed { name: head.name, seed: head.seed, recorded: head.digest, run, failures })
}

/// Returns the failures of a run: names and messages. `is_tested` says whether the client is a Go test.
fn failures(report: &Report, is_tested: bool) -> Vec<(String, String)> {
    let mut failures = report.failures.clone();
    if let (true, Some(place)) = (is_tested, failures.iter().position(|(name, _)| name.starts_with('C'))) {
        let lines = report.events.iter().filter(|event| event.kind == Kind::Output && event.who.starts_with('C'));
        let output: String = lines.map(|event| format!("{}\n", event.text)).collect();
        let tests = failed::tests(&output);
        if !tests.is_empty() {
            failures.splice(place..=place, tests);
        }
    }
    failures.extend(history(&report.events));
    failures
}

/// Returns a run with the text that a single run prints.
fn judged(report: &Report, failures: &[(String, String)], is_tested: bool) -> Outcome {
    let ending = Ending::Exit(u32::from(!failures.is_empty()));
    let mut output = timeline(&report.events);
    for (name, what) in failures {
        let _ = writeln!(output, "✗ {name}: {what}");
    }
    let _ = writeln!(output, "{}", judges(&report.events, is_tested));
    let _ = writeln!(output, "{} packets, {} MiB of memory", report.packets, report.memory_bytes >> 20);
    let Report { time, packets, memory, memory_bytes, .. } = *report;
    let time = crate::nanos::Nanos::new(time);
    Outcome { time, clock_reads: packets, memory, memory_bytes, ..Outcome::new(ending, output.into_bytes()) }
}

/// Returns the events as text, without the history. Repeated connections take one line.
fn timeline(events: &[Event]) -> String {
    /// The time in nanoseconds within which a connection counts as repeated.
    const AGAIN: u64 = 1_000_000_000;
    let mut text = String::new();
    for (number, event) in events.iter().enumerate().filter(|(_, event)| !is_entry(&event.text)) {
        let is_same =
            |other: &&Event| other.kind == Kind::Connection && other.who == event.who && other.text == event.text;
        let mut times = 1;
        if event.kind == Kind::Connection {
            let before = events[..number].iter().rev().take_while(|other| event.at - other.at < AGAIN);
            if before.filter(is_same).count() > 0 {
                continue;
            }
            times = events[number..].iter().take_while(|other| other.at - event.at < AGAIN).filter(is_same).count();
        }
        let times = if times > 1 { format!(" ({times} times)") } else { String::new() };
        let _ = writeln!(text, "{:>10}  {:<3} {}{times}", seconds(event.at / MICROSECOND), event.who, event.text);
    }
    text
}

/// Whether a line is an entry of a history, such as `{"process": 0, "type": "invoke", "f": "read", "key": "x"}`.
fn is_entry(line: &str) -> bool {
    let line = line.trim();
    line.starts_with('{') && line.ends_with('}') && line.contains("\"process\"") && line.contains("\"type\"")
}

/// Checks whether the history in the output is linearizable. Returns the failure, if there is one.
fn history(events: &[Event]) -> Option<(String, String)> {
    let entries: Vec<&Event> =
        events.iter().filter(|event| event.kind == Kind::Output && is_entry(&event.text)).collect();
    if entries.is_empty() {
        return None;
    }
    let text: String = entries.iter().map(|event| format!("{}\n", event.text.trim())).collect();
    let supported = |recorded: edn::Recorded| recorded.unsupported().cloned().map_or(Ok(recorded), Err);
    let recorded = match edn::parse(&text).and_then(supported) {
        Ok(recorded) => recorded,
        Err(mistake) => {
            let line = usize::try_from(mistake.line).ok().and_then(|line| entries.get(line.checked_sub(1)?));
            let place = line.map(|event| format!("{}: ", seconds(event.at / 1_000))).unwrap_or_default();
            return Some(("history".into(), format!("{place}{}", mistake.what)));
        }
    };
    let place = |place: u64| {
        let entry = usize::try_from(place).ok().and_then(|place| entries.get(place.checked_sub(1)?));
        entry.map_or_else(|| recorded.place(place), |event| seconds(event.at / 1_000))
    };
    let Judgement { checked, inconclusive_reason: doubt, .. } =
        judge(&recorded.history, recorded.failed(), &Initial::Unknown, Options::default(), &|| false);
    let what = match (checked.report.verdict, doubt) {
        (Verdict::Not(found), _) => in_one_line(&explain(&recorded.history, &found, place)),
        (Verdict::Unknown(_), _) => "the history needs too much memory to check".into(),
        // Random faults can leave a client with few answers, but a run without any shows nothing.
        (Verdict::Linearizable, None | Some(InconclusiveReason::NoValue | InconclusiveReason::OnlyFirstValues)) => {
            return None;
        }
        (Verdict::Linearizable, Some(doubt)) => format!("inconclusive: {doubt}"),
    };
    Some(("linearizability".into(), what))
}

/// Says what was judged in a run. `is_tested`: whether the client is a Go test.
fn judges(events: &[Event], is_tested: bool) -> String {
    let entries = events.iter().filter(|event| event.kind == Kind::Output && is_entry(&event.text)).count();
    match (entries, is_tested) {
        (0, true) => "the tests and the exits of the programs were judged".into(),
        (0, false) => {
            "only the exits of the programs were judged: they printed no history, and the client is no test".into()
        }
        (entries, _) => format!("{entries} entries of a history were checked"),
    }
}
