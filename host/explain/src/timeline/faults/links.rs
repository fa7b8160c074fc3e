//! Writes the sentences about links that are cut or heal, for the *story*, the list of a run's important events.
//!
//! Each direction of each link changes in an event of its own. So [`Links`] collects the changes until its caller knows
//! that no more belong to them, and then writes one sentence:
//!
//! ```text
//! S1→S2, S2→S1, S1→S3 and S3→S1 are cut    the network splits: S1 | S2 S3
//! only S1→S2 is cut                        link S1→S2 is cut
//! several links heal, and none stays cut   the network heals: all links work
//! ```

use crate::marks::Tone;
use crate::phrases::names;
use crate::situations::Partition;
use crate::timeline::sentence::{Details, Sentence, Story, Topic};
use raftbox_event::Endpoint;
use raftbox_observe::EventRef;
use raftbox_observe::links::{Cuts, Link};

/// The most links that a sentence names.
const NAMED_MAX: usize = 6;

/// Links that change together.
#[derive(Clone, Debug, Default)]
struct Changes {
    /// The first of their events.
    moment: EventRef,
    cut: Vec<Link>,
    healed: Vec<Link>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Links {
    /// All links that are cut now.
    cuts: Cuts,
    /// The changes that have no sentence yet.
    pending: Option<Changes>,
}

impl Links {
    pub(super) fn on_change(&mut self, from: Endpoint, to: Endpoint, is_up: bool, moment: EventRef) {
        let changes = self.pending.get_or_insert_with(|| Changes { moment, ..Changes::default() });
        if is_up {
            changes.healed.push((from, to));
        } else {
            changes.cut.push((from, to));
        }
        self.cuts.set(from, to, is_up);
    }

    /// Adds the sentence about the pending changes, if there are any.
    pub(super) fn flush(&mut self, story: &mut Story) {
        if let Some(changes) = self.pending.take() {
            self.add_sentence(&changes, story).topic = Topic::Network { is_whole: self.cuts.is_empty() };
        }
    }

    fn add_sentence<'a>(&self, Changes { moment, cut, healed }: &Changes, story: &'a mut Story) -> &'a mut Sentence {
        let (mark, tone) = if cut.is_empty() { ('✓', Tone::Good) } else { ('✗', Tone::Bad) };
        if self.cuts.is_empty() {
            let text = match healed[..] {
                [(from, to)] => format!("{from} reaches {to} again"),
                _ => "the network heals".into(),
            };
            return story.add_at(*moment, mark, tone, text).explain("all links work");
        }

        if let Some(Partition { sides, label }) = Partition::find(&self.cuts) {
            let text = if cut.is_empty() { "some links heal, the network stays split" } else { "the network splits" };
            let sentence = story.add_at(*moment, mark, tone, text).explain(&label);
            sentence.details = Details::Sides(sides);
            return sentence;
        }

        let heal_clause = describe_links(healed, "heals", "heal");
        if cut.is_empty() {
            return story.add_at(*moment, mark, tone, heal_clause);
        }
        let sentence = story.add_at(*moment, mark, tone, describe_links(cut, "is cut", "are cut"));
        if !healed.is_empty() {
            sentence.add_clause(&heal_clause);
        }
        sentence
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

    fn sentence_about_cuts(cut: &[(u32, u32)]) -> String {
        let mut links = Links::default();
        for (from, to) in cut {
            links.on_change(Endpoint::Node(*from), Endpoint::Node(*to), false, EventRef::default());
        }
        let mut story = Story::default();
        links.flush(&mut story);
        story.sentences.remove(0).entry.text
    }

    #[test]
    fn a_clean_partition_names_its_sides_and_other_cuts_their_links() {
        assert_eq!(sentence_about_cuts(&[(1, 2), (2, 1), (1, 3), (3, 1)]), "the network splits: S1 | S2 S3");
        assert_eq!(sentence_about_cuts(&[(1, 2)]), "link S1→S2 is cut");
    }
}
