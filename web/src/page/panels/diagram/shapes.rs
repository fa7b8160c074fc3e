//! The symbol for each kind of message in the space-time diagram.

use raftbox_explain::view::message::Shape;

// SVG paths, centred on the origin.
const DIAMOND: &str = "M0 -8L8 0L0 8L-8 0Z";
const DOT: &str = "M-3 0A3 3 0 1 0 3 0A3 3 0 1 0 -3 0Z";
const RECTANGLE: &str = "M-9 -7H9V7H-9Z";
const TRIANGLE: &str = "M0 -7L8 6H-8Z";
const TWO_SHEETS: &str = "M-8 -3H3V8H-8ZM-3 -3V-8H8V3H3";
const LIGHTNING: &str = "M2 -9L-6 2H0L-2 9L6 -2H0Z";
const CIRCLE: &str = "M-8 0A8 8 0 1 0 8 0A8 8 0 1 0 -8 0Z";
const SQUARE: &str = "M-6 -6H6V6H-6Z";

/// Returns the SVG path of a symbol.
pub(super) fn outline(shape: Shape) -> &'static str {
    match shape {
        Shape::PreVote | Shape::Vote | Shape::PreVoteReply | Shape::VoteReply => DIAMOND,
        Shape::Heartbeat | Shape::Connection | Shape::Quiet => DOT,
        Shape::Append(_) => RECTANGLE,
        Shape::AppendReply => TRIANGLE,
        Shape::Snapshot => TWO_SHEETS,
        Shape::TimeoutNow => LIGHTNING,
        Shape::Request | Shape::Reply | Shape::Data => CIRCLE,
        Shape::Other => SQUARE,
    }
}

/// Returns the CSS class that fills a symbol.
pub(super) fn shape_class(shape: Shape) -> &'static str {
    match shape {
        Shape::PreVote | Shape::PreVoteReply => "hollow",
        Shape::Request | Shape::Reply => "client-message",
        _ => "solid",
    }
}
