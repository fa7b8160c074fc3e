//! Generates the JSON Schema of scenarios and cluster files, from the same comments as their reference.
//!
//! The schema names each key, and the type of its value if that is a plain one. It requires no key, because a profile
//! or a variant can complete any table. The parser checks the rest.

use crate::docs::read;
use crate::keys::{fault_fields, keys, scenario_tables, source, words};
use crate::source::{Member, members};
use raftbox_check::history::transactions::Isolation;
use raftbox_mutants::here as root;
use raftbox_scenario::PROFILES;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use std::fs;

const FILE: &str = "host/schema.json";

/// The type of each table in the code, and its name in the reference.
const TABLES: [(&str, &str); 15] = [
    ("Admin", "admin"),
    ("BatchRequest", "batch"),
    ("Clients", "clients"),
    ("Clocks", "clock"),
    ("Disk", "disk"),
    ("Expect", "expect"),
    ("Known", "known"),
    ("Limits", "limits"),
    ("LinkLatency", "network.link"),
    ("Network", "network"),
    ("NodeDisk", "disk.node"),
    ("Operator", "operator"),
    ("Program", "program"),
    ("SetupRequest", "setup.requests"),
    ("Version", "version"),
];

/// The file of each enum whose values are keywords.
const KEYWORDS: [(&str, &str); 5] = [
    ("NameRule", "disk"),
    ("Period", "long_fault"),
    ("Protocol", "program/client"),
    ("Replacement", "program/operator"),
    ("Workload", "program/client"),
];

fn reference(name: &str) -> Value {
    json!({ "$ref": format!("#/definitions/{name}") })
}

/// Returns the schema of a Rust type. Times, sizes and conditions have forms of their own, so it accepts any value for
/// them.
fn schema_of(type_name: &str) -> Value {
    let inside = |opening: &str| type_name.strip_prefix(opening)?.strip_suffix('>');
    if let Some(inner) = inside("Option<") {
        return schema_of(inner);
    }
    if let Some(item) = inside("Vec<") {
        return json!({ "type": "array", "items": schema_of(item) });
    }
    if let Some(value) = inside("BTreeMap<String, ") {
        return json!({ "type": "object", "additionalProperties": schema_of(value) });
    }
    if let Some((name, file)) = KEYWORDS.iter().find(|(name, _)| *name == type_name) {
        let values = words(file, &format!("{name}, "));
        return json!({ "enum": Vec::from_iter(values.iter().map(|value| value.name.trim_matches('"'))) });
    }

    match type_name {
        "bool" => json!({ "type": "boolean" }),
        "u8" | "u32" | "u64" => json!({ "type": "integer", "minimum": 0 }),
        "i32" | "i64" => json!({ "type": "integer" }),
        "String" | "PathBuf" => json!({ "type": "string" }),
        "Isolation" => json!({ "enum": Isolation::ALL.map(Isolation::name) }),
        "Self" => reference("Program"),
        "Faults" | "Step" => reference(type_name),
        _ if TABLES.iter().any(|(name, _)| *name == type_name) => reference(type_name),
        _ => json!({}),
    }
}

fn described(mut schema: Value, doc: &str) -> Value {
    if !doc.is_empty() {
        schema["description"] = doc.into();
    }
    schema
}

/// Returns the schema of a table that has no other keys than these.
fn table(keys: &[Member], value_of: impl Fn(&Member) -> Value) -> Value {
    let properties = Map::from_iter(keys.iter().map(|key| (key.name.clone(), described(value_of(key), &key.doc))));
    json!({ "type": "object", "additionalProperties": false, "properties": properties })
}

pub(crate) fn typed_table(keys: &[Member]) -> Value {
    table(keys, |key| schema_of(key.type_name()))
}

/// Returns the schema of `[faults]`. The value of each kind of fault is a table or a boolean.
fn faults() -> Value {
    let kinds = members(&source("faults"), "faults! {");
    table(&keys("faults"), |key| match kinds.iter().any(|kind| kind.name == key.name) {
        true => {
            let mut kind = typed_table(&fault_fields(key.type_name()));
            kind["type"] = json!(["object", "boolean"]);
            kind
        }
        false => schema_of(key.type_name()),
    })
}

fn step() -> Value {
    let mut step = typed_table(&members(&source("step/verbs"), "keys! {"));
    for time in keys("times") {
        let (key, _) = time.name.split_once(' ').expect("a time is a key with an example");
        step["properties"][key] = described(json!({}), &time.doc);
    }

    let verb = |verb: &Member| json!({ "const": verb.code.split('"').nth(1), "description": verb.doc });
    step["properties"]["do"] = json!({ "oneOf": Vec::from_iter(keys("verbs").iter().map(verb)) });
    step
}

pub(crate) fn schema() -> Value {
    let mut schema = typed_table(&keys("scenario"));
    schema["$schema"] = "http://json-schema.org/draft-07/schema#".into();
    schema["title"] = "A scenario or a cluster file of raftbox".into();

    for (type_name, name) in TABLES {
        schema["definitions"][type_name] = typed_table(&keys(name));
    }
    schema["definitions"]["Faults"] = faults();
    schema["definitions"]["Step"] = step();

    // The parser knows more about these keys than their types say.
    let log_rules = table(&keys("log"), |_| json!({ "type": "string" }));
    let log = &mut schema["definitions"]["Program"]["properties"]["log"];
    *log = described(log_rules, log["description"].as_str().unwrap_or_default());

    let top_level = &mut schema["properties"];
    top_level["node"]["properties"] = table(&keys("node"), |_| json!({}))["properties"].take();
    top_level["profile"]["enum"] = PROFILES.iter().map(|(name, _)| *name).collect();
    top_level["variant"]["additionalProperties"] = json!({ "$ref": "#" });
    top_level["seed"] = described(json!({ "type": ["integer", "string"] }), "The seed, unless a flag names one.");
    schema
}

/// Adds the sorted keys of each table in a schema to `found`.
fn collect_tables(schema: &Value, found: &mut BTreeSet<Vec<String>>) {
    let Some(keywords) = schema.as_object() else { return };
    if let Some(properties) = schema["properties"].as_object() {
        let names = BTreeSet::from_iter(properties.keys().filter(|key| *key != "seed").cloned());
        found.insert(Vec::from_iter(names));
    }
    keywords.values().for_each(|inner| collect_tables(inner, found));
}

#[test]
fn the_schema_is_current() {
    let text = format!("{:#}\n", schema());
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        fs::write(root().join(FILE), &text).unwrap();
    }
    assert!(read(FILE) == text, "{FILE} differs from the code; run this test with UPDATE_GOLDENFILES=1");
}

#[test]
fn the_schema_has_each_table_of_the_parser() {
    let mut tables = BTreeSet::new();
    collect_tables(&schema(), &mut tables);

    // The parser's list has the fields of all kinds of faults as one table.
    let fault_fields = BTreeSet::from_iter(keys("faults.KIND").into_iter().map(|key| key.name));
    tables.insert(Vec::from_iter(fault_fields));
    for keys in scenario_tables() {
        assert!(tables.contains(&keys), "the schema has no table with the keys {keys:?}");
    }
}

#[test]
fn the_command_prints_the_schema() {
    assert_eq!(raftbox_test_support::command::command(&["scenarios", "--schema"]), (read(FILE), 0));
}
