//! Drives one run, prints its story or its events while it runs, and collects the data for its [`Report`].
//!
//! The *story* has an entry for each notable change, such as an election or a crash. Only `--verbose` prints it
//! here. The short text keeps an *outline* of it, which is printed after the run. `--events` lists each event instead.
//!
//! `run` calls [`Watch::run`]. `replay` calls its three parts: `print_title`, one of the sources of events (`run_plan`,
//! `replay` or `show_recorded_events`), and `finish`. Each source passes its events to `observe`.
//!
//! A *plan* is a scenario with a seed. A *guest* is a Raft node written for raftbox. A *turn* is one call of a node.

use super::inspection::InspectionPoint;
use crate::cli::arguments::output_options::OutputOptions;
use crate::cli::output::screen::Verbosity;
use crate::cli::output::{events, text};
use crate::cli::results::report::{NodeState, Report};
use crate::cluster::guests::Guests;
use crate::cluster::{Nodes, with_engine};
use crate::environment::Environment;
use crate::{Error, cluster};
use raftbox_event::EventNumber;
use raftbox_event::trace::{self, Keep};
use raftbox_explain::event_lines::{Line, Text};
use raftbox_explain::story::{Entry, with_violations};
use raftbox_explain::summary::{KeptStory, Summary};
use raftbox_observe::{EventRef, Observed};
use raftbox_scenario::plan::Header;
use raftbox_sim::engine::{Engine, Node as _};
use raftbox_sim::scheduler::script::Remark;
use raftbox_sim::simulation::{self, Record, Simulation};
use raftbox_sim::world::turn::{LogLine, Turn};
use raftbox_tools::hunt::recorded_runs::{LoggedLines, RUN_BYTES_MAX, RecordedRun, RecordedRuns};
use raftbox_tools::hunt::tally::{ScriptResults, Tally};
use raftbox_tools::run_file::{Body, RunFile};
use raftbox_tools::search::Stopwatch;
use std::io::{self, Write};
use std::rc::Rc;

/// Returns a function that describes datagrams.
///
/// Only a guest can decode its messages, so this starts an extra node outside the run.
pub(crate) fn datagram_describer<E: Engine<Turn>>(
    engine: &E,
) -> Result<impl FnMut(&[u8]) -> Option<String> + use<E>, Error> {
    let mut node = engine.node(0)?;
    Ok(move |datagram: &[u8]| node.describe(datagram))
}

/// A run that has ended.
pub(crate) struct FinishedRun {
    record: Record,
    turns: u64,
}

/// Prints a run while it runs, and collects the data for the report.
pub(crate) struct Watch<'a, 'h> {
    header: &'h Header,
    /// The code that runs, for the title.
    pub(crate) subject: String,
    /// The scenario or its file, for the short title.
    pub(crate) name: String,
    pub(crate) output: &'a OutputOptions,
    pub(crate) environment: &'a Environment,
    pub(crate) out: &'a mut dyn Write,
    /// Builds the story. Its `entries` wait there until they are printed.
    summary: Summary,
    stopwatch: Stopwatch,
    /// The number of events so far, if the user asked for them as JSON.
    json_event_count: Option<u64>,
    /// The remarks about steps. `None` in a replay, which performs no steps.
    remarks: Option<Vec<Remark>>,
    /// The results of the scenario's steps and expectations. `None` in a replay.
    script: Option<ScriptResults>,
    counts: Tally,
    /// The nodes in the event filter, and the last event in its range. The report has their states after that event.
    requested_inspection: InspectionPoint,
    /// Whether the user runs a guest of their own, and may want to know more about its failures.
    has_own_guest: bool,
    /// The states of nodes to print at the end.
    states: Vec<NodeState>,
    /// The first failed write. The callback for events cannot return an error, so it waits here.
    write_error: Option<io::Error>,
    /// Gets the events of a run of programs, for the explanation of its failures.
    recorded_runs: Option<&'a RecordedRuns>,
}

impl<'a, 'h> Watch<'a, 'h> {
    /// `guests` is `None` for programs.
    pub(crate) fn new(
        guests: Option<&Guests>,
        header: &'h Header,
        output: &'a OutputOptions,
        environment: &'a Environment,
        out: &'a mut dyn Write,
    ) -> Self {
        let kept = if !output.has_story() {
            KeptStory::Nothing
        } else if output.is_brief() {
            KeptStory::Outline
        } else {
            KeptStory::Whole
        };
        Self {
            header,
            name: header.plan.scenario.name.clone(),
            subject: Nodes::describe_kind(guests),
            output,
            environment,
            out,
            summary: Summary::keeping(&header.plan.scenario, kept),
            stopwatch: Stopwatch::start(|| false),
            json_event_count: if output.lists_events() && output.format.is_json() { Some(0) } else { None },
            remarks: None,
            script: None,
            counts: Tally::for_plan(&header.plan),
            requested_inspection: InspectionPoint {
                nodes: output.filter.nodes(),
                steps: 0,
                event: EventNumber::FIRST,
                at: 0,
            },
            has_own_guest: guests.is_some_and(Guests::has_user_guest),
            states: Vec::new(),
            write_error: None,
            recorded_runs: None,
        }
    }

    /// Sets the scenario's name to the one that the user has typed. A shared link has an empty name, which changes
    /// nothing.
    pub(crate) fn named(self, name: &str) -> Self {
        if name.is_empty() { self } else { Self { name: name.to_owned(), ..self } }
    }

    /// Leaves the events of the run with these nodes, so that an account need not repeat it.
    pub(crate) fn recording_for(self, nodes: &'a Nodes) -> Self {
        Self { recorded_runs: nodes.recorded_runs(), ..self }
    }

    /// Prints a whole run, from its title to its end.
    pub(crate) fn run(mut self, engine: cluster::Engine, identity: &[u8], keep: Keep) -> Result<Report<'h>, Error> {
        self.print_title()?;

        // The short text prints nothing until the run ends, so it needs another sign of progress.
        let phase = format!("running seed {}", self.header.plan.seed);
        let progress = if self.output.is_brief() { Some(self.environment.show_progress(&phase)) } else { None };
        let finished = with_engine!(engine, |engine| self.run_plan(engine, identity, keep))?;
        drop(progress);

        self.finish(finished)
    }

    /// Prints a title with the scenario, the seed and the nodes.
    pub(crate) fn print_title(&mut self) -> Result<(), Error> {
        if self.output.is_brief() || self.output.has_text() {
            let verbosity = if self.output.is_brief() { Verbosity::Short } else { Verbosity::Full };
            text::title::print_run(
                &self.header.plan,
                &self.subject,
                &self.name,
                verbosity,
                self.environment,
                self.out,
            )?;
        }
        Ok(())
    }

    /// Runs the plan to its end. The digest, a hash of all events, starts with `identity`.
    pub(crate) fn run_plan<E: Engine<Turn>>(
        &mut self,
        engine: Rc<E>,
        identity: &[u8],
        keep: Keep,
    ) -> Result<FinishedRun, Error> {
        let mut formatter = Text::new(datagram_describer(&*engine)?);
        let keeps_only_for_accounts = keep == Keep::Nothing && self.recorded_runs.is_some();
        let keep = if keeps_only_for_accounts { Keep::All } else { keep };
        let mut simulation = Simulation::start_as(Rc::clone(&engine), self.header, identity, keep)?;
        let mut logged = LoggedLines::default();

        // The author of a guest gets the state of the node that caused the first violation.
        let mut awaits_violation = self.has_own_guest;
        let mut violation_point = None;
        loop {
            let step_result = simulation.step_with_log(|observed, lines| {
                if self.recorded_runs.is_some() {
                    logged.add(observed, lines);
                }
                self.observe(observed, lines, &mut formatter);
            });
            match step_result {
                Ok(true) => {}
                Ok(false) => break,
                Err(abort) => {
                    // There will be no report, so show how far the run came.
                    self.print_waiting_entries();
                    let outline = Vec::from_iter(&self.summary.outline);
                    text::story::print_end(&outline, usize::MAX, self.environment, self.out)?;
                    return Err(abort.into());
                }
            }

            // Entries after the first violation wait, because later checks can add violations before them.
            if awaits_violation || !self.summary.entries.is_empty() {
                if simulation.record().checkers.first_breach().is_none() {
                    self.print_waiting_entries();
                } else if awaits_violation {
                    awaits_violation = false;
                    violation_point = InspectionPoint::of_violation(&mut simulation, self.summary.steps);
                }
            }
            if keeps_only_for_accounts && simulation.record().trace.has_outgrown(RUN_BYTES_MAX) {
                simulation.forget_events();
            }
            self.take_write_error()?;
        }

        if let Some(runs) = self.recorded_runs {
            runs.keep_single(RecordedRun { trace: simulation.record().trace.clone(), logged });
        }
        if keeps_only_for_accounts {
            simulation.forget_events();
        }

        let turns = simulation.world().turns();
        self.remarks = Some(simulation.remarks().to_vec());
        self.script = Some(ScriptResults::of(&simulation));

        // Reading the states of nodes needs a second run, up to their event. States that the user has asked for replace
        // those at the violation.
        if !self.requested_inspection.nodes.is_empty() {
            self.states = self.requested_inspection.inspect_in_plan(engine, self.header, identity)?;
        } else if let Some(point) = violation_point
            && !self.output.quiet
            && !self.output.is_brief()
        {
            self.states = point.inspect_in_plan(engine, self.header, identity)?;
        }
        Ok(FinishedRun { record: simulation.record().clone(), turns })
    }

    /// Runs a run file again. It replays the causes (the nodes' inputs), or runs the plan if the file has none.
    pub(crate) fn replay<E: Engine<Turn>>(&mut self, engine: Rc<E>, file: &RunFile) -> Result<FinishedRun, Error> {
        // The caller can compare the new events only with a file that has all of its own.
        let keep = match file.head.body {
            Body::Plan => return self.run_plan(engine, file.identity(), Keep::Nothing),
            Body::Causes => Keep::Nothing,
            Body::Events => Keep::All,
        };

        let header = self.header;
        let causes = &trace::causes(file.events());
        let mut formatter = Text::new(datagram_describer(&*engine)?);
        let observe = |observed: &Observed<'_>, lines: &[LogLine]| self.observe(observed, lines, &mut formatter);
        let (record, turns) = simulation::replay(Rc::clone(&engine), header, file.identity(), causes, keep, observe)?;

        if !self.requested_inspection.nodes.is_empty() {
            self.states = self.requested_inspection.inspect_in_replay(engine, header, causes)?;
        }
        self.take_write_error()?;
        Ok(FinishedRun { record, turns })
    }

    /// Shows the events in a run file of programs, without running them.
    pub(crate) fn show_recorded_events(&mut self, file: &RunFile) -> Result<FinishedRun, Error> {
        let header = self.header;
        let mut formatter = Text::new(|_datagram: &[u8]| None);
        let observe = &mut |observed: &Observed<'_>| self.observe(observed, &[], &mut formatter);
        let record = Record::from_events(header, file.identity(), file.events(), observe);

        self.take_write_error()?;
        Ok(FinishedRun { record, turns: 0 })
    }

    /// Handles an event, and the lines that nodes logged right after it.
    fn observe<D: FnMut(&[u8]) -> Option<String>>(
        &mut self,
        observed: &Observed<'_>,
        log_lines: &[LogLine],
        formatter: &mut Text<D>,
    ) {
        self.summary.observe(observed);
        self.counts.observe_without_flush(observed);
        for LogLine { node, level, line } in log_lines {
            self.summary.log(*node, *level, line);
        }
        if !self.output.lists_events() {
            return;
        }

        let filter = &self.output.filter;
        if filter.is_in_range(observed) {
            self.requested_inspection.steps = self.summary.steps;
            self.requested_inspection.event = observed.number();
            self.requested_inspection.at = observed.at;
        }

        // The formatter describes a message when a node sends it, so it must see every event.
        let mut line = formatter.line(observed);
        if self.json_event_count.is_none() {
            line.name_actor(observed.event);
        }
        if filter.selects(observed) {
            self.print_event_line(observed.number(), &line);
        }
        for LogLine { node, level, line } in log_lines {
            if filter.selects_log_of(observed, *node) {
                self.print_event_line(observed.number(), &Line::logged(observed.at, *node, *level, line));
            }
        }
    }

    /// Prints an event, or a log line after it.
    fn print_event_line(&mut self, event: EventNumber, line: &Line) {
        if self.write_error.is_none() {
            let result = match self.json_event_count {
                Some(count) => {
                    self.json_event_count = Some(count + 1);
                    events::print_json(count, event, line, self.out)
                }
                None => events::print(event, line, self.environment, self.out),
            };
            self.write_error = result.err();
        }
    }

    fn prints_whole_story(&self) -> bool {
        self.output.has_story() && !self.output.is_brief()
    }

    fn print_waiting_entries(&mut self) {
        for (_, entry) in std::mem::take(&mut self.summary.entries) {
            self.print_entry(&entry);
        }
    }

    fn print_entry(&mut self, entry: &Entry) {
        if self.prints_whole_story()
            && let Err(error) = text::story::print_entry(entry, self.environment, self.out)
        {
            self.write_error.get_or_insert(error);
        }
    }

    fn take_write_error(&mut self) -> Result<(), Error> {
        match self.write_error.take() {
            Some(error) => Err(error.into()),
            None => Ok(()),
        }
    }

    /// Judges the run, prints the rest of its story, and returns its report.
    pub(crate) fn finish(mut self, FinishedRun { record, turns }: FinishedRun) -> Result<Report<'h>, Error> {
        let rulings = record.rulings();
        let spent = self.stopwatch.read();
        let [wall_us, cpu_us] = [spent.real, spent.cpu].map(|time| u64::try_from(time.as_micros()).unwrap_or(u64::MAX));
        self.summary.finish();
        self.counts.conclude(&self.header.plan, &record.checkers, &rulings, self.script.as_ref());

        // All violations are known, so they can be sorted in among the waiting entries.
        let last_event = EventRef { event: record.trace.events().saturating_sub(1), at: record.trace.at() };
        let entries = std::mem::take(&mut self.summary.entries);
        for entry in with_violations(entries, &record.checkers, &rulings, last_event) {
            self.print_entry(&entry);
        }

        let hidden_lines = self.summary.story.hidden_lines();
        if hidden_lines > 0 && self.has_own_guest && self.prints_whole_story() {
            text::story::print_hidden_line_count(hidden_lines, self.out)?;
        }
        self.take_write_error()?;

        Ok(Report {
            header: self.header,
            record,
            turns,
            wall_us,
            cpu_us,
            rulings,
            summary: self.summary,
            scope: self.counts.scope(),
            counts: self.counts,
            requires_scope: false,
            remarks: self.remarks,
            expectations: self.script.map(|script| script.expectations),
            has_own_guest: self.has_own_guest,
            states: self.states,
            json_event_count: self.json_event_count,
            stage: None,
        })
    }
}
