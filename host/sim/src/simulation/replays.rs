//! Repeats a recorded run from its causes, without a scheduler.
//!
//! A *cause* is an input of the world, such as a message that arrives. The causes alone reproduce every effect.
//!
//! One kind is special. A [`Cause::Decide`] records a fault in the middle of a node's turn, such as a failed write.
//! Every other cause begins a *step*, which consists of that cause and its effects, but a decision does not. The
//! world's injector gets all such decisions in advance, and repeats each in its turn.

use super::record::Record;
use crate::engine::{Abort, Engine};
use crate::world::World;
use crate::world::injector::Injector;
use crate::world::turn::{LogLine, Turn};
use raftbox_event::trace::{self, Keep};
use raftbox_event::{Cause, Event, EventNumber, Micros, NodeId};
use raftbox_observe::Observed;
use raftbox_scenario::plan::Header;
use std::rc::Rc;

/// Runs recorded causes again. Returns the record, and the number of turns (calls into nodes). `identity` is the
/// encoded header, with which the hash of the events starts.
///
/// # Errors
/// If the engine failed.
pub fn replay<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    identity: &[u8],
    causes: &[(Micros, Cause)],
    keep: Keep,
    mut observer: impl FnMut(&Observed<'_>, &[LogLine]),
) -> Result<(Record, u64), Abort> {
    let mut world = recorded_world(engine, header, causes)?;
    let mut record = Record::with_identity(header, identity, keep);
    for (at, cause) in causes {
        if begins_step(cause) {
            world.apply(*at, cause)?;
            record.add_step(world.last_turn(), *at, cause.clone(), None, &mut observer);
        }
    }
    record.checkers.finish();
    Ok((record, world.turns()))
}

/// Returns the world after the first `steps` steps of recorded causes.
///
/// # Errors
/// If the engine failed.
pub fn world_after<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    causes: &[(Micros, Cause)],
    steps: usize,
) -> Result<World<E>, Abort> {
    let mut world = recorded_world(engine, header, causes)?;
    for (at, cause) in causes.iter().filter(|(_, cause)| begins_step(cause)).take(steps) {
        world.apply(*at, cause)?;
    }
    Ok(world)
}

/// One step of a recorded run.
#[derive(Clone, Debug)]
pub struct RecordedStep<'a> {
    /// The number of its first event, which is its cause.
    pub first: EventNumber,
    /// Its time.
    pub at: Micros,
    /// Its cause.
    pub cause: Cause,
    /// Its other events.
    pub effects: Vec<Event<'a>>,
}

impl<'a> RecordedStep<'a> {
    /// Divides the events of a run into its steps.
    pub fn all(events: impl Iterator<Item = (Micros, Event<'a>)>) -> impl Iterator<Item = Self> {
        let continues_step = |event: &Event<'_>| !matches!(event, Event::Cause(cause) if begins_step(cause));
        let mut events = EventNumber::enumerate(events).peekable();
        std::iter::from_fn(move || {
            let (first, (at, Event::Cause(cause))) = events.next()? else { return None };
            let mut effects = Vec::new();
            while let Some((_, (_, event))) = events.next_if(|(_, (_, event))| continues_step(event)) {
                effects.push(event);
            }
            Some(Self { first, at, cause, effects })
        })
    }

    /// Returns the machine that gets its cause. Unlike [`Event::node`], that can be a client that receives a message.
    #[must_use]
    pub fn machine(&self) -> Option<NodeId> {
        match &self.cause {
            Cause::Deliver { message, .. } => Some(message.to.program()),
            cause => Event::Cause(cause.clone()).node(),
        }
    }

    /// Applies its cause to a world that has had the steps before it. Returns whether that gives the same events.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn repeats_in<E: Engine<Turn>>(&self, world: &mut World<E>) -> Result<bool, Abort> {
        let repeated = world.apply(self.at, &self.cause)?;
        let has_same_count = repeated.ends().len() == self.effects.len() + 1;
        Ok(has_same_count && (1..).zip(&self.effects).all(|(index, effect)| repeated.event(index) == *effect))
    }

    /// Returns its other events with their numbers.
    pub fn numbered_effects(&self) -> impl Iterator<Item = (EventNumber, &Event<'a>)> {
        (self.first.get() + 1..).map(EventNumber::new).zip(&self.effects)
    }
}

/// Creates the world in which the steps of these events repeat.
///
/// # Errors
/// If the engine failed.
pub fn world_for_events<'a, E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    events: impl Iterator<Item = (Micros, Event<'a>)>,
) -> Result<World<E>, Abort> {
    let decisions = events.filter(|(_, event)| matches!(event, Event::Cause(Cause::Decide { .. })));
    recorded_world(engine, header, &trace::causes(decisions))
}

/// Creates a world in its initial state, whose injector repeats the decisions among these recorded causes.
fn recorded_world<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    causes: &[(Micros, Cause)],
) -> Result<World<E>, Abort> {
    let decisions = causes.iter().filter_map(|(_, cause)| match cause {
        Cause::Decide { node, boot, call, n, decision } => Some(((*node, *boot, *call, *n), *decision)),
        _ => None,
    });
    World::new(engine, Rc::new(header.setup()), Injector::recorded(decisions))
}

fn begins_step(cause: &Cause) -> bool {
    !matches!(cause, Cause::Decide { .. })
}
