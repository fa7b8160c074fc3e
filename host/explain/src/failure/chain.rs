//! Collects the lines of an account, and has the searches that several rules share.
//!
//! A chain ignores new lines once it is full, so each rule adds its most important lines first.

use super::account::{Phase, Samples, Span};
use super::quotation::gist;
use super::snapshots;
use crate::account_line::{ActionKind, Lane, Line};
use crate::evidence::{Evidence, Output, TimedOperation, within};
use crate::incident::{Category, Incident};
use crate::phrases::shortened;
use crate::timeline::Topic;
use raftbox_check::programs::entry_in;
use raftbox_event::{Endpoint, EventNumber, NodeId};
use raftbox_observe::EventRef;
use raftbox_observe::facts::{Change, RaftFact};
use std::ops::Range;

/// The most lines of a chain.
const LINES_MAX: usize = 9;
/// The words of lines that report a problem, in lower case.
const PROBLEMS: [&str; 9] = ["warn", "[wrn]", "error", "[err]", "fatal", "panic", "corrupt", "torn", "repair"];
/// A line with `snapshot` and one of these words says that a server takes its state from a snapshot.
const INSTALLS: [&str; 5] = ["install", "restor", "load", "recover", "appl"];

pub(super) struct Chain<'a> {
    pub(super) evidence: &'a Evidence,
    /// The event of the failure.
    pub(super) end: EventRef,
    /// Whether that event is the wrong step.
    is_wrong_step: bool,
    /// The server whose faults are worth a trial.
    pub(super) suspect: Option<NodeId>,
    pub(super) hint: Option<&'static str>,
    pub(super) lines: Vec<Line>,
    pub(super) spans: Vec<Span>,
    pub(super) samples: Samples,
}

fn has_word(line: &Output, words: &[&str]) -> bool {
    let text = line.text.to_ascii_lowercase();
    words.iter().any(|word| text.contains(word))
}

/// Returns a line of a program or a guest as a line of an account.
pub(super) fn quoted(Output { moment, node, text }: &Output) -> Line {
    Line::new(*moment, '·', &format!("{}: {}", Endpoint::of_node(*node), gist(text)))
}

impl<'a> Chain<'a> {
    pub(super) fn new(evidence: &'a Evidence, is_wrong_step: bool) -> Self {
        let (lines, spans, samples) = Default::default();
        Self { evidence, end: evidence.end, is_wrong_step, suspect: None, hint: None, lines, spans, samples }
    }

    /// Adds lines while there is room. It skips a line whose event already has one.
    pub(super) fn add(&mut self, lines: impl IntoIterator<Item = Line>) {
        for line in lines {
            if self.lines.len() < LINES_MAX && self.lines.iter().all(|known| known.event != line.event) {
                self.lines.push(line);
            }
        }
    }

    /// Adds the line of an incident, if there is one.
    pub(super) fn add_incident(&mut self, incident: Option<&Incident>) {
        self.add(incident.map(Incident::line));
    }

    /// Makes a server the suspect, unless a more important line has named one.
    pub(super) fn blame(&mut self, node: Option<NodeId>) {
        if self.suspect.is_none() {
            self.suspect = node;
        }
    }

    /// Adds a line even to a full chain, which then drops its least important line.
    pub(super) fn insert(&mut self, line: Line) {
        self.lines.retain(|known| known.event != line.event);
        self.lines.insert(0, line);
        self.lines.truncate(LINES_MAX);
    }

    /// Adds the step of a server that shows the violation.
    pub(super) fn show(&mut self, node: NodeId, line: Line) {
        self.blame(Some(node));
        self.insert(line.showing(self.is_wrong_step));
    }

    /// Adds the end of an operation, and its span. `other` is a server that may have missed it.
    pub(super) fn add_operation(&mut self, op: &TimedOperation, other: Option<NodeId>) {
        let before = self.lines.len();
        self.add([self.evidence.sentence(op, other)]);
        if self.lines.len() > before {
            self.add_span(op);
        }
    }

    /// Adds the time in which an operation ran to the picture.
    pub(super) fn add_span(&mut self, op: &TimedOperation) {
        let text = format!("{}: {}", self.evidence.client(op), shortened(&op.operation.words().0, 15));
        let (from, to) = (op.began.number(), op.ended.map(EventRef::number));
        self.spans.push(Span { lane: Lane::Clients, phase: Phase::Operation(text), from, to });
    }

    /// Adds the input of its turn to the line of a program.
    pub(super) fn with_input(&self, line: Line) -> Line {
        let input = self.evidence.traffic.input_words(line.event_number());
        line.with(input)
    }

    /// Returns the incidents in some events, up to the failure.
    pub(super) fn incidents(
        &self,
        events: Range<EventNumber>,
    ) -> impl DoubleEndedIterator<Item = &'a Incident> + Clone + use<'a> {
        let events = events.start..events.end.min(self.end.number().next());
        within(&self.evidence.incidents, &events, Incident::event_number).iter()
    }

    /// Returns the last incident of a server before an event, among those of some categories.
    pub(super) fn last(&self, node: NodeId, categories: &[Category], before: EventNumber) -> Option<&'a Incident> {
        self.incidents(EventNumber::FIRST..before)
            .rfind(|incident| incident.node == node && categories.contains(&incident.category))
    }

    /// Returns the last role that a server has reported before an event, unless it has restarted since.
    pub(super) fn role(&self, node: NodeId, before: EventNumber) -> Option<&'a Incident> {
        let last = self.last(node, &[Category::Leads, Category::State, Category::Restart], before);
        last.filter(|incident| incident.category != Category::Restart)
    }

    /// Returns the event in which a server has last restarted before an event, or 0.
    pub(super) fn life_start(&self, node: NodeId, before: EventNumber) -> EventNumber {
        self.last(node, &[Category::Restart], before).map_or(EventNumber::FIRST, Incident::event_number)
    }

    /// Returns the last restart of a server in some events. Its first start is none.
    pub(super) fn restart(&self, node: NodeId, events: &Range<EventNumber>) -> Option<&'a Incident> {
        self.incidents(events.clone())
            .rfind(|incident| incident.node == node && matches!(incident.topic, Topic::Restarts { .. }))
    }

    /// Returns the lines of a machine in some events, without those of a history.
    pub(super) fn output(
        &self,
        node: NodeId,
        events: &Range<EventNumber>,
    ) -> impl DoubleEndedIterator<Item = &'a Output> + use<'a> {
        within(&self.evidence.output, events, |line| line.moment.number())
            .iter()
            .filter(move |line| line.node == node && !line.text.trim().is_empty() && entry_in(&line.text).is_none())
    }

    /// Returns the line that a machine has printed in an event.
    pub(super) fn printed(&self, node: NodeId, event: EventNumber) -> Option<&'a Output> {
        self.output(node, &(event..event.next())).next()
    }

    /// Returns the last line of a machine in some events that reports a problem.
    pub(super) fn problem(&self, node: NodeId, events: &Range<EventNumber>) -> Option<Line> {
        self.output(node, events).rfind(|line| has_word(line, &PROBLEMS)).map(quoted)
    }

    /// Returns the stop before a restart, a signal that led to it, and the last line of a program that has ended by itself.
    pub(super) fn stop_before(&self, node: NodeId, restart: EventNumber) -> Vec<Line> {
        let Some(stop) = self.last(node, &[Category::Stop], restart) else { return Vec::new() };
        let life = self.life_start(node, stop.event_number())..stop.event_number();
        let words = if stop.topic == Topic::Exits { self.output(node, &life).next_back() } else { None };
        let signal = self.incidents(life).rfind(|one| one.node == node && matches!(one.topic, Topic::Signal(_)));
        [stop.line()].into_iter().chain(signal.map(Incident::line)).chain(words.map(quoted)).collect()
    }

    /// Returns the last step in some events that has given a server a new state: a restart, or a later snapshot that it logs.
    pub(super) fn new_state(&self, node: NodeId, events: &Range<EventNumber>) -> Option<Line> {
        let restart = self.restart(node, events);
        let life = restart.map_or(events.start, Incident::event_number)..events.end;
        let install = self.output(node, &life).rfind(|line| has_word(line, &["snapshot"]) && has_word(line, &INSTALLS));
        match install {
            Some(line) => Some(self.with_input(quoted(line).by(ActionKind::Log))),
            None => restart.map(Incident::line),
        }
    }

    /// Returns the last line of a server about any snapshot in some events.
    pub(super) fn snapshot(&self, node: NodeId, events: &Range<EventNumber>) -> Option<Line> {
        self.output(node, events)
            .rfind(|line| has_word(line, &["snapshot"]))
            .map(|line| quoted(line).by(ActionKind::Log))
    }

    /// Adds the step of [`new_state`](Self::new_state), the origin of its snapshot, and the server's last restart in these events with its stop.
    pub(super) fn add_state(&mut self, node: NodeId, events: &Range<EventNumber>) {
        snapshots::add(self, node, events);

        // A library with a tap also logs its snapshot, in the same instant as its fact.
        let is_reported = |line: &Line| {
            self.evidence.state_facts.iter().any(|fact| {
                let is_install =
                    RaftFact::read(&fact.text).is_ok_and(|fact| matches!(fact.change, Change::Install { .. }));
                is_install && fact.node == node && fact.moment.at == line.at
            })
        };
        let state = self.new_state(node, events).filter(|line| !is_reported(line));
        let logged = state.as_ref().and_then(|line| self.printed(node, line.event_number()));
        self.add(state);
        self.add_restart(self.restart(node, events));
        self.add(logged.and_then(|line| snapshots::logged_origin(self, node, line.moment.number())));
    }

    /// Adds a restart with its stop.
    pub(super) fn add_restart(&mut self, restart: Option<&Incident>) {
        if let Some(restart) = restart {
            self.add([restart.line()].into_iter().chain(self.stop_before(restart.node, restart.event_number())));
        }
    }

    /// Returns the last election before an event.
    pub(super) fn election(&self, before: EventNumber) -> Option<&'a Incident> {
        self.incidents(EventNumber::FIRST..before).rfind(|incident| incident.category == Category::Leads)
    }

    /// Returns the cut of the network that is in force at an event.
    pub(super) fn cut(&self, at: EventNumber) -> Option<Line> {
        let last = self.incidents(EventNumber::FIRST..at).rfind(|incident| incident.category == Category::Network);
        last.filter(|incident| incident.topic == Topic::Network { is_whole: false }).map(Incident::line)
    }

    /// Returns the last fault of a server's disk before an event, or its last restart with a loss.
    pub(super) fn damage(&self, node: NodeId, before: EventNumber) -> Option<Line> {
        let has_loss = |incident: &Incident| {
            let restart =
                self.evidence.restarts.iter().find(|restart| restart.event_number() == incident.event_number());
            match restart {
                Some(of_program) => !of_program.losses.is_empty(),
                None => incident.topic == Topic::Restarts { has_loss: true },
            }
        };
        let is_damage = |incident: &&Incident| {
            incident.category == Category::Disk || incident.category == Category::Restart && has_loss(incident)
        };
        self.incidents(EventNumber::FIRST..before)
            .filter(|incident| incident.node == node)
            .rfind(is_damage)
            .map(Incident::line)
    }
}
