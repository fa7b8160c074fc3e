//! Finds the entries of a reference in a document. An entry is an item of a list in one of these forms:
//!
//! ```markdown
//! - **`crash`**: The description.
//! - **`latency`** (default: `"1ms..10ms"`): The description.
//! ```

use super::markdown::escaped;
use pulldown_cmark::{Event, Tag, TagEnd};

/// An entry, with the indexes of its parts among the events of the document.
pub(super) struct Entry {
    /// The ID of its item, such as `entry-latency`.
    pub(super) anchor: String,
    /// The start of its item.
    pub(super) start: usize,
    /// The end of its bold names.
    pub(super) names_end: usize,
    /// The text that has the colon before the description.
    colon: usize,
    /// The end of its item.
    pub(super) end: usize,
}

/// Returns the entries of a document, in their order.
pub(super) fn find(events: &[Event<'_>]) -> Vec<Entry> {
    let mut entries: Vec<Entry> = Vec::new();
    for start in 0..events.len() {
        let Some(mut entry) = entry_at(events, start) else { continue };
        let plain_anchor = entry.anchor.clone();
        let mut repetition = 0;
        while entries.iter().any(|earlier| earlier.anchor == entry.anchor) {
            repetition += 1;
            entry.anchor = format!("{plain_anchor}-{repetition}");
        }
        entries.push(entry);
    }
    entries
}

fn entry_at(events: &[Event<'_>], start: usize) -> Option<Entry> {
    let content = events[start..].strip_prefix(&[Event::Start(Tag::Item)])?;
    // If a list has empty lines, each of its items starts with a paragraph.
    let content = content.strip_prefix(&[Event::Start(Tag::Paragraph)]).unwrap_or(content);
    let [Event::Start(Tag::Strong), Event::Code(first_name), ..] = content else { return None };

    let end = start + item_length(&events[start..])?;
    let names_end = (start..end).find(|&index| events[index] == Event::End(TagEnd::Strong))?;
    let colon = match &events[names_end + 1] {
        Event::Text(text) if text.starts_with(':') => names_end + 1,
        Event::Text(text) if text.starts_with(" (") => (names_end..end).find(|&index| ends_columns(&events[index]))?,
        Event::SoftBreak => (names_end..end).find(|&index| ends_columns(&events[index]))?,
        _ => return None,
    };

    // `-j, --jobs <N>` gives `entry-jobs`.
    let is_name = |word: &&str| !word.ends_with(',');
    let name = first_name.split(' ').find(is_name).unwrap_or_default();
    let words = name.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty());
    let anchor = format!("entry-{}", Vec::from_iter(words).join("-"));
    Some(Entry { anchor, start, names_end, colon, end })
}

fn ends_columns(event: &Event<'_>) -> bool {
    matches!(event, Event::Text(text) if text.contains("):"))
}

/// Returns the index of the event that ends the item at the start of these events.
fn item_length(events: &[Event<'_>]) -> Option<usize> {
    let mut depth = 0;
    events.iter().position(|event| {
        match event {
            Event::Start(Tag::Item) => depth += 1,
            Event::End(TagEnd::Item) => depth -= 1,
            _ => {}
        }
        depth == 0
    })
}

impl Entry {
    /// Gives the item its ID, and puts the description on a line of its own, without the colon.
    pub(super) fn mark(&self, events: &mut [Event<'_>]) {
        let Event::Text(text) = &events[self.colon] else { return };
        let colon = if self.colon == self.names_end + 1 && text.starts_with(':') {
            0
        } else {
            text.find("):").map_or(0, |parenthesis| parenthesis + 1)
        };
        let columns = escaped(&text[..colon]);
        let description = escaped(&text[colon + 1..]);

        events[self.start] = Event::InlineHtml(format!("<li class=\"entry\" id=\"{}\">", self.anchor).into());
        events[self.names_end] = Event::InlineHtml("</strong><span class=\"columns\">".into());
        events[self.colon] = Event::InlineHtml(format!("{columns}</span><br>{description}").into());
    }
}
