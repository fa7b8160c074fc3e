//! The public URL of a site that `raftbox site` has written, and the URLs that open a shared run in it.
//!
//! A *link* is a text that encodes a run, or a student's script in the workshop. A page reads it after the `#`:
//!
//! ```text
//! site       https://example.org/raft/
//! a run      https://example.org/raft/sandbox.html#LINK
//! own node   https://example.org/raft/sandbox.html#link=LINK&guest=guests/1a2b3c4d.wasm
//! a script   https://example.org/raft/workshop.html#LINK
//! ```

use raftbox_teaching::workshop::WorkshopLink;
use std::str::FromStr;

/// The URL of the folder with the page. It ends with a slash.
#[derive(Clone, Debug)]
pub(crate) struct SiteAddress(String);

impl FromStr for SiteAddress {
    type Err = String;

    /// Also accepts the URL of any page of the site, as a browser shows it.
    fn from_str(text: &str) -> Result<Self, String> {
        let expected =
            || "expected an address that begins with https:// or http://, such as https://example.org/raft/".to_owned();
        let (scheme, rest) = text.trim().split_once("://").ok_or_else(expected)?;
        let path = rest.split(['#', '?']).next().unwrap_or_default();
        let folder = match path.rsplit_once('/') {
            Some((folder, file)) if file.is_empty() || file.ends_with(".html") => folder,
            _ => path,
        };

        let is_web = matches!(scheme.to_lowercase().as_str(), "http" | "https");
        if !is_web || folder.is_empty() || folder.contains(char::is_control) {
            return Err(expected());
        }
        Ok(Self(format!("{scheme}://{}/", folder.replace(' ', "%20"))))
    }
}

impl SiteAddress {
    /// Returns the URL of a path in a site, or only the path if the site is unknown.
    pub(crate) fn of(site: Option<&Self>, path: &str) -> String {
        format!("{}{path}", site.map_or("", |site| &site.0))
    }

    /// Returns the URL that opens a link in a site, or only the link if the site is unknown.
    ///
    /// `node_hash` is the SHA-256 of the user's own Raft node, if the run has one.
    pub(crate) fn of_link(site: Option<&Self>, link: String, node_hash: Option<&String>) -> String {
        if site.is_none() {
            return link;
        }
        let path = if WorkshopLink::is_one(&link) {
            format!("workshop.html#{link}")
        } else if let Some(hash) = node_hash {
            format!("sandbox.html#link={link}&guest={}", node_path(hash))
        } else {
            format!("sandbox.html#{link}")
        };
        Self::of(site, &path)
    }
}

/// Returns the path of the user's node with this SHA-256.
pub(super) fn node_path(hash: &str) -> String {
    format!("guests/{hash:.8}.wasm")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_page_of_a_site_names_that_site() {
        for end in ["", "/", "/index.html", "/lesson.html#lesson=a/b", "/?from=mail "] {
            let site = format!("https://example.org/my raft{end}").parse().unwrap();
            assert_eq!(
                SiteAddress::of_link(Some(&site), "abc".into(), None),
                "https://example.org/my%20raft/sandbox.html#abc"
            );
        }
        for wrong in ["", "example.org/raft", "file:///raft", "https://", "https:///"] {
            assert!(wrong.parse::<SiteAddress>().is_err(), "{wrong}");
        }
    }
}
