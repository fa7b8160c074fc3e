//! The links around a page of the manual: the list of pages, the previous and next page, and the page's chapters.

use super::catalog::Document;
use super::markdown::{Heading, escaped};
use crate::header;

/// The place of one page among all pages.
pub(super) struct Navigation<'a> {
    current: &'a Document,
    documents: &'a [Document],
    /// The way from the current page to the top folder of the site.
    root: String,
}

impl<'a> Navigation<'a> {
    pub(super) fn new(current: &'a Document, documents: &'a [Document]) -> Self {
        Self { current, documents, root: header::root_of(&current.address) }
    }

    /// Returns the list of pages. Each section folds without a script, and only the current one is open.
    pub(super) fn pages(&self) -> String {
        let mut html = String::new();
        for pages in self.documents.chunk_by(|one, other| one.section == other.section) {
            let Some(section) = &pages[0].section else {
                html.extend(pages.iter().map(|page| self.link(page)));
                continue;
            };
            let open = if pages[0].section == self.current.section { " open" } else { "" };
            html += &format!("<details{open}><summary>{}</summary><ul>", escaped(section));
            html.extend(pages.iter().map(|page| format!("<li>{}</li>", self.link(page))));
            html += "</ul></details>";
        }
        html
    }

    fn link(&self, page: &Document) -> String {
        let mark = if page.source == self.current.source { " aria-current=\"page\"" } else { "" };
        format!("<a href=\"{}{}\"{mark}>{}</a>", self.root, page.address, escaped(&page.name))
    }

    /// Returns the links to the pages before and behind the current one in the list.
    pub(super) fn neighbours(&self) -> String {
        let position = self.documents.iter().position(|page| page.source == self.current.source);
        let position = position.expect("the list has the current page");
        let previous = self.documents[..position].last();
        let next = self.documents.get(position + 1);

        let mut html = String::new();
        for (page, relation, label) in [(previous, "prev", "Previous"), (next, "next", "Next")] {
            if let Some(page) = page {
                let address = format!("{}{}", self.root, page.address);
                html += &format!("<a rel=\"{relation}\" href=\"{address}\"><small>{label}</small> ");
                html += &format!("{}</a>", escaped(&page.name));
            }
        }
        html
    }
}

/// Returns the links to the chapters of a page, as items of a list.
pub(super) fn chapters(headings: &[Heading]) -> String {
    let mut html = String::new();
    for heading in headings.iter().filter(|heading| heading.is_chapter) {
        html += &format!("<li><a href=\"#{}\">{}</a></li>", heading.anchor, escaped(&heading.text));
    }
    html
}
