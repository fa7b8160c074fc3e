//! Tests the Markdown manual in `docs`: it lists each setting of the built-in Raft node, its links and paths exist, and
//! rustdoc and the README include each page.

use raftbox_mutants::here as root;
use std::collections::BTreeSet;
use std::fs;

pub(crate) fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// A heading, and the lines up to the next one. Blocks of code are left out.
struct Section<'a> {
    heading: &'a str,
    lines: Vec<&'a str>,
}

fn sections(text: &str) -> Vec<Section<'_>> {
    let (mut sections, mut is_code) = (vec![Section { heading: "", lines: Vec::new() }], false);
    for line in text.lines() {
        match line {
            _ if line.trim_start().starts_with("```") => is_code = !is_code,
            _ if is_code => {}
            _ if line.starts_with('#') => {
                sections.push(Section { heading: line.trim_start_matches('#').trim(), lines: Vec::new() });
            }
            _ => sections.last_mut().unwrap().lines.push(line),
        }
    }
    sections
}

fn first_cell(row: &str) -> &str {
    row.split('|').nth(1).unwrap_or_default().trim()
}

/// The words in backticks.
fn names(text: &str) -> impl Iterator<Item = String> {
    text.split('`').skip(1).step_by(2).map(str::to_owned)
}

/// The names in the first column of all tables of a text.
fn rows(text: &str) -> BTreeSet<String> {
    text.lines().filter(|line| line.starts_with('|')).flat_map(|line| names(first_cell(line))).collect()
}

#[test]
fn every_setting_of_a_node_is_in_the_manual() {
    let source = read("node-guest/src/settings.rs");
    let arms = source.split("match key {").nth(1).and_then(|rest| rest.split("_ =>").next()).unwrap();
    let mut settings: BTreeSet<String> = arms.split('"').skip(1).step_by(2).map(str::to_owned).collect();
    assert!(settings.len() >= 20, "{settings:?}");
    // A node gets `arena` as a setting, but a file has it at its top level.
    settings.remove("arena");
    let page = read("docs/scenarios.md");
    let (_, section) = page.split_once("\n## Settings of the built-in node\n").unwrap();
    let rows = rows(section.split("\n## ").next().unwrap());
    let (missing, unknown) = (Vec::from_iter(settings.difference(&rows)), Vec::from_iter(rows.difference(&settings)));
    assert!(missing.is_empty(), "docs/scenarios.md lacks rows for the settings {missing:?}");
    assert!(unknown.is_empty(), "docs/scenarios.md has rows for {unknown:?}, which no node knows");
}

/// The pages of the manual and the reports, as paths from the root.
fn docs() -> Vec<String> {
    let mut paths = Vec::new();
    for folder in ["docs", "docs/reports"] {
        let entries = fs::read_dir(root().join(folder)).unwrap();
        paths.extend(entries.map(|entry| format!("{folder}/{}", entry.unwrap().file_name().to_string_lossy())));
    }
    paths.retain(|path| path.ends_with(".md"));
    paths
}

/// All pages that have links.
pub(crate) fn pages() -> Vec<String> {
    let others =
        ["README.md", "ARCHITECTURE.md", "CONTRIBUTING.md", "host/scenarios/README.md", "node-guest/mutants/README.md"];
    [docs(), others.map(str::to_owned).into()].concat()
}

/// The definitions of links in a page, as labels and targets.
fn definitions(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.lines().filter_map(|line| line.strip_prefix('[')?.split_once("]: "))
}

/// The anchors of a page: its headings, as GitHub links them.
fn anchors(text: &str) -> BTreeSet<String> {
    let plain = |heading: &str| {
        let is_kept = |c: &char| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_');
        heading.to_lowercase().chars().filter(is_kept).collect::<String>().replace(' ', "-")
    };
    sections(text).iter().map(|section| plain(section.heading)).collect()
}

#[test]
fn every_link_in_the_manual_leads_somewhere() {
    let mut dead = Vec::new();
    for page in pages() {
        let text = read(&page);
        let folder = root().join(&page).parent().unwrap().to_owned();
        let inline = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        for link in inline.chain(definitions(&text).map(|(_, target)| target)) {
            if link.starts_with("http") || link.contains([' ', '\n']) {
                continue;
            }
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { root().join(&page) } else { folder.join(file) };
            let has_anchor =
                || anchor.is_empty() || fs::read_to_string(&target).is_ok_and(|text| anchors(&text).contains(anchor));
            if !target.exists() || !has_anchor() {
                dead.push(format!("{page}: {link}"));
            }
        }
    }
    assert!(dead.is_empty(), "these links lead nowhere:\n{}", dead.join("\n"));
}

#[test]
fn every_label_of_a_link_has_a_definition() {
    let mut undefined = Vec::new();
    for page in pages() {
        let text = read(&page);
        let prose = Vec::from_iter(sections(&text).into_iter().flat_map(|section| section.lines)).join("\n");
        // Drops the text in backticks, so that only reference links such as `[text][label]` have `][`.
        let prose: String = prose.split('`').step_by(2).collect();
        let labels = prose.split("][").skip(1).filter_map(|rest| rest.split(']').next());
        let labels = labels.filter(|label| definitions(&text).all(|(defined, _)| defined != *label));
        undefined.extend(labels.map(|label| format!("{page}: [{label}]")));
    }
    assert!(undefined.is_empty(), "these labels have no definition:\n{}", undefined.join("\n"));
}

#[test]
fn rustdoc_has_every_page_and_every_link_between_pages() {
    let source = read("host/src/manual.rs");
    // The macro `pages!` has strings: each file name is followed by the anchors that other pages link to.
    let (mut listed, mut files) = (BTreeSet::new(), Vec::new());
    for word in source.split_once("\npages! {").unwrap().1.split('"').skip(1).step_by(2) {
        if word.ends_with(".md") {
            files.push(word);
            listed.insert(word.to_owned());
        } else {
            listed.insert(format!("{}#{word}", files.last().unwrap()));
        }
    }
    let mut needed = BTreeSet::from_iter(docs().iter().map(|page| page.replacen("docs/", "", 1)));
    for file in files {
        let text = read(&format!("docs/{file}"));
        let links = definitions(&text).filter(|(_, target)| target.contains(".md") && !target.starts_with("http"));
        needed.extend(links.map(|(label, _)| label.to_owned()));
    }
    let missing = Vec::from_iter(needed.difference(&listed).map(|label| match label.split_once('#') {
        Some((file, anchor)) => format!("\"{anchor}\" // below \"{file}\""),
        None => format!("NAME \"{label}\" []"),
    }));
    assert!(missing.is_empty(), "host/src/manual.rs lacks these lines:\n{}", missing.join("\n"));
}

#[test]
fn the_readme_lists_every_page() {
    let readme = read("README.md");
    let is_listed = |page: &str| readme.lines().any(|row| row.starts_with('|') && row.contains(&format!("]({page})")));
    let missing = Vec::from_iter(docs().into_iter().filter(|page| !is_listed(page)));
    assert!(missing.is_empty(), "the table in README.md lacks {missing:?}");
}

#[test]
fn the_manual_names_no_commit_of_raftbox() {
    // The page of findings is exempt: it cites other projects, and some of them have no version but a commit.
    let pages = docs().into_iter().filter(|page| page != "docs/reports/findings.md");
    // A commit hash has 7 to 12 digits, or all 40. The digest of a run has a length in between, so it does not match.
    let is_hash = |word: &&str| {
        let has_both = word.contains(|c: char| c.is_ascii_digit()) && word.contains(char::is_alphabetic);
        matches!(word.len(), 7..=12 | 40) && has_both && word.chars().all(|c| c.is_ascii_hexdigit())
    };
    let mut found = Vec::new();
    for page in pages.chain(["README.md".to_owned()]) {
        let text = read(&page);
        let hashes = text.split(|c: char| !c.is_alphanumeric()).filter(is_hash);
        found.extend(hashes.map(|hash| format!("{page}: {hash}")));
    }
    assert!(found.is_empty(), "name a release instead of these commits:\n{}", found.join("\n"));
}

#[test]
fn every_path_in_the_architecture_exists() {
    let text = read("ARCHITECTURE.md") + &read("CONTRIBUTING.md");
    let paths = text
        .split('`')
        .skip(1)
        .step_by(2)
        .filter(|code| code.contains('/') && !code.contains([' ', '<', '*', '{', ':']));
    // Paths may leave out the folder that their table is about.
    let exists = |path: &str| ["", "host", "web"].iter().any(|top| root().join(top).join(path).exists());
    // These paths exist only after a build or a release.
    let paths = paths.filter(|path| !path.starts_with("target/") && !path.contains("VERSION"));
    let gone: Vec<_> = paths.filter(|path| !exists(path)).collect();
    assert!(gone.is_empty(), "ARCHITECTURE.md or CONTRIBUTING.md names {gone:?}");
}
