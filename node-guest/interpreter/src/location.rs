//! Names the lines of the script that cause each note and effect.
//!
//! The same few stacks occur again and again. So each one is resolved to lines once, and then has a number.

use crate::exports;
use crate::quickjs::{self, FILE_NAME, Position, TOP_LEVEL};
use raftbox_abi::source::{self, Call};
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

/// The number of innermost calls in a location.
const CALLS_MAX: usize = 4;

/// The number of a call stack, from 1.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Location(pub(crate) u32);

thread_local! {
    static BY_STACK: RefCell<BTreeMap<[Position; CALLS_MAX], Location>> = const { RefCell::new(BTreeMap::new()) };
    /// The bytes of the note of each location.
    static NOTES: RefCell<Vec<&'static [u8]>> = const { RefCell::new(Vec::new()) };
    /// The location that this turn has noted last.
    static NOTED: Cell<Location> = const { Cell::new(Location::NONE) };
}

impl Location {
    /// No line of the script is responsible.
    pub(crate) const NONE: Self = Self(0);

    /// Returns the calls of the script that are running.
    pub(crate) fn current() -> Self {
        let mut stack = [Position::default(); CALLS_MAX];
        if quickjs::stack(&mut stack) == 0 {
            return Self::NONE;
        }
        if let Some(known) = BY_STACK.with_borrow(|locations| locations.get(&stack).copied()) {
            return known;
        }

        let location = Self::from_calls(stack.iter().filter_map(Position::resolve));
        // The memory can run out here, and that error asks for a location too. So no table stays borrowed.
        let mut locations = BY_STACK.take();
        locations.insert(stack, location);
        BY_STACK.set(locations);
        location
    }

    /// Creates a location from the function and the line of each call.
    pub(crate) fn from_calls(calls: impl Iterator<Item = (String, u32)>) -> Self {
        let calls: Vec<_> = calls.take(CALLS_MAX).collect();
        let stack =
            calls.iter().map(|(name, line)| Call { function: function_name(name), file: FILE_NAME, line: *line });

        let mut notes = NOTES.take();
        notes.push(source::encode(&Vec::from_iter(stack)).leak());
        let location = Self(notes.len() as u32);
        NOTES.set(notes);
        location
    }

    pub(crate) fn at_top_level(line: u32) -> Self {
        Self::from_calls([(TOP_LEVEL.into(), line)].into_iter())
    }

    fn bytes(self) -> &'static [u8] {
        let index = (self.0 as usize).checked_sub(1);
        NOTES.with_borrow(|notes| notes.get(index?).copied()).unwrap_or_default()
    }

    /// Returns the line of the innermost call.
    pub(crate) fn line(self) -> Option<u32> {
        Some(source::decode(self.bytes())?.first()?.line)
    }

    /// Makes this the location of the next notes and effects.
    pub(crate) fn note(self) {
        if NOTED.replace(self) != self {
            exports::note(source::LOCATION, self.bytes());
        }
    }

    /// Forgets the last note, as the host does at the start of each turn.
    pub(crate) fn begin_turn() {
        NOTED.set(Self::NONE);
    }
}

/// Replaces the placeholders of QuickJS.
fn function_name(name: &str) -> &str {
    match name {
        "" | "<anonymous>" => "a function",
        TOP_LEVEL => "the top level",
        name => name,
    }
}
