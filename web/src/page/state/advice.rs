//! Suggests the next action to a new user, for example "Now restart S2" after a crash.
//!
//! The advice colours one of the buttons below the cluster. In the default scenario, it also becomes a caption.

use super::DEFAULT_SCENARIO;
use super::session::{self, Session};
use raftbox_event::{Endpoint, NodeId};
use raftbox_explain::view::{EventRef, Recording, View};
use raftbox_observe::nodes::State;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::{Act, Step, When};
use raftbox_teaching::film::line::{FilmLine, Weight};

/// The next action to try.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Advice {
    Restart(NodeId),
    /// Resume a paused node.
    Wake(NodeId),
    Heal,
    Split,
    /// Drop or delay a message.
    Message,
}

impl Advice {
    /// Chooses the advice for the state `view` of a cluster, after the user's actions `steps`.
    pub(crate) fn choose(steps: &[Step], view: &View) -> Option<Self> {
        // Repairs come first, because most splits leave no majority while a server is missing. `is_up` also holds for a
        // paused node, which is preferred to a crashed one.
        let missing = view.shown().filter(|(_, node)| node.noted.state != State::Up);
        if let Some((id, node)) = missing.min_by_key(|(_, node)| !node.noted.state.is_up()) {
            return Some(if node.noted.state.is_up() { Self::Wake(id) } else { Self::Restart(id) });
        }
        if view.cuts.iter().any(|link| matches!(link, (Endpoint::Node(_), Endpoint::Node(_)))) {
            return Some(Self::Heal);
        }

        // Then suggest a kind of fault that the user has not tried yet.
        let has_tried = |is_kind: fn(&Act) -> bool| steps.iter().any(|step| is_kind(&step.act));
        if steps.is_empty() {
            None
        } else if !has_tried(|act| matches!(act, Act::Partition(_) | Act::Isolate(..))) {
            Some(Self::Split)
        } else if !has_tried(|act| matches!(act, Act::Drop(_) | Act::Delay(..) | Act::Deliver(_))) {
            Some(Self::Message)
        } else {
            None
        }
    }
}

/// Returns the advice as a caption, if there is one. It appears after the user's last action.
pub(super) fn captions(plan: &Plan, recording: &Recording) -> Vec<FilmLine> {
    if plan.scenario.name != DEFAULT_SCENARIO {
        return Vec::new();
    }
    let Some(last_action) = plan.interventions.last() else { return Vec::new() };
    let at = match last_action.when {
        When::At(at) => at.0,
        When::After(events) => recording.event(events).map_or(0, |(at, _)| at),
        When::Then(_) | When::Once(_) => 0,
    };

    // A caption has a main text, a continuation, and the answer of the button "Why?".
    let catches_up = "and watch its row catch up.";
    let missed = "The leader sends it all entries that it has missed.";
    let (text, more, because) = match Advice::choose(&plan.interventions, recording.last()) {
        None => return Vec::new(),
        Some(Advice::Restart(id)) => (format!("Now restart S{id},"), catches_up, missed),
        Some(Advice::Wake(id)) => (format!("Now wake S{id},"), catches_up, missed),
        Some(Advice::Heal) => (
            "Now heal the network,".into(),
            "and watch the rows agree.",
            "The newest leader's log wins. It replaces the entries that the other side could not commit.",
        ),
        Some(Advice::Split) => (
            "Now split the network:".into(),
            "draw a line between the servers.",
            "Only a side with more than half of the servers can save writes. It elects a leader if it has none. The other side can't save anything, even if the old leader is there.",
        ),
        Some(Advice::Message) => (
            "Grab a message.".into(),
            "Pull it back, or throw it away.",
            "Networks delay and lose messages all the time. Raft has to work in spite of it, and here you can be the network.",
        ),
    };
    vec![FilmLine { moment: EventRef { event: 0, at }, ..FilmLine::new(Weight::Calm, text, more, because) }]
}

/// Whether the page shows the default scenario, without any action of the user.
pub(crate) fn is_untouched() -> bool {
    let is_untouched = |session: &mut Session| {
        let plan = &session.header().plan;
        plan.scenario.name == DEFAULT_SCENARIO && plan.interventions.is_empty()
    };
    session::with(is_untouched).unwrap_or(false)
}
