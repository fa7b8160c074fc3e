//! Finds the moment that a user of the debugger names, and follows a message back to its sender.
//!
//! A *moment* is the execution of one statement, and the *trace* lists them all. Only code with *probes*, the
//! debugger's hooks, has moments. The user often knows only an event from the story of the run. A *step* of a run is
//! one input of a machine, its *cause*, with the *effects* of the turn that handles it:
//!
//! ```text
//! event                            its moment
//! e120  cause: a packet arrives    the first statement of that turn
//! e121  effect: a line is printed  the last statement of the goroutine that printed it
//! e122  effect: a packet is sent   the statement that passed its data to the socket, or to a library
//! ```
//!
//! `origins` finds those statements. If it does not know one, the nearest statement stands in, with a note.

use crate::code::Language;
use crate::error::{Error, Result};
use crate::moment::Moment;
use crate::replay::{ClusterRun, Subject};
use crate::session::Session;
use raftbox_event::datagram::Packet;
use raftbox_event::{Cause, Effect, Endpoint, Event, EventNumber, MessageName, NodeId, names};
use raftbox_sim::simulation::RecordedStep;
use std::str::FromStr;

/// A moment in the words of a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MomentName {
    /// `@4711`, from an earlier answer.
    Position(Moment),
    /// `e120`: the statement behind an event.
    Event(u64),
    /// `failure`: the statement behind the event that violates a property. In a test, it is the first that fails or
    /// panics. A run without such a statement has its last one.
    Failure,
}

impl FromStr for MomentName {
    type Err = String;

    fn from_str(text: &str) -> std::result::Result<Self, String> {
        let name = match text.split_at_checked(1) {
            _ if text == "failure" => Some(Self::Failure),
            Some(("@", digits)) => digits.parse().ok().map(|number| Self::Position(Moment(number))),
            Some(("e", digits)) => digits.parse().ok().map(Self::Event),
            _ => None,
        };
        name.ok_or_else(|| "expected an event such as e120, a position such as @4711, or `failure`".into())
    }
}

/// The moment that a name leads to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resolved {
    /// The moment.
    pub moment: Moment,
    /// A note for the user, for example if the moment only stands in for one that raftbox does not know.
    pub note: Option<String>,
}

impl Resolved {
    fn exact(moment: Moment) -> Self {
        Self { moment, note: None }
    }
}

/// Whether an event of a step is the departure of a message.
fn is_packet(step: &RecordedStep<'_>, event: u64) -> bool {
    step.numbered_effects()
        .any(|(number, effect)| number.get() == event && matches!(effect, Event::Effect(Effect::Sent { .. })))
}

impl Session {
    /// Returns the moment with a name.
    ///
    /// # Errors
    /// If the run has no such moment.
    pub fn resolve(&self, name: MomentName) -> Result<Resolved> {
        let last = self.trace.last();
        match (name, &*self.subject) {
            (MomentName::Position(moment), _) if (Moment(1)..=last).contains(&moment) => Ok(Resolved::exact(moment)),
            (MomentName::Position(moment), _) => {
                Err(Error::Question(format!("there is no {moment}; the run has @1 to {last}")))
            }
            (MomentName::Event(number), _) => self.moment_of_event(number),
            (MomentName::Failure, Subject::Cluster(run)) => {
                let Some(event) = run.failure else { return Ok(Resolved::exact(last)) };
                Ok(self.moment_of_event(event).unwrap_or_else(|reason| Resolved {
                    moment: last,
                    note: Some(format!("{reason}. This is only the last line of the run")),
                }))
            }
            (MomentName::Failure, Subject::Test(_)) => {
                Ok(Resolved::exact(self.trace.failures.first().copied().unwrap_or(last)))
            }
        }
    }

    fn cluster_run(&self) -> Result<&ClusterRun> {
        match &*self.subject {
            Subject::Cluster(run) => Ok(run),
            Subject::Test(_) => {
                Err(Error::Question("only a cluster has events and messages, and this is a test".into()))
            }
        }
    }

    /// Returns the step of the run that has an event.
    fn step_with(&self, event: u64) -> Result<RecordedStep<'_>> {
        let mut last_event = 0;
        for step in self.cluster_run()?.steps() {
            last_event = step.first.get() + step.effects.len() as u64;
            if last_event >= event {
                return Ok(step);
            }
        }
        Err(Error::Question(format!("there is no e{event}; the debugger has the run up to e{last_event}")))
    }

    /// Returns the statement that has caused an effect, or the first one after a cause.
    ///
    /// A client without probes prints an answer when the reply arrives. Such an event leads to the server's write of
    /// that reply.
    fn moment_of_event(&self, event: u64) -> Result<Resolved> {
        if let Some(origins) = self.trace.origins.get(&event) {
            return Ok(self.first_origin(event, origins));
        }
        let step = self.step_with(event)?;
        let node = step.machine();
        if !self.has_probes(node) {
            let Cause::Deliver { message, .. } = step.cause else {
                return Err(Error::Question(format!(
                    "e{event} happens on no machine with probes, and follows no message from one"
                )));
            };
            return self.moment_of_send(message);
        }

        // A program in Rust drops its variables between a panic and its exit.
        let is_exit = |(number, effect): (EventNumber, &Event<'_>)| {
            number.get() == event && matches!(effect, Event::Effect(Effect::Exited { .. }))
        };
        let is_in_step = |moment: &&Moment| self.trace.stretch(**moment).turn == step.first.get();
        if let Some(panic) = self.trace.failures.iter().find(is_in_step)
            && step.numbered_effects().any(is_exit)
        {
            return Ok(Resolved::exact(*panic));
        }

        let stretches = self.trace.stretches.iter().enumerate();
        let mut of_node = stretches.filter(|(_, stretch)| self.trace.processes[&stretch.process].node == node);
        if event == step.first.get()
            && let Some((_, stretch)) = of_node.clone().find(|(_, stretch)| stretch.turn == event)
        {
            return Ok(Resolved::exact(stretch.first));
        }
        let (index, _) = of_node
            .rfind(|(_, stretch)| stretch.event < Some(event))
            .ok_or_else(|| Error::Question(format!("no line with probes has run on that machine before e{event}")))?;
        let moment = Moment(*self.trace.numbers_of(index).end());

        // In Rust, only the packets of programs have origins. Any other effect belongs to the last statement.
        let language = self.statement(moment).0.language();
        let lacks_origin = language == Language::Go || (!self.cluster_run()?.has_guests() && is_packet(&step, event));
        let doubt = if event == step.first.get() {
            Some(format!("the turn of e{event} runs no line with probes"))
        } else {
            lacks_origin.then(|| format!("raftbox does not know the {} behind e{event}", language.task_word()))
        };
        let note = doubt.map(|doubt| format!("{doubt}. This is only the last line that its machine ran before"));
        Ok(Resolved { moment, note })
    }

    /// Returns the first of the origins of an effect. A packet has several if it carries the data of several tasks.
    fn first_origin(&self, event: u64, origins: &[Moment]) -> Resolved {
        let note = (origins.len() > 1).then(|| {
            let word = self.statement(origins[0]).0.language().task_word();
            let moments = names(origins.iter().map(Moment::to_string));
            format!("the packet of e{event} has data of several {word}s, from {moments}. This is only the first")
        });
        Resolved { moment: origins[0], note }
    }

    fn has_probes(&self, node: Option<NodeId>) -> bool {
        node.is_some() && self.trace.processes.values().any(|process| process.node == node)
    }

    /// Returns the moment in which the data of a message was written to its socket.
    fn moment_of_send(&self, message: MessageName) -> Result<Resolved> {
        let run = self.cluster_run()?;
        let send = (0..).zip(run.file.events()).find_map(|(number, (_, event))| match event {
            Event::Effect(Effect::Sent { message: sent, bytes, .. }) if sent == message => Some((number, bytes)),
            _ => None,
        });
        let (event, bytes) = send.ok_or_else(|| Error::Question(format!("no event of this run sends {message}")))?;

        if !self.has_probes(Some(message.from.program())) {
            let kind = if matches!(message.from, Endpoint::Client(_)) { "client" } else { "server" };
            let sender = message.from;
            return Err(Error::Question(format!(
                "the {kind} {sender} has sent {message} in e{event}, and it has no probes"
            )));
        }
        // A guest, a Raft written for raftbox, sends no packets of TCP or UDP.
        if !run.has_guests() && Packet::read(bytes).is_none_or(|packet| packet.bytes.is_empty()) {
            return Err(Error::Question(format!(
                "{message} has no data from its program: the machine has sent it by itself, in e{event}"
            )));
        }
        self.moment_of_event(event)
    }

    /// Finds the message whose arrival has begun the turn of a moment, and returns the moment in which its sender wrote
    /// it.
    ///
    /// # Errors
    /// If no message from a program with probes has begun that turn.
    pub fn sender(&self, name: MomentName) -> Result<Resolved> {
        // The account describes the turn of the violating event, which need not be the turn of its moment.
        let event = match (name, self.cluster_run()?.failure) {
            (MomentName::Event(event), _) | (MomentName::Failure, Some(event)) => event,
            _ => self.trace.stretch(self.resolve(name)?.moment).turn,
        };
        let step = self.step_with(event)?;

        // A library can send a reply in a later turn than its line, and Go sleeps between a panic and its exit.
        if let Some(origins) = self.trace.origins.get(&event)
            && let turn = self.trace.stretch(origins[0]).turn
            && turn != step.first.get()
            && (is_packet(&step, event) || !matches!(step.cause, Cause::Deliver { .. }))
        {
            let Resolved { moment, note } = self.sender(MomentName::Event(turn))?;
            let remark =
                format!("the line behind e{event} ran in an earlier turn, and the message of e{turn} began that");
            return Ok(Resolved { moment, note: note.or(Some(remark)) });
        }
        if let Cause::Deliver { message, .. } = step.cause {
            return self.moment_of_send(message);
        }

        // A server often stores a message, and goes on when its disk has answered.
        let node = step.machine();
        let is_arrival = |earlier: &RecordedStep<'_>| {
            let has_run_code =
                || self.trace.stretches.binary_search_by_key(&earlier.first.get(), |stretch| stretch.turn).is_ok();
            matches!(earlier.cause, Cause::Deliver { message, .. } if Some(message.to.program()) == node)
                && has_run_code()
        };
        let earlier_steps = self.cluster_run()?.steps().take_while(|earlier| earlier.first < step.first);
        let advice = earlier_steps.filter(is_arrival).last().map(|arrival| {
            format!(". The last one before it arrived in e{}, but need not be its cause", arrival.first)
        });
        let reason = "a timer, the disk or a start has begun this turn, and no message";
        Err(Error::Question(format!("{reason}{}", advice.unwrap_or_default())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_an_event_a_position_or_the_failure() {
        assert_eq!("e12".parse(), Ok(MomentName::Event(12)));
        assert_eq!("@12".parse(), Ok(MomentName::Position(Moment(12))));
        assert_eq!("failure".parse(), Ok(MomentName::Failure));
        assert!(["", "12", "e", "@-1", "é1"].iter().all(|text| text.parse::<MomentName>().is_err()));
    }
}
