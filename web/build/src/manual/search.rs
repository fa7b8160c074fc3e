//! Splits a document into the passages that the search can find. `manual-search.js` reads them.
//!
//! A passage is the text below one heading, or one row of a table. A table of flags has up to a hundred rows, so a link
//! to its heading would not lead the reader to the flag.

use super::catalog::Document;
use pulldown_cmark::{Event, Tag, TagEnd};
use serde_json::{Value, json};

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Passage {
    /// The ID of its heading, or of its row.
    pub(super) anchor: String,
    /// The nearest heading above it.
    pub(super) heading: String,
    /// The first cell of a row. It is empty for other passages.
    pub(super) term: String,
    pub(super) text: String,
}

/// The part of a document that the next text belongs to.
#[derive(Clone, Copy)]
enum Part {
    Heading,
    Prose,
    TableHead,
    FirstCell,
    OtherCells,
}

/// Returns the ID of a table's row. The rows of a document count from 1.
pub(super) fn row_anchor(number: usize) -> String {
    format!("row-{number}")
}

/// Returns the passages of a document whose headings have their IDs.
pub(super) fn passages(events: &[Event<'_>]) -> Vec<Passage> {
    let mut sections: Vec<Passage> = Vec::new();
    let mut rows: Vec<Passage> = Vec::new();
    let mut part = Part::Prose;
    for event in events {
        match event {
            Event::Start(Tag::Heading { id, .. }) => {
                sections.push(Passage { anchor: id.as_deref().unwrap_or_default().to_owned(), ..Passage::default() });
                part = Part::Heading;
            }
            Event::Start(Tag::TableHead) => part = Part::TableHead,
            Event::Start(Tag::TableRow) => {
                let heading = sections.last().map(|section| section.heading.clone()).unwrap_or_default();
                rows.push(Passage { anchor: row_anchor(rows.len() + 1), heading, ..Passage::default() });
                part = Part::FirstCell;
            }
            Event::End(TagEnd::TableCell) if matches!(part, Part::FirstCell) => part = Part::OtherCells,
            Event::End(TagEnd::Heading(_) | TagEnd::Table) => part = Part::Prose,
            _ => {}
        }

        let words = match event {
            Event::Text(words) | Event::Code(words) => words.as_ref(),
            Event::SoftBreak | Event::HardBreak => " ",
            Event::End(TagEnd::Paragraph | TagEnd::Item | TagEnd::TableCell) => " ",
            _ => continue,
        };
        let field = match part {
            Part::Heading => sections.last_mut().map(|section| &mut section.heading),
            Part::Prose => sections.last_mut().map(|section| &mut section.text),
            Part::TableHead => None,
            Part::FirstCell => rows.last_mut().map(|row| &mut row.term),
            Part::OtherCells => rows.last_mut().map(|row| &mut row.text),
        };
        if let Some(field) = field {
            field.push_str(words);
        }
    }

    sections.append(&mut rows);
    for passage in &mut sections {
        passage.text = Vec::from_iter(passage.text.split_whitespace()).join(" ");
    }
    sections
}

/// Returns the part of `search.json` for one document.
pub(super) fn index_of(document: &Document, passages: &[Passage]) -> Value {
    let fields = |Passage { anchor, heading, term, text }: &Passage| json!([anchor, heading, term, text]);
    json!({ "name": document.name, "address": document.address, "passages": Vec::from_iter(passages.iter().map(fields)) })
}
