//! The captions about the write that a film follows.

use super::{ScriptLine, Weight};
use crate::view::client::Operation;
use crate::view::film::followed_write::{FollowedWrite, writes};
use crate::view::{Recording, View};

/// The caption of a write.
pub(super) fn caption(recording: &Recording, operation: &Operation) -> ScriptLine {
    let subject = FollowedWrite::of(&recording.tables().entries, operation);
    let (client, node) = (operation.client, operation.attempts.first().map_or(0, |attempt| attempt.to));
    let because = "The leader commits an entry of its own term when a majority has it. A new leader needs the votes of a majority, too. \
                   A server votes only for a log that is at least as up to date as its own. So each later leader has every committed entry \
                   (paper, 5.4).";
    let text = format!("C{client} writes {}.", subject.label);
    let told = ScriptLine::new(Weight::Calm, text, format!("S{node} copies it to the others."), because);
    ScriptLine { moment: operation.asked, subject: Some(subject), ..told }
}

/// The caption of the write that was requested last, if there was one. Nobody knows where programs keep their values.
pub(in crate::view::film) fn last(recording: &Recording, view: &View) -> Option<ScriptLine> {
    if recording.tables().programs.is_some() {
        return None;
    }
    let event = view.after?.event;
    let operations = recording.tables().operations.clients().filter_map(|(_, operations)| {
        let asked = operations.partition_point(|operation| operation.asked.event <= event);
        operations[..asked].iter().rfind(|operation| writes(&recording.tables().entries, operation))
    });
    let last = operations.max_by_key(|operation| operation.asked.event)?;
    Some(caption(recording, last))
}
