//! The record of a run: its events, the checkers that have judged them, and the lines that guests have logged.
//!
//! Live runs and replays add to it one *step* at a time: an input (a *cause*), followed by the effects of the node that
//! it reached. Each event is decoded once, and then goes to the checkers, to the scheduler of a live run, and to the
//! caller.
//!
//! A *guest* is the code of a node. The *digest* is a hash of the run's header and all its events.

use crate::scheduler::workload::FAMILY_COUNT;
use crate::scheduler::{Scheduler, healed_majority};
use crate::world::turn::{LogLine, Turn};
use raftbox_abi::Note;
use raftbox_check::{Breach, BreachKind, Checkers, Expected, Ruling, Status};
use raftbox_event::trace::{Keep, Trace};
use raftbox_event::{Cause, Effect, Encoder, Event, Micros, one_line};
use raftbox_observe::Observed;
use raftbox_observe::census::Census;
use raftbox_scenario::plan::{Header, Plan};

/// The number of log lines that are always kept, from the first one on.
const FIRST_LINES: usize = 10_000;
/// The least number of log lines that are kept before the first violation.
const LAST_LINES: usize = 1_000;
/// The most bytes that are kept of a line. So a log has at most 12 MB.
const LINE_BYTES_MAX: usize = 1_000;

/// Gets each event with the lines that were logged right after it. It is `dyn`, so all callers share one compiled loop.
pub(crate) type Observer<'a> = &'a mut dyn FnMut(&Observed<'_>, &[LogLine]);

/// The record of a run: its trace and its judgement.
#[derive(Clone)]
pub struct Record {
    /// The events.
    pub trace: Trace,
    /// The checkers, which have seen all these events.
    pub checkers: Checkers,
    /// Lines that guests logged, each with the number of the event before it. They are not part of any digest. A long
    /// log keeps its first lines, and the last lines before the first violation. Long lines are truncated.
    pub log: Vec<(u64, LogLine)>,
    /// Why a guest trapped for the first time.
    first_trap: Option<String>,
}

impl Record {
    /// Creates an empty record. Its digest starts with `identity`, the encoded header.
    pub(crate) fn with_identity(header: &Header, identity: &[u8], keep: Keep) -> Self {
        Self { checkers: new_checkers(header), trace: Trace::new(identity, keep), log: Vec::new(), first_trap: None }
    }

    /// Judges the events of a saved run, without running it.
    pub fn from_events<'a>(
        header: &Header,
        identity: &[u8],
        events: impl Iterator<Item = (Micros, Event<'a>)>,
        observer: &mut dyn FnMut(&Observed<'_>),
    ) -> Self {
        let mut record = Self::with_identity(header, identity, Keep::Nothing);
        for (index, (at, event)) in (0..).zip(events) {
            // The trace computes its digest from the encoded events.
            let mut encoded = Encoder::default();
            match &event {
                Event::Cause(cause) => encoded.cause(at.saturating_sub(record.trace.at()), cause),
                Event::Effect(effect) => encoded.effect(effect),
            }
            record.trace.append(at, &encoded);

            let note = match event {
                Event::Effect(Effect::Note { kind, body, .. }) => Note::decode(kind, body),
                _ => None,
            };
            let observed = Observed { index, at, event: &event, note: note.as_ref() };
            record.checkers.observe(&observed);
            observer(&observed);
        }
        record.checkers.finish();
        record
    }

    /// Records the step that the world has just taken, and shows each of its events to all readers.
    pub(super) fn add_step(
        &mut self,
        turn: &Turn,
        at: Micros,
        cause: Cause,
        mut scheduler: Option<&mut Scheduler>,
        observer: Observer<'_>,
    ) {
        let first_index = self.trace.events();
        let has_log = !turn.log.is_empty();
        let follows_violation = has_log && self.checkers.first_breach().is_some();
        let cause = Event::Cause(cause);

        for offset in 0..turn.step.ends().len() {
            // The turn has its events in encoded form, and `ends` has one offset for each. The first one is the cause,
            // which needs no decoding.
            let decoded_event;
            let event = if offset == 0 {
                &cause
            } else {
                decoded_event = turn.step.event(offset);
                &decoded_event
            };

            // A note is a guest's report of its Raft state.
            let decoded_note;
            let mut observed = Observed { index: first_index + offset as u64, at, event, note: None };
            if let Event::Effect(Effect::Note { kind, body, .. }) = event {
                decoded_note = Note::decode(*kind, body);
                observed.note = decoded_note.as_ref();
            }

            self.checkers.observe(&observed);
            if let Some(scheduler) = &mut scheduler {
                scheduler.observe(&observed);
            }
            let mut lines: &[LogLine] = &[];
            if has_log {
                lines = turn.logged_after(offset);
                self.add_log_lines(&observed, lines, follows_violation);
            }
            observer(&observed, lines);
        }

        self.checkers.end_turn();
        self.trace.append(at, &turn.step);
    }

    /// Keeps a *census*, the report of the resources that a server uses at the end of a run. Returns whether the step
    /// that has taken it is part of the run.
    ///
    /// The step is part of the run only if a checker compares the census with a limit, or if the server ends in that
    /// step, as with a cycle of locks. Otherwise the step is left out. It would change the digest, and it would become
    /// the last turn of each server, which the report of a failure examines.
    #[cold]
    pub(super) fn keep_census(&mut self, turn: &Turn) -> bool {
        let mut is_part_of_run = false;
        for event in (1..turn.step.ends().len()).map(|offset| turn.step.event(offset)) {
            if let Some((node, census)) = Census::of(&event) {
                self.checkers.keep_census(node, census);
                is_part_of_run |= self.checkers.judges_census();
            }
            is_part_of_run |= matches!(event, Event::Effect(Effect::Exited { .. } | Effect::Trapped { .. }));
        }
        is_part_of_run
    }

    /// Keeps the lines that were logged right after an event.
    #[cold]
    fn add_log_lines(&mut self, observed: &Observed<'_>, lines: &[LogLine], follows_violation: bool) {
        // The first line after a trap is its reason.
        if self.first_trap.is_none() && matches!(observed.event, Event::Effect(Effect::Trapped { .. })) {
            self.first_trap = lines.first().map(|reason| one_line(&reason.line));
        }

        for LogLine { node, level, line } in lines {
            // A full log drops the older half of its last lines, unless these lead up to a violation.
            if self.log.len() >= FIRST_LINES + 2 * LAST_LINES {
                if follows_violation {
                    return;
                }
                self.log.drain(FIRST_LINES..FIRST_LINES + LAST_LINES);
            }

            let mut text = line[..line.floor_char_boundary(LINE_BYTES_MAX)].to_owned();
            if text.len() < line.len() {
                text.push('…');
            }
            self.log.push((observed.index, LogLine { node: *node, level: *level, line: text }));
        }
    }

    /// Why a guest trapped for the first time, if one did.
    #[must_use]
    pub fn trap(&self) -> Option<&str> {
        self.first_trap.as_deref()
    }

    /// Returns the ruling on each property. The ruling on a trap includes the trap's reason, which is in no event.
    #[must_use]
    pub fn rulings(&self) -> Vec<Ruling> {
        let mut rulings = self.checkers.rulings();
        self.add_trap_reasons(&mut rulings);
        rulings
    }

    /// Adds the reason of each trap to the rulings of its checkers.
    pub fn add_trap_reasons(&self, rulings: &mut [Ruling]) {
        for ruling in rulings {
            if let Status::Violated(breach) = &mut ruling.status
                && let Some(reason) = self.trap_reason(breach)
            {
                breach.add_trap_reason(&reason);
            }
        }
    }

    fn trap_reason(&self, breach: &Breach) -> Option<String> {
        match breach.kind {
            BreachKind::Trap => self.first_trap.clone(),
            BreachKind::Exit { is_silent_trap: true, .. } => {
                let (_, reason) = self.log.iter().find(|(event, _)| *event == breach.event.get())?;
                Some(one_line(&reason.line))
            }
            _ => None,
        }
    }
}

/// Creates the checkers of a run, with all that they must know about its scenario.
fn new_checkers(header: &Header) -> Checkers {
    let scenario = &header.plan.scenario;
    let lease_drift = scenario.node.get("lease_drift").and_then(|drift| drift.value().ok()?.parse().ok());
    let checkers = Checkers::new(scenario.nodes, header.clients())
        .expecting(expected_recovery(&header.plan))
        .assuming(lease_drift, scenario.expected_violations().to_vec())
        .with_timing(scenario.timing())
        .naming(scenario.builds())
        .with_excuses(scenario.has_excuses());

    #[cfg(not(target_family = "wasm"))]
    if scenario.has_programs() {
        return checkers.of_programs(header.plan.program_checks());
    }
    checkers
}

/// Returns the progress that the cluster must make after the fault window.
fn expected_recovery(plan: &Plan) -> Expected {
    let Plan { scenario, interventions, .. } = plan;
    Expected {
        healed: scenario.duration.0,
        within: scenario.settle.0,
        core: healed_majority::core(plan),
        agree: scenario.faults.core && !healed_majority::members_change(plan),
        acted: !interventions.is_empty(),
        auditor: scenario.clients.count + 1,
        keys: u64::from(FAMILY_COUNT) * u64::from(scenario.clients.keys),
    }
}
