//! Runs of Raft nodes that raftbox has only watched, as in the lab of a course. They cannot run again, so their events also have the result.

use crate::failure::Line;
use crate::timeline::seconds;
use crate::view::EventRef;
use raftbox_abi::note::OWN_KINDS;
use raftbox_event::{Effect, Event, Micros, NodeId, printable};
use raftbox_scenario::plan::Header;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The guest in the header of such a run. Its messages are their own words.
pub const GUEST: &str = "recorded";
/// The kind of the note with the hash and the label of a command.
pub const COMMAND: u32 = OWN_KINDS | 0x7262_0001;
/// The kind of the last note. It has a list in JSON: the names of the checked rules, and the [`Finding`] or `null`.
pub const RESULT: u32 = OWN_KINDS | 0x7262_0002;

/// Whether a header is that of such a run.
#[must_use]
pub fn is_one(header: &Header) -> bool {
    header.guests.first().is_some_and(|guest| guest == GUEST)
}

/// A wrong step, or the reason for a standstill.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Finding {
    /// The name of the rule.
    pub property: String,
    /// Its sentence.
    pub promise: String,
    /// The step.
    pub broken: String,
    /// The server.
    pub server: NodeId,
    /// The line and the function in its sources, or an empty text.
    pub place: String,
    /// The same for an earlier step that is probably its cause.
    pub suspect: String,
    /// The built-in lesson about the rule, or an empty text.
    pub lesson: String,
    /// The event.
    pub event: u64,
    /// Its time.
    #[serde(rename = "at_us")]
    pub time: Micros,
    /// The events that concern it, in order.
    pub chain: Vec<Line>,
}

impl Finding {
    /// Creates a finding. `rule` has its name, its sentence and its lesson.
    #[must_use]
    pub fn new(moment: EventRef, rule: [&str; 3], broken: String, chain: Vec<Line>) -> Self {
        let [property, promise, lesson] = rule.map(str::to_owned);
        Self {
            property,
            promise,
            broken,
            server: 0,
            place: String::new(),
            suspect: String::new(),
            lesson,
            event: moment.event,
            time: moment.at,
            chain,
        }
    }

    /// Sets the server, the place and the suspect.
    #[must_use]
    pub fn at(self, server: NodeId, places: [&str; 2]) -> Self {
        let [place, suspect] = places.map(|place| printable(place).into_owned());
        Self { server, place, suspect, ..self }
    }

    /// Returns it as one line.
    #[must_use]
    pub fn summary(&self) -> String {
        let place = [&self.suspect, &self.place].into_iter().find(|place| !place.is_empty());
        let place = place.map(|place| format!(" ({place})")).unwrap_or_default();
        format!("{}: {}{place}", self.property, self.broken)
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut row = |word: &str, mark: char, text: &str| writeln!(f, "{word:>10}  {mark} {text}");
        row("rule", ' ', &format!("{}: {}", self.property, self.promise))?;
        row("broken", ' ', &self.broken)?;
        if !self.place.is_empty() {
            row("seen at", ' ', &self.place)?;
        }
        if !self.suspect.is_empty() {
            row("suspect", '!', &self.suspect)?;
        }
        self.chain.iter().try_for_each(|line| row(&seconds(line.at), line.mark, &line.text))?;
        row("servers", ' ', "S1 has me = 0, S2 has me = 1, and so on")?;
        if self.lesson.is_empty() { Ok(()) } else { row("lesson", ' ', &format!("raftbox lesson {}", self.lesson)) }
    }
}

/// Returns the checked rules and the finding in the events of a run, if it is such a run.
#[must_use]
pub fn result<'a>(events: impl Iterator<Item = (Micros, Event<'a>)>) -> Option<(Vec<String>, Option<Finding>)> {
    match events.last()? {
        (_, Event::Effect(Effect::Note { kind: RESULT, body, .. })) => serde_json::from_slice(body).ok(),
        _ => None,
    }
}
