//! A *flood*: thousands of cheap writes of the built-in client, so that servers with a high threshold take a snapshot.
//!
//! With some Raft libraries, snapshots belong to the user's code, so raftbox cannot ask for one. A flood costs as much
//! as several seeds, and is most useful while one server misses it. So a swarm has it only with a long crash or a long
//! partition, which is one seed in 22:
//!
//! ```text
//!  3 s   S1 is cut off
//!  6 s   the flood begins, after a quarter of the fault window
//!  8 s   it ends; S2 and S3 have taken a snapshot, and have trimmed their logs
//! 19 s   the network heals, and S1 installs that snapshot
//! 25 s   each server leads in turn, so the client also reads the restored state
//! ```

use crate::faults::LongFault;
use crate::swarm::RESERVED_SEED_PERIOD;
use crate::{FaultKind, Protocol, Scenario};
use raftbox_event::units::Spans;

/// The key `faults.flood` under `chaos`, for servers that take no snapshot otherwise. The sizes exceed the common
/// thresholds of 1,000 and 10,000 entries. Their mean keeps the added cost of a search near a tenth.
pub const FLOOD_SIZES: [u32; 3] = [2_500, 11_000, 2_500];
/// The most writes of a flood.
pub(crate) const FLOOD_MAX: u32 = 100_000;
/// Two of the four kinds of long faults get a flood.
const FLOOD_SEED_PERIOD: u64 = 2 * RESERVED_SEED_PERIOD;
/// The long fault lasts at least this many microseconds, so that the servers can take a whole flood.
const SHORTEST_FAULT: u64 = 16_000_000;
/// It also lasts this many times its `every`, because slow elections delay the flood.
const FAULT_INTERVALS_MIN: u64 = 4;

impl Scenario {
    /// Whether its first client can send a flood, which writes a key outside the history.
    ///
    /// The client of etcd must know each revision. With stale reads, each server must catch up in a fixed time.
    #[must_use]
    pub fn can_flood(&self) -> bool {
        let has_templates = |protocol| matches!(protocol, Some(Protocol::Http | Protocol::Redis));
        self.registers_of(1).is_some_and(|keys| keys > 1)
            && self.built_in_program_of(1).is_some_and(|client| has_templates(client.protocol))
            && !self.has_stale_reads()
    }
}

/// Leaves at most one size in `faults.flood`, and fits the seed's long fault to it. The sizes take turns.
pub(crate) fn choose_flood(mixed: &mut Scenario, seed: u64) {
    let sizes = std::mem::take(&mut mixed.faults.flood);
    let long_kind = mixed.faults.long.as_ref().and_then(LongFault::kind);
    let has_absent_server = matches!(long_kind, Some(FaultKind::Crash | FaultKind::Partition));
    if sizes.is_empty() || (mixed.faults.swarm && !has_absent_server) {
        return;
    }

    let turn = if mixed.faults.swarm { seed / FLOOD_SEED_PERIOD } else { seed };
    mixed.faults.flood = vec![sizes[usize::try_from(turn % sizes.len() as u64).expect("it is below a length")]];

    // The client knows only the fault window. So the fault must begin early in it, without a ramp.
    if let Some(long) = &mut mixed.faults.long {
        long.ramp_from = None;
        if mixed.faults.swarm {
            let duration = SHORTEST_FAULT.max(FAULT_INTERVALS_MIN * long.every.0);
            long.lasts = Spans::micros(duration, duration);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::situation::Situation;
    use crate::swarm::mix;

    fn chaos(keys: &str) -> Scenario {
        let text = format!("nodes = 3\nprofile = 'chaos'\nprogram.go = '.'\nclient.protocol = 'http'\n{keys}");
        Scenario::read_paced("a", &text, None, "800ms".parse().unwrap()).unwrap()
    }

    #[test]
    fn only_seeds_with_a_long_crash_or_partition_change() {
        let (with, without) = (chaos(&format!("faults.flood = {FLOOD_SIZES:?}")), chaos(""));
        let changed = (0..90).filter(|seed| mix(&with, *seed) != mix(&without, *seed));
        let floods = Vec::from_iter(changed.map(|seed| (seed, mix(&with, seed).faults.flood[0])));
        assert_eq!(floods, [(17, 2_500), (39, 11_000), (61, 2_500), (83, 2_500)]);
    }

    #[test]
    fn each_seed_of_a_situation_has_the_same_flood_and_fault() {
        let mut scenario = chaos(&format!("faults.flood = {FLOOD_SIZES:?}"));
        let original = mix(&scenario, 39).faults;
        Situation::of_seed(&scenario, 39).apply(&mut scenario);
        let kept = mix(&scenario, 0).faults;
        assert_eq!((kept.flood, kept.long), (original.flood, original.long));
    }
}
