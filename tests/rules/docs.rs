//! The manual says what the code does: its tables have each setting, fault and property, and its links lead somewhere.

use raftbox::check::Checkers;
use raftbox::scenario::{AddedFaults, Faults, LIBRARY, variants};
use raftbox_mutants::here as root;
use std::collections::BTreeSet;
use std::fs;

fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// The names in the first column of all tables of a page.
fn rows(page: &str) -> BTreeSet<String> {
    let names = |line: &str| {
        let cell = line.strip_prefix("| ")?.split(" |").next()?.to_owned();
        Some(cell.split('`').skip(1).step_by(2).map(str::to_owned).collect::<Vec<_>>())
    };
    read(page).lines().filter_map(names).flatten().collect()
}

fn assert_complete(page: &str, expected: &BTreeSet<String>) {
    let rows = rows(page);
    let missing: Vec<_> = expected.difference(&rows).collect();
    assert!(missing.is_empty(), "{page} lacks rows for {missing:?}");
}

#[test]
fn every_setting_of_a_node_is_in_the_manual() {
    let source = read("node-guest/src/settings.rs");
    let arms = source.split("match key {").nth(1).and_then(|rest| rest.split("_ =>").next()).unwrap();
    let settings: BTreeSet<String> = arms.split('"').skip(1).step_by(2).map(str::to_owned).collect();
    assert!(settings.len() >= 20, "{settings:?}");
    assert_complete("docs/settings.md", &settings);
    let unknown: Vec<_> = rows("docs/settings.md").into_iter().filter(|name| !settings.contains(name)).collect();
    assert!(unknown.is_empty(), "docs/settings.md has rows for {unknown:?}, which no node knows");
}

#[test]
fn every_random_fault_is_in_the_manual() {
    let mut faults: BTreeSet<String> =
        Faults::KINDS.iter().chain(AddedFaults::KINDS).map(ToString::to_string).collect();
    assert!(faults.len() >= 26, "{faults:?}");
    faults.extend(["from", "until", "once", "swarm", "core", "budget"].map(str::to_owned));
    assert_complete("docs/faults.md", &faults);
}

#[test]
fn every_property_is_in_the_manual() {
    let mut properties: BTreeSet<String> =
        Checkers::new(3, 2).verdicts().into_iter().map(|(name, _)| name.to_owned()).collect();
    properties.insert("own-properties".into());
    assert_complete("docs/checkers.md", &properties);
}

#[test]
fn every_built_in_scenario_is_in_the_manual() {
    let text = read("docs/scenarios.md");
    let names = LIBRARY.iter().flat_map(|(name, text)| {
        let variants = variants(name, text).into_iter().map(|variant| variant.name);
        variants.chain([(*name).to_owned()]).collect::<Vec<_>>()
    });
    let missing: Vec<_> = names.filter(|name| !text.contains(&format!("`{name}`"))).collect();
    assert!(missing.is_empty(), "docs/scenarios.md lacks {missing:?}");
}

/// The pages of the manual, as paths from the root.
fn pages() -> Vec<String> {
    let docs = fs::read_dir(root().join("docs")).unwrap();
    let docs = docs.map(|entry| format!("docs/{}", entry.unwrap().file_name().to_string_lossy()));
    let others =
        ["README.md", "ARCHITECTURE.md", "CONTRIBUTING.md", "host/scenarios/README.md", "node-guest/mutants/README.md"];
    docs.filter(|path| path.ends_with(".md")).chain(others.map(str::to_owned)).collect()
}

/// The anchors of a page: its headings, as GitHub links them.
fn anchors(text: &str) -> BTreeSet<String> {
    let plain = |heading: &str| {
        let is_kept = |c: &char| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_');
        heading.to_lowercase().chars().filter(is_kept).collect::<String>().replace(' ', "-")
    };
    text.lines().filter(|line| line.starts_with('#')).map(|line| plain(line.trim_start_matches('#').trim())).collect()
}

#[test]
fn every_link_in_the_manual_leads_somewhere() {
    let mut dead = Vec::new();
    for page in pages() {
        let text = read(&page);
        let folder = root().join(&page).parent().unwrap().to_owned();
        let inline = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        let defined =
            text.lines().filter(|line| line.starts_with('[')).filter_map(|line| Some(line.split_once("]: ")?.1));
        for link in inline.chain(defined) {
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
fn every_path_in_the_architecture_exists() {
    let text = read("ARCHITECTURE.md") + &read("CONTRIBUTING.md");
    let paths = text
        .split('`')
        .skip(1)
        .step_by(2)
        .filter(|code| code.contains('/') && !code.contains([' ', '<', '*', '{', ':']));
    // Paths may leave out the folder that their table is about.
    let exists = |path: &str| ["", "host", "web"].iter().any(|top| root().join(top).join(path).exists());
    // A release builds these.
    let paths = paths.filter(|path| !path.starts_with("target/") && !path.contains("VERSION"));
    let gone: Vec<_> = paths.filter(|path| !exists(path)).collect();
    assert!(gone.is_empty(), "ARCHITECTURE.md or CONTRIBUTING.md names {gone:?}");
}
