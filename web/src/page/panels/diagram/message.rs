//! Draws one message in the space-time diagram, in which each node has a vertical lane and time runs downwards.
//!
//! ```text
//!  S1        S2
//!  |╲         |
//!  |  ╲       |     A line goes from the sender to the receiver. Its shape shows the kind of the message.
//!  |    ╲     |
//!  |      ◆   |     The line of a lost message ends halfway, with a cross. If the receiver ignores a message, the
//!  |        ╲ |     cross is on the receiver's lane. A message whose outcome is not simulated yet is a short stub.
//! ```

use super::shapes::{outline, shape_class};
use super::{CurrentEvent, LANE_WIDTH, Layout};
use crate::page::stage::svg::{Px, moved_to};
use crate::page::state::{Page, Selected};
use leptos::prelude::*;
use raftbox_event::MessageName;
use raftbox_explain::view::EventRef;
use raftbox_explain::view::diagram::Line;
use raftbox_explain::view::message::{Messages, Shape, What};

/// The distance between a message's shape and the end of its line.
const SHAPE_INSET: f64 = 14.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Outcome {
    Arrives,
    Lost,
    Ignored,
    NotKnown,
}

#[derive(Clone, Copy)]
struct Point {
    x: f64,
    y: f64,
}

/// One copy of a message, ready to draw.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct MessageLine {
    name: MessageName,
    shape: Shape,
    /// For a reply: whether it grants or rejects the request.
    grants: Option<bool>,
    tooltip: String,
    sent: EventRef,
    /// The arrival or the loss. It equals `sent` while the outcome is not known.
    ended: EventRef,
    outcome: Outcome,
    is_duplicate: bool,
}

impl MessageLine {
    pub(super) fn of(line: &Line, messages: &Messages) -> Option<Self> {
        let message = messages.get(line.message)?;
        let (outcome, outcome_text) = match line.what {
            None => (Outcome::NotKnown, "it is on its way".to_owned()),
            Some(What::Lost) => (Outcome::Lost, "it is lost".to_owned()),
            Some(What::Ignored(reason)) => (Outcome::Ignored, format!("nobody takes it: {}", reason.words())),
            Some(What::Arrives { copy, altered }) => {
                let copy = if copy > 0 { format!(", its copy {copy}") } else { String::new() };
                let altered = if altered > 0 { format!(", {altered} bytes altered") } else { String::new() };
                (Outcome::Arrives, format!("it arrives{copy}{altered}"))
            }
        };

        Some(Self {
            name: line.message,
            shape: messages.shape(message),
            grants: message.grants,
            tooltip: format!("{}: {}; {outcome_text}", line.message, message.words),
            sent: line.sent,
            ended: line.ends.unwrap_or(line.sent),
            outcome,
            is_duplicate: matches!(line.what, Some(What::Arrives { copy: 1.., .. })),
        })
    }

    /// Identifies its DOM element. The key changes when the outcome becomes known, so the line is drawn again.
    pub(super) fn key(&self) -> (MessageName, u64, bool) {
        (self.name, self.ended.event, self.outcome == Outcome::NotKnown)
    }

    /// Returns the start and the end of its line, if the diagram has both lanes.
    fn endpoints(&self, layout: &Layout) -> Option<[Point; 2]> {
        let sender_x = layout.x(self.name.from)?;
        let receiver_x = layout.x(self.name.to)?;
        let start = Point { x: sender_x, y: layout.scale.y(self.sent.at) };

        let y = layout.scale.y(self.ended.at);
        let end = match self.outcome {
            Outcome::Lost => Point { x: (sender_x + receiver_x) / 2.0, y },
            Outcome::NotKnown => {
                Point { x: sender_x + (receiver_x - sender_x).signum() * LANE_WIDTH / 3.0, y: y + 6.0 }
            }
            Outcome::Arrives | Outcome::Ignored => Point { x: receiver_x, y },
        };
        Some([start, end])
    }

    /// Returns the CSS class for a message in the causal past or future of the current event.
    fn causality_class(&self, current: Option<&CurrentEvent>) -> &'static str {
        let (Some(CurrentEvent { cone, .. }), Outcome::Arrives) = (current, self.outcome) else { return "" };
        let MessageName { from, to, .. } = self.name;
        if cone.is_past(to, self.ended.event) && cone.is_past(from, self.sent.event) {
            " past"
        } else if cone.is_future(from, self.sent.event) && cone.is_future(to, self.ended.event) {
            " future"
        } else {
            ""
        }
    }

    /// Returns the CSS classes that depend only on the message.
    fn fixed_classes(&self) -> String {
        let kind = match self.shape {
            Shape::PreVote | Shape::PreVoteReply | Shape::Vote | Shape::VoteReply | Shape::TimeoutNow => " vote",
            Shape::Heartbeat => " heartbeat",
            Shape::Request | Shape::Reply => " client",
            _ => "",
        };
        let duplicate = if self.is_duplicate { " again" } else { "" };
        let lost = if self.outcome == Outcome::Arrives { "" } else { " lost" };
        format!("letter{kind}{duplicate}{lost}")
    }

    /// Returns the text beside its shape: the number of entries, or the answer of a reply.
    fn badge(&self) -> String {
        match (self.shape, self.grants) {
            (Shape::Append(entries), _) => entries.to_string(),
            (_, Some(true)) => "✓".into(),
            (_, Some(false)) => "✗".into(),
            _ => String::new(),
        }
    }
}

/// Returns the point [`SHAPE_INSET`] before the end of a line, or the middle of a short line.
fn shape_position(start: Point, end: Point) -> Point {
    let dx = end.x - start.x;
    let dy = end.y - start.y;
    let length = dx.hypot(dy).max(1.0);
    let fraction = SHAPE_INSET.min(length / 2.0) / length;
    Point { x: end.x - dx * fraction, y: end.y - dy * fraction }
}

/// Draws a message. The pointer highlights it, and a click selects it.
pub(super) fn message_view(
    page: Page,
    message: MessageLine,
    layout: &Layout,
    current: Memo<Option<CurrentEvent>>,
) -> Option<impl IntoView + use<>> {
    let [start, end] = message.endpoints(layout)?;
    let line_path = format!("M{} {}L{} {}", Px(start.x), Px(start.y), Px(end.x), Px(end.y));
    let cross_path = match message.outcome {
        Outcome::Lost | Outcome::Ignored => Some(format!("M{} {}l8 8m0 -8l-8 8", Px(end.x - 4.0), Px(end.y - 4.0))),
        Outcome::Arrives | Outcome::NotKnown => None,
    };
    let shape_at = shape_position(start, end);

    // The closure `class` takes the message, so copy the parts that the view needs.
    let MessageLine { name, shape, outcome, .. } = message;
    let badge = message.badge();
    let tooltip = message.tooltip.clone();
    let label = tooltip.clone();
    let fixed_classes = message.fixed_classes();
    let class = move || {
        let hovered = if page.hovered_message.get() == Some(name) { " pointed" } else { "" };
        let selected = if page.selected.get() == Some(Selected::Message(name)) { " selected" } else { "" };
        let causality = current.with(|current| message.causality_class(current.as_ref()));
        format!("{fixed_classes}{causality}{hovered}{selected}")
    };

    Some(view! {
        <g class=class role="button" tabindex="-1" aria-label=label
            on:pointerenter=move |_| page.hovered_message.set(Some(name))
            on:pointerleave=move |_| page.hovered_message.set(None)
            on:focus=move |_| page.hovered_message.set(Some(name))
            on:blur=move |_| page.hovered_message.set(None)
            on:click=move |_| page.selected.set(Some(Selected::Message(name)))>
            <title>{tooltip}</title>
            // This wider, invisible copy of the line is easier to hit.
            <path class="target" d=line_path.clone() />
            <path class="way" d=line_path />
            {(outcome == Outcome::Arrives).then(|| view! {
                <g transform=moved_to(shape_at.x, shape_at.y)>
                    <path class=format!("shape {}", shape_class(shape)) d=outline(shape) transform="scale(0.55)" />
                    <text x="7" y="-3">{badge}</text>
                </g>
            })}
            {cross_path.map(|path| view! { <path class="cross" d=path /> })}
        </g>
    })
}
