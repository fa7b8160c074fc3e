//! Collects the data of a run that can explain a failure: its faults, its operations, its messages and its output.
//!
//! [`Evidence`] reads all events once, after the run. The rules in [`failure`](crate::failure) then search it for the
//! few lines of an *account*, the short explanation of a failure. The web page's inspector and the Perfetto trace use
//! it to describe operations.
//!
//! The nodes of a run are of one of two kinds, which leave different evidence:
//!
//! - A *guest* is a Raft module for raftbox's own interface. It reports each step in a *note*, so a violation can be
//!   followed back to the turns that caused it. A *turn* is one run of a node after one input.
//! - A *program* is an ordinary server or client on the simulated Linux. The events show its packets, its writes and
//!   its output. It can also report *facts*: steps of Raft in a fixed text form.
//!
//! A [`Breach`] is a violation of a property. Its *clues* name the entries, votes or events that the checker compared.
//!
//! | file | concept |
//! |---|---|
//! | `message` | one packet between programs |
//! | `traffic` | the messages and turns of programs |
//! | `exchange` | the messages of one operation |
//! | `last_reply` | the reply before the exit of a client |
//! | `disk_writes` | the writes of programs, and their syncs |
//! | `described_incident` | a sentence of the story that an account can quote |
//! | `faults` | the faults that are in force at an event |
//! | `progress` | the indexes that programs have committed and applied |
//! | `deciding_value` | the value that a wrong answer has missed |
//! | `timed` | an operation with its events |
//! | `operations` | sentences about operations: who answered, and after what |

mod deciding_value;
mod described_incident;
mod disk_writes;
mod exchange;
mod faults;
mod last_reply;
mod message;
mod operations;
mod progress;
mod timed;
mod traffic;

pub use crate::phrases::Describe;
pub use deciding_value::{DecidingValue, WrittenValue};
pub(crate) use described_incident::{Category, DescribedIncident};
pub(crate) use disk_writes::{DiskWrites, Write};
pub(crate) use last_reply::LastReply;
pub(crate) use timed::TimedOperation;
pub(crate) use traffic::{Traffic, within};

use crate::account_line::Line;
use crate::causal_turns::{CausalTurns, Turns};
use crate::incident::Stop;
use crate::story::{StoryWriter, Topic};
use crate::view;
use faults::LastingFaults;
use progress::Progress;
use raftbox_check::duties::{Duties, MissedDuty};
use raftbox_check::history::recorder::Recorder;
use raftbox_check::history::transactions::Explanation;
use raftbox_check::programs::{JudgedHistory, Programs};
use raftbox_check::reasons::begins_crash;
use raftbox_check::{Breach, BreachKind, Clue, Contradiction, LINEARIZABILITY, is_about_answers};
use raftbox_event::{
    Cause, DiskFault, Effect, Endpoint, Event, EventNumber, Lever, MessageName, Micros, NodeId, Operation, is_server,
};
use raftbox_observe::facts::{self, Change, RaftFact};
use raftbox_observe::files::{Files, Restart};
use raftbox_observe::source::{FileRead, LastActions, Sources};
use raftbox_observe::{EventRef, Observed};
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::{FaultKind, FaultTrait, Faults};
use serde::Serialize;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// A line that a program prints, or that a guest logs.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Output {
    /// Its event.
    pub moment: EventRef,
    /// Its machine.
    pub node: NodeId,
    /// Its text.
    pub text: String,
}

/// All that is known of one operation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Details {
    /// Its sentence.
    pub line: Line,
    /// The server that answered it.
    pub server: Option<String>,
    /// The reply of that server.
    pub reply: Option<String>,
    /// Its messages. Those of other operations that its client began in the same turn can be among them.
    pub messages: Vec<Line>,
    /// If its answer is impossible, the operations that contradict it, each after the write that it has seen.
    pub missed: Vec<Line>,
}

/// The end of a program.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Exit {
    pub(crate) moment: EventRef,
    pub(crate) node: NodeId,
    pub(crate) code: u32,
}

/// An event of a *lever*: raftbox's request to a server's Raft library, for example to take a snapshot. raftbox first
/// *pulls* the lever, and the library later reports that it has *performed* it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LeverEvent {
    pub(crate) moment: EventRef,
    pub(crate) node: NodeId,
    pub(crate) lever: Lever,
    pub(crate) is_performed: bool,
}

/// A jump of a machine's clock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ClockJump {
    pub(crate) moment: EventRef,
    pub(crate) node: NodeId,
    /// The distance, which is negative for a jump back.
    pub(crate) micros: i64,
    /// The drift of the clock afterwards, in parts per million.
    pub(crate) drift_ppm: i32,
}

/// The faults, operations, messages and output of a run.
#[derive(Debug, Default)]
pub struct Evidence {
    /// The number of servers. Their IDs start at 1.
    pub(crate) servers: NodeId,
    /// Whether the nodes are programs, and not guests.
    pub(crate) has_programs: bool,
    /// Whether the servers can run different versions.
    pub(crate) has_versions: bool,
    /// The key `stale_reads` of the built-in client, if the scenario has that client.
    pub(crate) stale_reads: Option<bool>,
    has_built_in_client: bool,
    /// The machine of the program that prepares the cluster for the clients.
    setup_machine: Option<NodeId>,
    /// The kinds of levers that the run can pull at random. See `LeverEvent`.
    pub(crate) random_levers: Vec<FaultKind>,

    /// The faults and the changes of state, in order.
    pub(crate) incidents: Vec<DescribedIncident>,
    pub(crate) faults: LastingFaults,
    pub(crate) output: Vec<Output>,
    /// The events that the clues of the failure name. The text is the fact that the program reported there, or empty.
    pub(crate) clue_facts: Vec<Output>,
    /// The facts up to the failure in which a node starts, takes a snapshot or installs one.
    pub(crate) state_facts: Vec<Output>,
    pub(crate) progress: Progress,
    /// The reads of files, if the caller has [added](Self::add_sources) them.
    pub(crate) reads: Vec<(EventNumber, NodeId, FileRead)>,
    /// Likewise, the last actions of the goroutine or thread behind each exit, by the event of that exit.
    pub(crate) last_actions: BTreeMap<EventNumber, LastActions>,
    /// The machine behind each ID by which the facts up to the failure name a Raft node.
    pub(crate) machines_by_raft_id: BTreeMap<String, NodeId>,
    /// The restarts of programs. A run of guests has none here.
    pub(crate) restarts: Vec<Restart>,
    pub(crate) traffic: Traffic,
    pub(crate) disk_writes: DiskWrites,

    /// The operations, in the order of their requests.
    pub(crate) operations: Vec<TimedOperation>,
    /// The reason why the operations are not linearizable, if they are not.
    pub(crate) contradiction: Option<Contradiction>,
    /// The anomaly of the transactions, if that is the reason.
    pub(crate) anomaly: Option<Explanation>,
    /// The wrong answer, as the violation shows it.
    wrong_answer_text: Option<String>,

    /// The turns of guests that have caused the failure.
    pub(crate) causal_turns: CausalTurns,
    /// The step that a guest should have taken before the failure.
    pub(crate) missed_duty: Option<MissedDuty>,
    pub(crate) exits: Vec<Exit>,
    pub(crate) clock_jumps: Vec<ClockJump>,
    pub(crate) levers: Vec<LeverEvent>,
    /// The servers whose disks have reported syncs without saving anything.
    pub(crate) lying_disks: Vec<NodeId>,
    /// The event of the failure.
    pub(crate) end: EventRef,
    /// The machine to which the event of the failure belongs.
    pub(crate) last_machine: Option<NodeId>,
    /// See [`GuestReplyTracker::received`].
    guest_replies: BTreeMap<EventNumber, GuestReply>,
}

/// The origin of a guest's reply to a client.
#[derive(Clone, Copy, Debug)]
struct GuestReply {
    server: NodeId,
    sent: EventNumber,
}

/// Follows the replies of guests to their clients, because the event in which a client gets an answer names no server.
#[derive(Default)]
struct GuestReplyTracker {
    sent: BTreeMap<MessageName, GuestReply>,
    /// The reply that the last delivery has brought.
    delivered: Option<GuestReply>,
    /// The reply behind each event in which a client gets an answer.
    received: BTreeMap<EventNumber, GuestReply>,
}

impl GuestReplyTracker {
    fn observe(&mut self, observed: &Observed<'_>) {
        match observed.event {
            Event::Effect(Effect::Sent { message, .. }) if matches!(message.to, Endpoint::Client(_)) => {
                self.sent.insert(*message, GuestReply { server: message.from.program(), sent: observed.number() });
            }
            Event::Cause(Cause::Deliver { message, .. }) => self.delivered = self.sent.get(message).copied(),
            Event::Effect(Effect::Received { .. }) if let Some(reply) = self.delivered => {
                self.received.insert(observed.number(), reply);
            }
            _ => {}
        }
    }
}

/// Returns the kinds of levers that random faults can pull. So can *moves*, the named sequences of faults.
fn random_levers(faults: &Faults) -> Vec<FaultKind> {
    let is_random = |kind: &FaultKind| !faults.is_off(*kind) && (faults.has(*kind) || faults.has(FaultKind::Moves));
    FaultKind::all_with(FaultTrait::Lever).filter(is_random).collect()
}

impl Evidence {
    fn before_any_event(scenario: &Scenario) -> Self {
        Self {
            random_levers: random_levers(&scenario.faults),
            servers: scenario.nodes,
            faults: LastingFaults::new(scenario.nodes),
            has_programs: scenario.has_programs(),
            has_versions: !scenario.version_names().is_empty(),
            stale_reads: scenario.stale_reads(),
            has_built_in_client: scenario.built_in_clients().next().is_some(),
            setup_machine: scenario.setup_machine(),
            ..Self::default()
        }
    }

    /// Reads the events of a run. For Raft guests it keeps only what this failure needs.
    #[must_use]
    pub fn collect<'a>(
        plan: &Plan,
        events: impl Iterator<Item = (Micros, Event<'a>)>,
        breach: Option<&Breach>,
        describe: Describe<'_>,
    ) -> Self {
        Self::collect_with_duty(plan, events, breach, None, describe)
    }

    /// Returns the step that a guest should have taken before the failure.
    #[must_use]
    pub fn missed_duty(&self) -> Option<MissedDuty> {
        self.missed_duty
    }

    /// Like [`collect`](Self::collect), for a caller that may already know the missing step.
    #[must_use]
    pub fn collect_with_duty<'a>(
        plan: &Plan,
        events: impl Iterator<Item = (Micros, Event<'a>)>,
        breach: Option<&Breach>,
        missed_duty: Option<MissedDuty>,
        describe: Describe<'_>,
    ) -> Self {
        let scenario = &plan.scenario;
        let mut evidence = Self::before_any_event(scenario);
        let mut story = StoryWriter::of(scenario);
        let mut files = Files::new(scenario.disk.stale_cache);

        // Programs print the history of their operations. For guests, a recorder collects it, but only to explain a
        // wrong answer.
        let mut program_checks = None;
        let mut guest_turns = None;
        let mut duties = Duties::new(scenario.nodes, scenario.timing());
        let mut guest_history = None;
        let mut guest_replies = GuestReplyTracker::default();
        if evidence.has_programs {
            program_checks = Some(plan.program_checks());
        } else if let Some(breach) = breach {
            guest_turns = Some(Turns::new(evidence.servers, breach));
            if breach.property == LINEARIZABILITY {
                guest_history = Some(Recorder::default());
            }
        }

        for (index, (at, event)) in (0..).zip(events) {
            let note = view::note(&event);
            let observed = Observed { index, at, event: &event, note: note.as_ref() };
            evidence.record_incidents(&observed, &mut story);
            evidence.observe(&observed, breach);

            if let Some(checks) = &mut program_checks {
                checks.observe(&observed);
                evidence.restarts.extend(files.observe(&observed));
                evidence.traffic.observe(&observed);
                evidence.disk_writes.observe(&observed, &files);
            }
            if let Some(turns) = &mut guest_turns {
                turns.observe(&observed, &event);
                if missed_duty.is_none() && breach.is_some_and(|breach| observed.number() <= breach.event) {
                    duties.observe(&observed);
                }
            }
            if let Some(recorder) = &mut guest_history {
                recorder.observe(index, at, &event);
                guest_replies.observe(&observed);
            }
        }

        if let Some(Breach { kind: BreachKind::WrongAnswer { answer, .. }, .. }) = breach {
            evidence.wrong_answer_text.clone_from(answer);
        }
        evidence.guest_replies = guest_replies.received;
        // The story writes some sentences late, for example that about a restart.
        evidence.incidents.sort_by_key(DescribedIncident::event_number);

        if let Some(history) = program_checks.as_ref().and_then(Programs::judge_history) {
            evidence.add_program_history(history);
        } else if let Some(recorder) = &guest_history {
            evidence.add_guest_history(recorder);
        }
        evidence.operations.sort_by_key(|op| op.began.number());

        if let (Some(turns), Some(breach)) = (guest_turns, breach) {
            evidence.missed_duty = missed_duty.or_else(|| duties.explain(breach));
            evidence.causal_turns = match evidence.wrong_answer().and_then(|op| evidence.guest_reply(op)) {
                Some(reply) => CausalTurns::from_wrong_answer(&turns, breach, reply.sent, describe),
                None => CausalTurns::from_clues(&turns, breach, evidence.missed_duty, &evidence.incidents, describe),
            };
        }
        evidence
    }

    /// Passes an event to the story, and keeps the *incidents*: its sentences about faults and changes of state.
    fn record_incidents(&mut self, observed: &Observed<'_>, story: &mut StoryWriter) {
        story.observe(observed);
        self.faults.observe(observed, story.incidents());

        for incident in story.take_sentences().into_iter().filter_map(DescribedIncident::of) {
            // A killed program has an exit code too, but it has not ended by itself.
            if incident.topic == Topic::Exits && self.faults.is_killed(incident.node) {
                continue;
            }
            self.faults.observe_stop(&incident);
            self.incidents.push(incident);
        }
    }

    /// Keeps the event of the failure, the output, the exits, and the details of faults that incidents do not have.
    fn observe(&mut self, observed: &Observed<'_>, breach: Option<&Breach>) {
        let moment = observed.moment();
        if let Some(breach) = breach {
            if moment.number() <= breach.event {
                self.end = moment;
                self.last_machine = observed.event.node();
            }
            if self.has_programs {
                self.record_fact(observed, breach);
            }
        }

        match *observed.event {
            Event::Effect(Effect::Printed { node, line }) => {
                self.output.push(Output { moment, node, text: String::from_utf8_lossy(line).into_owned() });
            }
            Event::Effect(ref effect) if let Some((node, lever)) = Lever::performed_in(effect) => {
                self.levers.push(LeverEvent { moment, node, lever, is_performed: true });
            }
            _ if let Some((node, &Operation::Pulls(lever, _))) = Operation::of(observed.event) => {
                self.levers.push(LeverEvent { moment, node, lever, is_performed: false });
            }
            Event::Effect(Effect::Exited { node, code }) => self.exits.push(Exit { moment, node, code }),
            Event::Cause(Cause::Disk { node, fault: DiskFault::Lies { lies: true } }) => self.lying_disks.push(node),
            // At time 0, a clock only gets its first state.
            Event::Cause(Cause::Clock { node, jump, ppm }) if jump != 0 && moment.at > 0 => {
                self.clock_jumps.push(ClockJump { moment, node, micros: jump, drift_ppm: ppm });
            }
            _ => {}
        }
    }

    /// Keeps a program's fact if a clue names its event, or if it shows the origin of a node's state or ID.
    fn record_fact(&mut self, observed: &Observed<'_>, breach: &Breach) {
        let moment = observed.moment();
        let is_clue = breach.clues.iter().any(|clue| match *clue {
            Clue::Fact(_, event) | Clue::LateSync(_, event) => event == moment.number(),
            _ => false,
        });
        if is_clue {
            let (node, text) = facts::text(observed.event).unwrap_or_default();
            self.clue_facts.push(Output { moment, node, text: text.into() });
        }

        if moment.number() > breach.event {
            return;
        }
        let Some((machine, fact)) = RaftFact::of(observed.event) else { return };
        self.progress.observe(moment.number(), machine, &fact);
        if matches!(fact.change, Change::Start(_) | Change::Snapshot { .. } | Change::Install { .. })
            && let Some((node, text)) = facts::text(observed.event)
        {
            self.state_facts.push(Output { moment, node, text: text.into() });
        }

        let raft_id = match fact.change {
            Change::Start(_) => fact.node,
            Change::Role { alias: Some(alias), .. } => alias,
            _ => return,
        };
        self.machines_by_raft_id.insert(raft_id.into(), machine);
    }

    fn add_program_history(&mut self, history: JudgedHistory) {
        for (operations, has_failed) in [(history.operations, false), (history.failed, true)] {
            for operation in operations {
                let Some(invocation) = self.traffic.invocation(EventNumber::new(operation.asked)) else { continue };
                let traffic::Invocation { began, ended, .. } = invocation;
                self.operations.push(TimedOperation { operation, has_failed, began, ended });
            }
        }
        self.contradiction = history.contradiction;
        self.anomaly = history.anomaly;
    }

    fn add_guest_history(&mut self, recorder: &Recorder) {
        let moment = |event| EventRef { event, at: recorder.time(event) };
        for operation in recorder.history().operations {
            let began = moment(operation.asked);
            let ended = operation.answered.as_ref().map(|(event, _)| moment(*event));
            self.operations.push(TimedOperation { operation, has_failed: false, began, ended });
        }
        self.contradiction = recorder.contradiction();
    }

    /// Describes the faults that were in force at a violation.
    pub(crate) fn faults_at(&self, breach: &Breach) -> Vec<String> {
        self.faults.during(&self.events_of(breach))
    }

    /// Returns the server and the time of each crash in the middle of a turn.
    pub(crate) fn crashes_in_turns(&self) -> Vec<(NodeId, Micros)> {
        let crashes = self.incidents.iter().filter(|incident| incident.topic == Topic::Stops(Stop::CrashInTurn));
        crashes.map(|crash| (crash.node, crash.entry.at)).collect()
    }

    /// Whether a lever made a server wait at a violation.
    pub(crate) fn stalls_work_at(&self, breach: &Breach) -> bool {
        self.faults.stalls_work_during(&self.events_of(breach))
    }

    /// Returns the name and the description of each *move*, a named sequence of faults, that has led to a violation.
    pub(crate) fn moves_at(&self, breach: &Breach) -> Vec<String> {
        self.faults.moves_during(&self.events_of(breach))
    }

    /// Returns the events in which a violation happened.
    fn events_of(&self, breach: &Breach) -> RangeInclusive<EventNumber> {
        // A wrong answer is noticed only when it reaches its client. The faults that matter are those of the time in
        // which the server worked on it.
        let wrong_answer = if is_about_answers(&breach.property) { self.wrong_answer() } else { None };
        match wrong_answer {
            Some(op) if let Some(reply) = self.guest_reply(op) => reply.sent..=reply.sent,
            Some(op) => {
                let work = self.events_at_server(op);
                work.start..=work.end
            }
            None => breach.event..=breach.event,
        }
    }

    /// Returns the operation that begins in an event.
    pub(crate) fn operation(&self, began: EventNumber) -> Option<&TimedOperation> {
        let index = self.operations.binary_search_by_key(&began, |op| op.began.number()).ok()?;
        self.operations.get(index)
    }

    /// Returns the operation whose answer no order of the operations explains.
    pub(crate) fn wrong_answer(&self) -> Option<&TimedOperation> {
        self.operation(self.contradiction.as_ref()?.culprit_request())
    }

    /// Returns the reply that has ended an operation, if a guest sent it.
    fn guest_reply(&self, op: &TimedOperation) -> Option<GuestReply> {
        self.guest_replies.get(&op.ended?.number()).copied()
    }

    /// Adds a line that a guest has logged right after an event. The lines must come in order.
    pub fn add_logged(&mut self, moment: EventRef, node: NodeId, text: String) {
        self.output.push(Output { moment, node, text });
    }

    /// Whether the account depends on the files that were read. Reads are no events, so the caller must repeat the run.
    ///
    /// They matter if a server has lost data in a crash, and afterwards has ended or has started with a wrong state.
    #[must_use]
    pub fn wants_reads(&self, breach: &Breach) -> bool {
        if matches!(breach.kind, BreachKind::Exit { .. } | BreachKind::Standstill) {
            let mut exits = self.incidents.iter().filter(|incident| incident.topic == Topic::Exits);
            if exits.any(|exit| self.has_lost_data_before(exit.node, exit.event_number())) {
                return true;
            }
        }

        self.wrong_start(breach).is_some_and(|node| self.has_lost_data_before(node, breach.event))
    }

    /// Returns the server if a violation is the state that it starts with.
    pub(crate) fn wrong_start(&self, breach: &Breach) -> Option<NodeId> {
        let last_fact = self.state_facts.last().filter(|fact| fact.moment.number() == breach.event)?;
        let is_start = RaftFact::read(&last_fact.text).is_ok_and(|fact| matches!(fact.change, Change::Start(_)));
        is_start.then_some(last_fact.node)
    }

    fn has_lost_data_before(&self, node: NodeId, event: EventNumber) -> bool {
        let mut restarts = self.restarts.iter().filter(|restart| restart.node == node);
        restarts.any(|restart| restart.event_number() < event && !restart.losses.is_empty())
    }

    pub(crate) fn is_built_in_client(&self, node: NodeId) -> bool {
        self.has_built_in_client && !is_server(node) && Some(node) != self.setup_machine
    }

    /// Returns the exits for which the account needs the last actions of the goroutine or thread that exits. The caller
    /// must repeat the run for those too.
    #[must_use]
    pub fn wanted_exits(&self, breach: &Breach) -> Vec<EventNumber> {
        let Some(failure) = self.exits.iter().find(|exit| exit.moment.number() == breach.event) else {
            return Vec::new();
        };

        // The panic of a server gives its reason by itself.
        let last_turn = self.traffic.turn_containing(breach.event).events;
        let panics =
            within(&self.output, &last_turn, |line| line.moment.number()).iter().any(|line| begins_crash(&line.text));
        if (panics && is_server(failure.node)) || self.is_built_in_client(failure.node) {
            return Vec::new();
        }

        // If a server fails again at each start, the account explains an earlier exit.
        let exits = self.exits.iter().filter(|exit| exit.node == failure.node && exit.moment <= failure.moment);
        exits.map(|exit| exit.moment.number()).collect()
    }

    /// Adds the reads and the last actions that a repetition of the run has recorded.
    pub fn add_sources(&mut self, sources: Sources) {
        self.reads = sources.reads;
        self.last_actions = sources.last_actions;
    }

    /// Returns all printed lines, in order.
    #[must_use]
    pub fn output(&self) -> &[Output] {
        &self.output
    }

    /// Returns all restarts of programs, in order.
    #[must_use]
    pub fn restarts(&self) -> &[Restart] {
        &self.restarts
    }
}
