//! Chooses the unsynced writes that survive a crash: at random, or as a step says.

use raftbox_event::draw::{Concern, Draw};
use raftbox_event::units::Ratio;
use raftbox_event::{Effect, NodeId, Survivor};
use raftbox_observe::unsynced;
use raftbox_scenario::step::{Kept, Survive};

/// The survivors that a step chooses.
pub(super) fn kept(disk: &unsynced::Unsynced, kept: Kept) -> Vec<Survivor> {
    let last = disk.operations().saturating_sub(1);
    let survives = |(operation, count): (usize, u32)| match kept {
        Kept::Named(Survive::None) => 0,
        Kept::Named(Survive::Last) if operation < last => 0,
        Kept::Named(Survive::Torn) if operation == last => count / 2,
        Kept::Listed(bits) if !Kept::numbers(bits).any(|number| number as usize == operation + 1) => 0,
        Kept::Named(_) | Kept::Listed(_) => count,
    };
    let counts = disk.sectors().enumerate().map(survives);
    let survivor = |(operation, count)| Survivor { operation, sector: 0, count };
    (0..).zip(counts).filter(|(_, count)| *count > 0).map(survivor).collect()
}

/// Draws the survivors of the crash that ended the node's boot number `boot`.
///
/// Half of the time the survivors are a prefix of all sectors, as on a disk that writes in order. Otherwise each sector survives
/// independently.
pub(super) fn survivors(
    disk: &unsynced::Unsynced,
    seed: u64,
    node: NodeId,
    boot: u32,
    survive: Ratio,
) -> Vec<Survivor> {
    if survive == Ratio::NEVER {
        return Vec::new();
    }
    let mut draw = Draw::new(seed, Concern::Survive, [u64::from(node), u64::from(boot), 0]);
    let all: u64 = disk.sectors().map(u64::from).sum();
    let in_order = draw.happens(Ratio { times: 1, of: 2 });
    let mut first = if in_order { draw.below(all + 1) } else { 0 };
    let mut survivors: Vec<Survivor> = Vec::new();
    for (operation, count) in (0..).zip(disk.sectors()) {
        for sector in 0..count {
            let survives = if in_order { first > 0 } else { draw.happens(survive) };
            first = first.saturating_sub(1);
            if !survives {
                continue;
            }
            match survivors.last_mut() {
                Some(last) if last.operation == operation && last.sector + last.count == sector => last.count += 1,
                _ => survivors.push(Survivor { operation, sector, count: 1 }),
            }
        }
    }
    survivors
}

/// The disk of one node, with the methods of earlier releases. raftbox itself uses [`unsynced::Unsynced`].
#[derive(Clone, Debug, Default)]
pub struct Unsynced {
    disk: unsynced::Unsynced,
}

impl Unsynced {
    /// Follows an effect of the node.
    pub fn observe(&mut self, effect: &Effect<'_>) {
        self.disk.observe(effect);
    }

    /// Completes the oldest sync: successfully, unless it `failed`.
    pub fn synced(&mut self, failed: bool) {
        self.disk.answer(!failed);
    }

    /// The oldest sync was answered, and its writes are in doubt as before.
    pub fn answered(&mut self) {
        self.disk.skip_sync();
    }

    /// The node boots: its earlier writes are no longer in doubt.
    pub fn boots(&mut self) {
        self.disk.forget();
    }

    /// Each file with the number of its bytes whose loss the node can detect.
    #[must_use]
    pub fn provable(&self) -> Vec<(u32, u64)> {
        self.disk.provable()
    }

    /// The survivors that a step chooses. The other writes are forgotten.
    pub fn chosen(&mut self, survive: Survive) -> Vec<Survivor> {
        let survivors = kept(&self.disk, Kept::Named(survive));
        self.disk.forget();
        survivors
    }

    /// Draws the survivors of a crash. The other writes are forgotten.
    pub fn survivors(&mut self, seed: u64, node: NodeId, boot: u32, survive: Ratio) -> Vec<Survivor> {
        let survivors = survivors(&self.disk, seed, node, boot, survive);
        self.disk.forget();
        survivors
    }
}

#[cfg(test)]
mod tests {
    use super::unsynced::Unsynced;
    use super::*;

    fn write(len: u32) -> Effect<'static> {
        Effect::Write { node: 1, file: 0, offset: 0, len, hash: 0 }
    }

    #[test]
    fn synced_writes_are_not_in_doubt() {
        let mut disk = Unsynced::default();
        disk.observe(&write(600));
        disk.observe(&Effect::Sync { node: 1, sync: 0, ticket: 0 });
        disk.observe(&write(10));
        disk.synced();
        assert_eq!(disk.operations(), 1);
        assert!(survivors(&disk, 0, 1, 1, Ratio::NEVER).is_empty());
    }

    #[test]
    fn bytes_are_provable_if_durable_before_a_later_durable_write() {
        let at = |offset, len| Effect::Write { node: 1, file: 3, offset, len, hash: 0 };
        let mut disk = Unsynced::default();
        let sync = Effect::Sync { node: 1, sync: 0, ticket: 0 };
        disk.observe(&at(0, 100));
        disk.observe(&sync);
        disk.observe(&at(100, 50));
        disk.observe(&sync);
        disk.synced();
        assert_eq!(disk.provable(), [], "nothing durable says so");
        disk.synced();
        assert_eq!(disk.provable(), [], "it was not durable when the second was written");
        disk.observe(&at(150, 10));
        disk.observe(&sync);
        disk.synced();
        assert_eq!(disk.provable(), [(3, 150)]);
        disk.observe(&Effect::Truncate { node: 1, file: 3, len: 20 });
        disk.observe(&sync);
        disk.synced();
        assert_eq!(disk.provable(), [(3, 20)]);
    }

    #[test]
    fn the_api_of_earlier_releases_is_unchanged() {
        let sync = Effect::Sync { node: 1, sync: 0, ticket: 0 };
        let mut disk = super::Unsynced::default();
        [write(1024), sync, write(512), sync].iter().for_each(|effect| disk.observe(effect));
        disk.answered();
        assert_eq!(disk.clone().chosen(Survive::All).len(), 2, "all is in doubt");
        disk.synced(true);
        assert_eq!((disk.chosen(Survive::All), disk.provable()), (Vec::new(), Vec::new()));
        disk.observe(&write(512));
        disk.boots();
        assert_eq!(disk.survivors(1, 1, 1, Ratio { times: 1, of: 1 }), []);
    }

    #[test]
    fn a_step_can_choose_the_survivors() {
        let chosen = |survive| {
            let mut disk = Unsynced::default();
            disk.observe(&write(1024));
            disk.observe(&write(2048));
            kept(&disk, Kept::Named(survive))
        };
        let first = Survivor { operation: 0, sector: 0, count: 2 };
        assert_eq!(chosen(Survive::None), []);
        assert_eq!(chosen(Survive::All), [first, Survivor { operation: 1, sector: 0, count: 4 }]);
        assert_eq!(chosen(Survive::Torn), [first, Survivor { operation: 1, sector: 0, count: 2 }]);
        assert_eq!(chosen(Survive::Last), [Survivor { operation: 1, sector: 0, count: 4 }]);
        assert_eq!(kept(&Unsynced::default(), Kept::Named(Survive::Torn)), []);
    }

    #[test]
    fn sometimes_a_part_survives_in_order_and_sometimes_at_random() {
        let (mut prefixes, mut others, mut none, mut all) = (0, 0, 0, 0);
        for boot in 0..400 {
            let mut disk = Unsynced::default();
            (0..4).for_each(|_| disk.observe(&write(1024)));
            let survivors = survivors(&disk, 9, 1, boot, Ratio { times: 1, of: 2 });
            let there = |operation, sector| {
                survivors.iter().any(|s| s.operation == operation && (s.sector..s.sector + s.count).contains(&sector))
            };
            let sectors: Vec<bool> = (0..8).map(|n| there(n / 2, n % 2)).collect();
            match sectors.iter().filter(|there| **there).count() {
                0 => none += 1,
                8 => all += 1,
                _ if sectors.is_sorted_by(|a, b| a >= b) => prefixes += 1,
                _ => others += 1,
            }
        }
        assert!(prefixes > 100 && others > 100 && none > 5 && all > 5, "{prefixes} {others} {none} {all}");
    }
}
