//! Computes the hashes that Go's runtime gives to the keys of maps in WebAssembly, so that `go_maps` can search.
//!
//! Both functions are variants of wyhash. They consume a key in blocks, and *mix* two words by multiplying them. The
//! two words of a short block overlap.

use crate::dwarf::location::little_endian;

/// The random numbers that the runtime draws at its start.
pub(super) type HashKeys = [u64; 4];

/// The hash since Go 1.26.
#[allow(clippy::cast_possible_truncation, reason = "it uses the low halves of all words")]
pub(super) fn hash_32(bytes: &[u8], seed: u64, keys: HashKeys) -> u32 {
    let mix = |(left, right): (u32, u32)| {
        let product = u64::from(left ^ keys[1] as u32) * u64::from(right ^ keys[2] as u32);
        (product as u32, (product >> 32) as u32)
    };
    let mut state = mix((seed as u32, bytes.len() as u32 ^ keys[0] as u32));

    for block in bytes.chunks(8) {
        if block.len() < 4 {
            state.1 ^= pack_short(block) as u32;
        } else {
            state.0 ^= little_endian(&block[..4]) as u32;
            state.1 ^= little_endian(&block[block.len() - 4..]) as u32;
        }
        state = mix(state);
    }
    if !bytes.is_empty() {
        state = mix(state);
    }
    state.0 ^ state.1
}

/// The hash of Go 1.25.
#[allow(clippy::cast_possible_truncation, reason = "it folds the halves of a product")]
pub(super) fn hash_64(bytes: &[u8], seed: u64, keys: HashKeys) -> u64 {
    const LENGTH_KEY: u64 = 0x1d8e_4e27_c47d_124f;

    let mix = |left: u64, right: u64| {
        let product = u128::from(left) * u128::from(right);
        (product >> 64) as u64 ^ product as u64
    };
    let read = |start: usize, size: usize| little_endian(&bytes[start..start + size]);
    let mix_block = |start: usize, key: u64, state: u64| mix(read(start, 8) ^ key, read(start + 8, 8) ^ state);

    // A long key goes through three lanes at once, and its remainder through one.
    let len = bytes.len();
    let mut lanes = [seed ^ keys[0]; 3];
    let mut start = 0;
    while len - start > 48 {
        for (lane, key) in lanes.iter_mut().zip(&keys[1..]) {
            *lane = mix_block(start, *key, *lane);
            start += 16;
        }
    }
    let mut state = lanes[0] ^ lanes[1] ^ lanes[2];
    while len - start > 16 {
        state = mix_block(start, keys[1], state);
        start += 16;
    }

    let (first, last) = match len {
        0 => return state,
        1..4 => (pack_short(bytes), 0),
        4..8 => (read(0, 4), read(len - 4, 4)),
        _ => (read(len.saturating_sub(16), 8), read(len - 8, 8)),
    };
    mix(LENGTH_KEY ^ len as u64, mix(first ^ keys[1], last ^ state))
}

/// Returns the first, the middle and the last of 1 to 3 bytes as one number.
fn pack_short(bytes: &[u8]) -> u64 {
    little_endian(&[bytes[0], bytes[bytes.len() / 2], bytes[bytes.len() - 1]])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected values come from the functions `memhashFallback` in Go's runtime.
    #[test]
    fn keys_of_each_length_have_the_hashes_of_go() {
        let keys = [1, 2, 3, 4].map(|number: u64| number.wrapping_mul(0x9e37_79b9_7f4a_7c15));
        let bytes = Vec::from_iter(1..=120_u8);
        let prefixes = || (0..=bytes.len()).map(|len| &bytes[..len]);
        assert_eq!(prefixes().fold(0, |sum, key| sum ^ hash_32(key, 77, keys)), 0x86d7_cc04);
        assert_eq!(prefixes().fold(0, |sum, key| sum ^ hash_64(key, 77, keys)), 0x0811_cf9b_b316_16a5);
    }
}
