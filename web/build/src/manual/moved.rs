//! Writes a small page at each address that the manual had in an earlier release.
//!
//! Each line of `moved.tsv` has an old address, a tab, and the file that has its text today. Both can have an anchor. A
//! server never sees the anchor, so it cannot redirect to a section. The small page has a link for each old anchor, and
//! `manual-moved.js` follows the right one.

use super::markdown::escaped;
use super::{Page, write_page};
use crate::header;
use anyhow::{Context as _, Result, ensure};
use std::collections::BTreeMap;
use std::path::Path;

/// Two old pages had still older addresses, in the top folder of the site.
const OLDEST_ADDRESSES: [(&str, &str); 2] =
    [("manual/scenario-guide.html", "guide.html"), ("manual/install.html", "install.html")];

/// At those addresses, an anchor had a dash for punctuation: `network-link` for `[[network.link]]`.
const OLDEST_ANCHORS: [(&str, &str); 2] = [("networklink", "network-link"), ("disknode", "disk-node")];

/// The new place of an old page, or of one of its sections.
struct Forward<'a> {
    /// It is empty for the page as a whole.
    old_anchor: &'a str,
    /// The new address, from the top folder of the site.
    address: String,
    /// The name of the new page, with the heading.
    label: String,
}

/// # Errors
/// If `moved.tsv` has a wrong line, or a file cannot be written.
pub(super) fn write(site: &Path, pages: &[Page<'_>]) -> Result<()> {
    for (old_address, forwards) in forwards(include_str!("moved.tsv"), pages)? {
        write_page(site, old_address, &html(old_address, &forwards))?;
        if let Some((_, oldest_address)) = OLDEST_ADDRESSES.iter().find(|(address, _)| *address == old_address) {
            write_page(site, oldest_address, &html(oldest_address, &forwards))?;
        }
    }
    Ok(())
}

/// Returns the forwards of each old page. The first is the one for the page as a whole.
///
/// A file that is missing is an error. A heading that is missing is not, so that nobody's build fails for a renamed
/// heading: its forward leads to the page, and a test fails.
fn forwards<'a>(table: &'a str, pages: &[Page<'_>]) -> Result<BTreeMap<&'a str, Vec<Forward<'a>>>> {
    let mut old_pages: BTreeMap<&str, Vec<Forward<'_>>> = BTreeMap::new();
    for line in table.lines() {
        let (old, new) = line.split_once('\t').with_context(|| format!("moved.tsv has no tab in the line {line:?}"))?;
        let (old_address, old_anchor) = split_anchor(old);
        let (source, anchor) = split_anchor(new);
        ensure!(
            pages.iter().all(|page| page.document.address != old_address),
            "moved.tsv lists {old_address}, which is the address of a page"
        );
        let page = pages.iter().find(|page| page.document.source == source);
        let page =
            page.with_context(|| format!("moved.tsv leads from {old} to {source}, which is not in the manual"))?;

        let mut forward =
            Forward { old_anchor, address: page.document.address.clone(), label: page.document.name.clone() };
        if let Some(heading) = page.rendered.headings.iter().find(|heading| heading.anchor == anchor) {
            forward.address += &format!("#{anchor}");
            forward.label += &format!(" › {}", heading.text);
        }

        let forwards = old_pages.entry(old_address).or_default();
        ensure!(
            forwards.is_empty() == old_anchor.is_empty(),
            "moved.tsv must list {old_address} once without an anchor, above its anchors"
        );
        forwards.push(forward);
    }
    Ok(old_pages)
}

fn split_anchor(address: &str) -> (&str, &str) {
    address.split_once('#').unwrap_or((address, ""))
}

/// Returns the page for an old address. The item of each link has the old anchor as its ID.
fn html(old_address: &str, forwards: &[Forward<'_>]) -> String {
    let root = header::root_of(old_address);
    let mut links = String::new();
    for Forward { old_anchor, address, label } in forwards {
        links += "<li>";
        let oldest_anchor = OLDEST_ANCHORS.iter().find(|(anchor, _)| anchor == old_anchor).map(|(_, oldest)| oldest);
        for anchor in [old_anchor].into_iter().chain(oldest_anchor).filter(|anchor| !anchor.is_empty()) {
            links += &format!("<span id=\"{}\"></span>", escaped(anchor));
        }
        links += &format!("<a href=\"{root}{address}\">{}</a></li>", escaped(label));
    }
    header::insert(include_str!("moved.html"), old_address).replace("{root}", &root).replace("{links}", &links)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::manual::{catalog, render_all};

    #[test]
    fn each_old_address_leads_to_a_heading_that_exists() {
        let documents = catalog::read(&crate::workspace()).unwrap();
        let pages = render_all(&documents).unwrap();
        let table = include_str!("moved.tsv");
        forwards(table, &pages).unwrap();

        let exists = |target: &str| {
            let (source, anchor) = split_anchor(target);
            let page = pages.iter().find(|page| page.document.source == source).unwrap();
            anchor.is_empty() || page.rendered.headings.iter().any(|heading| heading.anchor == anchor)
        };
        let missing = Vec::from_iter(table.lines().filter(|line| !exists(line.split_once('\t').unwrap().1)));
        assert!(missing.is_empty(), "update these lines of moved.tsv:\n{}", missing.join("\n"));
    }

    #[test]
    fn a_wrong_line_is_an_error() {
        let documents = catalog::read(&crate::workspace()).unwrap();
        let pages = render_all(&documents).unwrap();
        for (table, expected) in [
            ("manual/a.html README.md", "has no tab"),
            ("manual/a.html\tdocs/a.md", "is not in the manual"),
            ("manual/index.html\tREADME.md", "is the address of a page"),
            ("manual/a.html#b\tREADME.md", "once without an anchor"),
        ] {
            let error = forwards(table, &pages).err().unwrap().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
