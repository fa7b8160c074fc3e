//! The simulated time, and everything that is going to happen.
//!
//! The parts of the scheduler put their decisions here, in one of two forms:
//!
//! - An [`Action`] is ready: the world gets it at the current time, after the actions that were ready before it.
//! - An [`Item`] is scheduled for some time. The scheduler decides only at that time which action it becomes, if any.
//!
//! A ready action has not happened yet. For example, a node counts as up until the scheduler observes its crash.

use super::queue::{Due, Item, Queue};
use crate::world::injector::Injection;
use raftbox_event::{Cause, Micros};
use std::collections::VecDeque;

/// The next thing that the world must do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Apply this *cause*: an input of the simulated world, such as a crash or the arrival of a message.
    Apply(Cause),
    /// Give this fault to the injector.
    Order(Injection),
}

/// The current time, the ready actions and the scheduled items.
#[derive(Clone, Debug)]
pub(super) struct Timeline {
    now: Micros,
    ready: VecDeque<Action>,
    queue: Queue,
}

impl Timeline {
    /// Starts at time 0. The seed orders the items that have the same time.
    pub(super) fn new(seed: u64) -> Self {
        Self { now: 0, ready: VecDeque::new(), queue: Queue::new(seed) }
    }

    #[inline]
    pub(super) fn now(&self) -> Micros {
        self.now
    }

    #[inline]
    pub(super) fn advance_to(&mut self, at: Micros) {
        assert!(at >= self.now, "time never goes back");
        self.now = at;
    }

    /// Makes a cause ready, for the world to apply.
    pub(super) fn apply(&mut self, cause: Cause) {
        self.ready.push_back(Action::Apply(cause));
    }

    /// Makes a fault ready for the world's injector, which causes the faults within a call into a node.
    pub(super) fn inject(&mut self, injection: Injection) {
        self.ready.push_back(Action::Order(injection));
    }

    pub(super) fn has_ready(&self) -> bool {
        !self.ready.is_empty()
    }

    #[inline]
    pub(super) fn pop_ready(&mut self) -> Option<Action> {
        self.ready.pop_front()
    }

    /// Replaces the ready actions, and returns the previous ones.
    pub(super) fn replace_ready(&mut self, actions: VecDeque<Action>) -> VecDeque<Action> {
        std::mem::replace(&mut self.ready, actions)
    }

    #[inline]
    pub(super) fn schedule(&mut self, at: Micros, item: Item) {
        self.queue.push(at, item);
    }

    /// Gives an item the current time, without scheduling it.
    pub(super) fn due_now(&self, item: Item) -> Due {
        self.queue.due(self.now, item)
    }

    #[inline]
    pub(super) fn queue(&self) -> &Queue {
        &self.queue
    }

    #[inline]
    pub(super) fn queue_mut(&mut self) -> &mut Queue {
        &mut self.queue
    }
}
