//! Collects the lines of an account, and has the facts that several rules follow. Rules add the most important lines first.

use super::losses::Loss;
use super::source::Samples;
use super::{Action, Lane, Line, Phase, Span};
use crate::evidence::{Category, Evidence, Incident, Output, TimedOperation};
use crate::phrases::shortened;
use crate::timeline::Topic;
use crate::view::EventRef;
use raftbox_check::programs::is_entry;
use raftbox_check::reasons::last_line;
use raftbox_event::{Endpoint, NodeId};
use raftbox_observe::files::{ChangeKind, Restart};
use serde_json::Value;
use std::ops::Range;

/// The most lines of a chain.
const LINES_MAX: usize = 9;
/// The most characters of a program's line.
const OUTPUT_MAX: usize = 120;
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
    let fields = serde_json::from_str::<Value>(text).unwrap_or_default();
    let known = ["level", "msg", "message", "@message", "error"].into_iter().filter_map(|key| fields[key].as_str());
    let text = Some(Vec::from_iter(known).join(": ")).filter(|text| text.contains(": ")).or_else(|| last_line(text));
    let text = shortened(&text.unwrap_or_default().replace('\t', " "), OUTPUT_MAX);
    Line::new(*moment, '·', &format!("{}: {text}", Endpoint::of_node(*node)))
}

impl<'a> Chain<'a> {
    pub(super) fn new(evidence: &'a Evidence, is_wrong_step: bool) -> Self {
        let (lines, spans, samples) = Default::default();
        Self { evidence, end: evidence.end, is_wrong_step, suspect: None, hint: None, lines, spans, samples }
    }

    /// Adds some lines. An event keeps its first one.
    pub(super) fn add(&mut self, lines: impl IntoIterator<Item = Line>) {
        for line in lines {
            if self.lines.len() < LINES_MAX && self.lines.iter().all(|known| known.event != line.event) {
                self.lines.push(line);
            }
        }
    }

    /// Adds a line that has a place even in a full chain.
    fn insert(&mut self, line: Line) {
        self.lines.retain(|known| known.event != line.event);
        self.lines.insert(0, line);
        self.lines.truncate(LINES_MAX);
    }

    /// Adds the step of a server that shows the violation.
    pub(super) fn show(&mut self, node: NodeId, line: Line) {
        self.suspect.get_or_insert(node);
        self.insert(line.showing(self.is_wrong_step));
    }

    /// Adds the end of an operation, and its span. `other` is a server that may have missed it.
    pub(super) fn add_operation(&mut self, asked: &TimedOperation, other: Option<NodeId>) {
        let before = self.lines.len();
        self.add([self.evidence.sentence(asked, other)]);
        if self.lines.len() > before {
            self.spans.push(self.evidence.span(asked));
        }
    }

    /// Adds the input of its turn to the line of a program.
    pub(super) fn with_input(&self, line: Line) -> Line {
        let input = self.evidence.traffic.input_words(line.event);
        line.with(input)
    }

    /// Returns the sentences of the story in some events, up to the failure.
    pub(super) fn story(&self, events: Range<u64>) -> impl DoubleEndedIterator<Item = &'a Incident> + Clone + use<'a> {
        let story = &self.evidence.story;
        let [from, to] = [events.start, events.end.min(self.end.event + 1)]
            .map(|event| story.partition_point(|told| told.entry.event < event));
        story[from..to.max(from)].iter()
    }

    /// Returns the last sentence about a server before an event, among those of some categories.
    pub(super) fn last(&self, node: NodeId, categories: &[Category], before: u64) -> Option<&'a Incident> {
        self.story(0..before).rfind(|told| told.node == node && categories.contains(&told.category))
    }

    /// Returns the event in which a server has last restarted before an event, or 0.
    pub(super) fn life_start(&self, node: NodeId, before: u64) -> u64 {
        self.last(node, &[Category::Restart], before).map_or(0, |told| told.entry.event)
    }

    /// Returns the last restart of a server in some events. Its first start is none.
    pub(super) fn restart(&self, node: NodeId, events: &Range<u64>) -> Option<&'a Incident> {
        self.story(events.clone()).rfind(|told| told.node == node && matches!(told.topic, Topic::Restarts { .. }))
    }

    /// Returns the lines of a machine in some events, without those of a history.
    pub(super) fn output(
        &self,
        node: NodeId,
        events: &Range<u64>,
    ) -> impl DoubleEndedIterator<Item = &'a Output> + use<'a> {
        let all = &self.evidence.output;
        let [from, to] = [events.start, events.end].map(|event| all.partition_point(|line| line.moment.event < event));
        all[from..to.max(from)]
            .iter()
            .filter(move |line| line.node == node && !line.text.trim().is_empty() && !is_entry(&line.text))
    }

    /// Returns the last line of a machine in some events that reports a problem.
    pub(super) fn problem(&self, node: NodeId, events: &Range<u64>) -> Option<Line> {
        self.output(node, events).rfind(|line| has_word(line, &PROBLEMS)).map(quoted)
    }

    /// Returns the stop before a restart, and the last line of a program that has ended by itself.
    pub(super) fn stop_before(&self, node: NodeId, restart: u64) -> Vec<Line> {
        let Some(stop) = self.last(node, &[Category::Stop], restart) else { return Vec::new() };
        let life = self.life_start(node, stop.entry.event)..stop.entry.event;
        let words = if stop.topic == Topic::Exits { self.output(node, &life).next_back() } else { None };
        [stop.line()].into_iter().chain(words.map(quoted)).collect()
    }

    /// Returns the last step in some events that has given a server a new state: a restart, or a snapshot by its log.
    pub(super) fn new_state(&self, node: NodeId, events: &Range<u64>) -> Option<Line> {
        let restart = self.restart(node, events);
        let life = restart.map_or(events.start, |told| told.entry.event)..events.end;
        let install = self.output(node, &life).rfind(|line| has_word(line, &["snapshot"]) && has_word(line, &INSTALLS));
        install.map(|line| self.with_input(quoted(line).by(Action::Log))).or(restart.map(Incident::line))
    }

    /// Returns the last line of a server about any snapshot in some events.
    pub(super) fn snapshot(&self, node: NodeId, events: &Range<u64>) -> Option<Line> {
        self.output(node, events).rfind(|line| has_word(line, &["snapshot"])).map(|line| quoted(line).by(Action::Log))
    }

    /// Adds the step of [`new_state`](Self::new_state), and the server's last restart in these events with its stop.
    pub(super) fn add_state(&mut self, node: NodeId, events: &Range<u64>) {
        self.add(self.new_state(node, events));
        self.add_restart(self.restart(node, events));
    }

    /// Adds a restart with its stop.
    pub(super) fn add_restart(&mut self, restart: Option<&Incident>) {
        if let Some(restart) = restart {
            self.add([restart.line()].into_iter().chain(self.stop_before(restart.node, restart.entry.event)));
        }
    }

    /// Returns the last election before an event.
    pub(super) fn election(&self, before: u64) -> Option<&'a Incident> {
        self.story(0..before).rfind(|told| told.category == Category::Leads)
    }

    /// Returns the cut of the network that is in force at an event.
    pub(super) fn cut(&self, at: u64) -> Option<Line> {
        let last = self.story(0..at).rfind(|told| told.category == Category::Network);
        last.filter(|told| told.topic == Topic::Network { is_whole: false }).map(Incident::line)
    }

    /// Returns the last fault of a server's disk before an event, or its last restart with a loss.
    pub(super) fn damage(&self, node: NodeId, before: u64) -> Option<Line> {
        let has_loss = |told: &Incident| {
            let restart = self.evidence.restarts.iter().find(|restart| restart.event.0 == told.entry.event);
            restart.map_or(told.topic == Topic::Restarts { has_loss: true }, |restart| !restart.losses.is_empty())
        };
        let is_damage =
            |told: &&Incident| told.category == Category::Disk || told.category == Category::Restart && has_loss(told);
        self.story(0..before).filter(|told| told.node == node).rfind(is_damage).map(Incident::line)
    }

    /// Adds a restart at which a file has lost something, and the change that the crash has interrupted. `others` have lost the same data.
    pub(super) fn add_loss(&mut self, loss: &Loss<'_>, others: &[&Loss<'_>], is_wrong: bool) {
        let Restart { node, event: (event, at), .. } = *loss.restart;
        self.suspect = Some(node);
        let restart =
            Line::new(EventRef { event, at }, '▲', &format!("S{node} restarts; {} {}", loss.path, loss.words));
        self.insert(restart.with(others.iter().map(|other| format!("S{} loses its copy too", other.restart.node))));
        for Loss { restart, change, .. } in others.iter().chain([&loss]) {
            let Some(change) = change else { continue };
            let (action, verb, data, unsaved) = match change.kind {
                ChangeKind::Write => (Action::Write, "writes to", "write", "saves that"),
                ChangeKind::Truncate => (Action::Truncate, "truncates", "new content", "saves the new content"),
                ChangeKind::Extend => (Action::Truncate, "extends", "new size", "saves that"),
                ChangeKind::Create => (Action::Create, "creates", "name", "of the folder saves that"),
                ChangeKind::Rename => (Action::Rename, "renames a file to", "rename", "of the folder saves that"),
            };
            let stop = self.stop_before(restart.node, restart.event.0);
            let (from, to) = (change.moment.event, Some(stop.first().map_or(restart.event.0, |stop| stop.event)));
            self.spans.push(Span { lane: Lane::Server(restart.node), phase: Phase::Unsaved(data.into()), from, to });
            if restart.node == node {
                let text = format!("S{node} {verb} {}, but no sync {unsaved}", change.path);
                let line = Line::new(change.moment, '·', &text).by(action);
                self.insert(if is_wrong { line.showing(true) } else { line });
            }
        }
        self.add(self.stop_before(node, event));
    }
}
