//! The table `[network]`.

use crate::step;
use raftbox_event::units::{Ratio, Size, Spans};
use serde::{Deserialize, Serialize};

/// The behaviour of the network, for each link and direction separately.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Network {
    /// How long a message takes from its sender to its receiver.
    pub latency: Spans,
    /// Each `[[network.link]]` gives one direction of one link another latency.
    pub link: Vec<LinkLatency>,
    /// The share of messages that are lost.
    pub loss: Ratio,
    /// The share of messages that arrive twice.
    pub duplicate: Ratio,
    /// The share of messages that later ones can overtake. All other messages arrive in order.
    pub reorder: Ratio,
    /// How much longer the messages of `reorder` take.
    pub reorder_delay: Spans,
    /// The share of the lost messages that arrive after all, much later. It needs `loss`.
    pub late: Ratio,
    /// How much later the messages of `late` arrive.
    pub late_delay: Spans,
    /// The share of messages between nodes that arrive with one changed byte.
    #[serde(skip_serializing_if = "Ratio::is_never")]
    pub corrupt: Ratio,
    /// The share of messages that hit a latency spike. Later messages on the same link wait behind them. It needs
    /// `spike_delay`.
    #[serde(skip_serializing_if = "Ratio::is_never")]
    pub spike: Ratio,
    /// How much longer the messages of `spike` take.
    #[serde(skip_serializing_if = "Spans::is_zero")]
    pub spike_delay: Spans,
    /// How much data a link carries per second in each direction, such as `"1MiB"`. Default: no limit.
    #[serde(skip_serializing_if = "Size::is_zero")]
    pub bandwidth: Size,
    /// How much data can wait for a link with a `bandwidth`. Further messages are lost. Default: no limit.
    #[serde(skip_serializing_if = "Size::is_zero")]
    pub queue: Size,
}

/// The latency of one direction of one link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LinkLatency {
    /// The sender, such as `"S1"` or `"C1"`.
    pub from: step::Name,
    /// The receiver.
    pub to: step::Name,
    /// How long a message takes in this direction.
    pub latency: Spans,
}

impl Network {
    /// Returns the shares of messages that suffer each fault. Seeds draw for them in this order.
    pub(crate) fn rates_mut(&mut self) -> [&mut Ratio; 6] {
        let Self { loss, duplicate, reorder, late, corrupt, spike, .. } = self;
        [loss, duplicate, reorder, late, corrupt, spike]
    }

    /// Removes the faults of single messages. The latencies and the bandwidth stay.
    pub fn make_reliable(&mut self) {
        for rate in self.rates_mut() {
            *rate = Ratio::NEVER;
        }
    }
}

impl Default for Network {
    fn default() -> Self {
        Self {
            latency: Spans::micros(500, 1_500),
            link: Vec::new(),
            loss: Ratio::NEVER,
            duplicate: Ratio::NEVER,
            reorder: Ratio::NEVER,
            reorder_delay: Spans::micros(1_000, 20_000),
            late: Ratio::NEVER,
            late_delay: Spans::micros(100_000, 5_000_000),
            corrupt: Ratio::NEVER,
            spike: Ratio::NEVER,
            spike_delay: Spans::micros(0, 0),
            bandwidth: Size(0),
            queue: Size(0),
        }
    }
}
