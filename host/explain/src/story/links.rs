//! Writes the sentences about links that are cut or heal, for the *story*, the list of a run's important events.
//!
//! The links that change together are one incident, and get one sentence:
//!
//! ```text
//! S1→S2, S2→S1, S1→S3 and S3→S1 are cut    the network splits: S1 | S2 S3
//! only S1→S2 is cut                        link S1→S2 is cut
//! several links heal, and none stays cut   the network heals: all links work
//! ```

use super::sentence::{Details, Sentence, Story, Topic};
use crate::incident::{Incident, IncidentKind, LinkChanges, Network};
use crate::marks::Tone;
use crate::phrases::names;
use raftbox_observe::EventRef;
use raftbox_observe::links::Link;

/// The most links that a sentence names.
const NAMED_MAX: usize = 6;

/// Adds a sentence for each change of links among some incidents.
pub(super) fn describe(incidents: &[Incident], story: &mut Story) {
    for incident in incidents {
        if let IncidentKind::Links(changes) = &incident.kind {
            let is_whole = changes.network == Network::Whole;
            add_sentence(incident.moment, changes, story).topic = Topic::Network { is_whole };
        }
    }
}

fn add_sentence<'a>(moment: EventRef, changes: &LinkChanges, story: &'a mut Story) -> &'a mut Sentence {
    let LinkChanges { cut, healed, network } = changes;
    let (mark, tone) = if cut.is_empty() { ('✓', Tone::Good) } else { ('✗', Tone::Bad) };
    match network {
        Network::Whole => {
            let text = match healed[..] {
                [(from, to)] => format!("{from} reaches {to} again"),
                _ => "the network heals".into(),
            };
            story.add_at(moment, mark, tone, text).explain("all links work")
        }
        Network::Split { sides, label } => {
            let text = if cut.is_empty() { "some links heal, the network stays split" } else { "the network splits" };
            let sentence = story.add_at(moment, mark, tone, text).explain(label);
            sentence.details = Details::Sides(sides.clone());
            sentence
        }
        Network::Cuts(_) if cut.is_empty() => story.add_at(moment, mark, tone, describe_links(healed, "heals", "heal")),
        Network::Cuts(_) => {
            let sentence = story.add_at(moment, mark, tone, describe_links(cut, "is cut", "are cut"));
            if !healed.is_empty() {
                sentence.add_clause(&describe_links(healed, "heals", "heal"));
            }
            sentence
        }
    }
}

/// Returns a clause such as `links S1→S2 and S2→S1 are cut`.
fn describe_links(links: &[Link], singular_verb: &str, plural_verb: &str) -> String {
    let named: Vec<String> = links.iter().take(NAMED_MAX).map(|(from, to)| format!("{from}→{to}")).collect();
    let more = links.len().saturating_sub(NAMED_MAX);
    let list = if more == 0 { names(named) } else { format!("{} and {more} more", named.join(", ")) };
    if links.len() == 1 { format!("link {list} {singular_verb}") } else { format!("links {list} {plural_verb}") }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::incident::Detector;
    use raftbox_event::{Cause, Endpoint, Event};
    use raftbox_observe::Observed;

    fn sentence_about_cuts(cut: &[(u32, u32)]) -> String {
        let mut detector = Detector::default();
        for (from, to) in cut {
            let event = Event::Cause(Cause::Link { from: Endpoint::Node(*from), to: Endpoint::Node(*to), up: false });
            detector.observe(&Observed { index: 0, at: 0, event: &event, note: None }, false, &|_| None);
        }
        let mut story = Story::default();
        describe(detector.finish().as_slice(), &mut story);
        story.sentences.remove(0).entry.text
    }

    #[test]
    fn a_clean_partition_names_its_sides_and_other_cuts_their_links() {
        assert_eq!(sentence_about_cuts(&[(1, 2), (2, 1), (1, 3), (3, 1)]), "the network splits: S1 | S2 S3");
        assert_eq!(sentence_about_cuts(&[(1, 2)]), "link S1→S2 is cut");
    }
}
