//! The header of the site. Each page has a placeholder for it, so its links are defined only here.
//!
//! `header.html` has its markup, and `look.css` its style. `raftbox site --repository` adds one more link.

use anyhow::Result;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;

const PLACEHOLDER: &str = "<!-- site header -->";

/// A part of the site that has a link in the header.
struct Section {
    name: &'static str,
    /// The target of the link.
    first_page: &'static str,
    /// The prefixes of the addresses of its other pages.
    other_pages: &'static [&'static str],
}

const SECTIONS: [Section; 7] = [
    Section { name: "What is Raft?", first_page: "index.html", other_pages: &[] },
    Section { name: "Lessons", first_page: "lessons.html", other_pages: &["lesson.", "exercises.", "handout."] },
    Section { name: "Sandbox", first_page: "sandbox.html", other_pages: &[] },
    Section { name: "Experiments", first_page: "experiments.html", other_pages: &[] },
    Section { name: "Workshop", first_page: "workshop.html", other_pages: &[] },
    Section { name: "Test your Raft", first_page: "test-your-raft.html", other_pages: &[] },
    Section { name: "Manual", first_page: "manual/index.html", other_pages: &["manual/", "guide.", "install."] },
];

/// Returns the relative way from a page to the top folder of the site: `../` for `manual/reference/taps.html`.
pub(crate) fn root_of(address: &str) -> String {
    "../".repeat(address.matches('/').count())
}

/// Replaces the placeholder in the page that has this address.
pub(crate) fn insert(page: &str, address: &str) -> String {
    let root = root_of(address);
    let mut links = String::new();

    // On a phone, the links are in a menu, whose button names the current section.
    let mut button_text = "Pages";
    for Section { name, first_page, other_pages } in SECTIONS {
        let mark = if address == first_page {
            " aria-current=\"page\""
        } else if other_pages.iter().any(|prefix| address.starts_with(prefix)) {
            " aria-current=\"true\""
        } else {
            ""
        };
        if !mark.is_empty() {
            button_text = name;
        }
        write!(links, "<a href=\"{root}{first_page}\"{mark}>{name}</a>").expect("a string takes everything");
    }

    let frame = include_str!("header.html").trim_end();
    let header = frame.replace("{root}", &root).replace("{section}", button_text).replace("{links}", &links);
    page.replacen(PLACEHOLDER, &header, 1)
}

/// Replaces the placeholder in each page of the site's top folder.
///
/// # Errors
/// If a page cannot be read or written.
pub(crate) fn insert_into_pages(site: &Path) -> Result<()> {
    for entry in fs::read_dir(site)? {
        let entry = entry?;
        let address = entry.file_name().to_string_lossy().into_owned();
        if address.ends_with(".html") {
            let page = fs::read_to_string(entry.path())?;
            fs::write(entry.path(), insert(&page, &address))?;
        }
    }
    Ok(())
}
