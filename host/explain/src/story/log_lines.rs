//! Chooses the log lines for the *story*, the list of a run's important events. It quotes errors, and the last lines
//! before a node traps or halts.
//!
//! A node *traps* if it panics, and *halts* if it stops itself. A node can log thousands of lines, so the story has a
//! limited number, and counts the others. Log lines are no events of the run: the caller of the story passes each
//! one after the event that it follows.

use super::sentence::Story;
use crate::marks::Tone;
use crate::phrases::log_line;
use raftbox_event::sorted::{Map, Set};
use raftbox_event::{Effect, Endpoint, Event, NodeId, one_line};
use raftbox_observe::EventRef;
use std::collections::VecDeque;

/// The level of an error. Less important lines have higher levels.
const ERROR_LEVEL: u32 = 1;
/// The most errors in the story. Each text counts once, because a node often repeats it.
const ERRORS_MAX: usize = 20;
/// The number of lines before a trap or a halt.
const LAST_LINES: usize = 3;
/// The number of traps and halts that have these lines.
const FAILURES_MAX: usize = 5;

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
    /// The last lines of each node since it last trapped or halted, without errors.
    recent: Map<NodeId, VecDeque<LoggedLine>>,
    /// The texts of the errors in the story.
    errors: Set<String>,
    /// Whether the last event was a trap. Then the lines after it are its reason.
    follows_trap: bool,
    quoted_failures: usize,
    /// The number of lines that are not in the story.
    hidden: u64,
}

fn add_line(story: &mut Story, LoggedLine { after, level, text }: &LoggedLine) {
    let (mark, tone) = if *level == ERROR_LEVEL { ('!', Tone::Bad) } else { ('·', Tone::Faint) };
    story.add_at(*after, mark, tone, text.clone());
}

impl LogLines {
    /// Adds the last lines of a node that traps or halts to the story.
    pub(super) fn observe(&mut self, event: &Event<'_>, story: &mut Story) {
        self.follows_trap = matches!(event, Event::Effect(Effect::Trapped { .. }));
        let Event::Effect(Effect::Halted { node, .. } | Effect::Trapped { node }) = event else { return };
        let last = self.recent.remove(node).unwrap_or_default();
        if !last.is_empty() && self.quoted_failures < FAILURES_MAX {
            self.quoted_failures += 1;
            self.hidden -= last.len() as u64;
            for line in &last {
                add_line(story, line);
            }
        }
    }

    /// Quotes a new error at once, and keeps any other line in case the node fails.
    pub(super) fn add(&mut self, node: NodeId, level: u32, text: &str, story: &mut Story) {
        let sentence = if self.follows_trap {
            format!("{}: {}", Endpoint::of_node(node), one_line(text))
        } else {
            log_line(node, level, text)
        };
        let line = LoggedLine { after: story.now(), level, text: sentence };

        if level == ERROR_LEVEL && self.errors.len() < ERRORS_MAX && self.errors.insert(line.text.clone()) {
            return add_line(story, &line);
        }

        self.hidden += 1;
        if level > ERROR_LEVEL {
            let last = self.recent.or_default(node);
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
