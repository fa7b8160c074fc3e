//! Prints the timeline or the events of a run while it runs, and collects the data for the report.

use super::events::{self, List};
use super::paint::{self, BOLD, FAINT};
use super::report::Report;
use super::state::{InspectionPoint, State};
use super::{Environment, Error, OutputOptions, brief};
use crate::cluster::guests::Guests;
use crate::cluster::{self, Nodes, with_engine};
use raftbox_event::EventNumber;
use raftbox_event::trace::{self, Keep};
use raftbox_explain::event_lines::{Line, Text, printable};
use raftbox_explain::summary::{KeptStory, Summary};
use raftbox_explain::timeline::{Entry, seconds, with_violations};
use raftbox_observe::{EventRef, Observed};
use raftbox_scenario::plan::{Header, Plan};
use raftbox_sim::engine::{Engine, Node as _};
use raftbox_sim::scheduler::script::Remark;
use raftbox_sim::scheduler::swarm;
use raftbox_sim::simulation::{self, Record, Simulation};
use raftbox_sim::world::turn::{LogLine, Turn};
use raftbox_tools::hunt::tally::{ScriptResults, Tally};
use raftbox_tools::run_file::{Body, RunFile};
use std::io::{self, Write};
use std::rc::Rc;
use std::time::Instant;

/// Returns a function that describes datagrams. Only a guest can decode its messages, so this starts an extra node outside the run.
pub(super) fn datagram_describer<E: Engine<Turn>>(
    engine: &E,
) -> Result<impl FnMut(&[u8]) -> Option<String> + use<E>, Error> {
    let mut node = engine.node(0)?;
    Ok(move |datagram: &[u8]| node.describe(datagram))
}

/// Prints a run while it runs, and collects the data for the report.
pub(super) struct Watch<'a, 'h> {
    header: &'h Header,
    /// The code that runs, for the title.
    subject: String,
    /// The scenario or its file, for the short title.
    name: String,
    show: &'a OutputOptions,
    environment: &'a Environment,
    out: &'a mut dyn Write,
    summary: Summary,
    started: Instant,
    /// The events so far, if the user asked for them as JSON.
    list: Option<List>,
    /// The remarks about steps. `None` in a replay, which performs no steps.
    remarks: Option<Vec<Remark>>,
    script: Option<ScriptResults>,
    counts: Tally,
    /// The nodes in the event filter, and the last event in its range.
    asked: InspectionPoint,
    /// Whether the user runs a guest of their own, and may want to know more about its failures.
    has_own_guest: bool,
    /// The states of nodes to print at the end.
    states: Vec<State>,
    /// The error of a failed write.
    failed: Option<io::Error>,
}

impl<'a, 'h> Watch<'a, 'h> {
    #[allow(clippy::disallowed_methods, reason = "the command prints the speed of a run")]
    pub(super) fn new(
        nodes: &Nodes,
        header: &'h Header,
        show: &'a OutputOptions,
        environment: &'a Environment,
        out: &'a mut dyn Write,
    ) -> Self {
        let kept = match (show.has_timeline(), show.is_brief()) {
            (false, _) => KeptStory::Nothing,
            (true, true) => KeptStory::Outline,
            (true, false) => KeptStory::Whole,
        };
        Self {
            header,
            name: header.plan.scenario.name.clone(),
            subject: nodes.describe(),
            show,
            environment,
            out,
            summary: Summary::keeping(&header.plan.scenario, kept),
            started: Instant::now(),
            list: (show.lists_events() && show.format.is_json()).then(List::default),
            remarks: None,
            script: None,
            counts: Tally::for_plan(&header.plan),
            asked: InspectionPoint { nodes: show.filter.nodes(), steps: 0, event: EventNumber::FIRST, at: 0 },
            has_own_guest: nodes.guests().is_some_and(Guests::has_own),
            states: Vec::new(),
            failed: None,
        }
    }

    /// Calls the scenario as the user did. The name of a link is empty.
    pub(super) fn named(self, name: &str) -> Self {
        if name.is_empty() { self } else { Self { name: name.to_owned(), ..self } }
    }

    /// Prints a title with the scenario, the seed and the nodes.
    pub(super) fn title(&mut self) -> Result<(), Error> {
        if !self.show.has_text() && !self.show.is_brief() {
            return Ok(());
        }
        let Plan { scenario, seed, interventions } = &self.header.plan;
        let (name, profile) = (printable(&scenario.name), printable(&scenario.profile));
        let nodes = if scenario.nodes == 1 { "1 node".into() } else { format!("{} nodes", scenario.nodes) };
        if self.show.is_brief() {
            let title = format!("{} with {}, seed {seed}", self.subject, self.name);
            return Ok(brief::print_title(&title, self.environment, self.out)?);
        }

        let subject =
            if scenario.has_programs() { String::new() } else { format!("; testing {}", printable(&self.subject)) };
        let more =
            if interventions.is_empty() { String::new() } else { format!(", {} interventions", interventions.len()) };
        writeln!(
            self.out,
            "{BOLD}{name}{BOLD:#}: {nodes}, seed {seed}, profile {profile}, for {}{more}{subject}",
            scenario.duration
        )?;
        if !scenario.about.is_empty() {
            writeln!(self.out, "{}", paint::wrap(&printable(&scenario.about), 0, self.environment.width))?;
        }
        let builds = scenario.builds().clauses();
        if !builds.is_empty() {
            writeln!(self.out, "{}", paint::wrap(&printable(&builds.join("; ")), 0, self.environment.width))?;
        }
        let mix = swarm::told(scenario, *seed);
        if !mix.is_empty() {
            writeln!(self.out, "{FAINT}{}{FAINT:#}", paint::wrap(&format!("mix: {mix}"), 5, self.environment.width))?;
        }
        Ok(writeln!(self.out)?)
    }

    /// Prints a whole run, from its title to its end.
    pub(super) fn run(mut self, engine: cluster::Engine, identity: &[u8], keep: Keep) -> Result<Report<'h>, Error> {
        self.title()?;
        // A short story must know the end of its run, so it shows no progress by itself.
        let phase = format!("running seed {}", self.header.plan.seed);
        let shown = self.show.is_brief().then(|| self.environment.show_progress(&phase));
        let (record, turns) = with_engine!(engine, |engine| self.live(engine, identity, keep))?;
        drop(shown);
        self.end(record, turns)
    }

    /// Runs a plan to its end. The digest starts with `identity`.
    pub(super) fn live<E: Engine<Turn>>(
        &mut self,
        engine: Rc<E>,
        identity: &[u8],
        keep: Keep,
    ) -> Result<(Record, u64), Error> {
        let mut text = Text::new(datagram_describer(&*engine)?);
        let mut simulation = Simulation::start_as(Rc::clone(&engine), self.header, identity, keep)?;
        let mut violation = None;
        loop {
            match simulation.step_with_log(|observed, lines| self.see(observed, lines, &mut text)) {
                Ok(true) => {}
                Ok(false) => break,
                Err(abort) => {
                    self.print_entries();
                    let outline = Vec::from_iter(&self.summary.outline);
                    brief::run::print_end_of_story(&outline, usize::MAX, self.environment, self.out)?;
                    return Err(abort.into());
                }
            }
            // Entries after the first violation wait, because later checks can add violations before them.
            let wants_place = self.has_own_guest && violation.is_none();
            if wants_place || !self.summary.entries.is_empty() {
                if simulation.record().checkers.first_breach().is_none() {
                    self.print_entries();
                } else if wants_place {
                    violation = Some(InspectionPoint::of_violation(&mut simulation, self.summary.steps));
                }
            }
            self.check()?;
        }
        let turns = simulation.world().turns();
        self.remarks = Some(simulation.remarks().to_vec());
        self.script = Some(ScriptResults::of(&simulation));
        let violation = violation.flatten().filter(|_| !self.show.quiet && !self.show.is_brief());
        let place = if self.asked.nodes.is_empty() { violation.as_ref() } else { Some(&self.asked) };
        if let Some(place) = place {
            self.states = place.inspect_in_plan(engine, self.header, identity)?;
        }
        Ok((simulation.record().clone(), turns))
    }

    /// Shows the events in a run file of programs, without running them.
    pub(super) fn recorded(&mut self, file: &RunFile) -> Result<(Record, u64), Error> {
        let (header, mut text) = (self.header, Text::new(|_: &[u8]| None));
        let see = &mut |seen: &Observed<'_>| self.see(seen, &[], &mut text);
        let record = Record::of_events(header, file.identity(), file.events(), see);
        self.check().map(|()| (record, 0))
    }

    /// Runs a run file again. It replays the causes, or runs the plan if the file has no causes.
    pub(super) fn again<E: Engine<Turn>>(&mut self, engine: Rc<E>, file: &RunFile) -> Result<(Record, u64), Error> {
        let keep = match file.head.body {
            Body::Plan => return self.live(engine, file.identity(), Keep::Nothing),
            Body::Causes => Keep::Nothing,
            Body::Events => Keep::All,
        };
        let (header, causes) = (self.header, &trace::causes(file.events()));
        let mut text = Text::new(datagram_describer(&*engine)?);
        let see = |seen: &Observed<'_>, lines: &[LogLine]| self.see(seen, lines, &mut text);
        let done = simulation::replay(Rc::clone(&engine), header, file.identity(), causes, keep, see)?;
        if !self.asked.nodes.is_empty() {
            self.states = self.asked.inspect_in_replay(engine, header, causes)?;
        }
        self.check()?;
        Ok(done)
    }

    /// Handles an event, and the lines that nodes logged right after it.
    fn see<D: FnMut(&[u8]) -> Option<String>>(
        &mut self,
        observed: &Observed<'_>,
        lines: &[LogLine],
        text: &mut Text<D>,
    ) {
        self.summary.observe(observed);
        self.counts.count(observed);
        for LogLine { node, level, line } in lines {
            self.summary.log(*node, *level, line);
        }
        if !self.show.lists_events() {
            return;
        }
        if self.show.filter.is_in_range(observed) {
            (self.asked.steps, self.asked.event, self.asked.at) = (self.summary.steps, observed.number(), observed.at);
        }
        // `text` describes a message when a node sends it, so it must see every event.
        let line = text.line(observed);
        if self.show.filter.takes(observed) {
            self.list(observed.number(), &line);
        }
        for LogLine { node, level, line } in lines {
            if self.show.filter.takes_lines(observed, *node) {
                self.list(observed.number(), &Line::logged(observed.at, *node, *level, line));
            }
        }
    }

    /// Writes an event, or a log line after it.
    fn list(&mut self, event: EventNumber, line: &Line) {
        if self.failed.is_none() {
            let written = match &mut self.list {
                Some(list) => list.add(event, line, self.out),
                None => events::print(event, line, self.environment, self.out),
            };
            self.failed = written.err();
        }
    }

    /// Prints the waiting timeline entries.
    fn print_entries(&mut self) {
        for (_, entry) in std::mem::take(&mut self.summary.entries) {
            self.print(&entry);
        }
    }

    fn print(&mut self, entry: &Entry) {
        if !self.show.has_timeline() || self.show.is_brief() {
            return;
        }
        let Entry { at, mark, tone, text, .. } = entry;
        let style = paint::tone(*tone);
        let text = paint::wrap(&printable(text), 14, self.environment.width);
        let written = writeln!(self.out, "{FAINT}{:>10}{FAINT:#}  {style}{mark} {text}{style:#}", seconds(*at));
        self.failed = self.failed.take().or(written.err());
    }

    /// Returns the error of a failed write, if there was one.
    fn check(&mut self) -> Result<(), Error> {
        self.failed.take().map_or(Ok(()), |error| Err(error.into()))
    }

    /// Ends the output of a run, and returns its report.
    pub(super) fn end(mut self, record: Record, turns: u64) -> Result<Report<'h>, Error> {
        let rulings = record.rulings();
        let wall_us = u64::try_from(self.started.elapsed().as_micros()).unwrap_or(u64::MAX);
        let last = EventRef { event: record.trace.events().saturating_sub(1), at: record.trace.at() };
        self.summary.finish();
        self.counts.conclude(&self.header.plan, &record.checkers, &rulings, self.script.as_ref());
        let entries = std::mem::take(&mut self.summary.entries);
        for entry in with_violations(entries, &record.checkers, &rulings, last) {
            self.print(&entry);
        }
        let hidden = self.summary.timeline.hidden_lines();
        if hidden > 0 && self.has_own_guest && self.show.has_timeline() && !self.show.is_brief() {
            let lines = if hidden == 1 { "log line" } else { "log lines" };
            writeln!(
                self.out,
                "{FAINT}{:>12}{} more {lines}: --events prints them{FAINT:#}",
                "",
                paint::format_thousands(hidden)
            )?;
        }
        self.check()?;
        Ok(Report {
            header: self.header,
            record,
            turns,
            wall_us,
            rulings,
            summary: self.summary,
            scope: self.counts.scope(),
            counts: self.counts,
            is_test: false,
            remarks: self.remarks,
            expectations: self.script.map(|script| script.expectations),
            has_own_guest: self.has_own_guest,
            states: self.states,
            list: self.list,
        })
    }
}
