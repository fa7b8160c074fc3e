//! The events of a run: output, connections, steps, and the ends of programs.

use super::START;
use super::sockets::{End, MachineId, Packet, Segment};
use crate::ending::Ending;
use std::collections::BTreeMap;

/// The kind of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// A program printed a line.
    Output,
    /// A connection was made, refused or lost.
    Connection,
    /// A program started or ended.
    Program,
    /// A step of the scenario.
    Step,
    /// A program failed.
    Failure,
}

/// An event of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Event {
    /// The time since the start, in nanoseconds.
    pub(crate) at: u64,
    /// The name of the program; empty for a step.
    pub(crate) who: String,
    /// The kind.
    pub(crate) kind: Kind,
    /// A description, or the printed line.
    pub(crate) text: String,
}

/// The beginnings of lines that give the reason why a program ends.
const REASONS: [&str; 3] = ["panic: ", "fatal error: ", "raftbox: "];
/// The maximum length of a line. A longer line is split.
const LINE_BYTES_MAX: usize = 64 << 10;

/// The events so far.
pub(super) struct EventLog {
    names: Vec<String>,
    events: Vec<Event>,
    failures: Vec<(String, String)>,
    /// The incomplete last line of each program.
    lines: Vec<Vec<u8>>,
    /// The first line of each program that gives a reason for its end.
    reasons: Vec<Option<String>>,
    /// The ports of connections that wait for an answer.
    opening: BTreeMap<End, u16>,
}

impl EventLog {
    pub(super) fn new(names: Vec<String>) -> Self {
        let (lines, reasons) = (vec![Vec::new(); names.len()], vec![None; names.len()]);
        Self { names, events: Vec::new(), failures: Vec::new(), lines, reasons, opening: BTreeMap::new() }
    }

    fn add(&mut self, id: Option<MachineId>, now: u64, kind: Kind, text: String) {
        let who = id.map(|id| self.names[id].clone()).unwrap_or_default();
        self.events.push(Event { at: now - START, who, kind, text });
    }

    pub(super) fn step(&mut self, now: u64, text: String) {
        self.add(None, now, Kind::Step, text);
    }

    pub(super) fn program_started(&mut self, id: MachineId, now: u64, boots: u32) {
        self.reasons[id] = None;
        let text = if boots == 0 { "starts" } else { "restarts" };
        self.add(Some(id), now, Kind::Program, text.into());
    }

    /// Adds the output of a program, line by line.
    pub(super) fn output(&mut self, id: MachineId, now: u64, text: &[u8]) {
        for byte in text {
            if *byte != b'\n' {
                self.lines[id].push(*byte);
            }
            if *byte == b'\n' || self.lines[id].len() >= LINE_BYTES_MAX {
                self.line(id, now);
            }
        }
    }

    fn line(&mut self, id: MachineId, now: u64) {
        let line = std::mem::take(&mut self.lines[id]);
        let line = String::from_utf8_lossy(&line).into_owned();
        if REASONS.iter().any(|reason| line.starts_with(reason)) {
            self.reasons[id].get_or_insert_with(|| line.clone());
        }
        self.add(Some(id), now, Kind::Output, line);
    }

    /// Adds the end of a program. After a disk fault it is no failure.
    pub(super) fn program_ended(&mut self, id: MachineId, now: u64, ending: &Ending, had_disk_fault: bool) {
        if !self.lines[id].is_empty() {
            self.line(id, now);
        }
        let text = match ending {
            Ending::Crash => "crashes".to_owned(),
            Ending::Exit(code) => format!("ends with exit code {code}"),
            _ => "is stopped".to_owned(),
        };
        if had_disk_fault || matches!(ending, Ending::Crash | Ending::Exit(0)) {
            return self.add(Some(id), now, Kind::Program, text);
        }
        let reason = self.reasons[id].take().map(|reason| format!(": {reason}")).unwrap_or_default();
        self.failure(id, now, &(text + &reason));
    }

    pub(super) fn failure(&mut self, id: MachineId, now: u64, text: &str) {
        self.failures.push((self.names[id].clone(), text.to_owned()));
        self.add(Some(id), now, Kind::Failure, text.to_owned());
    }

    pub(super) fn packet_sent(&mut self, packet: &Packet) {
        if let Segment::Open { port, .. } = packet.segment {
            self.opening.insert(packet.end, port);
        }
    }

    pub(super) fn packet_arrived(&mut self, now: u64, packet: &Packet) {
        let Packet { from, to, end, segment } = packet;
        let verb = match segment {
            Segment::Accepted => "connects to",
            Segment::Refused => "is refused by",
            Segment::Reset => "loses a connection to",
            _ => return,
        };
        let port = self.opening.remove(&end.other());
        if from != to {
            let port = port.map(|port| format!(":{port}")).unwrap_or_default();
            let text = format!("{verb} {}{port}", self.names[*from]);
            self.add(Some(*to), now, Kind::Connection, text);
        }
    }

    /// Returns the failures and the events. Working programs are ahead of the cluster, so the events must be sorted.
    pub(super) fn finish(mut self, now: u64) -> (Vec<(String, String)>, Vec<Event>) {
        for id in 0..self.names.len() {
            if !self.lines[id].is_empty() {
                self.line(id, now);
            }
        }
        self.events.sort_by_key(|event| event.at);
        (self.failures, self.events)
    }
}
