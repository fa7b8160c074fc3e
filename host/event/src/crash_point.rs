//! Names the point at which a node is to crash in the middle of a *turn*, one call into the node.
//!
//! A turn has several *effects*, such as writes and sent messages. A scenario file chooses the one after which the node
//! crashes, by its number or by its kind: `2`, `"sync"`, `"send to S2"`. This file parses and prints those forms.

use super::{ClientId, Effect, Endpoint, NodeId};
use serde::de::{self, Deserializer, Visitor};
use serde::{Deserialize, Serialize, Serializer};
use std::fmt;
use std::str::FromStr;

/// An effect of a turn right after which a node crashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CrashPoint {
    /// The effect of that number, from 0.
    Nth(u32),
    /// The first message that it sends to a node: to this one, or to any.
    Send(Option<NodeId>),
    /// The first answer that it sends to a client: to this one, or to any.
    Reply(Option<ClientId>),
    /// The first write.
    Write,
    /// The first truncation of a file.
    Truncate,
    /// The first time that it asks for a sync.
    Sync,
    /// The first time that it sets its alarm.
    Alarm,
}

impl CrashPoint {
    /// Whether it is this effect, the `n`-th of a turn, from 0.
    pub fn is(self, n: u32, effect: &Effect<'_>) -> bool {
        match (self, effect) {
            (Self::Nth(nth), _) => nth == n,
            (Self::Send(to), Effect::Sent { message, .. }) => {
                matches!(message.to, Endpoint::Node(node) if to.is_none_or(|to| to == node))
            }
            (Self::Reply(to), Effect::Sent { message, .. }) => {
                matches!(message.to, Endpoint::Client(client) if to.is_none_or(|to| to == client))
            }
            (Self::Write, Effect::Write { .. })
            | (Self::Truncate, Effect::Truncate { .. })
            | (Self::Sync, Effect::Sync { .. } | Effect::SyncFile { .. })
            | (Self::Alarm, Effect::WakeAt { .. }) => true,
            _ => false,
        }
    }
}

/// The points that have a keyword: the keyword in a file, the words for a sentence, and the point.
const NAMES: [(&str, &str, CrashPoint); 6] = [
    ("send", "a message to a node", CrashPoint::Send(None)),
    ("reply", "an answer to a client", CrashPoint::Reply(None)),
    ("write", "a write", CrashPoint::Write),
    ("truncate", "a truncation of a file", CrashPoint::Truncate),
    ("sync", "a sync request", CrashPoint::Sync),
    ("alarm", "a new alarm", CrashPoint::Alarm),
];

fn parse_crash_point(text: &str) -> Option<CrashPoint> {
    if let Some((_, _, point)) = NAMES.iter().find(|(keyword, ..)| *keyword == text) {
        return Some(*point);
    }

    if let Some((keyword, receiver)) = text.split_once(" to ") {
        return match (keyword, Endpoint::parse(receiver)?) {
            ("send", Endpoint::Node(node)) => Some(CrashPoint::Send(Some(node))),
            ("reply", Endpoint::Client(client)) => Some(CrashPoint::Reply(Some(client))),
            _ => None,
        };
    }

    // `parse` would accept a sign, which suggests a relative number.
    if text.starts_with('+') {
        return None;
    }
    text.parse().ok().map(CrashPoint::Nth)
}

impl FromStr for CrashPoint {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        parse_crash_point(text).ok_or_else(|| {
            let words = NAMES.map(|(word, ..)| format!("{word:?}")).join(", ");
            format!("is {text:?}; expected the number of an effect, {words}, \"send to S2\" or \"reply to C1\"")
        })
    }
}

impl fmt::Display for CrashPoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Nth(nth) => write!(f, "{nth}"),
            Self::Send(Some(node)) => write!(f, "send to S{node}"),
            Self::Reply(Some(client)) => write!(f, "reply to C{client}"),
            named => f.write_str(NAMES.iter().find(|(.., point)| point == named).map_or("", |(word, ..)| word)),
        }
    }
}

impl CrashPoint {
    /// The words for a sentence.
    pub fn in_words(self) -> String {
        match (self, NAMES.iter().find(|(.., point)| *point == self)) {
            (Self::Send(Some(node)), _) => format!("a message to S{node}"),
            (Self::Reply(Some(client)), _) => format!("an answer to C{client}"),
            (_, Some((_, words, _))) => (*words).into(),
            (_, None) => format!("effect {self}"),
        }
    }
}

/// Writes `Nth` as a number, and every other point as its text.
impl Serialize for CrashPoint {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Nth(nth) => nth.serialize(to),
            named => to.collect_str(named),
        }
    }
}

impl<'de> Deserialize<'de> for CrashPoint {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct NumberOrText;

        impl Visitor<'_> for NumberOrText {
            type Value = CrashPoint;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("the number of an effect, or its kind, for example \"sync\"")
            }

            fn visit_u64<E: de::Error>(self, nth: u64) -> Result<CrashPoint, E> {
                nth.to_string().parse().map_err(|what| E::custom(format!("it {what}")))
            }

            fn visit_i64<E: de::Error>(self, nth: i64) -> Result<CrashPoint, E> {
                nth.to_string().parse().map_err(|what| E::custom(format!("it {what}")))
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<CrashPoint, E> {
                text.parse().map_err(|what| E::custom(format!("it {what}")))
            }
        }

        from.deserialize_any(NumberOrText)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crash_point_is_a_number_or_an_effect() {
        for text in ["0", "17", "send", "send to S3", "reply", "reply to C2", "write", "truncate", "sync", "alarm"] {
            assert_eq!(text.parse::<CrashPoint>().unwrap().to_string(), text);
        }
        for text in ["", "-1", "4294967296", "send to C1", "reply to S1", "sync to S1", "note"] {
            let wrong = text.parse::<CrashPoint>().unwrap_err();
            assert!(wrong.contains("expected the number of an effect, \"send\", "), "{wrong}");
        }
        assert_eq!(CrashPoint::Nth(3).in_words(), "effect 3");
        assert_eq!(CrashPoint::Send(Some(3)).in_words(), "a message to S3");
    }
}
