//! Draws when the machine behaves in a legal but rare way, such as reusing a port that was just freed.
//!
//! Each kind of such behaviour is a [`Variation`], and a seed allows only some of them. Each has its own random
//! numbers, so turning one off does not change the others.

use super::{Purpose, RandomStream};
use raftbox_scenario::schedule::{Variation, Variations};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// One of this many choices of a kind is unusual. The others are normal, so that a retry loop ends.
const ONE_IN: u64 = 3;

#[derive(Clone, Debug, Default)]
pub(crate) struct Unusual {
    seed: u64,
    allowed: Variations,
    /// The number of choices of each kind so far.
    counts: [u64; Variation::ALL.len()],
}

impl Unusual {
    pub(crate) fn new(seed: u64, allowed: Variations) -> Self {
        Self { seed, allowed, ..Self::default() }
    }

    /// Draws whether the next choice of a kind is unusual.
    pub(crate) fn happens(&mut self, kind: Variation) -> bool {
        let count = &mut self.counts[kind as usize];
        *count += 1;
        self.allowed.has(kind)
            && RandomStream::keyed(self.seed, Purpose::Unusual, [kind as u64, *count, 0]).below(ONE_IN) == 0
    }

    pub(crate) fn segment_sizes(&self) -> SegmentSizes {
        SegmentSizes { seed: self.seed, allowed: self.allowed }
    }

    /// Orders the entries of a folder by a hash of their names, as ext4 does. So two listings agree.
    pub(crate) fn shuffle<T>(&self, entries: &mut [(String, T)]) {
        if self.allowed.has(Variation::Listings) {
            entries.sort_by_cached_key(|(name, _)| xxh3_64_with_seed(name.as_bytes(), self.seed));
        }
    }
}

/// The sizes into which TCP cuts a stream between two machines. The default cuts nothing.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SegmentSizes {
    seed: u64,
    allowed: Variations,
}

impl SegmentSizes {
    /// The payload of a segment on Ethernet, with Linux's usual options.
    pub(crate) const ETHERNET: u64 = 1_448;
    /// One of this many segments is tiny. Each segment is a step of the simulator, so a stream of only tiny ones would
    /// slow a run many times.
    const TINY_ONE_IN: u64 = 8;

    /// Returns the most bytes of the segment with a sequence number.
    pub(crate) fn limit(self, sequence: u64) -> u64 {
        if self.allowed.has(Variation::TinySegments) {
            let mut rng =
                RandomStream::keyed(self.seed, Purpose::Unusual, [Variation::TinySegments as u64, sequence, 0]);
            if rng.below(Self::TINY_ONE_IN) == 0 {
                // The scale is 2 to 256 bytes, so that cuts fall into a length prefix as well as into a body.
                let scale = 2 << rng.below(8);
                return 1 + rng.below(scale);
            }
        }
        if self.allowed.has(Variation::Segments) { Self::ETHERNET } else { u64::MAX }
    }
}
