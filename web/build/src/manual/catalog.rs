//! The documents of the manual: all Markdown files in `docs`, and the few others that they link to.
//!
//! The README has tables with a name and a summary for each file in `docs`. The site uses those, and their order.

use anyhow::{Context as _, Result};
use std::fs;
use std::path::Path;

const START: &str = "Start";
const GUIDES: &str = "Guides";
const REFERENCE: &str = "Reference";
const PROJECT: &str = "The project";

/// The headings in the list of pages, in their order.
pub(super) const GROUPS: [&str; 4] = [START, GUIDES, REFERENCE, PROJECT];

/// The documents outside `docs`: each one's path, the stem of its address, its group, its name and its summary.
const OTHER_DOCUMENTS: [[&str; 5]; 6] = [
    ["README.md", "overview", START, "Overview", "the purpose of raftbox, with two planted bugs, and its limits"],
    ["docs/reference/steps.md", "scenario-guide", REFERENCE, "Scenario guide", "each step and key of a scenario"],
    ["node-guest/mutants/README.md", "broken-nodes", REFERENCE, "Broken nodes", "Raft nodes with one deliberate bug"],
    ["ARCHITECTURE.md", "architecture", PROJECT, "Architecture", "the design, and a map of the code"],
    ["CONTRIBUTING.md", "contributing", PROJECT, "Contributing", "the tests, and the common changes"],
    ["CHANGELOG.md", "changelog", PROJECT, "Changelog", "the releases"],
];

/// A Markdown file that becomes a page.
pub(super) struct Document {
    /// Its path in the repository.
    pub(super) source: String,
    /// The path of its page in the site.
    pub(super) address: String,
    pub(super) group: &'static str,
    /// Its short name in lists.
    pub(super) name: String,
    /// A few words of Markdown, whose links start at the top of the repository.
    pub(super) summary: String,
    pub(super) text: String,
}

/// A row of the README's tables, such as `| [Taps](docs/reference/taps.md) | the rules of Raft inside your servers |`.
struct Row<'a> {
    group: &'static str,
    name: &'a str,
    source: &'a str,
    summary: &'a str,
}

/// Reads all documents, in the order of the list of pages.
pub(super) fn read(workspace: &Path) -> Result<Vec<Document>> {
    let read_text =
        |path: &str| fs::read_to_string(workspace.join(path)).with_context(|| format!("{path} cannot be read"));
    let readme = read_text("README.md")?;
    let rows = rows_of(&readme);

    let mut sources = Vec::new();
    find_markdown(workspace, "docs", &mut sources)?;
    let row_number = |source: &str| rows.iter().position(|row| row.source == source);
    sources.sort_by_key(|source| (row_number(source).unwrap_or(rows.len()), source.clone()));

    let mut documents = Vec::new();
    for source in sources {
        let stem = source.trim_start_matches("docs/").trim_end_matches(".md");

        // A new file gets its page at once. `tests/rules/docs.rs` demands its row in the README.
        let unlisted = Row { group: REFERENCE, name: stem, source: &source, summary: "" };
        let row = row_number(&source).map_or(&unlisted, |number| &rows[number]);
        documents.push(Document {
            source: source.clone(),
            address: format!("manual/{stem}.html"),
            group: row.group,
            name: row.name.to_owned(),
            summary: row.summary.to_owned(),
            text: read_text(&source)?,
        });
    }
    for [source, stem, group, name, summary] in OTHER_DOCUMENTS {
        documents.push(Document {
            source: source.to_owned(),
            address: format!("manual/{stem}.html"),
            group,
            name: name.to_owned(),
            summary: summary.to_owned(),
            text: read_text(source)?,
        });
    }
    documents.sort_by_key(|document| GROUPS.iter().position(|group| *group == document.group));
    Ok(documents)
}

/// Adds the paths of the Markdown files below a folder of the repository.
fn find_markdown(workspace: &Path, folder: &str, paths: &mut Vec<String>) -> Result<()> {
    for entry in fs::read_dir(workspace.join(folder)).with_context(|| format!("{folder} cannot be read"))? {
        let entry = entry?;
        let path = format!("{folder}/{}", entry.file_name().to_string_lossy());
        if entry.file_type()?.is_dir() {
            find_markdown(workspace, &path, paths)?;
        } else if path.ends_with(".md") {
            paths.push(path);
        }
    }
    Ok(())
}

/// Returns the rows of the README whose first cell is a link.
fn rows_of(readme: &str) -> Vec<Row<'_>> {
    let mut rows = Vec::new();
    let mut group = REFERENCE;
    for line in readme.lines() {
        let cells: Vec<&str> = line.split('|').map(str::trim).collect();
        let ["", first_cell, summary, ""] = cells[..] else { continue };
        let link = first_cell.strip_prefix('[').and_then(|rest| rest.strip_suffix(')')?.split_once("]("));
        match link {
            Some((name, source)) => rows.push(Row { group, name, source, summary }),
            // The head row of a table names the group of the rows below it.
            None if first_cell == "guide" => group = GUIDES,
            None if first_cell == "reference" => group = REFERENCE,
            None => {}
        }
    }
    rows
}

/// Returns the list of all pages, as one more document.
pub(super) fn list_of(documents: &[Document], address: &str) -> Document {
    let mut text = "# The manual\n".to_owned();
    for group in GROUPS {
        text += &format!("\n## {group}\n\n| page | content |\n|---|---|\n");
        for Document { name, source, summary, .. } in documents.iter().filter(|document| document.group == group) {
            text += &format!("| [{name}]({source}) | {summary} |\n");
        }
    }

    // The summaries come from the README, so their links start there.
    let source = "README.md".to_owned();
    Document {
        source,
        address: address.to_owned(),
        group: START,
        name: "All pages".to_owned(),
        summary: String::new(),
        text,
    }
}
