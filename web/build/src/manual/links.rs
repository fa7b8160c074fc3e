//! Translates the relative links of a document, which name files of the repository, into addresses of the site.

use super::catalog::Document;
use anyhow::{Context as _, Result};

/// The folder of the repository that the site has as `pictures`.
const PICTURES: &str = "web/pictures/";

/// The links of one page.
pub(super) struct Links<'a> {
    /// The path of its document in the repository.
    pub(super) source: &'a str,
    /// The way from the page to the top folder of the site.
    pub(super) root: String,
    pub(super) documents: &'a [Document],
}

/// The target of a link.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Target {
    /// An address that a browser can open.
    Address(String),
    /// The path of a file or a folder that only the repository has.
    Source(String),
}

impl Links<'_> {
    /// Returns the target of a link, such as `../reference/taps.md#levers`.
    pub(super) fn target(&self, link: &str) -> Target {
        if link.starts_with('#') || link.contains("://") {
            return Target::Address(link.to_owned());
        }
        let (file, anchor) = link.split_at(link.find('#').unwrap_or(link.len()));
        let path = path_in_repository(self.source, file);

        if let Some(document) = self.documents.iter().find(|document| document.source == path) {
            Target::Address(format!("{}{}{anchor}", self.root, document.address))
        } else if let Some(picture) = path.strip_prefix(PICTURES) {
            Target::Address(format!("{}pictures/{picture}", self.root))
        } else {
            Target::Source(format!("{path}{anchor}"))
        }
    }

    /// Returns the address of a picture.
    pub(super) fn picture(&self, link: &str) -> Result<String> {
        let path = path_in_repository(self.source, link);
        let name = path.strip_prefix(PICTURES);
        let name = name.with_context(|| format!("the site lacks the picture {link}; move it to {PICTURES}"))?;
        Ok(format!("{}pictures/{name}", self.root))
    }
}

/// Resolves a path that is relative to the folder of the document `source`.
pub(super) fn path_in_repository(source: &str, relative_path: &str) -> String {
    let mut names: Vec<&str> = source.split('/').collect();
    names.pop();
    for name in relative_path.split('/') {
        match name {
            "" | "." => {}
            ".." => _ = names.pop(),
            _ => names.push(name),
        }
    }
    names.join("/")
}
