//! Writes the manual of the site: a page for each Markdown document of the repository, a list, and a search index.
//!
//! | file | purpose |
//! |---|---|
//! | `catalog` | the documents, with their names, groups and addresses |
//! | `links` | the targets of links and pictures on the site |
//! | `markdown` | one document as HTML |
//! | `search` | the passages of a document that the search can find |
//!
//! `manual.html` is the frame of each page. The address of the repository is unknown here, so the pages only mark the
//! places that need it. `host/src/site/repository.rs` fills them in.

mod catalog;
mod links;
mod markdown;
mod search;

use crate::header;
use anyhow::{Context as _, Result};
use catalog::{Document, GROUPS};
use links::Links;
use markdown::{Rendered, escaped};
use std::fs;
use std::path::Path;

/// The address of the list of all pages.
const LIST_ADDRESS: &str = "manual/index.html";

/// Two documents had these addresses in earlier releases. They get copies, because a redirect would lose the anchor.
const EARLIER_ADDRESSES: [(&str, &str); 2] =
    [("docs/reference/steps.md", "guide.html"), ("docs/start/install.md", "install.html")];

/// Writes the manual into the folder of the site.
///
/// # Errors
/// If a document cannot be read, or shows a picture that the site lacks, or a file cannot be written.
pub(crate) fn write(workspace: &Path, site: &Path) -> Result<()> {
    let documents = catalog::read(workspace)?;

    let mut search_index = Vec::new();
    for document in &documents {
        let rendered = render(document, &document.address, &documents)?;
        write_page(site, &document.address, &page(document, &document.address, &rendered, &documents))?;
        search_index.push(search::index_of(document, &rendered.passages));

        if let Some((_, address)) = EARLIER_ADDRESSES.iter().find(|(source, _)| *source == document.source) {
            let rendered = render(document, address, &documents)?.with_earlier_anchors();
            write_page(site, address, &page(document, address, &rendered, &documents))?;
        }
    }
    fs::write(site.join("manual/search.json"), serde_json::to_vec(&search_index)?)?;

    let list = catalog::list_of(&documents, LIST_ADDRESS);
    let rendered = render(&list, LIST_ADDRESS, &documents)?;
    write_page(site, LIST_ADDRESS, &page(&list, LIST_ADDRESS, &rendered, &documents))
}

fn write_page(site: &Path, address: &str, html: &str) -> Result<()> {
    let file = site.join(address);
    fs::create_dir_all(file.parent().unwrap_or(site))?;
    fs::write(&file, html).with_context(|| format!("{} cannot be written", file.display()))
}

/// Renders a document for the page at `address`.
fn render(document: &Document, address: &str, documents: &[Document]) -> Result<Rendered> {
    let links = Links { source: &document.source, root: header::root_of(address), documents };
    let mut rendered = markdown::render(&document.text, &links).with_context(|| document.source.clone())?;

    // This document writes `URL` for the address of the repository.
    if document.source == "docs/start/install.md" {
        rendered.html = markdown::mark_in_code(&rendered.html, "URL", "<var class=\"repository\">URL</var>");
    }
    Ok(rendered)
}

/// Puts a rendered document into the frame.
fn page(document: &Document, address: &str, rendered: &Rendered, documents: &[Document]) -> String {
    let root = header::root_of(address);
    let mut contents = String::new();
    for heading in rendered.headings.iter().filter(|heading| heading.is_chapter) {
        contents += &format!("<li><a href=\"#{}\">{}</a></li>", heading.anchor, escaped(&heading.text));
    }

    let mut list = String::new();
    for group in GROUPS {
        list += &format!("<p>{group}</p><ul>");
        for other in documents.iter().filter(|other| other.group == group) {
            let mark = if other.address == document.address { " aria-current=\"page\"" } else { "" };
            list += &format!("<li><a href=\"{root}{}\"{mark}>{}</a></li>", other.address, escaped(&other.name));
        }
        list += "</ul>";
    }

    // The document's own text comes last, so that no placeholder in it is replaced.
    header::insert(include_str!("manual.html"), address)
        .replace("{root}", &root)
        .replace("{name}", &escaped(&document.name))
        .replace("{source}", &document.source)
        .replace("{pages}", &list)
        .replace("{contents}", &contents)
        .replace("{text}", &rendered.html)
}
