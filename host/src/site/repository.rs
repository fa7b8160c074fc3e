//! The address of raftbox's repository, and the links to it in a published site.
//!
//! The build of the page does not know that address. It only marks the places that need it:
//!
//! | mark | with `--repository` |
//! |---|---|
//! | `<!-- repository link -->` | a link in the header |
//! | `<!-- source link: PATH -->` | a link to the Markdown file of a page |
//! | `<a data-source="PATH">` | a link from the text to a file that the site lacks |
//! | `<var class="repository">URL</var>` | the address itself, in the commands that install raftbox |

use raftbox_check::history::linearizability::drawing::escaped;
use std::str::FromStr;

/// The URL of a repository, without a final slash or `.git`.
#[derive(Clone, Debug)]
pub(crate) struct Repository(String);

impl FromStr for Repository {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let expected = "expected the address of a repository's web page, such as https://example.org/team/raftbox";
        let address = text.trim().trim_end_matches('/');
        let address = address.strip_suffix(".git").unwrap_or(address);
        let rest = address.strip_prefix("https://").or_else(|| address.strip_prefix("http://")).ok_or(expected)?;

        let host = rest.split('/').next().unwrap_or_default();
        if host.contains('@') {
            return Err("the site would publish this user name or password; remove the part before the @".to_owned());
        }

        // Readers paste the address into a shell, and paths are appended to it.
        let is_plain = |c: char| c.is_alphanumeric() || "-._~/:%+@[]".contains(c);
        if host.is_empty() || !rest.chars().all(is_plain) {
            return Err(expected.to_owned());
        }
        Ok(Self(address.to_owned()))
    }
}

impl Repository {
    /// Fills in the marks of one page.
    pub(super) fn link_from(&self, page: &str) -> String {
        let address = escaped(&self.0);
        // `HEAD` stands for the default branch, whatever its name is.
        let files = format!("{address}/blob/HEAD");
        let page = page
            .replace("<!-- repository link -->", &format!("<a href=\"{address}\">Source</a>"))
            .replace("<a data-source=\"", &format!("<a href=\"{files}/"))
            .replace("<var class=\"repository\">URL</var>", &address);

        let Some((before, rest)) = page.split_once("<!-- source link: ") else { return page };
        let Some((path, after)) = rest.split_once(" -->") else { return page };
        format!("{before}<p class=\"source\"><a href=\"{files}/{path}\">Source of this page</a></p>{after}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_plain_web_address_is_a_repository() {
        for end in ["", "/", ".git", ".git/ "] {
            let repository: Repository = format!("https://example.org/team/raftbox{end}").parse().unwrap();
            assert_eq!(repository.0, "https://example.org/team/raftbox");
        }
        for wrong in ["", "team/raftbox", "git@example.org:a.git", "https://", "https:///a", "https://example.org/a?b"]
        {
            assert!(wrong.parse::<Repository>().unwrap_err().starts_with("expected"), "{wrong}");
        }
        assert!("https://me:secret@example.org/a".parse::<Repository>().unwrap_err().contains("password"));
    }
}
