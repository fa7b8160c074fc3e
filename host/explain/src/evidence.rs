//! The facts of a run that explain a failure: its faults, its operations, its messages and its output.
//!
//! | file | concept |
//! |---|---|
//! | `traffic` | the messages and turns of programs, and those of one operation |
//! | `operations` | sentences about operations: who answered, and after what |

mod operations;
mod traffic;

pub(crate) use operations::Asked;
pub use operations::Details;
pub(crate) use traffic::Traffic;

use crate::timeline::{Entry, Timeline};
use crate::view::EventRef;
use raftbox_abi::Note;
use raftbox_abi::note::Body;
use raftbox_check::history::recorder::Recorder;
use raftbox_check::programs::{Judged, Programs};
use raftbox_check::{Contradiction, LINEARIZABILITY};
use raftbox_event::{Cause, Decision, Effect, Endpoint, Event, Input, Micros, NodeId};
use raftbox_observe::Observed;
use raftbox_observe::files::{Files, Restart};
use raftbox_scenario::judgement::Broken;
use raftbox_scenario::plan::Plan;
use std::collections::BTreeMap;

/// The subject of a sentence of the story.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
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
    /// Another change of a server's state.
    State,
}

/// A sentence of the story. A change of the network has the node 0.
#[derive(Clone, Debug)]
pub(crate) struct Told {
    pub(crate) entry: Entry,
    pub(crate) kind: Kind,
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
    pub(crate) story: Vec<Told>,
    pub(crate) output: Vec<Output>,
    pub(crate) restarts: Vec<Restart>,
    pub(crate) traffic: Traffic,
    /// The operations, in the order of their requests.
    pub(crate) operations: Vec<Asked>,
    pub(crate) contradiction: Option<Contradiction>,
    /// The notes of guests on the entry or the term that the failure names.
    pub(crate) notes: Vec<(EventRef, NodeId, Body)>,
    /// The event of the failure, and its node.
    pub(crate) failed: Option<(EventRef, Option<NodeId>)>,
    /// The server that sent each answer to a client of guests, by the event of the answer.
    answerers: BTreeMap<u64, NodeId>,
}

fn kind_of(observed: &Observed<'_>) -> Option<Kind> {
    Some(match observed.event {
        Event::Cause(Cause::Crash { .. } | Cause::Decide { decision: Decision::Crash, .. })
        | Event::Effect(Effect::Halted { .. } | Effect::Trapped { .. } | Effect::Exited { .. }) => Kind::Stop,
        Event::Cause(cause) if let Input::Signal { .. } = cause.input() => Kind::Stop,
        Event::Cause(Cause::Boot { .. }) if observed.at > 0 => Kind::Restart,
        Event::Cause(Cause::Pause { .. } | Cause::Resume { .. }) => Kind::Pause,
        Event::Cause(Cause::Decide { decision: Decision::Chance { .. }, .. }) => return None,
        Event::Cause(Cause::Disk { .. } | Cause::Decide { .. } | Cause::Synced { status: ..0, .. }) => Kind::Disk,
        Event::Cause(Cause::Link { .. }) => Kind::Network,
        Event::Cause(Cause::Clock { .. }) if observed.at > 0 => Kind::Clock,
        _ => return None,
    })
}

/// Returns the machines that a text names, in order.
pub(crate) fn named_in(text: &str) -> impl Iterator<Item = NodeId> {
    text.split(|letter: char| !letter.is_alphanumeric()).filter_map(Endpoint::parse).map(Endpoint::program)
}

impl Evidence {
    /// Reads the events of a run. For Raft guests it keeps only what this failure needs.
    #[must_use]
    #[doc(hidden)]
    pub fn of_run<'a>(
        plan: &Plan,
        events: impl Iterator<Item = (Micros, Event<'a>)>,
        failure: Option<&Broken>,
    ) -> Self {
        let (servers, has_programs) = (plan.scenario.nodes, plan.scenario.has_programs());
        let mut all = Self { servers, has_programs, ..Self::default() };
        let (mut timeline, mut kinds, mut files) = (Timeline::of(&plan.scenario), BTreeMap::new(), Files::default());
        let mut programs = has_programs.then(|| plan.program_checks());
        let mut recorder =
            failure.filter(|failure| !has_programs && failure.property == LINEARIZABILITY).map(|_| Recorder::default());
        let subject = failure.map(|failure| crate::failure::Subject::of(&failure.what)).unwrap_or_default();
        let (last, mut sender) = (failure.and_then(|failure| failure.event), None);
        for (index, (at, event)) in (0..).zip(events) {
            let note = if let Event::Effect(Effect::Note { kind, body, .. }) = event {
                Note::decode(kind, body)
            } else {
                None
            };
            let (observed, moment) =
                (Observed { index, at, event: &event, note: note.as_ref() }, EventRef { event: index, at });
            kinds.extend(kind_of(&observed).map(|kind| (index, (kind, event.node().unwrap_or(0)))));
            timeline.observe(&observed);
            timeline.take().into_iter().for_each(|entry| all.add(entry, &observed, &kinds));
            if last.is_some_and(|last| index <= last) {
                all.failed = Some((moment, event.node()));
                let body = note.as_ref().map(|note| &note.body).filter(|body| subject.concerns(body));
                all.notes.extend(body.zip(event.node()).map(|(body, node)| (moment, node, body.clone())));
            }
            if let Some(programs) = &mut programs {
                programs.observe(&observed);
                all.restarts.extend(files.observe(&observed));
                all.traffic.observe(&observed, &files);
            }
            recorder.iter_mut().for_each(|recorder| recorder.observe(index, at, &event));
            match (&event, &recorder) {
                (&Event::Effect(Effect::Printed { node, line }), _) => {
                    all.output.push(Output { moment, node, text: String::from_utf8_lossy(line).into_owned() });
                }
                (Event::Cause(Cause::Deliver { message, .. }), _) => sender = Some(message.from.program()),
                (Event::Effect(Effect::Received { .. }), Some(_)) => {
                    all.answerers.extend(sender.map(|node| (index, node)));
                }
                _ => {}
            }
        }
        all.story.sort_by_key(|told| told.entry.event);
        all.add_history(programs.as_ref().and_then(Programs::judged), recorder.as_ref());
        all
    }

    /// Keeps a sentence of the story, if it is about a fault or the state of a server.
    fn add(&mut self, entry: Entry, observed: &Observed<'_>, kinds: &BTreeMap<u64, (Kind, NodeId)>) {
        let node = named_in(&entry.text).next();
        let is_report = match observed.event {
            Event::Effect(Effect::Printed { .. }) => {
                !entry.text.split(' ').next().is_some_and(|word| word.ends_with(':'))
            }
            _ => observed.note.is_some(),
        };
        let (kind, node) = match (kinds.get(&entry.event), node) {
            (Some((Kind::Network, _)), _) if entry.mark != '·' => (Kind::Network, 0),
            (Some((kind, own)), _) if named_in(&entry.text).any(|node| node == *own) => (*kind, *own),
            (_, Some(node)) if is_report => (if entry.mark == '◆' { Kind::Leads } else { Kind::State }, node),
            _ => return,
        };
        self.story.push(Told { entry, kind, node });
    }

    fn add_history(&mut self, judged: Option<Judged>, recorder: Option<&Recorder>) {
        if let Some(Judged { operations, failed, contradiction, .. }) = judged {
            let all = operations.into_iter().map(|one| (one, false)).chain(failed.into_iter().map(|one| (one, true)));
            let asked = all.filter_map(|(operation, has_failed)| {
                let (began, ended) = self.traffic.span(operation.asked)?;
                Some(Asked { operation, has_failed, began, ended })
            });
            (self.operations, self.contradiction) = (asked.collect(), contradiction);
        } else if let Some(recorder) = recorder {
            let moment = |event| EventRef { event, at: recorder.time(event) };
            let asked = recorder.history().operations.into_iter().map(|operation| {
                let (began, ended) =
                    (moment(operation.asked), operation.answered.as_ref().map(|(event, _)| moment(*event)));
                Asked { operation, has_failed: false, began, ended }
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
