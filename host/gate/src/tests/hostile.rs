//! Damages valid modules at random. The gate must admit or refuse each one without a panic, and all modules that it
//! writes must be valid.
//!
//! The *gate* checks whether a WebAssembly module can run deterministically as a *guest*, a Raft node in the simulator.

use super::{BODY, MORE, guest};
use crate::{FEATURES, FINDINGS_MAX, admit};
use wasmparser::Validator;

/// The next number of a small generator (splitmix64): the tests need variety, not quality.
fn random(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mut mixed = *state;
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}

fn random_below(state: &mut u64, limit: usize) -> usize {
    usize::try_from(random(state) % limit as u64).unwrap()
}

/// Flips a bit, replaces a byte, cuts off the end, inserts a byte, or removes up to three bytes.
fn damage(bytes: &mut Vec<u8>, state: &mut u64) {
    let offset = random_below(state, bytes.len());
    match random(state) % 5 {
        0 => bytes[offset] ^= 1 << (random(state) % 8),
        1 => bytes[offset] = random(state).to_le_bytes()[0],
        2 => bytes.truncate(offset.max(1)),
        3 => bytes.insert(offset, random(state).to_le_bytes()[0]),
        _ => drop(bytes.drain(offset..(offset + 3).min(bytes.len() - 1).max(offset))),
    }
}

#[test]
fn hostile_bytes_are_refused_or_admitted_and_never_panic() {
    let originals = [
        guest(&[]),
        guest(&[(BODY, "(drop (f64.add (f64.const 1) (f64.const 2))) (drop (memory.grow (i32.const 1)))")]),
        guest(&[(MORE, r#"(tag $oops) (data $text "text") (func $load (local v128) (data.drop $text))"#)]),
    ];

    let mut admitted = 0;
    let mut refused = 0;
    for seed in 0..30_000 {
        let mut state = seed;
        let mut bytes = originals[random_below(&mut state, originals.len())].clone();
        for _ in 0..=random_below(&mut state, 4) {
            damage(&mut bytes, &mut state);
        }

        // Half of the seeds also ask for a memory size, of any order of magnitude.
        let arena = (seed % 2 == 0).then(|| random(&mut state) >> (random(&mut state) % 64));
        match admit(&bytes, arena) {
            Ok(module) => {
                admitted += 1;
                if module.changes.is_empty() {
                    assert_eq!(admit(&module.bytes, None).as_ref(), Ok(&module), "seed {seed}");
                }

                let mut validator = Validator::new_with_features(FEATURES);
                validator.validate_all(&module.bytes).unwrap_or_else(|error| panic!("seed {seed}: {error}"));
                let metered = module.clone().metered();
                validator.reset();
                validator.validate_all(&metered.bytes).unwrap_or_else(|error| panic!("seed {seed}, metered: {error}"));
                assert_ne!(module.to_string(), "", "seed {seed}");
            }
            Err(refusal) => {
                refused += 1;
                assert!(refusal.total > 0 && !refusal.findings.is_empty(), "seed {seed}");
                let lines = refusal.to_string().lines().count();
                let more = usize::from(refusal.total > FINDINGS_MAX as u64);
                assert_eq!(lines, 1 + refusal.findings.len() + more, "seed {seed}: one line each");
            }
        }
    }
    assert!(admitted > 100 && refused > 10_000, "{admitted} admitted, {refused} refused");
}
