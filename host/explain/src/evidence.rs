//! Collects the facts of a run that explain a failure: its faults, its operations, its messages and its output.
//!
//! | file | concept |
//! |---|---|
//! | `traffic` | the messages and turns of programs, and those of one operation |
//! | `faults` | the faults that are in force at an event |
//! | `timed` | an operation with its events |
//! | `operations` | sentences about operations: who answered, and after what |

mod faults;
mod operations;
mod timed;
mod traffic;

pub use crate::phrases::Describe;
pub(crate) use timed::TimedOperation;
pub(crate) use traffic::{Traffic, Write, within};

use crate::account_line::Line;
use crate::causal_turns::{CausalTurns, Turns};
use crate::incident::Incident;
use crate::timeline::{Timeline, Topic};
use crate::view;
use faults::LastingFaults;
use raftbox_check::history::recorder::Recorder;
use raftbox_check::programs::{JudgedHistory, Programs};
use raftbox_check::{Breach, BreachKind, Clue, Contradiction, LINEARIZABILITY};
use raftbox_event::{Cause, DiskFault, Effect, Endpoint, Event, EventNumber, MessageName, Micros, NodeId};
use raftbox_observe::facts::{self, Change, RaftFact};
use raftbox_observe::files::{Files, Restart};
use raftbox_observe::source::FileRead;
use raftbox_observe::{EventRef, Observed};
use raftbox_scenario::plan::Plan;
use serde::Serialize;
use std::collections::BTreeMap;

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

/// The facts of a run.
#[derive(Debug, Default)]
pub struct Evidence {
    pub(crate) servers: NodeId,
    pub(crate) has_programs: bool,
    /// Whether the servers can run different versions.
    pub(crate) has_versions: bool,
    /// The key `stale_reads` of the built-in client, if the scenario has that client.
    pub(crate) stale_reads: Option<bool>,
    /// The faults and the changes of state, in order.
    pub(crate) incidents: Vec<Incident>,
    pub(crate) faults: LastingFaults,
    pub(crate) output: Vec<Output>,
    /// The events that the clues of the failure name. The text is the fact that the program reported there, or empty.
    pub(crate) facts: Vec<Output>,
    /// The facts up to the failure in which a node starts, takes a snapshot or installs one.
    pub(crate) state_facts: Vec<Output>,
    /// The reads of files, if the caller has [added](Self::add_reads) them.
    pub(crate) reads: Vec<(EventNumber, NodeId, FileRead)>,
    /// The machine of each node ID in the facts up to the failure.
    pub(crate) machines: BTreeMap<String, NodeId>,
    pub(crate) restarts: Vec<Restart>,
    pub(crate) traffic: Traffic,
    /// The operations, in the order of their requests.
    pub(crate) operations: Vec<TimedOperation>,
    pub(crate) contradiction: Option<Contradiction>,
    /// The wrong answer, as the violation shows it.
    wrong_answer_text: Option<String>,
    /// The turns of guests to which the failure leads.
    pub(crate) causal_turns: CausalTurns,
    /// The ends of programs, with their exit codes.
    pub(crate) exits: Vec<(EventRef, NodeId, u32)>,
    /// The jumps of clocks, with their distance and the new drift.
    pub(crate) jumps: Vec<(EventRef, NodeId, i64, i32)>,
    /// The servers whose disks have reported syncs without saving anything.
    pub(crate) lying_disks: Vec<NodeId>,
    /// The event of the failure, and its node.
    pub(crate) end: EventRef,
    pub(crate) last_machine: Option<NodeId>,
    /// See [`GuestReplies::received`].
    answerers: BTreeMap<EventNumber, (NodeId, EventNumber)>,
}

/// Follows the replies of guests to their clients. Each is its sender and the event in which that sent it.
#[derive(Default)]
struct GuestReplies {
    sent: BTreeMap<MessageName, (NodeId, EventNumber)>,
    /// The reply that the last delivery has brought.
    delivered: Option<(NodeId, EventNumber)>,
    /// The reply behind each event in which a client gets an answer.
    received: BTreeMap<EventNumber, (NodeId, EventNumber)>,
}

impl GuestReplies {
    fn observe(&mut self, observed: &Observed<'_>) {
        match observed.event {
            Event::Effect(Effect::Sent { message, .. }) if matches!(message.to, Endpoint::Client(_)) => {
                self.sent.insert(*message, (message.from.program(), observed.number()));
            }
            Event::Cause(Cause::Deliver { message, .. }) => self.delivered = self.sent.get(message).copied(),
            Event::Effect(Effect::Received { .. }) if let Some(reply) = self.delivered => {
                self.received.insert(observed.number(), reply);
            }
            _ => {}
        }
    }
}

impl Evidence {
    /// Reads the events of a run. For Raft guests it keeps only what this failure needs.
    #[must_use]
    #[doc(hidden)]
    pub fn collect<'a>(
        plan: &Plan,
        events: impl Iterator<Item = (Micros, Event<'a>)>,
        breach: Option<&Breach>,
        describe: Describe<'_>,
    ) -> Self {
        let scenario = &plan.scenario;
        let mut all = Self {
            servers: scenario.nodes,
            faults: LastingFaults::new(scenario.nodes),
            has_programs: scenario.has_programs(),
            has_versions: !scenario.version_names().is_empty(),
            stale_reads: scenario.stale_reads(),
            ..Self::default()
        };
        let mut timeline = Timeline::of(scenario);
        let mut files = Files::new(scenario.disk.stale_cache);
        // Programs print their history. For guests, a recorder collects it, but only to explain a wrong answer.
        let (mut programs, mut turns, mut recorder) = (None, None, None);
        if all.has_programs {
            programs = Some(plan.program_checks());
        } else if let Some(breach) = breach {
            turns = Some(Turns::new(all.servers, breach));
            recorder = (breach.property == LINEARIZABILITY).then(Recorder::default);
        }
        let mut replies = GuestReplies::default();
        for (index, (at, event)) in (0..).zip(events) {
            let note = view::note(&event);
            let observed = Observed { index, at, event: &event, note: note.as_ref() };
            timeline.observe(&observed);
            all.faults.observe(&observed, &timeline);
            timeline
                .take_sentences()
                .into_iter()
                .filter_map(Incident::of)
                .for_each(|incident| all.add_incident(incident));
            all.observe(&observed, breach);
            if let Some(programs) = &mut programs {
                programs.observe(&observed);
                all.restarts.extend(files.observe(&observed));
                all.traffic.observe(&observed, &files);
            }
            if let Some(turns) = &mut turns {
                turns.observe(&observed, &event);
            }
            if let Some(recorder) = &mut recorder {
                recorder.observe(index, at, &event);
                replies.observe(&observed);
            }
        }
        if let Some(Breach { kind: BreachKind::WrongAnswer { answer, .. }, .. }) = breach {
            all.wrong_answer_text.clone_from(answer);
        }
        all.answerers = replies.received;
        all.incidents.sort_by_key(Incident::event_number);
        all.add_history(programs.as_ref().and_then(Programs::judge_history), recorder.as_ref());
        if let (Some(turns), Some(breach)) = (turns, breach) {
            all.causal_turns = match all.wrong_answer().and_then(|op| all.reply_of_guest(op)) {
                Some((_, sent)) => CausalTurns::of_answer(&turns, breach, sent, describe),
                None => CausalTurns::follow(&turns, breach, &all.incidents, describe),
            };
        }
        all
    }

    fn add_incident(&mut self, incident: Incident) {
        // A killed program has an exit code too, but it has not ended by itself.
        if incident.topic == Topic::Exits && self.faults.is_killed(incident.node) {
            return;
        }
        self.faults.observe_incident(&incident);
        self.incidents.push(incident);
    }

    /// Describes the faults that were in force at a violation. A wrong answer is noticed only when it reaches its client, so there
    /// the time counts in which the server worked on it.
    pub(crate) fn faults_at(&self, breach: &Breach) -> Vec<String> {
        let events = match self.wrong_answer().filter(|_| breach.property == LINEARIZABILITY) {
            Some(op) if let Some((_, sent)) = self.reply_of_guest(op) => sent..=sent,
            Some(op) => {
                let work = self.at_server(op);
                work.start..=work.end
            }
            None => breach.event..=breach.event,
        };
        self.faults.during(&events)
    }

    /// Keeps the event of the failure, the output, the exits, and the faults whose numbers the story does not have.
    fn observe(&mut self, observed: &Observed<'_>, breach: Option<&Breach>) {
        let moment = observed.moment();
        if let Some(breach) = breach {
            if moment.number() <= breach.event {
                (self.end, self.last_machine) = (moment, observed.event.node());
            }
            if self.has_programs {
                self.follow_facts(observed, breach);
            }
        }
        match *observed.event {
            Event::Effect(Effect::Printed { node, line }) => {
                self.output.push(Output { moment, node, text: String::from_utf8_lossy(line).into_owned() });
            }
            Event::Effect(Effect::Exited { node, code }) => self.exits.push((moment, node, code)),
            Event::Cause(Cause::Disk { node, fault: DiskFault::Lies { lies: true } }) => self.lying_disks.push(node),
            Event::Cause(Cause::Clock { node, jump, ppm }) if jump != 0 && moment.at > 0 => {
                self.jumps.push((moment, node, jump, ppm));
            }
            _ => {}
        }
    }

    fn follow_facts(&mut self, observed: &Observed<'_>, breach: &Breach) {
        let is_it = |clue: &Clue| matches!(*clue, Clue::Fact(_, event) | Clue::LateSync(_, event) if event == observed.number());
        if breach.clues.iter().any(is_it) {
            let (node, text) = facts::text(observed.event).unwrap_or_default();
            self.facts.push(Output { moment: observed.moment(), node, text: text.into() });
        }
        if observed.number() > breach.event {
            return;
        }

        let fact = RaftFact::of(observed.event);
        if let Some((_, RaftFact { change: Change::Start(_) | Change::Snapshot { .. } | Change::Install { .. }, .. })) =
            fact
            && let Some((node, text)) = facts::text(observed.event)
        {
            self.state_facts.push(Output { moment: observed.moment(), node, text: text.into() });
        }
        match fact {
            Some((machine, RaftFact { node: name, change: Change::Start(_), .. }))
            | Some((machine, RaftFact { change: Change::Role { alias: Some(name), .. }, .. })) => {
                self.machines.insert(name.into(), machine);
            }
            _ => {}
        }
    }

    /// Returns the operation that begins in an event.
    pub(crate) fn operation(&self, began: EventNumber) -> Option<&TimedOperation> {
        self.operations.get(self.operations.binary_search_by_key(&began, |op| op.began.number()).ok()?)
    }

    /// Returns the operation whose answer no order of the operations explains.
    pub(crate) fn wrong_answer(&self) -> Option<&TimedOperation> {
        self.operation(self.contradiction.as_ref()?.culprit_request())
    }

    /// Returns the guest that has answered an operation, and the event in which it sent the answer.
    fn reply_of_guest(&self, op: &TimedOperation) -> Option<(NodeId, EventNumber)> {
        self.answerers.get(&op.ended?.number()).copied()
    }

    fn add_history(&mut self, judged: Option<JudgedHistory>, recorder: Option<&Recorder>) {
        if let Some(JudgedHistory { operations, failed, contradiction, .. }) = judged {
            for (list, has_failed) in [(operations, false), (failed, true)] {
                for operation in list {
                    if let Some((began, ended)) = self.traffic.span(EventNumber::new(operation.asked)) {
                        self.operations.push(TimedOperation { operation, has_failed, began, ended });
                    }
                }
            }
            self.contradiction = contradiction;
        } else if let Some(recorder) = recorder {
            let moment = |event| EventRef { event, at: recorder.time(event) };
            for operation in recorder.history().operations {
                let ended = operation.answered.as_ref().map(|(event, _)| moment(*event));
                self.operations.push(TimedOperation {
                    began: moment(operation.asked),
                    ended,
                    operation,
                    has_failed: false,
                });
            }
            self.contradiction = recorder.contradiction();
        }
        self.operations.sort_by_key(|op| op.began.number());
    }

    /// Adds a line that a guest has logged right after an event. The lines must come in order.
    pub fn add_logged(&mut self, moment: EventRef, node: NodeId, text: String) {
        self.output.push(Output { moment, node, text });
    }

    /// Whether the account depends on the files that were read: after a loss, a server has ended, or its start is the failure.
    #[doc(hidden)]
    #[must_use]
    pub fn wants_reads(&self, breach: &Breach) -> bool {
        let can_be_exit = matches!(breach.kind, BreachKind::Exit { .. } | BreachKind::Standstill);
        let exits = self.incidents.iter().filter(|incident| can_be_exit && incident.topic == Topic::Exits);
        let is_start = |fact: RaftFact<'_>| matches!(fact.change, Change::Start(_));
        let own = self.state_facts.last().filter(|fact| fact.moment.number() == breach.event);
        let start = own.filter(|fact| RaftFact::read(&fact.text).is_ok_and(is_start));
        let mut failures =
            exits.map(|exit| (exit.node, exit.event_number())).chain(start.map(|fact| (fact.node, breach.event)));
        failures.any(|(node, event)| {
            self.restarts
                .iter()
                .any(|restart| restart.node == node && restart.event_number() < event && !restart.losses.is_empty())
        })
    }

    /// Adds the reads that a repetition of the run has recorded.
    #[doc(hidden)]
    pub fn add_reads(&mut self, reads: Vec<(EventNumber, NodeId, FileRead)>) {
        self.reads = reads;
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
