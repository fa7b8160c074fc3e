//! A released [`Message`] has only its words, so its own `shape` must read them. raftbox asks `Messages::shape` for a datagram.

use super::{Message, Shape};

pub(super) fn datagram_shape(message: &Message) -> Shape {
    match message.kind() {
        "ok" | "probe" => Shape::Quiet,
        "connect" | "accept" | "end" | "refuse" | "reset" => Shape::Connection,
        _ => Shape::Data,
    }
}
