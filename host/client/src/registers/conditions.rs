//! Chooses the operations of the kind `cas_many`, which write some keys only if several have the expected values.
//!
//! A key is *ready* if the client knows a value of it, and for an API with versions also the version of that value.
//! Until two keys are ready, the client sends a single read or write instead.
//!
//! A success counts as a transaction that has read the expected values. So the history shows these bugs:
//!
//! ```text
//! if k0 = 5 and k1 = 6, write k0 = 7    both succeed: the server has compared too early (write skew)
//! if k0 = 5 and k1 = 6, write k1 = 8
//!
//! if k0 = 3 and k1 = 8, write k1 = 9    succeeds after 3 was overwritten: the server has skipped a condition
//! ```

use super::batches::choose;
use super::{Registers, is_cold_key};
use crate::batch::{Batch, COMPARED_KEYS_MAX, KeySet};
use crate::operation::{Action, Operation};
use raftbox_scenario::BatchKind;

/// One of this many operations expects the previous value of one key, so that exactly that condition is false.
const OUTDATED_EVERY: u64 = 4;
/// The keys of the final step. Each client with batches has them, and neither is cold.
const FINAL_KEYS: [u32; 2] = [0, 1];

impl Registers {
    fn is_ready(&self, key: u32) -> bool {
        self.newest_value(key).is_some_and(|value| self.can_name(key, value))
    }

    /// Returns the operation that makes a key ready, or that refreshes its known value.
    fn prepare(&self, key: u32) -> Operation {
        let action = if self.newest_value(key).is_some() { Action::Read } else { Action::Write(self.last_number) };
        Operation { key, action }
    }

    /// Draws a `cas_many` around a key. In a burst, all workers compare the same keys, so that they race.
    pub(super) fn random_cas_many(&mut self, key: u32, is_burst: bool) -> Operation {
        let warm_keys = (0..self.key_count).filter(|key| !is_cold_key(*key));
        let (mut ready, others): (Vec<u32>, Vec<u32>) = warm_keys.partition(|key| self.is_ready(*key));
        if ready.len() < 2 {
            let other = choose(&mut self.batches.rng, &others);
            return self.prepare(other);
        }

        let first = ready.partition_point(|other| *other < key);
        ready.rotate_left(first);
        ready.truncate(COMPARED_KEYS_MAX);
        let reads = if is_burst { ready.into_iter().collect() } else { self.batches.draw_keys(&ready, key) };
        let writes = if self.batches.has_separate_conditions { self.batches.draw_written_keys(reads) } else { reads };

        let is_outdated = self.batches.rng.below(OUTDATED_EVERY) == 0;
        let outdated_key = is_outdated.then(|| choose(&mut self.batches.rng, &Vec::from_iter(reads.iter())));
        self.cas_many(reads, writes, outdated_key)
    }

    /// Returns an attempt at the final step, or an operation that prepares the next one.
    pub(super) fn final_cas_many(&mut self) -> Operation {
        let is_unsure = |key: &u32| !self.is_ready(*key) || self.batches.doubtful_keys.contains(key);
        if let Some(key) = FINAL_KEYS.into_iter().find(is_unsure) {
            return self.prepare(key);
        }
        let keys = KeySet::from_iter(FINAL_KEYS);
        self.cas_many(keys, keys, None)
    }

    /// All `reads` must be ready. Each expects its newest value, except that `outdated_key` prefers its previous one.
    fn cas_many(&mut self, reads: KeySet, writes: KeySet, outdated_key: Option<u32>) -> Operation {
        let mut batch = Batch::new(BatchKind::CasMany, reads, writes, self.last_number + 1);
        self.last_number += writes.len() as u64;
        for (key, expected) in reads.iter().zip(&mut batch.expected) {
            let known = self.known_values[key as usize];
            let previous = known.previous.filter(|value| outdated_key == Some(key) && self.can_name(key, *value));
            *expected = previous.or(known.newest);
        }
        let key = writes.iter().next().expect("it writes at least one key");
        Operation { key, action: Action::Batch(batch) }
    }
}
