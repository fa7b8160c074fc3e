//! Writes the story's sentences about lookups of names that fail.
//!
//! A server can retry a lookup many times a second. So the story has only its first failure in each fault.

use super::sentence::{Story, Topic};
use crate::marks::Tone;
use raftbox_event::{Event, FailedLookup, Operation, Resolution};
use std::collections::BTreeSet;

#[derive(Clone, Debug, Default)]
pub(super) struct Lookups {
    /// The failures that have a sentence, in the faults that still last.
    reported: BTreeSet<FailedLookup>,
}

impl Lookups {
    /// Adds the sentence about an event, if it gets one.
    pub(super) fn observe(&mut self, event: &Event<'_>, story: &mut Story) {
        if let Event::Effect(effect) = event
            && let Some(lookup) = FailedLookup::of(effect)
            && self.reported.insert(lookup)
        {
            let text = format!("S{} {}", lookup.node, lookup.words());
            story.add('✗', Tone::Bad, text).about(lookup.node, Topic::Lookup(lookup.peer));
        }

        if let Some((node, operation @ Operation::Resolves(resolution))) = Operation::of(event) {
            self.reported.retain(|lookup| lookup.peer != node);
            let (mark, tone) = if *resolution == Resolution::Works { ('✓', Tone::Good) } else { ('✗', Tone::Bad) };
            story.add(mark, tone, operation.words(node));
        }
    }
}
