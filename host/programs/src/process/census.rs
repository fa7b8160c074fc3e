//! Remembers which source line has created each descriptor and task of a server.
//!
//! At the end of a run, a [census](raftbox_observe::census) counts the server's memory, tasks (threads or goroutines)
//! and descriptors, to find leaks. It also names the line that has created most of them. `calls::census` takes it, and
//! keeps its state in a [`CensusTaker`].

use raftbox_observe::census::Origin;
use raftbox_observe::source::Frame;
use raftbox_sim::engine::wasmtime::Unwinder;
use std::collections::BTreeMap;

/// The first this many descriptors of a process all get a source line. After that, only a descriptor whose number is at
/// least this high gets one. Reading a stack is slow, and many servers open a connection for each message. A new
/// descriptor has the lowest free number, so any large leak reaches such numbers.
const DESCRIPTORS_WITH_LINE: u32 = 32;

/// The state of a server's census.
pub(crate) struct CensusTaker {
    /// Turns the program's stack into source lines.
    pub(crate) unwinder: Unwinder,
    /// Whether the program takes part, as Go's runtime does. Only it knows its goroutines and its live memory.
    pub(crate) is_answered_by_program: bool,
    /// Whether the simulator has asked for a census, and the program does not know that yet.
    pub(crate) is_due: bool,
    /// The line that has created each descriptor, by its number. An entry stays until that number is used again.
    pub(crate) descriptor_lines: BTreeMap<u32, Option<String>>,
    /// The same for each thread, by its ID.
    pub(crate) thread_lines: BTreeMap<u32, Option<String>>,
    /// The line that has started each goroutine that the program has reported.
    pub(crate) goroutine_lines: Vec<Option<String>>,
    /// How many descriptors the process has created.
    created_count: u32,
}

impl CensusTaker {
    pub(crate) fn new(unwinder: Unwinder) -> Self {
        Self {
            unwinder,
            is_answered_by_program: false,
            is_due: false,
            descriptor_lines: BTreeMap::new(),
            thread_lines: BTreeMap::new(),
            goroutine_lines: Vec::new(),
            created_count: 0,
        }
    }

    /// Counts a new descriptor, and returns whether it gets a line.
    pub(crate) fn add_descriptor(&mut self, fd: u32) -> bool {
        self.descriptor_lines.remove(&fd);
        self.created_count = self.created_count.saturating_add(1);
        self.created_count <= DESCRIPTORS_WITH_LINE || fd >= DESCRIPTORS_WITH_LINE
    }
}

/// Returns the innermost line of a stack in the user's own code, or else its innermost one.
pub(crate) fn creating_line(stack: &[Frame]) -> Option<String> {
    let frame = stack.iter().find(|frame| !frame.in_dependency).or(stack.first())?;
    Some(format!("{}:{}", frame.file, frame.line))
}

/// Returns the line that occurs most often. Of several, that is the last by its text.
pub(crate) fn most_frequent<'a>(lines: impl Iterator<Item = &'a Option<String>>) -> Option<Origin> {
    let mut counts = BTreeMap::<&str, u64>::new();
    for line in lines.flatten() {
        *counts.entry(line).or_default() += 1;
    }
    let (line, count) = counts.into_iter().max_by_key(|(_, count)| *count)?;
    Some(Origin { line: line.to_owned(), count })
}
