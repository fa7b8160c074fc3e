//! Stores the encoded events of a run, computes their hash, and finds the first difference between two runs.
//!
//! The hash is the run's *digest*: XXH3-128 over its *identity*, the encoded settings of the run, and then every event.
//! A checkpoint stores the digest after every 1,024 events, so that two runs are quick to compare and to bisect.
//!
//! An event is a *cause*, an input, or an *effect*, a node's response. [`Keep`] chooses which ones stay in memory: all,
//! only the causes (enough to replay the run), or none. Their bytes are in segments that clones share, so a run is
//! cheap to fork.

use crate::codec::Decoder;
use crate::{Cause, Encoder, Event, Micros};
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;
use xxhash_rust::xxh3::Xxh3;

/// The number of events between two stored digests.
pub const CHECKPOINT_EVENTS: u64 = 1024;
/// The size of a segment after which the next one begins.
const SEGMENT_BYTES: usize = 64 << 10;

/// The digest of a run, or of its beginning.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub struct Digest(pub u128);

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

impl fmt::Debug for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

impl FromStr for Digest {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match u128::from_str_radix(text, 16) {
            Ok(digest) if text.len() == 32 => Ok(Self(digest)),
            _ => Err(format!("is {text:?}; expected a digest of 32 hex digits")),
        }
    }
}

crate::as_text!(Digest, "a digest of 32 hex digits");

/// The events that a trace keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum Keep {
    /// All.
    #[default]
    All,
    /// The causes. A replay computes the other events again.
    Causes,
    /// Only the digest.
    Nothing,
}

/// A number of events, and the digest of the run up to there.
pub type Checkpoint = (u64, Digest);

/// The events of a run, in order.
#[derive(Clone)]
pub struct Trace {
    identity: Arc<[u8]>,
    keep: Keep,
    segments: Vec<Arc<Vec<u8>>>,
    /// The last segment, which is still growing.
    open: Vec<u8>,
    hasher: Box<Xxh3>,
    events: u64,
    at: Micros,
    checkpoints: Vec<Checkpoint>,
}

impl Trace {
    /// An empty trace of the run with this identity.
    #[must_use]
    pub fn new(identity: &[u8], keep: Keep) -> Self {
        let mut hasher = Box::new(Xxh3::new());
        hasher.update(identity);
        Self {
            identity: identity.into(),
            keep,
            segments: Vec::new(),
            open: Vec::new(),
            hasher,
            events: 0,
            at: 0,
            checkpoints: Vec::new(),
        }
    }

    /// Appends the events of one step: a cause at `at` and its effects.
    #[inline]
    pub fn append(&mut self, at: Micros, step: &Encoder) {
        self.at = at;
        let bytes = step.bytes();
        let events_before = self.events;
        self.events += step.ends().len() as u64;

        // Hash the step in pieces that end at the checkpoints. Most steps reach none; a long one may pass several.
        let mut hashed = 0;
        while (self.checkpoints.len() as u64 + 1) * CHECKPOINT_EVENTS <= self.events {
            let checkpoint = (self.checkpoints.len() as u64 + 1) * CHECKPOINT_EVENTS;
            let last_event = usize::try_from(checkpoint - events_before - 1).expect("it is within the step");
            let piece_end = step.ends()[last_event] as usize;
            self.hasher.update(&bytes[hashed..piece_end]);
            hashed = piece_end;
            self.checkpoints.push((checkpoint, Digest(self.hasher.digest128())));
        }
        self.hasher.update(&bytes[hashed..]);

        match self.keep {
            Keep::All => self.open.extend_from_slice(bytes),
            Keep::Causes => self.keep_causes(step),
            Keep::Nothing => {}
        }
        if self.open.len() >= SEGMENT_BYTES {
            let next = Vec::with_capacity(self.open.capacity());
            self.segments.push(Arc::new(std::mem::replace(&mut self.open, next)));
        }
    }

    fn keep_causes(&mut self, step: &Encoder) {
        let mut start = 0;
        for end in step.ends() {
            let event = &step.bytes()[start..*end as usize];
            if Decoder::new(event, 0).next_is_cause() == Some(true) {
                self.open.extend_from_slice(event);
            }
            start = *end as usize;
        }
    }

    /// Drops the kept events, and keeps no more.
    pub fn forget_events(&mut self) {
        self.keep = Keep::Nothing;
        self.segments = Vec::new();
        self.open = Vec::new();
    }

    /// Whether the last step has completed a segment, and the kept events now have more than this number of bytes.
    #[must_use]
    pub fn has_outgrown(&self, bytes_max: u64) -> bool {
        self.open.is_empty() && self.kept_bytes() > bytes_max
    }

    /// The identity of the run, with which the digest starts.
    #[must_use]
    pub fn identity(&self) -> &[u8] {
        &self.identity
    }

    /// The digest of the run up to here.
    #[must_use]
    pub fn digest(&self) -> Digest {
        Digest(self.hasher.digest128())
    }

    /// The digests after every 1,024 events.
    #[must_use]
    pub fn checkpoints(&self) -> &[Checkpoint] {
        &self.checkpoints
    }

    /// The number of events, kept or not.
    #[must_use]
    pub fn events(&self) -> u64 {
        self.events
    }

    /// The time of the last cause.
    #[must_use]
    pub fn at(&self) -> Micros {
        self.at
    }

    /// The events that the trace keeps.
    #[must_use]
    pub fn keep(&self) -> Keep {
        self.keep
    }

    /// The number of kept bytes.
    #[must_use]
    pub fn kept_bytes(&self) -> u64 {
        self.segments().map(|segment| segment.len() as u64).sum()
    }

    /// The kept bytes, in pieces that begin and end between two events.
    pub fn segments(&self) -> impl Iterator<Item = &[u8]> {
        self.segments.iter().map(|segment| segment.as_slice()).chain([self.open.as_slice()])
    }

    /// The kept bytes after the first `offset` bytes, where an event ends, in pieces like [`segments`](Self::segments).
    pub fn since(&self, offset: u64) -> impl Iterator<Item = &[u8]> {
        let mut left_to_skip = offset;
        self.segments().filter_map(move |segment| {
            let skip = left_to_skip.min(segment.len() as u64);
            left_to_skip -= skip;
            usize::try_from(skip).ok().map(|skip| &segment[skip..]).filter(|rest| !rest.is_empty())
        })
    }

    /// The kept events, each with its time.
    pub fn iter(&self) -> impl Iterator<Item = (Micros, Event<'_>)> {
        let mut at = 0;
        self.segments().flat_map(move |segment| {
            let mut decoder = Decoder::new(segment, at);
            let events: Vec<_> = decoder.by_ref().map(|event| event.expect("the trace is valid")).collect();
            at = decoder.at();
            events
        })
    }
}

/// The first event at which two runs differ.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference<'a> {
    /// Its number, from 0.
    pub event: u64,
    /// The event of the first run there, and its time; `None` if the run has ended.
    pub first: Option<(Micros, Event<'a>)>,
    /// The event of the second run.
    pub second: Option<(Micros, Event<'a>)>,
}

/// The first difference between two lists of events; `None` if they are the same.
#[must_use]
pub fn difference<'a>(
    first: impl IntoIterator<Item = (Micros, Event<'a>)>,
    second: impl IntoIterator<Item = (Micros, Event<'a>)>,
) -> Option<Difference<'a>> {
    let mut first = first.into_iter();
    let mut second = second.into_iter();
    for event in 0.. {
        match (first.next(), second.next()) {
            (None, None) => return None,
            (first, second) if first != second => return Some(Difference { event, first, second }),
            _ => {}
        }
    }
    None
}

/// The causes among events, each with its time.
#[must_use]
pub fn causes<'a>(events: impl IntoIterator<Item = (Micros, Event<'a>)>) -> Vec<(Micros, Cause)> {
    let cause = |(at, event)| match event {
        Event::Cause(cause) => Some((at, cause)),
        Event::Effect(_) => None,
    };
    events.into_iter().filter_map(cause).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Effect;

    /// Returns a step of `count` events: one cause, and then effects.
    fn step(count: u32) -> Encoder {
        let mut step = Encoder::default();
        step.cause(1, &Cause::Crash { node: 1 });
        (1..count).for_each(|node| step.effect(&Effect::Trapped { node }));
        step
    }

    #[test]
    fn the_digest_depends_on_header_and_events_and_not_on_how_they_came_or_what_is_kept() {
        let digest = |header: &[u8], keep, steps: &[u32]| {
            let mut trace = Trace::new(header, keep);
            steps.iter().zip(1..).for_each(|(count, at)| trace.append(at, &step(*count)));
            (trace.digest(), trace.checkpoints().to_vec())
        };
        let base = digest(b"h", Keep::All, &[700, 700, 3000]);
        assert_eq!(base, digest(b"h", Keep::Causes, &[700, 700, 3000]));
        assert_eq!(base, digest(b"h", Keep::Nothing, &[700, 700, 3000]));
        assert_ne!(base.0, digest(b"i", Keep::All, &[700, 700, 3000]).0);
        assert_ne!(base.0, digest(b"h", Keep::All, &[700, 700, 2999]).0);
        assert_eq!(base.1.iter().map(|(events, _)| *events).collect::<Vec<_>>(), [1024, 2048, 3072, 4096]);
    }

    #[test]
    fn what_is_kept_is_read_again_across_segments() {
        let mut trace = Trace::new(b"", Keep::All);
        let mut causes_only = Trace::new(b"", Keep::Causes);
        for at in 1..=100 {
            trace.append(at, &step(1000));
            causes_only.append(at, &step(1000));
        }
        assert!(trace.segments().count() > 2);
        assert_eq!(trace.iter().count(), 100_000);
        assert_eq!(trace.iter().last().map(|(at, _)| at), Some(100));
        assert_eq!(causes(trace.iter()), causes(causes_only.iter()));
        assert_eq!(difference(trace.iter(), trace.clone().iter()), None);
    }

    #[test]
    fn the_first_difference_is_named() {
        let mut first = Trace::new(b"", Keep::All);
        let mut second = first.clone();
        first.append(1, &step(3));
        second.append(1, &step(3));
        first.append(2, &step(2));
        let difference = difference(first.iter(), second.iter()).unwrap();
        assert_eq!(difference.event, 3);
        assert_eq!((difference.first.is_some(), difference.second.is_some()), (true, false));
    }
}
