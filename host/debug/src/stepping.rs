//! The debugger's steps "into", "over" and "out", forwards and backwards, within one goroutine or thread (a *task*).
//!
//! A step runs nothing. It searches the *trace*, which has the statement and the call depth of each *moment*, each
//! execution of a statement in the run.

use crate::moment::Moment;
use crate::session::Session;

/// The direction of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// To a later moment.
    Forward,
    /// To an earlier one.
    Backward,
}

/// The lines at which a step can end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Motion {
    /// Any line, also one in a function that the current line calls.
    Into,
    /// A line of this call or of a caller.
    Over,
    /// A line of a caller.
    Out,
}

impl Direction {
    /// Returns the first of some moments that lies in this direction from another. They must be in the order of the
    /// run.
    pub fn nearest(self, from: Moment, mut moments: impl DoubleEndedIterator<Item = Moment>) -> Option<Moment> {
        match self {
            Self::Forward => moments.find(|moment| *moment > from),
            Self::Backward => moments.rfind(|moment| *moment < from),
        }
    }
}

impl Session {
    /// Returns the depth of a moment's call: the number of frames with probes, and then that of inlined calls.
    pub(crate) fn level(&self, moment: Moment) -> (u16, usize) {
        (self.trace.point(moment).depth, self.statement(moment).1.inline_depth)
    }

    /// Returns the line of the same task to which a step leads. There is none at the start or at the end of that task.
    #[must_use]
    pub fn step(&self, from: Moment, motion: Motion, direction: Direction) -> Option<Moment> {
        let level = self.level(from);
        let is_stop = |moment: &Moment| {
            let is_ahead = (*moment > from) == (direction == Direction::Forward);
            is_ahead
                && self.trace.point(*moment).begins_line
                && match motion {
                    Motion::Into => true,
                    Motion::Over => self.level(*moment) <= level,
                    Motion::Out => self.level(*moment) < level,
                }
        };
        let stop = direction.nearest(from, self.trace.moments_of_task(from).filter(is_stop))?;

        // From the middle of a line, the nearest stop backwards is the start of that same line.
        let is_own_line = direction == Direction::Backward
            && !self.trace.point(from).begins_line
            && self.level(stop) == level
            && self.statement(stop).1.line == self.statement(from).1.line;
        if is_own_line { self.step(stop, motion, direction) } else { Some(stop) }
    }
}
