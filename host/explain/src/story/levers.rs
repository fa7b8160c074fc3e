//! Writes the story's sentences about two kinds of faults that raftbox injects into a cluster of ordinary servers.
//!
//! - A *lever* is an action that raftbox asks of a server's Raft library, such as a snapshot. The story has it when the
//!   library performs it, because many levers find nothing to do.
//! - A *move* is a named sequence of faults with one aim. The story has its beginning and its end.
//!
//! The run records raftbox's own actions as [`Operation`]s. `members.rs` describes those that change the cluster.

use super::sentence::{OutlineRole, Story, Topic};
use crate::marks::Tone;
use raftbox_event::{Event, Lever, MoveStage, Operation, printable};
use raftbox_scenario::moves::Move;

/// Adds the sentence about an event, if it gets one.
pub(super) fn observe(event: &Event<'_>, story: &mut Story) {
    if let Event::Effect(effect) = event
        && let Some((node, lever)) = Lever::performed_in(effect)
    {
        let text = format!("S{node} {}, as raftbox asks", lever.describe_result());
        story.add('◇', Tone::Plain, text).about(node, Topic::State).outlined_as(OutlineRole::Fault);
    }

    let Some((node, operation)) = Operation::of(event) else { return };
    let words = printable(&operation.words(node)).into_owned();
    match *operation {
        // Minor steps, such as a request at a chosen server.
        Operation::Pulls(Lever::Resume(_), _)
        | Operation::Orders(_)
        | Operation::HoldsClients(_)
        | Operation::FailsCall(..) => {
            story.add('·', Tone::Faint, words);
        }
        Operation::Move(MoveStage::Begins, ref name) => {
            let sentence = story.add('◇', Tone::Plain, words);
            if let Ok(known) = Move::named(name) {
                sentence.explain(known.sentence);
            }
            sentence.outlined_as(OutlineRole::Fault);
        }
        Operation::Move(..) => _ = story.add('◇', Tone::Plain, words).outlined_as(OutlineRole::Recovery),
        _ => {}
    }
}
