//! The choices that Linux and the languages leave open, and that a seed can make in an unusual way.

use crate::keyword::keywords;
use serde::{Deserialize, Serialize};
use std::fmt;

keywords! {
    /// A kind of unusual choice. `host/toolchain/rust/threads.rs` has the numbers of `Wakeups` and `WeakCas`.
    Variation, "variation" {
        /// The listing of a folder is not sorted.
        Listings = "listings",
        /// A socket that asks for any port gets one that was just freed.
        Ports = "ports",
        /// A wait for a condition variable, or a parked thread, ends without a reason.
        Wakeups = "wakeups",
        /// A weak compare-and-swap fails, although the value is the expected one.
        WeakCas = "weak-cas",
        /// TCP between machines has the segments of Ethernet.
        Segments = "segments",
        /// Some of its segments have only a few bytes.
        TinySegments = "tiny-segments",
        /// The run starts just before a full hour, which is also a full minute and second.
        Clock = "clock",
    }
}

impl Variation {
    /// All kinds, in the order of their numbers.
    pub const ALL: [Self; 7] =
        [Self::Listings, Self::Ports, Self::Wakeups, Self::WeakCas, Self::Segments, Self::TinySegments, Self::Clock];

    /// Whether it cuts the TCP between machines, which only a cluster has.
    #[must_use]
    pub fn cuts_tcp(self) -> bool {
        matches!(self, Self::Segments | Self::TinySegments)
    }

    /// Describes the choice, and why a program must expect it.
    #[must_use]
    pub fn describe(self) -> &'static str {
        match self {
            Self::Listings => "folders were listed unsorted, as on Linux",
            Self::Ports => "a freed port was given to another socket, which is rare on Linux",
            Self::Wakeups => "`Condvar::wait` or `park` returned without a reason, which Rust allows",
            Self::WeakCas => "`compare_exchange_weak` failed without a reason, which happens on ARM",
            Self::Segments => "TCP cut long writes into segments of 1,448 bytes, as on Ethernet",
            Self::TinySegments => "TCP delivered the first bytes of some writes alone, as a stream may",
            Self::Clock => "the run began just before a full second and hour",
        }
    }
}

/// A set of variations, with one bit for each.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Variations(u8);

impl Variations {
    /// The empty set.
    pub const NONE: Self = Self(0);

    /// Whether it has a kind.
    #[must_use]
    pub fn has(self, kind: Variation) -> bool {
        self.0 & (1 << kind as u8) != 0
    }

    /// Returns its kinds.
    pub fn iter(self) -> impl Iterator<Item = Variation> {
        Variation::ALL.into_iter().filter(move |kind| self.has(*kind))
    }

    /// Returns it without a kind.
    #[must_use]
    pub fn without(self, kind: Variation) -> Self {
        self.iter().filter(|other| *other != kind).collect()
    }
}

impl FromIterator<Variation> for Variations {
    fn from_iter<I: IntoIterator<Item = Variation>>(kinds: I) -> Self {
        Self(kinds.into_iter().fold(0, |bits, kind| bits | (1 << kind as u8)))
    }
}

impl std::str::FromStr for Variations {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text == "none" { Ok(Self::NONE) } else { text.split(',').map(|word| word.trim().parse()).collect() }
    }
}

impl fmt::Display for Variations {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut kinds = self.iter();
        let Some(first) = kinds.next() else { return f.write_str("none") };
        write!(f, "{first}")?;
        kinds.try_for_each(|kind| write!(f, ",{kind}"))
    }
}
