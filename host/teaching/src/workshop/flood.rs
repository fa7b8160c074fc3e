//! Limits the work of a run, so that a script that floods the network gets a result within seconds.
//!
//! The simulated network carries any number of messages. So if each reply causes two requests, simulated time almost
//! stands still. Each limit applies to all servers together, in each second of the run.

use raftbox_abi::source;
use raftbox_event::{Cause, Effect, Event, Micros};
use raftbox_observe::Observed;
use raftbox_observe::source::{Frame, Stack};
use std::collections::BTreeMap;
use std::fmt;

/// The name that a failure has instead of a property's name, if its run exceeds a limit.
pub(super) const FLOOD: &str = "flood";

/// The rule that these limits stand for.
pub(super) const FLOOD_RULE: &str = "A server sends a message or starts a timer only if it has a reason";

const SECOND: Micros = 1_000_000;
const MESSAGES_MAX: usize = 10_000;
const MEBIBYTES_MAX: usize = 16;
/// The most timers that may fire. It lets nine servers tick once in each millisecond, even with fast clocks.
const ALARMS_MAX: usize = 20_000;

/// The limit that a run has exceeded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Flood {
    Messages,
    Bytes,
    Alarms,
}

impl fmt::Display for Flood {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const ECHO: &str = "does each reply cause another request, even if it brings no progress?";
        let (excess, question) = match self {
            Self::Messages => (format!("sent more than {MESSAGES_MAX} messages"), ECHO),
            Self::Bytes => (format!("sent more than {MEBIBYTES_MAX} MiB"), ECHO),
            Self::Alarms => {
                (format!("ran more than {ALARMS_MAX} timers"), "is a clearTimeout or clearInterval missing?")
            }
        };
        write!(f, "the servers {excess} within one second, so raftbox stopped the run; {question}")
    }
}

/// Counts the work in the current second of a run.
#[derive(Default)]
pub(super) struct FloodMeter {
    second: u64,
    messages: usize,
    bytes: usize,
    alarms: usize,
    /// The encoded call stack that the script's interpreter has last reported while it handles the current input.
    location: Vec<u8>,
    /// The bytes that each location has sent. Requests are longer than replies, so if each causes the other, the line
    /// that sends the requests has the most.
    bytes_by_location: BTreeMap<Vec<u8>, usize>,
    /// The last location that has changed the timers, in any second.
    timer_location: Vec<u8>,
}

impl FloodMeter {
    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        let second = observed.at / SECOND;
        if second != self.second {
            *self = Self { second, timer_location: std::mem::take(&mut self.timer_location), ..Self::default() };
        }

        match observed.event {
            Event::Cause(cause) => {
                self.location.clear();
                self.alarms += usize::from(matches!(cause, Cause::Wake { .. }));
            }
            Event::Effect(Effect::Note { kind: source::LOCATION, body, .. }) => (*body).clone_into(&mut self.location),
            Event::Effect(Effect::Sent { message, bytes, .. }) if message.is_between_nodes() => {
                self.messages += 1;
                self.bytes += bytes.len();
                *self.bytes_by_location.entry(self.location.clone()).or_default() += bytes.len();
            }
            Event::Effect(Effect::WakeAt { .. }) if !self.location.is_empty() => {
                self.timer_location.clone_from(&self.location);
            }
            Event::Effect(_) => {}
        }
    }

    pub(super) fn flood(&self) -> Option<Flood> {
        if self.messages > MESSAGES_MAX {
            Some(Flood::Messages)
        } else if self.bytes > MEBIBYTES_MAX << 20 {
            Some(Flood::Bytes)
        } else if self.alarms > ALARMS_MAX {
            Some(Flood::Alarms)
        } else {
            None
        }
    }

    /// Returns the calls that have sent the most bytes, or have started the last timer. The innermost comes first.
    pub(super) fn origin_of(&self, flood: Flood) -> Vec<Frame> {
        let busiest_sender = self.bytes_by_location.iter().max_by_key(|(_, bytes)| **bytes);
        let location = match (flood, busiest_sender) {
            (Flood::Messages | Flood::Bytes, Some((location, _))) => location,
            _ => &self.timer_location,
        };
        Stack::from_note(location).unwrap_or_default().frames
    }
}
