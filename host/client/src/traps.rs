//! Chooses compare-and-sets that reveal whether a server applies an operation twice. They are called *traps*.
//!
//! If a server applies a plain write or a delete twice, the key usually ends with the same value. That hides a server
//! which replays its log over newer data, or which forwards a request again. So the workload for registers lets
//! [`Traps::replace`] turn some of its writes into one of two sequences.
//!
//! The first expects a value that is only written next. It reveals a replayed log:
//!
//! ```text
//! operation     first time, from a   second time, from b
//! cas b to c    fails: a             succeeds: c
//! cas a to b    succeeds: b          fails: c             a read now returns c, which no operation has written
//! ```
//!
//! The second expects the value of a write that has no reply yet. It reveals a repeated request:
//!
//! ```text
//! write x       x
//! cas x to y    y   this success proves that the write has happened
//! write x       x   the same request again: a read now returns x, which must be gone
//! ```

use crate::operation::{Action, Operation};
use raftbox_programs::native::{Purpose, RandomStream};

/// One of this many changes of a key becomes a trap, if one is possible.
const TRAP_EVERY: u64 = 4;

/// The state of one key.
#[derive(Clone, Copy, Default)]
struct KeyState {
    /// The value of a write that has no reply yet.
    pending_write: Option<u64>,
    /// The value that an early compare-and-set has expected, and that the next change must write.
    promised_value: Option<u64>,
}

pub(crate) struct Traps {
    rng: RandomStream,
    keys: Vec<KeyState>,
}

impl Traps {
    /// Returns the traps of a run. Half of the runs have none, because traps take the place of plain writes.
    pub(crate) fn draw(seed: u64, key_count: u32) -> Option<Self> {
        let mut rng = RandomStream::new(seed, Purpose::Traps);
        let has_traps = rng.below(2) == 0;
        if has_traps { Some(Self { rng, keys: vec![KeyState::default(); key_count as usize] }) } else { None }
    }

    /// Returns the action to send instead of a planned one. `newest` is the key's last known value, and `last_number`
    /// the last number that was reserved for a value.
    pub(crate) fn replace(&mut self, planned: Operation, newest: Option<u64>, last_number: &mut u64) -> Action {
        let Action::Write(new) = planned.action else { return planned.action };
        let key = &mut self.keys[planned.key as usize];

        if let Some(promised) = key.promised_value.take()
            && let Some(newest) = newest
        {
            return Action::Cas(newest, promised);
        }
        if let Some(pending) = key.pending_write.take() {
            return Action::Cas(pending, new);
        }
        // Begin the first sequence, with a newly reserved value.
        if newest.is_some() && self.rng.below(TRAP_EVERY) == 0 {
            *last_number += 1;
            key.promised_value = Some(*last_number);
            return Action::Cas(*last_number, new);
        }

        key.pending_write = Some(new);
        planned.action
    }

    /// Records that an operation has ended.
    pub(crate) fn complete(&mut self, Operation { key, action }: Operation) {
        if let (Action::Write(value), Some(key)) = (action, self.keys.get_mut(key as usize)) {
            key.pending_write.take_if(|pending| *pending == value);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trap_expects_a_pending_write_or_the_next_value() {
        let mut traps = (0..).find_map(|seed| Traps::draw(seed, 1)).unwrap();
        let mut last_number = 100;
        let mut write = |traps: &mut Traps, newest| {
            last_number += 1;
            traps.replace(Operation { key: 0, action: Action::Write(last_number) }, newest, &mut last_number)
        };

        assert_eq!([write(&mut traps, None), write(&mut traps, None)], [Action::Write(101), Action::Cas(101, 102)]);

        let promised = loop {
            match write(&mut traps, Some(7)) {
                Action::Cas(promised, _) => break promised,
                action => traps.complete(Operation { key: 0, action }),
            }
        };
        assert_eq!(write(&mut traps, Some(7)), Action::Cas(7, promised));
    }
}
