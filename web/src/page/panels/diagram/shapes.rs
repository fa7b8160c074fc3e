//! The shapes of messages in the diagram.

use raftbox_explain::view::message::Shape;

/// The outline of a message.
pub(super) fn outline(shape: Shape) -> &'static str {
    match shape {
        Shape::PreVote | Shape::Vote | Shape::PreVoteReply | Shape::VoteReply => "M0 -8L8 0L0 8L-8 0Z",
        Shape::Heartbeat | Shape::Connection | Shape::Quiet => "M-3 0A3 3 0 1 0 3 0A3 3 0 1 0 -3 0Z",
        Shape::Append(_) => "M-9 -7H9V7H-9Z",
        Shape::AppendReply => "M0 -7L8 6H-8Z",
        Shape::Snapshot => "M-8 -3H3V8H-8ZM-3 -3V-8H8V3H3",
        Shape::TimeoutNow => "M2 -9L-6 2H0L-2 9L6 -2H0Z",
        Shape::Request | Shape::Reply | Shape::Data => "M-8 0A8 8 0 1 0 8 0A8 8 0 1 0 -8 0Z",
        Shape::Other => "M-6 -6H6V6H-6Z",
    }
}

pub(super) fn shape_class(shape: Shape) -> &'static str {
    match shape {
        Shape::PreVote | Shape::PreVoteReply => "hollow",
        Shape::Request | Shape::Reply => "client-message",
        _ => "solid",
    }
}
