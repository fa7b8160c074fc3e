//! What else there is to try.

use super::FIRST;
use super::session::{self, Session};
use raftbox_explain::view::film::script::{Told, Weight};
use raftbox_explain::view::{EventRef, Recording};
use raftbox_observe::nodes::State;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::{Act, When};

/// Suggests acts to people who have just done something for the first time. The suggestions come after their act.
pub(super) fn ideas(plan: &Plan, recording: &Recording) -> Vec<Told> {
    let Some(last) = plan.interventions.last().filter(|_| plan.scenario.name == FIRST) else { return Vec::new() };
    let at = match last.when {
        When::At(at) => at.0,
        When::After(events) => recording.event(events).map_or(0, |(at, _)| at),
        When::Then(_) | When::Once(_) => 0,
    };
    let moment = EventRef { event: 0, at };
    let tried = |is: fn(&Act) -> bool| plan.interventions.iter().any(|step| is(&step.act));
    let split = Told::new(
        Weight::Calm,
        "Now split the network:",
        "draw a line between the servers.",
        "Only a side with more than half of the servers can save writes. It elects a leader if it has none. The other side can't save anything, even if the old leader is there.",
    );
    let message = Told::new(
        Weight::Calm,
        "Grab a message.",
        "Pull it back, or throw it away.",
        "Networks delay and lose messages all the time. Raft has to work in spite of it, and here you can be the network.",
    );
    let mut ideas = Vec::new();
    // While a server is missing, most lines leave no majority on either side.
    if let Some((id, node)) = recording.last().shown().find(|(_, node)| node.noted.state != State::Up) {
        let text = format!("Now {} S{id},", if node.noted.state.is_up() { "wake" } else { "restart" });
        let because = "The leader sends it all entries that it has missed.";
        ideas.push(Told { moment, ..Told::new(Weight::Calm, text, "and watch its row catch up.", because) });
    } else if matches!(last.act, Act::Partition(_) | Act::Isolate(..)) {
        let because = "The newest leader's log wins. It replaces the entries that the other side could not commit.";
        ideas.push(Told {
            moment,
            ..Told::new(Weight::Calm, "Now heal the network,", "and watch the rows agree.", because)
        });
    } else if !tried(|act| matches!(act, Act::Partition(_) | Act::Isolate(..))) {
        ideas.push(Told { moment, ..split });
    } else if !tried(|act| matches!(act, Act::Drop(_) | Act::Delay(..) | Act::Deliver(_))) {
        ideas.push(Told { moment, ..message });
    }
    ideas
}

/// Whether the run is the one that the page opens with, to which nobody has done anything.
pub(crate) fn is_untouched() -> bool {
    let plan = |session: &mut Session| {
        let plan = &session.header().plan;
        plan.scenario.name == FIRST && plan.interventions.is_empty()
    };
    session::with(plan).unwrap_or(false)
}
