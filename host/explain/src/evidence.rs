//! The facts of a run that explain a failure: its faults, its operations, its messages and its output.
//!
//! | file | concept |
//! |---|---|
//! | `traffic` | the messages and turns of programs, and those of one operation |
//! | `operations` | sentences about operations: who answered, and after what |

mod operations;
mod traffic;

pub use crate::trail::Describe;
pub use operations::Details;
pub(crate) use operations::TimedOperation;
pub(crate) use traffic::{Message, Traffic, Write};

use crate::failure::{LABEL_MAX, Line};
use crate::phrases::shortened;
use crate::timeline::{Entry, Sentence, Timeline, Topic};
use crate::trail::{Trail, Turns};
use crate::view::{self, EventRef};
use raftbox_check::history::recorder::Recorder;
use raftbox_check::programs::{JudgedHistory, Programs};
use raftbox_check::{Breach, Clue, Contradiction, LINEARIZABILITY};
use raftbox_event::{Cause, DiskFault, Effect, Endpoint, Event, Micros, NodeId};
use raftbox_observe::Observed;
use raftbox_observe::facts::{self, Change, RaftFact};
use raftbox_observe::files::{Files, Restart};
use raftbox_scenario::plan::Plan;
use std::collections::BTreeMap;

/// A group of topics that accounts treat alike.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Category {
    /// A crash, a signal or an exit.
    Stop,
    Restart,
    /// A pause, or its end.
    Pause,
    Disk,
    Network,
    Clock,
    /// A server is elected.
    Leads,
    /// An action of the operator.
    Members,
    /// Another change of a server's state.
    State,
}

/// A sentence of the story. A change of the network has the node 0.
#[derive(Clone, Debug)]
pub(crate) struct Incident {
    pub(crate) entry: Entry,
    label: String,
    pub(crate) topic: Topic,
    pub(crate) category: Category,
    pub(crate) node: NodeId,
}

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

/// The facts of a run.
#[derive(Debug, Default)]
pub struct Evidence {
    pub(crate) servers: NodeId,
    pub(crate) has_programs: bool,
    /// Whether the servers can run different versions.
    pub(crate) has_versions: bool,
    /// That key of the client, if the client can have it.
    pub(crate) stale_reads: Option<bool>,
    pub(crate) story: Vec<Incident>,
    pub(crate) output: Vec<Output>,
    /// The events that the clues of the failure name, each with its fact if it has one, and the machine of each ID in the facts up to there.
    pub(crate) facts: Vec<Output>,
    pub(crate) machines: BTreeMap<String, NodeId>,
    pub(crate) restarts: Vec<Restart>,
    pub(crate) traffic: Traffic,
    /// The operations, in the order of their requests.
    pub(crate) operations: Vec<TimedOperation>,
    pub(crate) contradiction: Option<Contradiction>,
    /// The turns of guests to which the failure leads.
    pub(crate) trail: Trail,
    /// The ends of programs with their codes, and the jumps of clocks with the new drift.
    pub(crate) exits: Vec<(EventRef, NodeId, u32)>,
    pub(crate) jumps: Vec<(EventRef, NodeId, i64, i32)>,
    /// The servers whose disks have reported syncs without saving anything.
    pub(crate) lying_disks: Vec<NodeId>,
    /// The event of the failure, and its node.
    pub(crate) end: EventRef,
    pub(crate) last_machine: Option<NodeId>,
    /// The server that sent each answer to a client of guests and the event of that, by the event of the answer.
    answerers: BTreeMap<u64, (NodeId, u64)>,
}

impl Incident {
    pub(crate) fn line(&self) -> Line {
        let Entry { event, at, mark, ref text, .. } = self.entry;
        Line::new(EventRef { event, at }, mark, text).labelled(&self.label)
    }

    /// Keeps a sentence if it is about a fault or the state of a server.
    fn of(sentence: Sentence) -> Option<Self> {
        let Sentence { ref entry, node, topic, .. } = sentence;
        let category = match topic {
            // The first state of a machine is no fault.
            Topic::Starts | Topic::Restarts { .. } | Topic::Clock if entry.at == 0 => return None,
            Topic::Starts | Topic::Restarts { .. } => Category::Restart,
            Topic::Stops(_) | Topic::Signal(_) | Topic::Exits | Topic::ShutDown => Category::Stop,
            Topic::Members { .. } | Topic::Moves => Category::Members,
            Topic::Pauses | Topic::Resumes => Category::Pause,
            Topic::Disk => Category::Disk,
            Topic::Network { .. } => Category::Network,
            Topic::Clock => Category::Clock,
            Topic::Leadership { .. } => Category::Leads,
            Topic::State => Category::State,
            Topic::Other => return None,
        };
        let label = if topic == (Topic::Restarts { has_loss: true }) { &entry.text } else { sentence.headline() };
        Some(Self {
            label: shortened(label, LABEL_MAX),
            entry: sentence.entry,
            topic,
            category,
            node: node.unwrap_or(0),
        })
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
        let (servers, has_programs) = (plan.scenario.nodes, plan.scenario.has_programs());
        let mut all = Self {
            servers,
            has_programs,
            has_versions: !plan.scenario.version_names().is_empty(),
            stale_reads: plan.scenario.stale_reads(),
            ..Self::default()
        };
        let (mut timeline, mut files) = (Timeline::of(&plan.scenario), Files::new(plan.scenario.disk.stale_cache));
        let mut programs = has_programs.then(|| plan.program_checks());
        let mut recorder =
            breach.filter(|breach| !has_programs && breach.property == LINEARIZABILITY).map(|_| Recorder::default());
        let mut turns = breach.filter(|_| !has_programs).map(|breach| Turns::new(servers, breach));
        let (mut replies, mut sender) = (BTreeMap::new(), None);
        for (index, (at, event)) in (0..).zip(events) {
            let note = view::note(&event);
            let (observed, moment) =
                (Observed { index, at, event: &event, note: note.as_ref() }, EventRef { event: index, at });
            timeline.observe(&observed);
            all.story.extend(timeline.take_sentences().into_iter().filter_map(Incident::of));
            if breach.is_some_and(|breach| index <= breach.event) {
                (all.end, all.last_machine) = (moment, event.node());
            }
            turns.iter_mut().for_each(|turns| turns.observe(&observed, &event));
            if let Some(programs) = &mut programs {
                programs.observe(&observed);
                all.restarts.extend(files.observe(&observed));
                all.traffic.observe(&observed, &files);
                breach.into_iter().for_each(|breach| all.follow_facts(&observed, breach));
            }
            recorder.iter_mut().for_each(|recorder| recorder.observe(index, at, &event));
            match (&event, &recorder) {
                (&Event::Effect(Effect::Printed { node, line }), _) => {
                    all.output.push(Output { moment, node, text: String::from_utf8_lossy(line).into_owned() });
                }
                (&Event::Effect(Effect::Exited { node, code }), _) => all.exits.push((moment, node, code)),
                (&Event::Cause(Cause::Disk { node, fault: DiskFault::Lies { lies: true } }), _) => {
                    all.lying_disks.push(node);
                }
                (&Event::Cause(Cause::Clock { node, jump, ppm }), _) if jump != 0 && at > 0 => {
                    all.jumps.push((moment, node, jump, ppm));
                }
                (Event::Effect(Effect::Sent { message, .. }), Some(_)) if matches!(message.to, Endpoint::Client(_)) => {
                    replies.insert(*message, (message.from.program(), index));
                }
                (Event::Cause(Cause::Deliver { message, .. }), Some(_)) => sender = replies.get(message).copied(),
                (Event::Effect(Effect::Received { .. }), Some(_)) => {
                    all.answerers.extend(sender.map(|sent| (index, sent)));
                }
                _ => {}
            }
        }
        all.story.sort_by_key(|told| told.entry.event);
        all.add_history(programs.as_ref().and_then(Programs::judge_history), recorder.as_ref());
        if let Some((turns, breach)) = turns.zip(breach) {
            all.trail =
                match all.contradiction.as_ref().and_then(|found| all.reply_of_guest(all.operation(found.culprit)?)) {
                    Some((_, sent)) => Trail::of_answer(&turns, breach, sent, describe),
                    None => Trail::follow(&turns, breach, &all.story, describe),
                };
        }
        all
    }

    fn follow_facts(&mut self, observed: &Observed<'_>, breach: &Breach) {
        let is_it =
            |clue: &Clue| matches!(*clue, Clue::Fact(_, event) | Clue::LateSync(_, event) if event == observed.index);
        if breach.clues.iter().any(is_it) {
            let (node, text) = facts::text(observed.event).unwrap_or_default();
            self.facts.push(Output { moment: observed.moment(), node, text: text.into() });
        }
        match RaftFact::of(observed.event).filter(|_| observed.index <= breach.event) {
            Some((machine, RaftFact { node: name, change: Change::Start(_), .. }))
            | Some((machine, RaftFact { change: Change::Role { alias: Some(name), .. }, .. })) => {
                self.machines.insert(name.into(), machine);
            }
            _ => {}
        }
    }

    /// Returns the guest that has answered an operation, and the event in which it sent the answer.
    fn reply_of_guest(&self, asked: &TimedOperation) -> Option<(NodeId, u64)> {
        self.answerers.get(&asked.ended?.event).copied()
    }

    fn add_history(&mut self, judged: Option<JudgedHistory>, recorder: Option<&Recorder>) {
        if let Some(JudgedHistory { operations, failed, contradiction, .. }) = judged {
            let all = operations.into_iter().map(|one| (one, false)).chain(failed.into_iter().map(|one| (one, true)));
            let asked = all.filter_map(|(operation, has_failed)| {
                let (began, ended) = self.traffic.span(operation.asked)?;
                Some(TimedOperation { operation, has_failed, began, ended })
            });
            (self.operations, self.contradiction) = (asked.collect(), contradiction);
        } else if let Some(recorder) = recorder {
            let moment = |event| EventRef { event, at: recorder.time(event) };
            let asked = recorder.history().operations.into_iter().map(|operation| {
                let (began, ended) =
                    (moment(operation.asked), operation.answered.as_ref().map(|(event, _)| moment(*event)));
                TimedOperation { operation, has_failed: false, began, ended }
            });
            (self.operations, self.contradiction) = (asked.collect(), recorder.contradiction());
        }
        self.operations.sort_by_key(|asked| asked.began.event);
    }

    /// Adds a line that a guest has logged right after an event. The lines must come in order.
    pub fn add_logged(&mut self, moment: EventRef, node: NodeId, text: String) {
        self.output.push(Output { moment, node, text });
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
