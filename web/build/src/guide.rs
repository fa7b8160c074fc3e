//! Documents as pages: the scenario guide, and the installation.

use anyhow::{Context as _, Result};
use pulldown_cmark::{CowStr, Event, HeadingLevel, Options, Parser, Tag, TagEnd, html};
use std::fmt::Write as _;
use std::fs;
use std::path::Path;

/// What a heading is found by in the address: its words, in small letters, with dashes.
fn anchor(words: &str) -> String {
    let letters = words.to_lowercase().replace(|c: char| !c.is_alphanumeric(), " ");
    letters.split_whitespace().collect::<Vec<_>>().join("-")
}

/// Each page: its file, its title, and its document.
pub(crate) const PAGES: [(&str, &str, &str); 2] =
    [("guide.html", "scenario guide", "host/scenarios/README.md"), ("install.html", "install", "docs/install.md")];

/// A document as a page, with its contents.
///
/// # Errors
/// If the document or its frame cannot be read.
pub(crate) fn page(workspace: &Path, title: &str, document: &str) -> Result<String> {
    let read = |path: &str| fs::read_to_string(workspace.join(path)).with_context(|| format!("{path} cannot be read"));
    let (contents, body) = rendered(&read(document)?);
    let frame = read("web/build/src/guide.html")?;
    Ok(frame.replace("{title}", title).replace("{contents}", &contents).replace("{body}", &body))
}

/// The list of contents, and the text, as HTML.
fn rendered(text: &str) -> (String, String) {
    // The other documents are not on the site, so links to them become plain text.
    let mut is_plain = false;
    let stays = |event: &Event<'_>| match event {
        Event::Start(Tag::Link { dest_url, .. }) => {
            is_plain = !dest_url.starts_with('#') && !dest_url.starts_with("https://");
            !is_plain
        }
        Event::End(TagEnd::Link) => !is_plain,
        _ => true,
    };
    let mut events: Vec<Event<'_>> = Parser::new_ext(text, Options::ENABLE_TABLES).filter(stays).collect();
    let mut contents = String::new();
    let mut place = 0;
    while place < events.len() {
        if let Event::Start(Tag::Heading { level, .. }) = events[place] {
            let end = place
                + events[place..].iter().position(|event| matches!(event, Event::End(TagEnd::Heading(_)))).unwrap_or(0);
            let words: String = events[place..end]
                .iter()
                .filter_map(
                    |event| if let Event::Text(text) | Event::Code(text) = event { Some(text.as_ref()) } else { None },
                )
                .collect();
            let id = anchor(&words);
            if level == HeadingLevel::H2 {
                writeln!(contents, "<li><a href=\"#{id}\">{words}</a></li>").expect("a string takes everything");
            }
            events[place] = Event::Start(Tag::Heading {
                level,
                id: Some(CowStr::from(id)),
                classes: Vec::new(),
                attrs: Vec::new(),
            });
        }
        place += 1;
    }
    let mut body = String::new();
    html::push_html(&mut body, events.into_iter());
    // What may be wider than a screen is scrolled by the keyboard, too.
    let body = body.replace("<pre>", "<pre tabindex=\"0\">").replace("<table>", "<table tabindex=\"0\">");
    (contents, body)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headings_are_found_by_their_words() {
        let (contents, body) = rendered("# Guide\n\n## Steps: `when`\n\n```toml\nat = \"1s\"\n```\n");
        assert_eq!(contents, "<li><a href=\"#steps-when\">Steps: when</a></li>\n");
        assert!(body.contains("<h2 id=\"steps-when\">") && body.contains("<code class=\"language-toml\">"), "{body}");
        assert_eq!(rendered("[a](#b) [c](c.md)").1, "<p><a href=\"#b\">a</a> c</p>\n");
    }
}
