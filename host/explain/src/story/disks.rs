//! Writes two sentences about a stalled disk for the *story*, the list of a run's important events: one when a sync has
//! taken too long, and one when the disk answers.

use super::sentence::{OutlineRole, Story};
use crate::incident::{Incident, IncidentKind};
use crate::marks::Tone;
use raftbox_event::Endpoint;
use raftbox_event::units::seconds;
use raftbox_observe::EventRef;

/// Adds a sentence for each disk that has stalled since the current event of the story.
pub(super) fn describe_stalls(incidents: &[Incident], story: &mut Story) {
    for incident in incidents {
        if let IncidentKind::DiskStalls { since, limit } = incident.kind {
            let text = format!("{}'s disk stalls", Endpoint::of_node(incident.node));
            let details = format!("it has not answered a sync for {}", seconds(limit));
            story
                .add_at(EventRef { at: since.at + limit, ..story.now() }, '✗', Tone::Bad, text)
                .explain(&details)
                .outlined_as(OutlineRole::Fault);
        }
    }
}

/// Adds a sentence if a stalled disk answers. A crash ends a stall too, and has its own sentence.
pub(super) fn describe_answers(incidents: &[Incident], story: &mut Story) {
    for incident in incidents {
        if let IncidentKind::StallEnds { since, is_answered: true } = incident.kind {
            let name = Endpoint::of_node(incident.node);
            let took = seconds(incident.moment.at - since.at);
            story
                .add('✓', Tone::Good, format!("{name}'s disk answers again, after {took}"))
                .outlined_as(OutlineRole::Recovery);
        }
    }
}
