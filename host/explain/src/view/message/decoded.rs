//! Classifies the messages that raftbox can read itself: the packets of ordinary servers, and replies to clients.
//!
//! The picture of a cluster draws each message by its [`Shape`], with a short label. Only a Raft module knows the
//! format of its messages to other nodes, so `message.rs` gets their shapes from its descriptions.

use super::Shape;
use raftbox_abi::client::Reply;
use raftbox_event::Endpoint;
use raftbox_event::datagram::{Packet, Purpose};

/// The look of a message.
#[derive(Clone, Debug)]
pub(super) struct Decoded {
    pub(super) shape: Shape,
    /// `Some(true)` for a success, and `Some(false)` for a rejection.
    pub(super) grants: Option<bool>,
    pub(super) label: Box<str>,
}

impl Decoded {
    /// `words` is the description of the datagram, which labels one that is no packet.
    pub(super) fn of_datagram(bytes: &[u8], words: Option<&str>) -> Self {
        let Some(packet) = Packet::read(bytes) else {
            let label = match words {
                Some(words) => words.into(),
                None => format!("{} B", bytes.len()).into(),
            };
            return Self { shape: Shape::Data, grants: None, label };
        };
        // Connections begin and end all the time, so only data and problems have labels.
        let (shape, grants, label) = match packet.purpose() {
            Purpose::Data => (Shape::Data, None, &*packet.size("B")),
            Purpose::Refuse => (Shape::Connection, Some(false), "refuse"),
            Purpose::Reset => (Shape::Connection, Some(false), "reset"),
            Purpose::Connect | Purpose::Accept | Purpose::End => (Shape::Connection, None, ""),
            Purpose::Acknowledge | Purpose::Probe => (Shape::Quiet, None, ""),
        };
        Self { shape, grants, label: label.into() }
    }

    pub(super) fn of_reply(bytes: &[u8]) -> Self {
        let reply = Reply::decode(bytes);
        let label = match reply {
            Some(Reply::Redirect(0)) => "not me",
            Some(Reply::Redirect(leader)) => &format!("ask {}", Endpoint::Node(leader)),
            Some(Reply::Refused(_)) => "no",
            _ => "done",
        };
        Self { shape: Shape::Reply, grants: Some(matches!(reply, Some(Reply::Ok(_)))), label: label.into() }
    }
}
