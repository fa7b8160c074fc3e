//! Generates `words.tsv`, the dictionary of `raftbox help`, from the tables of the manual. `UPDATE_GOLDENFILES=1`
//! rewrites it.
//!
//! Each line has a word, its kind, the page that describes it, and its meaning, separated by tabs.

use crate::docs::read;
use crate::generated::part;
use std::fs;

const FILE: &str = "host/src/cli/output/words.tsv";

/// The tables of the manual that supply words. Each has its name for `generated::part`, the kind of its words, and the
/// page or command that shows it.
const REFERENCES: [[&str; 3]; 21] = [
    ["properties of guests", "a property", "docs/reference/properties.md"],
    ["properties of single steps", "a rule for each step", "docs/reference/properties.md"],
    ["properties of servers", "a property of servers", "docs/reference/properties.md"],
    ["lab-rules", "a rule of the lab", "docs/learn/lab.md"],
    ["keys faults for all nodes", "a random fault", "docs/reference/scenario-file.md"],
    ["keys faults for programs", "a random fault of servers", "docs/reference/scenario-file.md"],
    ["keys faults", "a key of [faults]", "docs/reference/scenario-file.md"],
    ["keys faults.KIND", "a key of a random fault", "docs/reference/scenario-file.md"],
    ["keys network", "a key of [network]", "docs/reference/scenario-file.md"],
    ["keys node", "a setting of the built-in node", "docs/reference/scenario-file.md"],
    ["keys scenario", "a key of a scenario or a cluster file", "docs/reference/scenario-file.md"],
    ["keys scenario for programs", "a key of a cluster file", "docs/reference/cluster-file.md"],
    ["keys program", "a key of a program", "docs/reference/cluster-file.md"],
    ["keys program for servers", "a key of [program]", "docs/reference/cluster-file.md"],
    ["keys program for other programs", "a key of [[program.other]]", "docs/reference/cluster-file.md"],
    ["keys program for the built-in client", "a key of [client]", "docs/reference/cluster-file.md"],
    ["keys program for all built-in clients", "a key of [client]", "docs/reference/cluster-file.md"],
    ["profiles", "a profile", "docs/reference/scenario-file.md"],
    ["keys verbs", "a step", "raftbox scenarios --guide"],
    ["keys verbs for large steps", "a large step", "raftbox scenarios --guide"],
    ["keys verbs for programs", "a step for servers", "raftbox scenarios --guide"],
];

/// Returns Markdown without its emphasis, and without the targets of its reference links.
fn plain(markdown: &str) -> String {
    let mut text = markdown.replace(" *", " ").replace("* ", " ");
    while let Some((before, after)) = text.split_once("][") {
        let (start, label) = before.rsplit_once('[').expect("a link has a label");
        let (_, rest) = after.split_once(']').expect("a link has a target");
        text = [start, label, rest].concat();
    }
    text
}

/// Splits a row of a Markdown table into plain cells. An escaped `|` stays inside its cell.
fn cells(row: &str) -> Vec<String> {
    row.replace("\\|", "\0").trim_matches('|').split('|').map(|cell| plain(&cell.trim().replace('\0', "|"))).collect()
}

/// Returns a line for each word in the first column of the first table of a text.
fn lines(text: &str, kind: &str, page: &str) -> String {
    let table = text.lines().skip_while(|line| !line.starts_with('|')).take_while(|line| line.starts_with('|'));
    let rows = Vec::from_iter(table.map(cells));
    let titles = &rows[0];
    let last = titles.len() - 1;

    let mut lines = String::new();
    // The first two rows are the titles and the line below them.
    for row in &rows[2..] {
        let mut meaning = row[last].clone();
        for column in (1..last).filter(|column| !row[*column].is_empty()) {
            meaning += &format!(" ({}: {})", titles[column], row[column]);
        }
        for word in row[0].split(", ") {
            lines += &format!("{}\t{kind}\t{page}\t{meaning}\n", word.trim_matches('`'));
        }
    }
    lines
}

#[test]
fn the_generated_words_of_the_help_are_current() {
    let concepts = read("docs/reference/glossary.md");
    let (_, glossary) = concepts.split_once("# Glossary").expect("the page has a glossary");
    let mut words = lines(glossary, "a term", "docs/reference/glossary.md");
    words.extend(REFERENCES.map(|[name, kind, page]| lines(&part(name), kind, page)));

    if std::env::var_os("UPDATE_GOLDENFILES").is_some() && read(FILE) != words {
        fs::write(raftbox_mutants::here().join(FILE), &words).unwrap();
    }
    assert!(read(FILE) == words, "{FILE} differs from the manual; run this test with UPDATE_GOLDENFILES=1");
}
