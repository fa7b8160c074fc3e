//! Decides when a message arrives, how often, or that it is lost.
//!
//! The scheduler calls [`Network::send`] for each message. The network draws the whole fate at once, from generators
//! for this message alone, and puts its deliveries or its loss into the queue. So no message shifts the draws of
//! another.
//!
//! A *link* is one direction between two endpoints, which are nodes or clients. On a link, messages arrive in the order
//! in which they were sent, except those that are drawn to be reordered:
//!
//! ```text
//! sent at   drawn                        arrives at
//! 100       latency 900                  1000
//! 200       latency 300                  1001   behind the first
//! 300       latency 400, reorder 2000    2700   holds up no other message
//! 400       latency 800                  1200
//! ```
//!
//! A cut link loses each message that is sent or would arrive meanwhile. The scheduler checks the second case.

use super::queue::{Item, Queue, endpoint_key};
use raftbox_event::draw::{Concern, Draw, Range};
use raftbox_event::{Alteration, ClientId, Endpoint, MessageName, Micros, NodeId};

const SECOND: Micros = 1_000_000;

/// The keys of `[network]` that hit a share of the messages.
pub const RATES: [&str; 6] =
    ["network.loss", "network.duplicate", "network.reorder", "network.late", "network.corrupt", "network.spike"];

/// The state of one link.
#[derive(Clone, Debug)]
struct LinkState {
    is_up: bool,
    has_random_faults: bool,
    latency: Range,
    /// The number of messages that were ever sent.
    sent_count: u64,
    /// The arrival time of the last message that keeps its order.
    last_arrival: Micros,
    /// The time until which the link transmits earlier messages, if its bandwidth is limited.
    busy_until: Micros,
}

impl LinkState {
    /// Reserves bandwidth for a message. Returns the delay that this adds, or `None` if the link's buffer is full.
    #[inline]
    fn transmit(&mut self, at: Micros, size: u32, policy: &raftbox_scenario::Network) -> Option<Micros> {
        // In both settings, 0 means no limit.
        let bytes_per_second = policy.bandwidth.0;
        let buffer_size = policy.queue.0;
        if bytes_per_second == 0 {
            return Some(0);
        }

        let waiting_time = self.busy_until.saturating_sub(at);
        let buffered_bytes = waiting_time * bytes_per_second / SECOND;
        if buffer_size > 0 && buffered_bytes > buffer_size {
            return None;
        }

        let transmission_time = u64::from(size) * SECOND / bytes_per_second;
        self.busy_until = self.busy_until.max(at) + transmission_time;
        Some(waiting_time + transmission_time)
    }
}

/// The network's policy and state.
#[derive(Clone, Debug)]
pub struct Network {
    seed: u64,
    policy: raftbox_scenario::Network,
    node_count: u32,
    client_count: u32,
    /// A square matrix, with a row for each sender and a column for each receiver. Nodes come before clients.
    links: Vec<LinkState>,
    /// The number of messages that each of the `RATES` has hit.
    hit_counts: [u64; RATES.len()],
}

impl Network {
    /// Creates a network in which all links are up.
    #[must_use]
    pub fn new(seed: u64, policy: &raftbox_scenario::Network, nodes: NodeId, clients: ClientId) -> Self {
        let default_link = LinkState {
            is_up: true,
            has_random_faults: true,
            latency: policy.latency.range(),
            sent_count: 0,
            last_arrival: 0,
            busy_until: 0,
        };
        let endpoint_count = (nodes + clients) as usize;
        let mut network = Self {
            seed,
            policy: policy.clone(),
            node_count: nodes,
            client_count: clients,
            links: vec![default_link; endpoint_count * endpoint_count],
            hit_counts: [0; RATES.len()],
        };

        for exception in &policy.link {
            if let Some(link) = network.link_mut(exception.from.0, exception.to.0) {
                link.latency = exception.latency.range();
            }
        }
        network
    }

    pub(super) fn reseed(&mut self, seed: u64) {
        self.seed = seed;
    }

    /// Decides the fate of a message that is sent now, and returns the byte that the network corrupts, if any. `bytes`
    /// is the size of the message.
    #[inline]
    pub fn send(&mut self, at: Micros, message: MessageName, bytes: u32, queue: &mut Queue) -> Option<Alteration> {
        let policy = &self.policy;
        let sender = endpoint_key(message.from);
        let receiver = endpoint_key(message.to);
        let mut draw = Draw::new(self.seed, Concern::Message, [sender, receiver, message.n]);
        // Spikes and corruption have their own generator, so that they do not shift the other draws of a seed.
        let mut extra_draw = Draw::new(self.seed, Concern::Message, [sender, receiver, !message.n]);

        // A node can send to a node that does not exist. Such a message is lost.
        let Some(index) = self.link_index(message.from, message.to) else {
            queue.push(at + draw.within(policy.latency.range()), Item::Lose(message, false));
            return None;
        };
        let link = &mut self.links[index];
        link.sent_count = message.n + 1;

        // Draw the faults. A link without random faults makes these draws too, and ignores them.
        let mut arrives_at = at + draw.within(link.latency);
        let is_dropped = draw.happens(policy.loss) && link.has_random_faults;
        let is_reordered = draw.happens(policy.reorder) && link.has_random_faults;
        let is_duplicated = draw.happens(policy.duplicate) && link.has_random_faults;
        let has_spike = extra_draw.happens(policy.spike) && link.has_random_faults;
        if has_spike {
            arrives_at += extra_draw.within(policy.spike_delay.range());
        }
        // The client protocol has no checksum, so its messages are never corrupted at random.
        let is_corrupted =
            extra_draw.happens(policy.corrupt) && link.has_random_faults && message.is_between_nodes() && bytes > 0;

        // Put the message behind the earlier ones on its link, even if it is lost.
        let mut is_lost = is_dropped || !link.is_up;
        match link.transmit(at, bytes, policy) {
            Some(delay) => arrives_at += delay,
            None => is_lost = true,
        }
        if is_reordered {
            arrives_at += draw.within(policy.reorder_delay.range());
        } else {
            // Strictly later, because the queue shuffles items of the same time.
            arrives_at = arrives_at.max(link.last_arrival + 1);
            link.last_arrival = arrives_at;
        }

        // A late message seems lost, and turns up after all. In these items, the `bool` says that another copy follows,
        // and the number counts the earlier deliveries.
        let is_late = is_lost && draw.happens(policy.late);
        if is_lost {
            queue.push(arrives_at, Item::Lose(message, is_late));
            if is_late {
                queue.push(arrives_at + draw.within(policy.late_delay.range()), Item::Deliver(message, 0, false));
            }
        } else {
            queue.push(arrives_at, Item::Deliver(message, 0, is_duplicated));
            if is_duplicated {
                queue.push(arrives_at + draw.within(policy.reorder_delay.range()), Item::Deliver(message, 1, false));
            }
        }

        self.count_hits([is_dropped, is_duplicated && !is_lost, is_reordered, is_late, is_corrupted, has_spike]);
        if is_corrupted { Some(draw_corruption(&mut extra_draw, bytes)) } else { None }
    }

    /// Counts the faults of one message, in the order of [`RATES`].
    #[inline]
    fn count_hits(&mut self, hits: [bool; RATES.len()]) {
        // Only the command line tool reports these counts, so the build for browsers skips them.
        if !cfg!(target_family = "wasm") {
            for (count, is_hit) in self.hit_counts.iter_mut().zip(hits) {
                *count += u64::from(is_hit);
            }
        }
    }

    /// Returns the number of messages that each of the [`RATES`] has hit.
    pub(super) fn hit_counts(&self) -> [u64; RATES.len()] {
        self.hit_counts
    }

    /// Records a message whose fate the caller has decided.
    pub(super) fn record_sent(&mut self, message: MessageName, arrives_at: Micros) {
        if let Some(link) = self.link_mut(message.from, message.to) {
            link.sent_count = message.n + 1;
            link.last_arrival = arrives_at;
        }
    }

    /// The total number of messages sent on a link.
    pub fn sent(&mut self, from: Endpoint, to: Endpoint) -> u64 {
        self.link_mut(from, to).map_or(0, |link| link.sent_count)
    }

    /// Makes later messages on a link arrive after `at`, unless they are reordered.
    pub fn delivers_until(&mut self, from: Endpoint, to: Endpoint, at: Micros) {
        if let Some(link) = self.link_mut(from, to) {
            link.last_arrival = link.last_arrival.max(at);
        }
    }

    /// Whether a link exists, and is not cut.
    #[inline]
    pub(crate) fn connects(&self, from: Endpoint, to: Endpoint) -> bool {
        self.link_index(from, to).is_some_and(|index| self.links[index].is_up)
    }

    /// Cuts or heals one direction.
    pub fn set(&mut self, from: Endpoint, to: Endpoint, up: bool) {
        if let Some(link) = self.link_mut(from, to) {
            link.is_up = up;
        }
    }

    /// Every link that is cut.
    #[must_use]
    pub fn cuts(&self) -> Vec<(Endpoint, Endpoint)> {
        let mut cuts = Vec::new();
        for from in self.endpoints() {
            cuts.extend(self.endpoints().filter(|to| !self.connects(from, *to)).map(|to| (from, to)));
        }
        cuts
    }

    /// Switches random message faults off on the links for which `calm` returns `true`, and on for all others.
    pub fn calm(&mut self, calm: impl Fn(Endpoint, Endpoint) -> bool) {
        for from in self.endpoints() {
            for to in self.endpoints() {
                self.link_mut(from, to).expect("both ends exist").has_random_faults = !calm(from, to);
            }
        }
    }

    /// Every node, then every client.
    pub fn endpoints(&self) -> impl Iterator<Item = Endpoint> + use<> {
        (1..=self.node_count).map(Endpoint::Node).chain((1..=self.client_count).map(Endpoint::Client))
    }

    #[inline]
    fn endpoint_index(&self, endpoint: Endpoint) -> Option<usize> {
        let index = match endpoint {
            Endpoint::Node(node) if (1..=self.node_count).contains(&node) => node - 1,
            Endpoint::Client(client) if (1..=self.client_count).contains(&client) => self.node_count + client - 1,
            _ => return None,
        };
        Some(index as usize)
    }

    #[inline]
    fn link_index(&self, from: Endpoint, to: Endpoint) -> Option<usize> {
        let endpoint_count = (self.node_count + self.client_count) as usize;
        Some(self.endpoint_index(from)? * endpoint_count + self.endpoint_index(to)?)
    }

    #[inline]
    fn link_mut(&mut self, from: Endpoint, to: Endpoint) -> Option<&mut LinkState> {
        let index = self.link_index(from, to)?;
        self.links.get_mut(index)
    }
}

/// Draws a byte of a message, and the bits to flip in it.
fn draw_corruption(draw: &mut Draw, size: u32) -> Alteration {
    Alteration {
        offset: u32::try_from(draw.below(u64::from(size))).expect("it is below a number of 32 bits"),
        xor: u8::try_from(1 + draw.below(255)).expect("it is below 256"),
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
        assert!(!network.connects(A, B) && network.connects(B, A));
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
