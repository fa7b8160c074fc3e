//! The network between the programs of a cluster: when a packet arrives, and which links carry none.
//!
//! Connections are TCP. So a lost packet comes later, because its sender repeats it, and the packets of one direction of
//! a connection keep their order. Packets on a cut link wait until it heals.

use super::sockets::{End, MachineId, Packet};
use crate::random::{Purpose, RandomStream};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The time after which a sender repeats a lost packet. Each further loss doubles it.
const REPEAT: u64 = 200_000_000;
/// The most times that a packet is lost.
const LOSSES_MAX: u32 = 6;
/// The shortest and the longest way of a packet from a program to itself.
const LOOPBACK: (u64, u64) = (10_000, 50_000);

/// How a network behaves. All times are in nanoseconds, and all ranges include both ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Latencies {
    /// The latency of each link: first from the first program to all others, then from the second one.
    pub(crate) links: Vec<(u64, u64)>,
    /// How many packets in how many are lost.
    pub(crate) loss: (u64, u64),
    /// How many packets in how many are late.
    pub(crate) spike: (u64, u64),
    /// How late they are.
    pub(crate) spike_delay: (u64, u64),
}

/// One direction between two programs.
#[derive(Clone, Debug, Default)]
struct Link {
    is_cut: bool,
    is_held: bool,
    /// How much longer each packet takes.
    delay: u64,
    waiting: Vec<Packet>,
}

/// The state of the network.
pub(super) struct Network<'a> {
    latencies: &'a Latencies,
    seed: u64,
    count: usize,
    links: Vec<Link>,
    /// The time of the last packet to an end, and the number of packets so far.
    ends: BTreeMap<End, (u64, u64)>,
}

impl<'a> Network<'a> {
    pub(super) fn new(latencies: &'a Latencies, count: usize, seed: u64) -> Self {
        Self { latencies, seed, count, links: vec![Link::default(); count * count], ends: BTreeMap::new() }
    }

    fn link(&mut self, from: MachineId, to: MachineId) -> &mut Link {
        &mut self.links[from * self.count + to]
    }

    /// Returns the time at which a packet arrives that is sent now.
    pub(super) fn arrival(&mut self, now: u64, packet: &Packet) -> u64 {
        let Packet { from, to, end, .. } = *packet;
        let (last, number) = self.ends.get(&end).copied().unwrap_or_default();
        let key = [(from * self.count + to) as u64, end.number << 1 | u64::from(end.is_opener), number];
        let mut rng = RandomStream::keyed(self.seed, Purpose::Network, key);
        let mut arrives = now;
        if from == to {
            arrives += rng.within(LOOPBACK);
        } else {
            arrives += rng.within(self.latencies.links[from * self.count + to]) + self.link(from, to).delay;
            let mut happens = |(times, of): (u64, u64)| times > 0 && rng.below(of) < times;
            let losses = (0..LOSSES_MAX).take_while(|_| happens(self.latencies.loss)).count();
            let is_late = happens(self.latencies.spike);
            arrives += REPEAT * ((1 << losses) - 1);
            arrives += if is_late { rng.within(self.latencies.spike_delay) } else { 0 };
        }
        let arrives = arrives.max(last + 1);
        self.ends.insert(end, (arrives, number + 1));
        arrives
    }

    /// Returns a packet that arrives, or keeps it if its link carries nothing now.
    pub(super) fn pass(&mut self, packet: Packet) -> Option<Packet> {
        let link = self.link(packet.from, packet.to);
        if link.is_cut || link.is_held {
            link.waiting.push(packet);
            return None;
        }
        Some(packet)
    }

    /// Keeps a packet for a machine that is down.
    pub(super) fn keep(&mut self, packet: Packet) {
        self.link(packet.from, packet.to).waiting.push(packet);
    }

    /// Cuts a link, or heals it.
    pub(super) fn cut(&mut self, from: MachineId, to: MachineId, is_cut: bool) {
        self.link(from, to).is_cut = is_cut;
    }

    /// Lets all packets of a link wait.
    pub(super) fn hold(&mut self, from: MachineId, to: MachineId) {
        self.link(from, to).is_held = true;
    }

    /// Makes a link slower.
    pub(super) fn delay(&mut self, from: MachineId, to: MachineId, by: u64) {
        self.link(from, to).delay = by;
    }

    /// Ends what holds up a link.
    pub(super) fn release(&mut self, from: MachineId, to: MachineId) {
        let link = self.link(from, to);
        (link.is_held, link.delay) = (false, 0);
    }

    /// Returns the packets that waited on links that work again.
    pub(super) fn waiting(&mut self) -> Vec<Packet> {
        let works = |link: &&mut Link| !link.is_cut && !link.is_held;
        self.links.iter_mut().filter(works).flat_map(|link| std::mem::take(&mut link.waiting)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compat::v0_1_1::sockets::Segment;

    const GOOD: (u64, u64) = (0, 1);

    fn latencies(loss: (u64, u64), spike: (u64, u64)) -> Latencies {
        Latencies { links: vec![(1_000_000, 9_000_000); 4], loss, spike, spike_delay: (500_000_000, 600_000_000) }
    }

    fn packet(number: u64) -> Packet {
        let end = End { opener: 0, number, is_opener: false };
        Packet { from: 0, to: 1, end, segment: Segment::End }
    }

    /// Returns how long each of a thousand packets takes. Each belongs to a stream of its own.
    fn ways(latencies: &Latencies) -> Vec<u64> {
        let mut network = Network::new(latencies, 2, 3);
        (0..1000).map(|number| network.arrival(5, &packet(number)) - 5).collect()
    }

    #[test]
    fn a_lost_packet_comes_later_and_some_are_late() {
        let late = |ways: &[u64], from: u64, to: u64| ways.iter().filter(|way| (from..to).contains(*way)).count();
        let good = ways(&latencies(GOOD, GOOD));
        assert_eq!(late(&good, 1_000_000, 9_000_001), 1000);
        let lossy = ways(&latencies((1, 4), GOOD));
        assert!((200..300).contains(&late(&lossy, REPEAT, u64::MAX)) && late(&lossy, 3 * REPEAT, u64::MAX) > 30);
        assert!((200..300).contains(&late(&ways(&latencies(GOOD, (1, 4))), 500_000_000, 700_000_000)));
    }

    #[test]
    fn packets_to_one_end_keep_their_order() {
        let latencies = latencies((1, 4), GOOD);
        let mut network = Network::new(&latencies, 2, 3);
        let arrivals: Vec<u64> = (0..1000).map(|now| network.arrival(now, &packet(7))).collect();
        assert!(arrivals.is_sorted_by(|one, next| one < next));
    }

    #[test]
    fn packets_wait_on_a_cut_link_in_one_direction() {
        let latencies = latencies(GOOD, GOOD);
        let mut network = Network::new(&latencies, 2, 3);
        network.cut(0, 1, true);
        assert_eq!(network.pass(packet(1)), None);
        let back = Packet { from: 1, to: 0, ..packet(2) };
        assert_eq!(network.pass(back.clone()), Some(back));
        assert_eq!(network.waiting(), []);
        network.hold(0, 1);
        network.cut(0, 1, false);
        assert_eq!(network.waiting(), []);
        network.release(0, 1);
        assert_eq!(network.waiting(), [packet(1)]);
    }
}
