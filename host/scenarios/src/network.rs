//! The table `[network]`.

use crate::step;
use raftbox_event::units::{Ratio, Size, Spans};
use serde::{Deserialize, Serialize};

/// The behaviour of the network, for each link and direction separately.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Network {
    /// The latency of a message.
    pub latency: Spans,
    /// Links with a different latency, by direction.
    pub link: Vec<LinkLatency>,
    /// The share of messages that are lost.
    pub loss: Ratio,
    /// The share that arrive twice.
    pub duplicate: Ratio,
    /// The share that later messages overtake; the others of a link arrive in order.
    pub reorder: Ratio,
    /// The additional latency of these.
    pub reorder_delay: Spans,
    /// The share of lost messages that arrive late after all.
    pub late: Ratio,
    /// How late they arrive.
    pub late_delay: Spans,
    /// The share of messages between nodes that arrive with a changed byte. (The client protocol has no checksum.)
    #[serde(skip_serializing_if = "Ratio::is_never")]
    pub corrupt: Ratio,
    /// The share of messages with a latency spike; later messages on the link wait.
    #[serde(skip_serializing_if = "Ratio::is_never")]
    pub spike: Ratio,
    /// The additional latency of these.
    #[serde(skip_serializing_if = "Spans::is_zero")]
    pub spike_delay: Spans,
    /// The bandwidth of each link and direction, in bytes per second; 0 for no limit.
    #[serde(skip_serializing_if = "Size::is_zero")]
    pub bandwidth: Size,
    /// The queue of a link with limited bandwidth, in bytes. A link with a full queue drops messages; 0 for no limit.
    #[serde(skip_serializing_if = "Size::is_zero")]
    pub queue: Size,
}

/// The latency of one direction of one link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LinkLatency {
    /// The sender.
    pub from: step::Name,
    /// The receiver.
    pub to: step::Name,
    /// The latency of a message.
    pub latency: Spans,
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
