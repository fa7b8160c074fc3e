//! Generates the references of scenarios, cluster files and lessons, and checks that each key of a parser has one row.
//!
//! A *part* is a generated piece of the manual; `generated.rs` inserts it. The part `keys TABLE` has a row for each key
//! of a TOML table, with the comment that the key has in the Rust source. A key whose comment begins with `For GROUP: `
//! is in the part `keys TABLE for GROUP` instead. The default is that of [`Scenario::default`], unless the comment ends
//! with `Default: VALUE.`

use crate::docs::{docs, read};
use crate::generated::BEGIN;
use crate::reference::Reference;
use crate::source::{Member, fields, members};
use raftbox_scenario::teaching::Lesson;
use raftbox_scenario::{LIBRARY, PROFILES, Scenario, variants};
use std::collections::{BTreeMap, BTreeSet};
use toml::{Table, Value};

pub(crate) fn source(file: &str) -> String {
    read(&format!("host/scenarios/src/{file}.rs"))
}

/// Returns the entries of a list. Rust allows no doc comments there, so they have plain ones.
fn entries(source: &str, opening: &str) -> Vec<Member> {
    members(&source.replace("    // ", "    /// "), opening)
}

/// Returns the values of an enum of keywords.
pub(crate) fn words(file: &str, opening: &str) -> Vec<Member> {
    let word = |value: Member| Member { name: format!("{:?}", value.code.split('"').nth(1).unwrap()), ..value };
    members(&source(file), opening).into_iter().map(word).collect()
}

/// Returns the variants of an enum whose comments begin with their form in a file, such as "`term of S1`: ".
fn forms(file: &str, opening: &str) -> Vec<Member> {
    let form = |variant: Member| {
        let (name, doc) = variant.doc.strip_prefix('`')?.split_once("`: ")?;
        Some(Member { name: name.into(), doc: doc.into(), ..Member::default() })
    };
    members(&source(file), opening).into_iter().filter_map(form).collect()
}

/// Returns the fields of a kind of fault, by the name of its type.
pub(crate) fn fault_fields(name: &str) -> Vec<Member> {
    let source = source("faults");
    match members(&source, "kinds! {").iter().find(|kind| kind.name == name) {
        // The macro `kinds!` defines `struct $name` with the common fields, and each of its entries adds its own.
        Some(kind) => [fields(&source, "$name"), members(&kind.code, "{")].concat(),
        None => fields(&source, name),
    }
}

/// Returns the keys of a table.
pub(crate) fn keys(table: &str) -> Vec<Member> {
    let of = |file, name| fields(&source(file), name);
    let kinds = || members(&source("faults"), "faults! {").into_iter();
    let log_rules = |file, list| entries(&read(&format!("host/observe/src/{file}.rs")), list);
    match table {
        "scenario" => of("scenario", "Scenario"),
        "known" => of("judgement/known", "Known"),
        "limits" => of("limits", "Limits"),
        "expect" => of("expectation", "Expect"),
        "version" => of("version", "Version"),
        "network" => of("network", "Network"),
        "network.link" => of("network", "LinkLatency"),
        "disk" => of("disk", "Disk"),
        "disk.node" => of("disk", "NodeDisk"),
        "clock" => of("clocks", "Clocks"),
        "clients" => of("clients", "Clients"),
        "program" => of("program", "Program"),
        "admin" => of("program/client", "Admin"),
        "batch" => of("program/batch", "BatchRequest"),
        "setup.requests" => of("program/capture", "SetupRequest"),
        "operator" => of("program/operator", "Operator"),
        "lesson" => of("teaching/file", "File"),
        "beat" => of("teaching/file", "BeatInFile"),
        "goal" => of("teaching/file", "Goal"),
        "rule" => of("teaching", "Rule"),
        "node" => entries(&source("node_settings"), "const SETTINGS"),
        "verbs" => entries(&source("step/verbs"), "const VERBS"),
        "workloads" => words("program/client", "Workload, "),
        "replacements" => words("program/operator", "Replacement, "),
        "times" => forms("step", "enum When {"),
        "quantities" => {
            [forms("condition/quantity", "enum Quantity {"), forms("condition/quantity", "enum OfNode {")].concat()
        }
        "relations" => forms("condition", "enum Relation {"),
        "faults" => {
            let with_group = |kind: Member| match kind.doc.starts_with("For ") {
                true => kind,
                false => Member { doc: format!("For all nodes: {}", kind.doc), ..kind },
            };
            of("faults", "Faults").into_iter().chain(kinds().map(with_group)).collect()
        }
        "faults.KIND" => {
            let mut seen = BTreeSet::new();
            let all = kinds().flat_map(|kind| fault_fields(kind.type_name()));
            all.filter(|field| seen.insert(field.name.clone())).collect()
        }
        "log" => {
            let lists = [("logs", "const KEYS"), ("logs/progress", "const KEYS"), ("logs/progress", "const STANDINGS")];
            let all = lists.into_iter().flat_map(|(file, list)| log_rules(file, list));
            all.map(|rule| Member { name: rule.name.to_lowercase(), ..rule }).collect()
        }
        _ => panic!("there is no table \"{table}\""),
    }
}

/// Returns the name of the table of a part, and the keys of that part.
fn select(part: &str) -> (&str, Vec<Member>) {
    let (table, wanted) = part.split_once(" for ").unwrap_or((part, ""));
    let in_group = |key: Member| {
        let (group, doc) = key.doc.strip_prefix("For ").and_then(|doc| doc.split_once(": ")).unwrap_or(("", &key.doc));
        (group == wanted).then(|| Member { doc: doc.into(), ..key.clone() })
    };
    (table, keys(table).into_iter().filter_map(in_group).collect())
}

fn quoted<'a>(names: impl Iterator<Item = &'a str>) -> String {
    Vec::from_iter(names.map(|name| format!("`{name}`"))).join(", ")
}

/// Returns the default of a key as a file would write it, or "" if it has none.
fn default_of(table: &str, key: &Member) -> String {
    let scenario = Value::try_from(Scenario::default()).unwrap();
    let table = if table == "scenario" { Some(&scenario) } else { scenario.get(table) };
    match table.and_then(|table| table.get(&key.name)) {
        Some(Value::Table(_)) => String::new(),
        Some(value) if !["[]", "\"\""].contains(&value.to_string().as_str()) => format!("`{value}`"),
        _ if key.type_name() == "bool" => "`false`".into(),
        _ => String::new(),
    }
}

/// Returns the part `keys TABLE`, or `keys TABLE for GROUP`.
pub(crate) fn reference(part: &str) -> Reference {
    let (name, keys) = select(part);
    match name {
        "verbs" => Reference::new(["do", "needs", "can have", "meaning"], keys.iter().map(verb_row)),
        "faults" if name != part => Reference::new(["kind", "fields", "meaning"], keys.iter().map(fault_row)),
        _ => {
            let is_value = ["workloads", "replacements", "quantities", "relations"].contains(&name);
            Reference::new(
                [if is_value { "form" } else { "key" }, "default", "meaning"],
                keys.iter().map(|key| row(name, key)),
            )
        }
    }
}

fn row(table: &str, key: &Member) -> [String; 3] {
    let name = format!("`{}`", key.name);
    match key.doc.split_once(" Default: ") {
        Some((meaning, default)) => [name, default.trim_end_matches('.').into(), meaning.into()],
        None => [name, default_of(table, key), key.doc.clone()],
    }
}

fn fault_row(kind: &Member) -> [String; 3] {
    let fields = fault_fields(kind.type_name());
    [format!("`{}`", kind.name), quoted(fields.iter().map(|field| field.name.as_str())), kind.doc.clone()]
}

fn verb_row(verb: &Member) -> [String; 4] {
    // A verb is written `Verb("crash", &["node"], &["effect"], ...)`. Split at the brackets, piece 0 has the name,
    // piece 1 the required keys, and piece 3 the optional ones.
    let lists = Vec::from_iter(verb.code.split(['[', ']']).map(|list| quoted(list.split('"').skip(1).step_by(2))));
    [lists[0].clone(), lists[1].clone(), lists[3].clone(), verb.doc.clone()]
}

/// Returns the part `profiles`, from the comments at the start of their files.
pub(crate) fn profiles() -> Reference {
    let about = |text: &str| Vec::from_iter(text.lines().map_while(|line| line.strip_prefix("# "))).join(" ");
    Reference::new(["profile", "meaning"], PROFILES.iter().map(|(name, text)| [format!("`{name}`"), about(text)]))
}

/// Returns the part `scenarios`: the names of the built-in ones. A comment in their list is a heading.
pub(crate) fn scenarios() -> String {
    let mut part = String::new();
    for ((name, text), entry) in LIBRARY.iter().zip(entries(&source("library"), "const LIBRARY")) {
        part +=
            &if entry.doc.is_empty() { format!(", `{name}`") } else { format!("\n\n### {}\n\n`{name}`", entry.doc) };
        let variants = variants(name, text);
        if !variants.is_empty() {
            part += &format!(" ({})", quoted(variants.iter().map(|variant| variant.name.as_str())));
        }
    }
    part.trim_start().into()
}

/// Returns the sorted keys of each table that a parser knows. `first_mistake` parses a file, and returns its error.
///
/// The error for an unknown key lists the valid ones. So this puts an unknown key into the top table, then tries each
/// listed key as a table and as a list of tables, and so on.
fn parsed_tables(first_mistake: fn(Table) -> Option<String>) -> BTreeSet<Vec<String>> {
    const UNKNOWN: &str = "zzzzzzzz";
    // A path has the keys that lead to a table, each with whether it holds a list of tables.
    let (mut tables, mut paths) = (BTreeSet::new(), vec![Vec::<(String, bool)>::new()]);
    let mut of_faults = BTreeSet::new();
    while let Some(path) = paths.pop() {
        let file = path.iter().rev().fold(Table::from_iter([(UNKNOWN.into(), "a".into())]), |table, (key, is_list)| {
            Table::from_iter([(key.clone(), if *is_list { Value::Array(vec![table.into()]) } else { table.into() })])
        });
        let mistake = first_mistake(file).unwrap_or_default();
        let answer = mistake.lines().next().and_then(|line| line.split_once("; available: "));
        let Some((_, keys)) = answer.filter(|(what, _)| what.contains(UNKNOWN)) else { continue };
        let keys = BTreeSet::from_iter(keys.split(", ").map(str::to_owned));
        match &path[..] {
            // The keys of steps are in the rows of their verbs.
            [.., (list, _)] if list == "step" || list == "by" => {}
            [(top, _), _] if top == "faults" => of_faults.extend(keys),
            // Programs contain programs, so the search ends at a known table.
            _ if !tables.insert(Vec::from_iter(keys.clone())) => {}
            _ => {
                let inner = keys.iter().flat_map(|key| [(key.clone(), false), (key.clone(), true)]);
                paths.extend(inner.map(|key| [path.clone(), vec![key]].concat()));
            }
        }
    }
    if !of_faults.is_empty() {
        tables.insert(Vec::from_iter(of_faults));
    }
    tables
}

/// Asserts that the text of `pages` has each of these tables, with one row for each key. `count` is the fewest tables
/// that `parsed` must have.
fn assert_documented(parsed: &BTreeSet<Vec<String>>, count: usize, pages: &str) {
    assert!(parsed.len() >= count, "the search found only {parsed:?}");
    let mut rows = BTreeMap::<&str, Vec<String>>::new();
    let marker = format!("{BEGIN}keys ");
    // Several pages can show the same part.
    let parts = BTreeSet::from_iter(pages.split(&marker).skip(1).map(|rest| rest.split_once(" -->").unwrap().0));
    for part in parts {
        let (table, keys) = select(part);
        rows.entry(table).or_default().extend(keys.into_iter().map(|key| key.name));
    }
    rows.values_mut().for_each(|keys| keys.sort());
    for keys in parsed {
        assert!(
            rows.values().any(|rows| rows == keys),
            "the generated parts need exactly one row for each of {keys:?}"
        );
    }
}

/// Returns the text of all pages of the manual.
fn manual() -> String {
    docs().iter().map(|page| read(page)).collect()
}

pub(crate) fn scenario_tables() -> BTreeSet<Vec<String>> {
    parsed_tables(|mut file| {
        // The parser looks at the log rules only if there is a program to run.
        if let Some(Value::Table(program)) = file.get_mut("program") {
            program.entry("go").or_insert(".".into());
        }
        Scenario::read("file", &file.to_string(), None).err().map(|mistake| mistake.to_string())
    })
}

#[test]
fn every_key_of_a_scenario_or_a_cluster_has_one_row() {
    assert_documented(&scenario_tables(), 15, &manual());
}

fn lesson_tables() -> BTreeSet<Vec<String>> {
    parsed_tables(|mut file| {
        file.entry("title").or_insert("a".into());
        Lesson::read("file", &file.to_string(), None).err().map(|mistake| mistake.to_string())
    })
}

#[test]
fn every_key_of_a_lesson_has_one_row() {
    assert_documented(&lesson_tables(), 4, &manual());
}

#[test]
#[should_panic(expected = r#"for each of ["name", "off", "on", "variant"]"#)]
fn a_forgotten_table_is_reported() {
    assert_documented(&lesson_tables(), 4, &manual().replace("generated: keys rule", ""));
}
