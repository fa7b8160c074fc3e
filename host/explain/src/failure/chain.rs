//! Collects the lines of an *account*, the short explanation of a failure, and has the searches that its rules share.
//!
//! Each kind of violation has rules in a file next to this one. They search the [`Evidence`] of the run through a
//! [`Chain`], and add what they find. A chain ignores new lines once it is full, so each rule adds its most important
//! lines first. It also ignores `None` and a second line for one event, so a rule can add any result without a check.
//!
//! Most searches look for a [`DescribedIncident`]: a fault, or a change of a server's state, such as "S2 crashes". A
//! *life* of a server lasts from one start to the next stop.

use super::account::{Phase, Samples, Span};
use super::quotation::gist;
use crate::account_line::{ActionKind, Lane, Line};
use crate::evidence::{Category, DescribedIncident};
use crate::evidence::{Evidence, Output, TimedOperation, within};
use crate::phrases::{clock, shortened};
use crate::story::{Topic, seconds};
use raftbox_check::programs::entry_in;
use raftbox_event::{Endpoint, EventNumber, Micros, NodeId};
use raftbox_observe::EventRef;
use std::ops::Range;

/// The most lines of a chain.
const LINES_MAX: usize = 9;
/// The most characters of a call in the label of its span.
const SPAN_CALL_MAX: usize = 15;
/// The most jumps of a server's clock in an account.
const JUMPS_MAX: usize = 2;
/// The words of lines that report a problem, in lower case.
const PROBLEM_WORDS: [&str; 9] = ["warn", "[wrn]", "error", "[err]", "fatal", "panic", "corrupt", "torn", "repair"];

/// An account while its rules choose the lines.
pub(super) struct Chain<'a> {
    pub(super) evidence: &'a Evidence,
    /// The event of the failure. No search finds a later incident. A rule can move it back to an earlier exit.
    pub(super) end: EventRef,
    /// Whether the event of the failure breaks a rule by itself. If not, it only shows the harm of an earlier step.
    is_wrong_step: bool,
    /// The server whose faults are worth a trial: a further run that tests whether the failure needs them.
    pub(super) suspect: Option<NodeId>,
    /// Advice for the user, such as a key to set.
    pub(super) hint: Option<String>,
    /// If the lines show a change of a file that a crash has undone: the time from that change to the crash.
    pub(super) age_of_loss: Option<Micros>,
    /// The lines so far, the most important one first.
    pub(super) lines: Vec<Line>,
    /// The periods that the picture of the account shows, such as the duration of an operation.
    pub(super) spans: Vec<Span>,
    /// If the cluster makes no progress: the events at which the stacks of its waiting threads are wanted.
    pub(super) samples: Samples,
}

/// Whether a line contains one of these lower-case texts, in any case.
pub(super) fn contains_any(line: &Output, words: &[&str]) -> bool {
    let text = line.text.to_ascii_lowercase();
    words.iter().any(|word| text.contains(word))
}

/// Whether a line has one of the words of a warning or an error.
pub(super) fn reports_problem(line: &Output) -> bool {
    contains_any(line, &PROBLEM_WORDS)
}

/// Turns a line that a machine has printed or logged into a line of an account.
pub(super) fn quote_output(output: &Output) -> Line {
    Line::new(output.moment, '·', &format!("{}: {}", Endpoint::of_node(output.node), gist(&output.text)))
}

impl<'a> Chain<'a> {
    pub(super) fn new(evidence: &'a Evidence, is_wrong_step: bool) -> Self {
        Self {
            evidence,
            end: evidence.end,
            is_wrong_step,
            suspect: None,
            hint: None,
            age_of_loss: None,
            lines: Vec::new(),
            spans: Vec::new(),
            samples: Samples::default(),
        }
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
    pub(super) fn add_incident(&mut self, incident: Option<&DescribedIncident>) {
        self.add(incident.map(DescribedIncident::line));
    }

    /// Makes a server the suspect, unless a more important line has named one.
    pub(super) fn blame(&mut self, node: Option<NodeId>) {
        if self.suspect.is_none() {
            self.suspect = node;
        }
    }

    /// Adds a line as the most important one. A full chain drops its least important line for it.
    pub(super) fn add_first(&mut self, line: Line) {
        self.lines.retain(|known| known.event != line.event);
        self.lines.insert(0, line);
        self.lines.truncate(LINES_MAX);
    }

    /// Adds the step of a server that shows the violation.
    pub(super) fn add_violating_step(&mut self, node: NodeId, line: Line) {
        self.blame(Some(node));
        self.add_first(line.marked_as_violation(self.is_wrong_step));
    }

    /// Adds the end of an operation, and its span. `missed_by` is a server that may have missed it.
    pub(super) fn add_operation(&mut self, op: &TimedOperation, missed_by: Option<NodeId>) {
        let count_before = self.lines.len();
        self.add([self.evidence.operation_line(op, missed_by)]);
        let was_added = self.lines.len() > count_before;
        if was_added {
            self.add_span(op);
        }
    }

    /// Adds the time in which an operation ran to the picture.
    pub(super) fn add_span(&mut self, op: &TimedOperation) {
        let (call, _answer) = op.operation.words();
        let label = format!("{}: {}", self.evidence.client_name(op), shortened(&call, SPAN_CALL_MAX));
        self.spans.push(Span {
            lane: Lane::Clients,
            phase: Phase::Operation(label),
            from: op.began.number(),
            to: op.ended.map(EventRef::number),
        });
    }

    /// Adds a restart, if there is one, and the stop before it.
    pub(super) fn add_restart(&mut self, restart: Option<&DescribedIncident>) {
        let Some(restart) = restart else { return };
        self.add([restart.line()]);
        self.add(self.stop_lines_before(restart.node, restart.event_number()));
    }

    /// Adds each restart of a server in some events, and then the stops before them. The latest ones come first.
    pub(super) fn add_restarts(&mut self, node: NodeId, events: &Range<EventNumber>) {
        let restarts = self
            .incidents(events.clone())
            .rev()
            .filter(|incident| incident.node == node && matches!(incident.topic, Topic::Restarts { .. }));
        self.add(restarts.clone().map(DescribedIncident::line));
        for restart in restarts {
            self.add(self.stop_lines_before(node, restart.event_number()));
        }
    }

    /// Adds the last jumps of a server's clock in some events.
    pub(super) fn add_clock_jumps(&mut self, node: NodeId, events: &Range<EventNumber>) {
        let jumps = within(&self.evidence.clock_jumps, events, |jump| jump.moment.number());
        for jump in jumps.iter().rev().filter(|jump| jump.node == node).take(JUMPS_MAX) {
            let text = format!("S{node}'s clock {}", clock(jump.micros, jump.drift_ppm));
            self.add([Line { is_fault: true, ..Line::new(jump.moment, '✗', &text) }]);
        }
    }

    /// Extends the line about a program's action by the input that it reacted to, such as a message or a timer.
    pub(super) fn with_turn_input(&self, line: Line) -> Line {
        let input = self.evidence.traffic.describe_input(line.event_number());
        line.with_clauses(input)
    }

    /// Returns the incidents in some events, up to the failure.
    pub(super) fn incidents(
        &self,
        events: Range<EventNumber>,
    ) -> impl DoubleEndedIterator<Item = &'a DescribedIncident> + Clone + use<'a> {
        let events = events.start..events.end.min(self.end.number().next());
        within(&self.evidence.incidents, &events, DescribedIncident::event_number).iter()
    }

    /// Returns the last incident of a server before an event, among those of some categories.
    pub(super) fn last_incident(
        &self,
        node: NodeId,
        categories: &[Category],
        before: EventNumber,
    ) -> Option<&'a DescribedIncident> {
        self.incidents(EventNumber::FIRST..before)
            .rfind(|incident| incident.node == node && categories.contains(&incident.category))
    }

    /// Returns the last role that a server has reported before an event, unless it has restarted since.
    pub(super) fn last_role(&self, node: NodeId, before: EventNumber) -> Option<&'a DescribedIncident> {
        let last = self.last_incident(node, &[Category::Leads, Category::State, Category::Restart], before);
        last.filter(|incident| incident.category != Category::Restart)
    }

    /// Returns the event in which a server has last restarted before an event, or else the first event of the run.
    pub(super) fn life_start(&self, node: NodeId, before: EventNumber) -> EventNumber {
        self.last_incident(node, &[Category::Restart], before)
            .map_or(EventNumber::FIRST, DescribedIncident::event_number)
    }

    /// Returns the last restart of a server in some events. Its first start does not count.
    pub(super) fn last_restart(&self, node: NodeId, events: &Range<EventNumber>) -> Option<&'a DescribedIncident> {
        self.incidents(events.clone())
            .rfind(|incident| incident.node == node && matches!(incident.topic, Topic::Restarts { .. }))
    }

    /// Returns the output of a machine in some events, without blank lines and the entries of a client's history.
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
    pub(super) fn line_printed_in(&self, node: NodeId, event: EventNumber) -> Option<&'a Output> {
        self.output(node, &(event..event.next())).next()
    }

    /// Returns the last line of a machine in some events that reports a problem.
    pub(super) fn last_problem_line(&self, node: NodeId, events: &Range<EventNumber>) -> Option<Line> {
        self.output(node, events).rfind(|line| reports_problem(line)).map(quote_output)
    }

    /// Returns the stop before a restart, a signal that led to it, and the last output of a program that exited.
    pub(super) fn stop_lines_before(&self, node: NodeId, restart: EventNumber) -> Vec<Line> {
        let Some(stop) = self.last_incident(node, &[Category::Stop], restart) else { return Vec::new() };
        let life = self.life_start(node, stop.event_number())..stop.event_number();
        let mut lines = vec![stop.line()];

        let signal = self
            .incidents(life.clone())
            .rfind(|incident| incident.node == node && matches!(incident.topic, Topic::Signal(_)));
        lines.extend(signal.map(DescribedIncident::line));

        // A program that ends by itself usually prints its reason last.
        if stop.topic == Topic::Exits {
            lines.extend(self.output(node, &life).next_back().map(quote_output));
        }
        lines
    }

    /// Returns the last election before an event.
    pub(super) fn last_election(&self, before: EventNumber) -> Option<&'a DescribedIncident> {
        self.incidents(EventNumber::FIRST..before).rfind(|incident| incident.category == Category::Leads)
    }

    /// Returns the cut of the network that is in force at an event.
    pub(super) fn cut_in_force(&self, event: EventNumber) -> Option<Line> {
        let last_change =
            self.incidents(EventNumber::FIRST..event).rfind(|incident| incident.category == Category::Network)?;
        match last_change.topic {
            Topic::Network { is_whole: false } => Some(last_change.line()),
            _ => None,
        }
    }

    /// Returns the start of the sync for which the disk of a program stalls at an event.
    pub(super) fn stall_in_force(&self, node: NodeId, event: EventNumber) -> Option<Line> {
        if !self.evidence.faults.was_stalled(node, event) {
            return None;
        }
        let wait = self.evidence.disk_writes.oldest_wait(node, &(self.life_start(node, event)..event))?;
        let duration = wait.ended.map(|ended| format!(" for {}", seconds(ended.at - wait.began.at)));
        let text = format!("S{node} begins a sync, and its disk stalls{}", duration.unwrap_or_default());
        Some(Line { is_fault: true, ..Line::new(wait.began, '✗', &text).with_action(ActionKind::Sync) })
    }

    /// Returns the last fault of a server's disk before an event, or its last restart with a loss if that is later.
    pub(super) fn last_disk_damage(&self, node: NodeId, before: EventNumber) -> Option<Line> {
        let mut incidents = self.incidents(EventNumber::FIRST..before).filter(|incident| incident.node == node);
        let damage = incidents.rfind(|incident| match incident.category {
            Category::Disk => true,
            Category::Restart => self.has_lost_data(incident),
            _ => false,
        });
        damage.map(DescribedIncident::line)
    }

    /// Whether a server lacks data after this restart. Only for programs does the evidence list the losses by file.
    fn has_lost_data(&self, restart: &DescribedIncident) -> bool {
        match self.evidence.restarts.iter().find(|listed| listed.event_number() == restart.event_number()) {
            Some(program_restart) => !program_restart.losses.is_empty(),
            None => restart.topic == Topic::Restarts { has_loss: true },
        }
    }
}
