//! Log lines of nodes in the story: errors, and the last lines before a node traps or halts.
//!
//! A node can log thousands of lines, so the story has a limited number, and counts the others.

use super::sentence::Story;
use crate::marks::Tone;
use crate::phrases::log_line;
use raftbox_event::sorted::{Map, Set};
use raftbox_event::{Effect, Endpoint, Event, NodeId, one_line};
use raftbox_observe::EventRef;
use std::collections::VecDeque;

/// The most errors in the story. Each text counts once, because a node often repeats it.
const ERRORS_MAX: usize = 20;
/// The number of lines before a trap or a halt.
const LAST_LINES: usize = 3;
/// The number of traps and halts that have these lines.
const ENDS_MAX: usize = 5;

/// A logged line as a sentence.
#[derive(Clone, Debug)]
struct LoggedLine {
    /// The event before the line.
    after: EventRef,
    level: u32,
    text: String,
}

/// The log lines that the story may need.
#[derive(Clone, Debug, Default)]
pub(super) struct LogLines {
    /// The last lines of each node since it started, without errors.
    last: Map<NodeId, VecDeque<LoggedLine>>,
    errors: Set<String>,
    /// Whether the last event was a trap. Then the lines after it are its reason.
    is_trap: bool,
    ends: usize,
    /// The number of lines that are not in the story.
    hidden: u64,
}

fn add_line(story: &mut Story, LoggedLine { after, level, text }: &LoggedLine) {
    let (mark, tone) = if *level == 1 { ('!', Tone::Bad) } else { ('·', Tone::Faint) };
    story.add_at(*after, mark, tone, text.clone());
}

impl LogLines {
    /// Adds the last lines of a node that traps or halts to the story.
    pub(super) fn observe(&mut self, event: &Event<'_>, story: &mut Story) {
        self.is_trap = matches!(event, Event::Effect(Effect::Trapped { .. }));
        let Event::Effect(Effect::Halted { node, .. } | Effect::Trapped { node }) = event else { return };
        let last = self.last.remove(node).unwrap_or_default();
        if !last.is_empty() && self.ends < ENDS_MAX {
            self.ends += 1;
            self.hidden -= last.len() as u64;
            last.iter().for_each(|line| add_line(story, line));
        }
    }

    /// Takes a line of a node into account.
    pub(super) fn add(&mut self, node: NodeId, level: u32, text: &str, story: &mut Story) {
        let sentence = if self.is_trap {
            format!("{}: {}", Endpoint::of_node(node), one_line(text))
        } else {
            log_line(node, level, text)
        };
        let line = LoggedLine { after: story.now(), level, text: sentence };
        if level == 1 && self.errors.len() < ERRORS_MAX && self.errors.insert(line.text.clone()) {
            return add_line(story, &line);
        }
        self.hidden += 1;
        if level > 1 {
            let last = self.last.or_default(node);
            last.push_back(line);
            if last.len() > LAST_LINES {
                last.pop_front();
            }
        }
    }

    /// Returns the number of lines that are not in the story.
    pub(super) fn hidden(&self) -> u64 {
        self.hidden
    }
}
