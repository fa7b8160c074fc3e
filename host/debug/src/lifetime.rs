//! Decides whether a variable of Rust that is in scope still has its value. DWARF always claims that it has.
//!
//! ```text
//! let entries = read_log();
//! let count = entries.len();
//! send(entries).await;        `entries` is moved, and `count` is not needed again, so the future keeps neither
//! finish();                   both are in scope, and their places in the new frame have the bytes of other calls
//! ```
//!
//! The debugger numbers each execution of a statement, a *moment*. An [`Activation`] has the latest moment of each
//! statement that one call has run. Those show when the call has entered the scope of a variable.

use crate::declarations::is_immutable;
use crate::dwarf::lines::Line;
use crate::dwarf::scopes::{Function, Variable};
use crate::image::Image;
use crate::moment::Moment;
use crate::tracker::Activation;
use crate::value::{Missing, Place, ReadResult};

/// A variable in one call of its function.
pub(crate) struct Lifetime<'a> {
    pub(crate) image: &'a Image,
    pub(crate) function: &'a Function,
    pub(crate) activation: &'a Activation,
    pub(crate) variable: &'a Variable,
}

/// The position of a statement relative to the scope of a variable.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    Inside,
    Outside,
}

impl Lifetime<'_> {
    /// Checks the `place` of the variable at a line. Returns an error if the variable was lost at an `.await`. For an
    /// immutable variable, the result also has the moment since which it is constant.
    pub(crate) fn check(&self, place: Place, line: &Line) -> ReadResult<Place> {
        let last_outside = self.visits(Side::Outside).max();

        // The first statement of an `async` body only jumps to the `.await` at which it continues.
        let has_entered_scope = self.variable.is_argument || last_outside > self.activation.first;
        let is_in_frame = place.address().is_some_and(|address| self.activation.frame.contains(&address));
        if is_in_frame && !has_entered_scope && self.image.dwarf.is_async_body(self.function.id) {
            return Err(Missing::LostAtAwait);
        }

        let sources = &self.image.tables.sources;
        let lines = sources.lines(&sources.file(&line.file));
        let declaration = self.variable.declared_in.and_then(|number| lines.get((number as usize).checked_sub(1)?));
        if !declaration.is_some_and(|text| is_immutable(text, self.variable.name)) {
            return Ok(place);
        }
        let constant_since = self.visits(Side::Inside).filter(|moment| Some(*moment) > last_outside).min();
        Ok(Place { constant_since, ..place })
    }

    /// Returns the latest moment of each statement of the call inside the scope of the variable, or outside it.
    fn visits(&self, side: Side) -> impl Iterator<Item = Moment> {
        self.activation.visits.iter().filter_map(move |(site, moment)| {
            let address = self.image.statement(*site).address;
            let own_side = if self.function.is_in_scope(self.variable, address) { Side::Inside } else { Side::Outside };
            (own_side == side).then_some(*moment)
        })
    }
}
