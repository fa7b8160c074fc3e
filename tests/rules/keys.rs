//! Each key of a scenario, a cluster file and a lesson has one row in the manual, and each row has a key.
//!
//! The keys come from the parsers: a table answers an unknown key with the list of its keys. A row counts if it is in a
//! table of keys or fields, under a heading that names the TOML table in backticks, or that says "top level".

use crate::docs::{Section, read, sections};
use raftbox_scenario::Scenario;
use raftbox_scenario::teaching::Lesson;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use toml::{Table, Value};

/// A key that is like no real one, so that the answer is the whole list.
const UNKNOWN: &str = "zzzzzzzz";

/// The lists of steps. Their keys are in the guide to scenarios.
const STEPS: [&str; 2] = ["step", "goal.by"];

/// The tables of a kind of file, by names such as `disk.node`. The top level has an empty name.
#[derive(Default)]
struct Tables {
    keys: BTreeMap<String, BTreeSet<String>>,
    /// Tables that share their rows with another one: `[client]` has the keys of `[program]`, for example.
    same_as: BTreeMap<String, String>,
}

/// The keys that lead to a table, each with whether it holds a list of tables.
type Path = Vec<(String, bool)>;

fn joined(table: &str, key: &str) -> String {
    if table.is_empty() { key.to_owned() } else { format!("{table}.{key}") }
}

/// Returns the keys of the table at a path, in the parser's order, if there is such a table.
fn keys_at(path: &Path, parse: fn(Table) -> Option<String>) -> Option<Vec<String>> {
    let file = path.iter().rev().fold(Table::from_iter([(UNKNOWN.into(), "a".into())]), |table, (key, is_list)| {
        Table::from_iter([(key.clone(), if *is_list { Value::Array(vec![table.into()]) } else { table.into() })])
    });
    let mistake = parse(file)?;
    let (what, keys) = mistake.lines().next()?.split_once("; available: ")?;
    what.contains(UNKNOWN).then(|| keys.split(", ").map(str::to_owned).collect())
}

impl Tables {
    /// Asks a parser, which returns the first mistake of a file, for all its tables.
    fn of(parse: fn(Table) -> Option<String>) -> Self {
        let (mut tables, mut open) = (Self::default(), VecDeque::from([(String::new(), Path::new())]));
        while let Some((name, path)) = open.pop_front() {
            let Some(keys) = keys_at(&path, parse) else { continue };
            let set = BTreeSet::from_iter(keys.clone());
            let twin = tables.keys.iter().find(|(_, known)| **known == set).map(|(twin, _)| twin.clone());
            let home = match (&path[..], twin) {
                ([(top, _), _], _) if top == "faults" => "faults.KIND".to_owned(),
                (_, Some(twin)) => {
                    // Programs contain programs, so the search ends at a known table.
                    tables.same_as.insert(name, twin);
                    continue;
                }
                _ => name.clone(),
            };
            for (key, is_list) in keys.iter().flat_map(|key| [(key, false), (key, true)]) {
                open.push_back((joined(&home, key), [&path[..], &[(key.clone(), is_list)]].concat()));
            }
            tables.keys.entry(home).or_default().extend(set);
        }
        tables
    }

    /// Returns the name under which a table is known.
    fn resolve(&self, name: &str) -> String {
        name.split('.').fold(String::new(), |table, key| {
            let name = joined(&table, key);
            self.same_as.get(&name).cloned().unwrap_or(name)
        })
    }

    /// Returns all differences between these tables and the rows of some pages.
    fn differences(&self, pages: &[(&str, String)]) -> Vec<String> {
        let (mut wrong, mut headings) = (Vec::new(), BTreeSet::new());
        let mut rows = BTreeMap::<(String, String), Vec<&str>>::new();
        for (page, text) in pages {
            for section in sections(text) {
                let Some(name) = table_of(&section) else {
                    if !section.rows(&["key"]).is_empty() {
                        wrong.push(format!("{page}: \"{}\" has keys, but names no table", section.heading));
                    }
                    continue;
                };
                let table = self.resolve(name);
                for key in section.rows(&["key", "field"]) {
                    if !self.keys.get(&table).is_some_and(|keys| keys.contains(&key)) {
                        wrong.push(format!("{page}: the code has no key {}", joined(name, &key)));
                    }
                    rows.entry((table.clone(), key)).or_default().push(page);
                }
                headings.insert(name);
            }
        }
        let guide = read("host/scenarios/README.md");
        for (table, key) in self.keys.iter().flat_map(|(table, keys)| keys.iter().map(move |key| (table, key))) {
            let name = joined(table, key);
            if STEPS.contains(&table.as_str()) {
                if ![format!("\n{key} = "), format!("`{key}`")].iter().any(|form| guide.contains(form)) {
                    wrong.push(format!("host/scenarios/README.md lacks {name}"));
                }
                continue;
            }
            match rows.get(&(table.clone(), key.clone())).map_or(&[][..], Vec::as_slice) {
                // A table needs no row if it has a heading.
                [] if headings.iter().any(|heading| self.is_heading_of(heading, table, key)) => {}
                [] => wrong.push(format!("{name} has no row")),
                [_] => {}
                pages => wrong.push(format!("{name} has several rows, in {pages:?}")),
            }
        }
        wrong
    }

    fn is_heading_of(&self, heading: &str, table: &str, key: &str) -> bool {
        let (outer, last) = heading.rsplit_once('.').unwrap_or(("", heading));
        last == key && self.resolve(outer) == table
    }
}

/// Returns the name of the table that a section describes.
fn table_of<'a>(section: &Section<'a>) -> Option<&'a str> {
    let named = section.heading.split('`').skip(1).step_by(2).find(|code| code.starts_with('['));
    let top = || section.heading.to_lowercase().contains("top level").then_some("");
    named.map(|code| code.trim_matches(['[', ']'])).or_else(top)
}

fn scenario_tables() -> Tables {
    let mut tables = Tables::of(|mut file| {
        // The parser looks at the log rules only if there is a program to run.
        if let Some(Value::Table(program)) = file.get_mut("program") {
            program.entry("go").or_insert(".".into());
        }
        Scenario::read("file", &file.to_string(), None).err().map(|mistake| mistake.to_string())
    });
    // The parser handles these two before it looks for unknown keys, and does not list them.
    for (table, key) in [("", "seed"), ("program.log", "built_in")] {
        tables.keys.get_mut(table).unwrap().insert(key.into());
    }
    tables
}

fn lesson_tables() -> Tables {
    Tables::of(|mut file| {
        file.entry("title").or_insert("a".into());
        Lesson::read("file", &file.to_string(), None).err().map(|mistake| mistake.to_string())
    })
}

fn assert_documented(tables: &Tables, pages: &[&str]) {
    let wrong = tables.differences(&Vec::from_iter(pages.iter().map(|page| (*page, read(page)))));
    assert!(wrong.is_empty(), "{pages:?} differ from the code:\n{}", wrong.join("\n"));
}

#[test]
fn every_key_of_a_scenario_or_a_cluster_has_one_row() {
    assert_documented(&scenario_tables(), &["docs/scenarios.md", "docs/clusters.md"]);
}

#[test]
fn every_key_of_a_lesson_has_one_row() {
    assert_documented(&lesson_tables(), &["docs/formats.md"]);
}

#[test]
fn missing_repeated_and_unknown_rows_are_reported() {
    let page = "### `[disk]`\n| key |\n|---|\n| `sync` |\n| `sync` |\n| `size` |\n| `colour` |\n";
    let wrong = scenario_tables().differences(&[("a.md", page.into())]).join("\n") + "\n";
    for line in [
        "disk.sync has several rows",
        "the code has no key disk.colour",
        "\ndisk.survive has no row",
        "\nnetwork has no row",
        "\nnetwork.link.from has no row",
        "\nfaults.KIND.every has no row",
        "\nprogram.log.leader has no row",
    ] {
        assert!(wrong.contains(line), "{line:?} is not in {wrong}");
    }
    assert!(!wrong.contains("\ndisk has") && !wrong.contains("disk.size"), "{wrong}");
}
