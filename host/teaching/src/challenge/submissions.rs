//! Finds the links and the names in a teacher's list of solutions. Each student solves a *challenge* in raftbox's web
//! page, and hands in a link that encodes their run.
//!
//! Such a list comes from an editor, a spreadsheet or mails. So a link can stand anywhere in its line, and the rest of
//! the line is its name. All of these lines give the name "Ada Lovelace":
//!
//! ```text
//! Ada Lovelace https://example.org/sandbox.html#lesson=two-truths&link=BQE…&at=3.4
//! Ada Lovelace: <https://example.org/sandbox.html#link=BQE…>.
//! "Ada Lovelace";"BQE…"
//! ```

use super::Attempt;
use crate::workshop::WorkshopLink;
use percent_encoding::percent_decode_str;
use raftbox_tools::share_link::{Broken, Written};

/// The characters that end a link, apart from white space.
const DELIMITERS: [char; 11] = [',', ';', '"', '\'', '<', '>', '(', ')', '[', ']', '|'];
/// The fewest characters of a link without an address. Whole links are longer, and the words of a name are shorter.
const BARE_LINK_MIN: usize = 32;
/// The starts of an address.
const SCHEMES: [&str; 3] = ["https://", "http://", "file://"];

/// One link of a list, or a line that lacks one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Submission {
    /// The number of its line, from 1.
    pub line: usize,
    /// The other words of that line. It can be empty.
    pub name: String,
    /// The link, as the line has it.
    pub link: Option<String>,
}

/// The run that a link names.
#[allow(clippy::large_enum_variant, reason = "only one exists at a time")]
pub enum Target {
    /// The link has a whole plan: a scenario, a seed and the student's actions.
    Plan(Written),
    /// The link opens a challenge, but has no actions.
    Start(Attempt),
    /// The link opens something else, such as a lesson or the workshop.
    Other,
}

/// Returns the submissions of a list. It skips empty lines, comments that start with `#`, and the headings of a table.
#[must_use]
pub fn find(list: &str) -> Vec<Submission> {
    let list = list.replace("\r\n", "\n");
    let mut submissions = Vec::new();
    for (line, text) in (1..).zip(list.split(['\n', '\r'])) {
        // Files that were joined have a byte order mark in the middle.
        let text = text.trim_start_matches('\u{feff}').trim();
        let mut links = Vec::from_iter(text.split(is_delimiter).filter_map(link_in));
        let name = name_beside(text, &links);

        if links.is_empty() {
            let is_skipped = name.is_empty() || text.starts_with('#') || (submissions.is_empty() && is_heading(text));
            if !is_skipped {
                submissions.push(Submission { line, name, link: None });
            }
            continue;
        }

        // A mail can have each link twice: as its text, and as its target.
        links.dedup();
        let submission = |link: &str| Submission { line, name: name.clone(), link: Some(link.to_owned()) };
        submissions.extend(links.into_iter().map(submission));
    }
    submissions
}

fn is_delimiter(character: char) -> bool {
    character.is_whitespace() || DELIMITERS.contains(&character)
}

/// Returns the link in a word, without the punctuation of a sentence around it.
fn link_in(word: &str) -> Option<&str> {
    let word = word.trim_end_matches(['.', '!', '?']);
    if let Some(start) = SCHEMES.iter().filter_map(|scheme| word.find(scheme)).min() {
        return Some(&word[start..]);
    }
    if ["link=", "lesson=", "scenario=", ".html#"].iter().any(|part| word.contains(part)) {
        return Some(word);
    }

    let bare = word.rsplit(':').next()?;
    let is_base64 = bare.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
    let has_letters = bare.bytes().any(|byte| byte.is_ascii_alphabetic());
    (bare.len() >= BARE_LINK_MIN && is_base64 && has_letters).then_some(bare)
}

/// Returns the words of a line without its links, and without the punctuation that separates them from those.
fn name_beside(line: &str, links: &[&str]) -> String {
    // One link can be a part of a longer one, so the longest go first.
    let mut links = links.to_vec();
    links.sort_by_key(|link| std::cmp::Reverse(link.len()));
    let rest = links.iter().fold(line.to_owned(), |rest, link| rest.replace(link, " "));

    let words = rest.split(|character: char| character.is_whitespace() || "\";|<>[]".contains(character));
    let words = Vec::from_iter(words.filter(|word| word.chars().any(char::is_alphanumeric)));
    words.join(" ").trim_matches([',', ':', '(']).to_owned()
}

/// Whether a line is the first row of a table, such as `Name,Link`.
fn is_heading(line: &str) -> bool {
    let is_title = |word: &str| ["link", "links", "url"].iter().any(|title| word.eq_ignore_ascii_case(title));
    line.contains([',', ';', '\t', '|']) && line.split(is_delimiter).any(is_title)
}

/// Reads a link.
///
/// # Errors
/// If it is damaged.
pub fn open(link: &str) -> Result<Target, Broken> {
    // Mail programs escape characters such as `#` and `&` in an address.
    let link = percent_decode_str(link).decode_utf8_lossy();
    if link.contains("workshop.html") || WorkshopLink::is_one(&link) {
        return Ok(Target::Other);
    }
    let fragment = match link.rsplit_once('#') {
        Some((_, fragment)) => fragment,
        None if link.contains('/') => return Ok(Target::Other),
        None => &link,
    };

    // Until the first action, the address of the page has only the names of the challenge and its scenario.
    let value = |key: &str| fragment.split('&').find_map(|part| part.strip_prefix(key));
    if value("link=").is_none() && fragment.contains('=') {
        let name = value("scenario=").or(value("lesson=")).filter(|_| value("run=").is_none());
        return Ok(name.and_then(Attempt::without_actions).map_or(Target::Other, Target::Start));
    }
    Written::decode(fragment).map(Target::Plan)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ADDRESS: &str = "https://example.org/sandbox.html#lesson=two-truths&link=BQE-_x&at=3.4";
    const BARE: &str = "BQEAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA-_";

    fn rows(list: &str) -> Vec<(usize, String, Option<String>)> {
        find(list).into_iter().map(|Submission { line, name, link }| (line, name, link)).collect()
    }

    #[test]
    fn a_name_is_the_rest_of_the_line() {
        // `@` stands for the link.
        for (line, name) in [
            ("@", ""),
            ("Zoë O'Brien @", "Zoë O'Brien"),
            ("Ada:@", "Ada"),
            ("- Ada: <@>.", "Ada"),
            ("\"Lovelace, Ada\",\"@\"", "Lovelace, Ada"),
            ("Ada,@,", "Ada"),
            ("Ada;@", "Ada"),
            ("@\tAda (late)", "Ada (late)"),
            ("[Ada](@)", "Ada"),
            ("Ada @ <@>", "Ada"),
        ] {
            for link in [ADDRESS, BARE] {
                assert_eq!(rows(&line.replace('@', link)), [(1, name.into(), Some(link.into()))], "{line}");
            }
        }
    }

    #[test]
    fn a_student_without_a_link_has_a_row_and_a_heading_has_none() {
        let list = format!("Name,Link\r\n\r\n# Week 3\rAda,\n,,\nBo,{ADDRESS},{BARE}\n");
        let bo = |link: &str| (6, "Bo".into(), Some(link.into()));
        assert_eq!(rows(&list), [(4, "Ada".into(), None), bo(ADDRESS), bo(BARE)]);
    }

    #[test]
    fn an_address_without_a_plan_is_not_damaged() {
        for start in ["sandbox.html#lesson=old-value", "x.html%23scenario%3Dpractice%3Areads-unasked%26seed%3D1"] {
            assert!(matches!(open(start), Ok(Target::Start(attempt)) if attempt.name() == "old-value"), "{start}");
        }
        for other in ["https://example.org/?a=b", "lesson.html#lesson=figure-8", "#lesson=old-value&scenario=tour"] {
            assert!(matches!(open(other), Ok(Target::Other)), "{other}");
        }
        assert!(matches!(open(ADDRESS), Err(Broken::Damaged)));
    }
}
