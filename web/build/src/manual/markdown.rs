//! Renders one Markdown document of the manual as HTML.
//!
//! Its headings get the anchors that GitHub gives them, so the same links work in both places.

use super::entries;
use super::highlight::highlighted;
use super::links::{Links, Target};
use super::search::{self, Passage};
use anyhow::{Context as _, Result};
use pulldown_cmark::{CodeBlockKind, Event, HeadingLevel, Options, Parser, Tag, TagEnd, TextMergeStream, html};

pub(super) struct Rendered {
    pub(super) html: String,
    pub(super) headings: Vec<Heading>,
    pub(super) passages: Vec<Passage>,
}

pub(super) struct Heading {
    pub(super) text: String,
    pub(super) anchor: String,
    /// Whether it has the second level, which the page's contents list.
    pub(super) is_chapter: bool,
}

pub(super) fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

/// Replaces a word with some markup, but only in code.
pub(super) fn mark_in_code(html: &str, word: &str, markup: &str) -> String {
    let mut marked = String::new();
    for part in html.split_inclusive("</code>") {
        let (prose, code) = part.split_at(part.rfind("<code").unwrap_or(part.len()));
        marked += prose;
        marked += &code.replace(word, markup);
    }
    marked
}

/// # Errors
/// If the document shows a picture that the site lacks.
pub(super) fn render(text: &str, links: &Links<'_>) -> Result<Rendered> {
    let mut events: Vec<Event<'_>> = TextMergeStream::new(Parser::new_ext(text, Options::ENABLE_TABLES)).collect();
    let headings = assign_anchors(&mut events);
    let entries = entries::find(&events);
    let passages = search::passages(&events, &entries);

    let mut row_count = 0;
    let mut code_language = None;
    for event in &mut events {
        match event {
            Event::Start(Tag::Link { dest_url, .. }) => match links.target(dest_url) {
                Target::Address(address) => *dest_url = address.into(),
                // Without an `href`, this is plain text.
                Target::Source(path) => *event = markup(format!("<a data-source=\"{}\">", escaped(&path))),
            },
            Event::Start(Tag::Image { dest_url, .. }) => *dest_url = links.picture(dest_url)?.into(),
            Event::Html(raw) | Event::InlineHtml(raw) => *event = markup(raw_html(raw, links)?),

            // An aligned column would get an inline style, which the page's security policy forbids.
            Event::Start(Tag::Table(alignments)) => alignments.clear(),
            Event::Start(Tag::TableRow) => {
                row_count += 1;
                *event = markup(format!("<tr id=\"{}\">", search::row_anchor(row_count)));
            }

            Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(language))) => code_language = Some(language.to_string()),
            Event::End(TagEnd::CodeBlock) => code_language = None,
            Event::Text(code) => {
                if let Some(language) = &code_language {
                    *event = markup(highlighted(code, language));
                }
            }
            _ => {}
        }
    }
    for entry in &entries {
        entry.mark(&mut events);
    }

    let mut html = String::new();
    html::push_html(&mut html, events.into_iter());

    // Code and tables can be wider than the screen. With the focus, the keyboard scrolls them.
    let html = html.replace("<pre>", "<pre tabindex=\"0\">").replace("<table>", "<table tabindex=\"0\">");

    // The copy button goes into this frame, so that it does not scroll with the code.
    let html = html.replace("<pre ", "<div class=\"code\"><pre ").replace("</pre>", "</pre></div>");
    Ok(Rendered { html, headings, passages })
}

fn markup(html: String) -> Event<'static> {
    Event::InlineHtml(html.into())
}

/// Gives each heading its ID, and returns the headings.
fn assign_anchors(events: &mut [Event<'_>]) -> Vec<Heading> {
    let mut headings: Vec<Heading> = Vec::new();
    for start in 0..events.len() {
        let [Event::Start(Tag::Heading { level, id, .. }), rest @ ..] = &mut events[start..] else { continue };
        let mut text = String::new();
        for event in rest.iter().take_while(|event| !matches!(event, Event::End(TagEnd::Heading(_)))) {
            if let Event::Text(words) | Event::Code(words) = event {
                text.push_str(words);
            }
        }

        // GitHub drops punctuation, and numbers the repetitions of a heading.
        let is_kept = |c: &char| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_');
        let plain_anchor = String::from_iter(text.to_lowercase().chars().filter(is_kept)).replace(' ', "-");
        let mut anchor = plain_anchor.clone();
        let mut repetition = 0;
        while headings.iter().any(|heading| heading.anchor == anchor) {
            repetition += 1;
            anchor = format!("{plain_anchor}-{repetition}");
        }

        *id = Some(anchor.clone().into());
        headings.push(Heading { text, anchor, is_chapter: *level == HeadingLevel::H2 });
    }
    headings
}

/// Translates HTML inside Markdown. The documents use it for comments and pictures. Anything else is text.
fn raw_html(raw: &str, links: &Links<'_>) -> Result<String> {
    if raw.starts_with("<!--") {
        return Ok(String::new());
    }
    if !raw.starts_with("<img ") {
        return Ok(escaped(raw));
    }
    let (before, rest) = raw.split_once(" src=\"").context("a picture has no `src`")?;
    let (link, after) = rest.split_once('"').context("the `src` of a picture does not end")?;
    Ok(format!("{before} loading=\"lazy\" src=\"{}\"{after}", links.picture(link)?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::manual::catalog;

    fn rendered(text: &str) -> Result<Rendered> {
        let documents = catalog::read(&crate::workspace())?;
        render(text, &Links { source: "docs/project/a.md", root: "../../".to_owned(), documents: &documents })
    }

    #[test]
    fn headings_have_the_anchors_of_github() {
        let page = rendered("# A library's bug\n## `[[disk.node]]`\n## Limits\n## Limits\n").unwrap();
        let anchors = Vec::from_iter(page.headings.iter().map(|heading| heading.anchor.as_str()));
        assert_eq!(anchors, ["a-librarys-bug", "disknode", "limits", "limits-1"]);
    }

    #[test]
    fn links_lead_to_pages_or_to_the_repository() {
        let page = rendered("[a](../reference/taps.md#levers) [b](../../tests/findings) [c](https://go.dev/dl) <NAME>")
            .unwrap();
        let expected = "<p><a href=\"../../manual/reference/taps.html#levers\">a</a> <a data-source=\"tests/findings\">b</a> \
                        <a href=\"https://go.dev/dl\">c</a> &lt;NAME&gt;</p>\n";
        assert_eq!(page.html, expected);
    }

    #[test]
    fn a_picture_must_be_on_the_site() {
        assert!(rendered("![a](../../web/pictures/a.svg)").unwrap().html.contains("src=\"../../pictures/a.svg\""));
        let error = rendered("![a](a.svg)").err().unwrap();
        assert_eq!(error.to_string(), "the site lacks the picture a.svg; move it to web/pictures/");
    }

    #[test]
    fn each_row_of_a_table_is_a_passage() {
        let page = rendered("# Flags\nOne\ntwo.\n\n| flag | use |\n|--:|---|\n| `-q` | Be quiet |\n\nThree.").unwrap();
        let fields = page.passages.iter().map(|one| [&one.anchor, &one.heading, &one.term, &one.text]);
        assert_eq!(
            Vec::from_iter(fields),
            [["flags", "Flags", "", "One two. Three."], ["row-1", "Flags", "-q", "Be quiet"]]
        );
        assert!(page.html.contains("<tr id=\"row-1\">") && !page.html.contains("style="), "{}", page.html);
    }

    #[test]
    fn each_entry_of_a_list_is_a_passage() {
        let text = "# Keys\n- **`a`, `b`** (default: `f(): 3`): One\n  two.\n- **`-j, --jobs <N>`**: A (b): c.\n\
                    - **`a`**: Again.\n  - Inner.\n- **`c`** is no entry.\n\n```go\nfunc main()\n```";
        let page = rendered(text).unwrap();
        let fields = page.passages.iter().map(|one| [&one.anchor, &one.term, &one.text]);
        let expected = [
            ["keys", "", "c is no entry."],
            ["entry-a", "a, b", "(default: f(): 3): One two."],
            ["entry-jobs", "-j, --jobs <N>", "A (b): c."],
            ["entry-a-1", "a", "Again. Inner."],
        ];
        assert_eq!(Vec::from_iter(fields), expected);

        let first = "<li class=\"entry\" id=\"entry-a\"><strong><code>a</code>, <code>b</code></strong>\
                     <span class=\"columns\"> (default: <code>f(): 3</code>)</span><br> One\ntwo.</li>";
        assert!(page.html.contains(first) && page.html.contains("</span><br> A (b): c."), "{}", page.html);
    }
}
