//! Formats parts of a [`Recording`] as text. This is the output of the golden files in `tests/scripts/view`, whose
//! commands are listed in `view.rs`. A parameter `event` is the number of the event after which the state is shown.

use raftbox_event::{Endpoint, Micros, NodeId};
use raftbox_explain::event_lines::seconds;
use raftbox_explain::view::diagram::Diagram;
use raftbox_explain::view::diff::Row;
use raftbox_explain::view::entry::Commit;
use raftbox_explain::view::marker::Kind;
use raftbox_explain::view::node::{Node, Vote};
use raftbox_explain::view::replication::Progress;
use raftbox_explain::view::why::Why;
use raftbox_explain::view::{EventRef, Recording, View, lane};
use std::fmt::Write as _;
use std::ops::RangeInclusive;

/// Formats a time in seconds.
pub(crate) fn time(at: Micros) -> String {
    seconds(at).trim().to_owned()
}

/// Formats a part of the cluster's state, for the command `show`.
pub(crate) fn state(recording: &Recording, event: u64, part: &str) -> Result<String, String> {
    let view = recording.view(event);
    let tables = recording.tables();
    let now = view.at();
    let mut text = String::new();
    match part {
        "nodes" => text.extend(view.nodes().map(|(id, state)| node(id, state, now))),
        "messages" => text = messages(recording, &view, event),
        "links" => {
            text.extend(view.cuts.iter().map(|(from, to)| format!("{from}→{to} is cut\n")));
            if let Some(sides) = view.cuts.sides() {
                writeln!(text, "sides: {sides}").unwrap();
            }
        }
        "clients" => text = clients(recording, event),
        // A band is the period of a fault on the timeline.
        "bands" => {
            for band in tables.bands.at(event) {
                writeln!(text, "{} since {}", band.fault.name(), time(band.from.at)).unwrap();
            }
        }
        "values" => text.extend(view.nodes().map(|(id, state)| values(id, state))),
        "progress" => {
            for Progress { mode, leader, term, follower, matched, next } in tables.replications.at(&view) {
                writeln!(
                    text,
                    "S{leader}, leader of term {term}, of S{follower}: match {matched}, next {next}, {mode}"
                )
                .unwrap();
            }
        }
        "syncs" => text.extend(view.nodes().map(|(id, state)| syncs(id, state, now))),
        _ => return Err(format!("{part} is nothing to show")),
    }
    Ok(text)
}

/// Formats the unsynced writes of a node, and the age of each pending sync.
fn syncs(id: NodeId, node: &Node, now: Micros) -> String {
    let syncs: Vec<_> = node.syncs.iter().map(|sync| format!("{} for {} µs", sync.number, now - sync.asked)).collect();
    let count = node.unsynced.operations();
    let bytes = node.unsynced.bytes();
    format!("S{id}: {count} operations of {bytes} bytes; syncs: {}\n", syncs.join(", "))
}

/// Formats a node, for example as `S1 up leader term=2 vote=S1 log=1..3 durable=3 commit=2 ...`.
fn node(id: NodeId, node: &Node, at: Micros) -> String {
    let noted = &node.noted;
    let role = noted.role.map_or("-", raftbox_abi::note::Role::word);
    let vote = match node.vote() {
        Vote::None => "-".to_owned(),
        Vote::Durable(node) => format!("S{node}"),
        Vote::Pending => "itself, not on disk".to_owned(),
    };
    let mut line = format!("S{id} {} {role} term={} vote={vote}", noted.state.word(), noted.term);
    if noted.leader > 0 {
        write!(line, " leader=S{}", noted.leader).unwrap();
    }
    write!(line, " log={}..{} durable={}", noted.log.first(), noted.log.last(), noted.durable).unwrap();
    write!(line, " commit={} applied={}", noted.commit, noted.applied).unwrap();
    if let Some((left, whole)) = node.alarm.and_then(|alarm| alarm.left(at)) {
        write!(line, " alarm={left}/{whole}").unwrap();
    }
    if node.clock.ppm() != 0 || node.offset(at) != 0 {
        write!(line, " clock={:+}µs{:+}ppm", node.offset(at), node.clock.ppm()).unwrap();
    }
    if node.unsynced.operations() > 0 {
        write!(line, " unsynced={}", node.unsynced.bytes()).unwrap();
    }
    line + &format!(" boots={} crashes={}\n", noted.boots, noted.crashes)
}

/// Formats each message in flight: how far it has travelled, and what happens to it next.
fn messages(recording: &Recording, view: &View, event: u64) -> String {
    let mut text = String::new();
    for name in &view.mail {
        let message = recording.tables().messages.get(*name).expect("it was sent");
        let progress = match message.progress(event, view.at()) {
            Some((elapsed, latency)) => format!("{elapsed}/{latency} µs"),
            None => "arrival not known".to_owned(),
        };
        let fate = match message.next(event) {
            Some(fate) => format!("{:?}", fate.what),
            None => "not known".to_owned(),
        };
        writeln!(text, "{name} {:?} {:?}: {progress}, then {fate}", message.shape(), &*message.words).unwrap();
    }
    text
}

/// Formats the current operation of each client.
fn clients(recording: &Recording, event: u64) -> String {
    let operations = &recording.tables().operations;
    let mut text = String::new();
    for (client, _) in operations.clients() {
        let Some(operation) = operations.current(client, event) else { continue };
        let outcome = operation.outcome(event).map_or("waits".to_owned(), |(_, outcome)| format!("{outcome:?}"));
        let attempts: Vec<_> = operation.attempts(event).map(|attempt| format!("S{}", attempt.to)).collect();
        let number = operation.number;
        let words = &operation.words;
        write!(text, "C{client} #{number} {words}: {outcome}; asked {}", attempts.join(", ")).unwrap();
        for read in operation.reads.iter().filter(|read| read.moment.event <= event) {
            write!(text, "; S{} read at {} ({})", read.node, read.index, read.mode.word()).unwrap();
        }
        text.push('\n');
    }
    text
}

/// Formats the key-value store of a node.
fn values(id: NodeId, node: &Node) -> String {
    match node.machine.values() {
        None => format!("S{id}: not known from entry {} on\n", node.machine.lost().unwrap()),
        Some(values) => {
            let format_pair = |(key, value): (&[u8], &[u8])| format!("{}={}", key.escape_ascii(), value.escape_ascii());
            let values: Vec<_> = values.map(format_pair).collect();
            format!("S{id}: {} sessions; {}\n", node.machine.sessions(), values.join(" "))
        }
    }
}

/// Formats the entries of a node's log that have these indexes.
pub(crate) fn log(
    recording: &Recording,
    event: u64,
    node: NodeId,
    range: RangeInclusive<u64>,
) -> Result<String, String> {
    let view = recording.view(event);
    let entries = &recording.tables().entries;
    let cells = view.cells(node, entries, range);
    let mut text = String::new();
    for cell in cells {
        let mut marks = Vec::new();
        marks.push(if cell.durable { "on disk" } else { "in memory" });
        marks.extend(cell.committed.then_some("committed"));
        marks.extend(cell.applied.then_some("applied"));
        marks.extend(cell.differs.then_some("other nodes have another"));
        writeln!(text, "{}@{} {}: {}", cell.index, cell.term, entries.words(cell.index, cell.term), marks.join(", "))
            .unwrap();
    }
    Ok(text)
}

/// Formats the explanation of a node's decision, with the rule of the Raft paper behind it.
pub(crate) fn why(why: Option<&Why>) -> String {
    let Some(Why { headline, rows, rule }) = why else { return "nothing was decided\n".into() };
    let rows: String = rows.iter().map(|(name, value)| format!("  {name}: {value}\n")).collect();
    format!("{headline}\n{rows}  rule: {} ({})\n", rule.text, rule.section)
}

/// Formats the notable events of one kind. Of those to which the page jumps, it names the two nearest to an event.
pub(crate) fn markers(recording: &Recording, event: u64, kind: &str) -> Result<String, String> {
    let tables = recording.tables();
    let line = |at, text: String| format!("{} {text}\n", time(at));
    let kind = match kind {
        "election" => Kind::Election,
        "fault" => Kind::Fault,
        "commit" => {
            let describe = |commit: &Commit| format!("S{} commits the entries up to {}", commit.node, commit.index);
            return Ok(tables
                .entries
                .commits()
                .iter()
                .map(|commit| line(commit.moment.at, describe(commit)))
                .collect());
        }
        "violation" => {
            let violations = tables.violations.iter();
            return Ok(violations
                .map(|breach| line(breach.at, format!("{} is violated: {breach}", breach.property)))
                .collect());
        }
        _ => return Err(format!("{kind} is no kind of marker")),
    };

    let sentence = |marker: EventRef| recording.sentence(marker.event).expect("a marker is an event").text;
    let mut text: String = kind.all(&tables.incidents).map(|marker| line(marker.at, sentence(marker))).collect();
    let nearest =
        [("previous", kind.previous(&tables.incidents, event)), ("next", kind.next(&tables.incidents, event))];
    for (word, marker) in nearest {
        writeln!(text, "{word}: {}", marker.map_or("none".to_owned(), sentence)).unwrap();
    }
    Ok(text)
}

/// Formats the causal past and future of an event, in the sense of happens-before.
///
/// For each node or client, a line counts its events in the past, and names the last one. Likewise for the future, with
/// the first one.
pub(crate) fn cone(recording: &Recording, event: u64) -> Result<String, String> {
    let cone = recording.cone(event).ok_or("it is in nobody's lane")?;
    let mut text = String::new();
    for (word, bounds) in [("past", &cone.past), ("future", &cone.future)] {
        for (endpoint, bound) in bounds {
            let inside = |other: Endpoint, event: u64| match word {
                "past" => cone.is_past(other, event),
                _ => cone.is_future(other, event),
            };
            let count = recording
                .iter(0)
                .filter(|(moment, body)| lane(body) == Some(*endpoint) && inside(*endpoint, moment.event))
                .count();
            let sentence = recording.sentence(*bound).expect("it is there");
            let end = if word == "past" { "up to" } else { "from" };
            writeln!(text, "{word} {endpoint}: {count} events, {end} {} {}", time(sentence.at), sentence.text).unwrap();
        }
    }
    Ok(text)
}

/// Formats the differences between two states.
pub(crate) fn rows(rows: &[Row]) -> String {
    let format_row = |Row { of, field, before, after }: &Row| format!("{of} {field}: {before} → {after}\n");
    if rows.is_empty() { "nothing\n".into() } else { rows.iter().map(format_row).collect() }
}

/// Formats a sequence diagram, which has one lane for each node or client.
pub(crate) fn diagram(diagram: &Diagram) -> String {
    let mut text = String::new();
    let lanes: Vec<_> = diagram.lanes.iter().map(ToString::to_string).collect();
    writeln!(text, "lanes: {}", lanes.join(" ")).unwrap();
    for mark in &diagram.marks {
        writeln!(text, "{} {} {} {}", time(mark.moment.at), mark.lane, mark.mark, mark.what).unwrap();
    }
    for line in &diagram.lines {
        let ends = line.ends.map_or("?".to_owned(), |ends| time(ends.at));
        let what = line.what.map_or("not known".to_owned(), |what| format!("{what:?}"));
        writeln!(text, "{} to {ends} {}: {what}", time(line.sent.at), line.message).unwrap();
    }
    for band in &diagram.bands {
        let until = band.until.map_or("?".to_owned(), |until| time(until.at));
        writeln!(text, "{} to {until} {}", time(band.from.at), band.fault.name()).unwrap();
    }
    for (client, operation) in &diagram.operations {
        let ended = operation.ended.as_ref().map_or("?".to_owned(), |(ended, _)| time(ended.at));
        writeln!(text, "{} to {ended} C{client} #{} {}", time(operation.asked.at), operation.number, operation.words)
            .unwrap();
    }
    let [marks, lines, operations] = diagram.left_out;
    writeln!(text, "left out: {marks} marks, {lines} lines, {operations} operations").unwrap();
    text
}
