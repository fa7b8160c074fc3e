//! What else there is to try.

use super::FIRST;
use super::session::{self, Session};
use raftbox_event::{Endpoint, NodeId};
use raftbox_explain::view::film::line::{FilmLine, Weight};
use raftbox_explain::view::{EventRef, Recording, View};
use raftbox_observe::nodes::State;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::{Act, Step, When};

/// The next thing to try. The caption and the coloured button both follow it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Advice {
    Restart(NodeId),
    Wake(NodeId),
    Heal,
    Split,
    Message,
}

impl Advice {
    /// Chooses a repair, or else a fault that is new. While a server is missing, most splits leave no majority.
    pub(crate) fn of(steps: &[Step], view: &View) -> Option<Self> {
        let tried = |is: fn(&Act) -> bool| steps.iter().any(|step| is(&step.act));
        let missing = view.shown().filter(|(_, node)| node.noted.state != State::Up);
        if let Some((id, node)) = missing.min_by_key(|(_, node)| !node.noted.state.is_up()) {
            Some(if node.noted.state.is_up() { Self::Wake(id) } else { Self::Restart(id) })
        } else if view.cuts.iter().any(|link| matches!(link, (Endpoint::Node(_), Endpoint::Node(_)))) {
            Some(Self::Heal)
        } else if steps.is_empty() {
            None
        } else if !tried(|act| matches!(act, Act::Partition(_) | Act::Isolate(..))) {
            Some(Self::Split)
        } else {
            (!tried(|act| matches!(act, Act::Drop(_) | Act::Delay(..) | Act::Deliver(_)))).then_some(Self::Message)
        }
    }
}

/// Suggests acts to people who have just done something for the first time. The suggestions come after their act.
pub(super) fn ideas(plan: &Plan, recording: &Recording) -> Vec<FilmLine> {
    if plan.scenario.name != FIRST {
        return Vec::new();
    }
    let Some(last) = plan.interventions.last() else { return Vec::new() };
    let at = match last.when {
        When::At(at) => at.0,
        When::After(events) => recording.event(events).map_or(0, |(at, _)| at),
        When::Then(_) | When::Once(_) => 0,
    };
    let (catches_up, missed) = ("and watch its row catch up.", "The leader sends it all entries that it has missed.");
    let (text, more, because) = match Advice::of(&plan.interventions, recording.last()) {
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

/// Whether the run is the one that the page opens with, to which nobody has done anything.
pub(crate) fn is_untouched() -> bool {
    let plan = |session: &mut Session| {
        let plan = &session.header().plan;
        plan.scenario.name == FIRST && plan.interventions.is_empty()
    };
    session::with(plan).unwrap_or(false)
}
