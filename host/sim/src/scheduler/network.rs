//! Decides when a message arrives, how often, or that it is lost.
//!
//! The network draws all of this when the message is sent, from a generator for this message. So no message influences the
//! fate of another. On a link, messages arrive in the order in which they were sent, except those that are drawn to be
//! reordered. A cut link loses each message that is sent or would arrive meanwhile.

use super::queue::{self, Item, Queue};
use raftbox_event::draw::{Concern, Draw, Range};
use raftbox_event::{Alteration, ClientId, Endpoint, MessageName, Micros, NodeId};

/// One direction between two endpoints.
#[derive(Clone, Debug)]
struct Link {
    up: bool,
    latency: Range,
    /// The arrival time of the last message that keeps its order.
    last: Micros,
    /// How many messages were ever sent.
    sent: u64,
    /// The time until which the link is busy with earlier messages, if its bandwidth is limited.
    busy: Micros,
    /// Whether random faults on this link have ended.
    calm: bool,
}

/// The keys of `[network]` that hit a share of the messages.
pub const RATES: [&str; 6] =
    ["network.loss", "network.duplicate", "network.reorder", "network.late", "network.corrupt", "network.spike"];

/// The network's policy and state.
#[derive(Clone, Debug)]
pub struct Network {
    pub(super) seed: u64,
    policy: raftbox_scenario::Network,
    nodes: u32,
    clients: u32,
    links: Vec<Link>,
    /// The number of messages that each of the [`RATES`] has hit.
    pub(super) hit: [u64; RATES.len()],
}

impl Network {
    /// Creates a network in which all links are up.
    #[must_use]
    pub fn new(seed: u64, policy: &raftbox_scenario::Network, nodes: NodeId, clients: ClientId) -> Self {
        let link = Link { up: true, latency: policy.latency.range(), last: 0, sent: 0, busy: 0, calm: false };
        let ends = (nodes + clients) as usize;
        let (links, hit) = (vec![link; ends * ends], [0; RATES.len()]);
        let mut network = Self { seed, policy: policy.clone(), nodes, clients, links, hit };
        for special in &policy.link {
            if let Some(link) = network.link(special.from.0, special.to.0) {
                link.latency = special.latency.range();
            }
        }
        network
    }

    #[inline]
    fn index(&self, endpoint: Endpoint) -> Option<usize> {
        let (number, most, before) = match endpoint {
            Endpoint::Node(node) => (node, self.nodes, 0),
            Endpoint::Client(client) => (client, self.clients, self.nodes),
        };
        (1..=most).contains(&number).then_some((before + number - 1) as usize)
    }

    #[inline]
    fn place(&self, from: Endpoint, to: Endpoint) -> Option<usize> {
        let ends = (self.nodes + self.clients) as usize;
        Some(self.index(from)? * ends + self.index(to)?)
    }

    #[inline]
    fn link(&mut self, from: Endpoint, to: Endpoint) -> Option<&mut Link> {
        let place = self.place(from, to)?;
        self.links.get_mut(place)
    }

    /// Whether a link carries messages.
    #[inline]
    pub fn is_up(&mut self, from: Endpoint, to: Endpoint) -> bool {
        self.link(from, to).is_some_and(|link| link.up)
    }

    /// The total number of messages sent on a link.
    pub fn sent(&mut self, from: Endpoint, to: Endpoint) -> u64 {
        self.link(from, to).map_or(0, |link| link.sent)
    }

    /// Takes note of a message whose fate a large step has decided.
    pub(super) fn record(&mut self, message: MessageName, at: Micros) {
        if let Some(link) = self.link(message.from, message.to) {
            (link.sent, link.last) = (message.n + 1, at);
        }
    }

    /// Cuts or heals one direction.
    pub fn set(&mut self, from: Endpoint, to: Endpoint, up: bool) {
        if let Some(link) = self.link(from, to) {
            link.up = up;
        }
    }

    /// Makes later messages on a link arrive after `at`, unless they are reordered.
    pub fn delivers_until(&mut self, from: Endpoint, to: Endpoint, at: Micros) {
        if let Some(link) = self.link(from, to) {
            link.last = link.last.max(at);
        }
    }

    /// Every link that is cut.
    #[must_use]
    pub fn cuts(&self) -> Vec<(Endpoint, Endpoint)> {
        let ends: Vec<_> = self.endpoints().collect();
        let cut = |(index, _): (usize, _)| (ends[index / ends.len()], ends[index % ends.len()]);
        self.links.iter().enumerate().filter(|(_, link)| !link.up).map(cut).collect()
    }

    /// Every node, then every client.
    pub fn endpoints(&self) -> impl Iterator<Item = Endpoint> + use<> {
        (1..=self.nodes).map(Endpoint::Node).chain((1..=self.clients).map(Endpoint::Client))
    }

    /// Ends random message faults on the links for which `calm` returns `true`.
    pub fn calm(&mut self, calm: impl Fn(Endpoint, Endpoint) -> bool) {
        let ends: Vec<_> = self.endpoints().collect();
        let pairs = ends.iter().flat_map(|from| ends.iter().map(move |to| (*from, *to)));
        for (link, (from, to)) in self.links.iter_mut().zip(pairs) {
            link.calm = calm(from, to);
        }
    }

    /// Decides the fate of a message that is sent now, and returns the byte that the network changes.
    #[inline]
    pub fn send(&mut self, at: Micros, message: MessageName, bytes: u32, queue: &mut Queue) -> Option<Alteration> {
        let key = [queue::endpoint(message.from), queue::endpoint(message.to), message.n];
        let mut draw = Draw::new(self.seed, Concern::Message, key);
        let place = self.place(message.from, message.to);
        let policy = &self.policy;
        let Some(link) = place.and_then(|place| self.links.get_mut(place)) else {
            queue.push(at + draw.within(policy.latency.range()), Item::Lose(message, false));
            return None;
        };
        link.sent = message.n + 1;
        let random = !link.calm;
        let mut arrives = at + draw.within(link.latency);
        let dropped = draw.happens(policy.loss) && random;
        let mut lost = dropped || !link.up;
        let overtaken = draw.happens(policy.reorder) && random;
        let doubled = draw.happens(policy.duplicate) && random;
        // Later releases added the draws below. They have their own generator, so that old seeds give the same runs.
        let mut more = Draw::new(self.seed, Concern::Message, [key[0], key[1], !message.n]);
        let spiked = more.happens(policy.spike) && random;
        if spiked {
            arrives += more.within(policy.spike_delay.range());
        }
        if policy.bandwidth.0 > 0 {
            let waits = link.busy.saturating_sub(at);
            let queued = waits * policy.bandwidth.0 / 1_000_000;
            if policy.queue.0 > 0 && queued > policy.queue.0 {
                lost = true;
            } else {
                let takes = u64::from(bytes) * 1_000_000 / policy.bandwidth.0;
                link.busy = link.busy.max(at) + takes;
                arrives += waits + takes;
            }
        }
        // The client protocol has no checksum, so its messages are never corrupted at random.
        let checked = matches!((message.from, message.to), (Endpoint::Node(_), Endpoint::Node(_)));
        let altered = (more.happens(policy.corrupt) && random && checked && bytes > 0).then(|| Alteration {
            offset: u32::try_from(more.below(u64::from(bytes))).expect("it is below a number of 32 bits"),
            xor: u8::try_from(1 + more.below(255)).expect("it is below 256"),
        });
        if overtaken {
            arrives += draw.within(policy.reorder_delay.range());
        } else {
            // Strictly later than the previous message, because ties have no fixed order.
            arrives = arrives.max(link.last + 1);
            link.last = arrives;
        }
        let late = lost && draw.happens(policy.late);
        // Only the command reports these counts.
        if !cfg!(target_family = "wasm") {
            let hit = [dropped, doubled && !lost, overtaken, late, altered.is_some(), spiked];
            self.hit.iter_mut().zip(hit).for_each(|(count, is_hit)| *count += u64::from(is_hit));
        }
        if lost {
            queue.push(arrives, Item::Lose(message, late));
            if late {
                queue.push(arrives + draw.within(policy.late_delay.range()), Item::Deliver(message, 0, false));
            }
        } else if doubled {
            let again = arrives + draw.within(policy.reorder_delay.range());
            queue.push(arrives, Item::Deliver(message, 0, true));
            queue.push(again, Item::Deliver(message, 1, false));
        } else {
            queue.push(arrives, Item::Deliver(message, 0, false));
        }
        altered
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::units::Ratio;
    use raftbox_event::units::{Size, Spans};

    const A: Endpoint = Endpoint::Node(1);
    const B: Endpoint = Endpoint::Node(2);

    /// Sends 1,000 messages from A to B, one each millisecond. Returns their deliveries and losses, in order of time.
    fn thousand(policy: &raftbox_scenario::Network, cut: bool) -> Vec<(Micros, Item)> {
        let mut network = Network::new(1, policy, 2, 0);
        network.set(A, B, !cut);
        let mut queue = Queue::new(1);
        for n in 0..1000 {
            network.send(n * 1000, MessageName { from: A, to: B, n }, 100, &mut queue);
        }
        std::iter::from_fn(|| queue.pop().map(|due| (due.at, due.item))).collect()
    }

    fn arrivals(items: &[(Micros, Item)]) -> Vec<u64> {
        let arrival = |(_, item): &(Micros, Item)| match item {
            Item::Deliver(name, ..) => Some(name.n),
            _ => None,
        };
        items.iter().filter_map(arrival).collect()
    }

    fn policy() -> raftbox_scenario::Network {
        raftbox_scenario::Network { latency: Spans::micros(100, 9_000), ..raftbox_scenario::Network::default() }
    }

    #[test]
    fn on_a_good_link_everything_arrives_once_and_in_order() {
        let items = thousand(&policy(), false);
        assert_eq!(arrivals(&items), (0..1000).collect::<Vec<_>>());
    }

    #[test]
    fn messages_are_lost_and_some_come_back_late() {
        let policy =
            raftbox_scenario::Network { loss: Ratio { times: 1, of: 2 }, late: Ratio { times: 1, of: 2 }, ..policy() };
        let items = thousand(&policy, false);
        let lost = items.iter().filter(|(_, item)| matches!(item, Item::Lose(_, false))).count();
        let late = items.iter().filter(|(_, item)| matches!(item, Item::Lose(_, true))).count();
        assert!((200..300).contains(&lost) && (200..300).contains(&late), "{lost} lost, {late} late");
        assert_eq!(arrivals(&items).len(), 1000 - lost);
    }

    #[test]
    fn messages_are_duplicated_and_the_last_copy_is_marked() {
        let items = thousand(&raftbox_scenario::Network { duplicate: Ratio::ALWAYS, ..policy() }, false);
        assert_eq!(arrivals(&items).len(), 2000);
        let mut over = std::collections::BTreeSet::new();
        for (_, item) in items {
            let Item::Deliver(name, _, keep) = item else { panic!("nothing is lost") };
            assert!(!over.contains(&name), "{name} comes after its last copy");
            if !keep {
                over.insert(name);
            }
        }
        assert_eq!(over.len(), 1000);
    }

    #[test]
    fn messages_are_overtaken() {
        let items = thousand(&raftbox_scenario::Network { reorder: Ratio { times: 1, of: 10 }, ..policy() }, false);
        let arrivals = arrivals(&items);
        assert_eq!(arrivals.len(), 1000);
        assert!(arrivals.windows(2).filter(|pair| pair[0] > pair[1]).count() > 20);
    }

    #[test]
    fn some_messages_hold_up_those_behind_them_and_a_narrow_link_holds_up_all() {
        let last = |policy: &raftbox_scenario::Network| {
            let items = thousand(policy, false);
            assert_eq!(arrivals(&items), (0..1000).collect::<Vec<_>>());
            items.last().unwrap().0
        };
        let spikes = raftbox_scenario::Network {
            spike: Ratio { times: 1, of: 10 },
            spike_delay: Spans::micros(400_000, 500_000),
            ..policy()
        };
        let narrow = raftbox_scenario::Network { bandwidth: Size(50_000), ..policy() };
        assert!(last(&policy()) < 1_010_000 && last(&spikes) > 1_200_000);
        // A message of 100 bytes takes 2 ms, and one is sent each millisecond.
        assert!((1_990_000..2_020_000).contains(&last(&narrow)), "{}", last(&narrow));
        let short = raftbox_scenario::Network { queue: Size(1_000), ..narrow };
        let count = arrivals(&thousand(&short, false)).len();
        assert!((480..540).contains(&count), "{count} of 1000 got through");
    }

    #[test]
    fn some_messages_arrive_changed() {
        let corrupt = raftbox_scenario::Network { corrupt: Ratio { times: 1, of: 4 }, ..policy() };
        let mut network = Network::new(1, &corrupt, 2, 0);
        let mut queue = Queue::new(1);
        let mut send = |n| network.send(n, MessageName { from: A, to: B, n }, 10, &mut queue);
        let changed: Vec<_> = (0..1000).filter_map(&mut send).collect();
        assert!((200..300).contains(&changed.len()));
        assert!(changed.iter().all(|change| change.offset < 10 && change.xor > 0));
    }

    #[test]
    fn a_cut_link_drops_messages_in_one_direction_only() {
        assert!(arrivals(&thousand(&policy(), true)).is_empty());
        let mut network = Network::new(1, &policy(), 2, 1);
        network.set(A, B, false);
        assert_eq!(network.cuts(), [(A, B)]);
        assert!(!network.is_up(A, B) && network.is_up(B, A));
    }

    #[test]
    fn a_message_to_an_unknown_node_is_lost() {
        let mut network = Network::new(1, &policy(), 2, 0);
        let mut queue = Queue::new(1);
        network.send(0, MessageName { from: A, to: Endpoint::Node(7), n: 0 }, 100, &mut queue);
        assert!(matches!(queue.pop().unwrap().item, Item::Lose(..)));
    }

    #[test]
    fn the_fate_of_a_message_does_not_depend_on_the_others() {
        let policy = raftbox_scenario::Network { loss: Ratio { times: 1, of: 2 }, ..policy() };
        let all = thousand(&policy, false);
        let mut network = Network::new(1, &policy, 2, 0);
        let mut queue = Queue::new(1);
        network.send(500_000, MessageName { from: A, to: B, n: 500 }, 100, &mut queue);
        let alone = queue.pop().unwrap();
        let same = |item: &Item| std::mem::discriminant(item) == std::mem::discriminant(&alone.item);
        let of_500 = |item: &Item| matches!(item, Item::Deliver(name, ..) | Item::Lose(name, _) if name.n == 500);
        assert!(all.iter().any(|(_, item)| of_500(item) && same(item)));
    }
}
