//! Tests that each `toml` block of the manual and the README has only keys that raftbox knows.
//!
//! A block can be a whole file, or a fragment from inside any of its tables. So its keys must all fit one table of a
//! scenario, a cluster file, a kept file or a lesson. The schema of `schema.rs` describes the first two.
//!
//! The test skips the files of other programs. Such a block has only tables of cargo, or it begins with a comment with
//! its path and has no key of raftbox at its top level.

use crate::docs::read;
use crate::example_commands::assert_no_page_has;
use crate::keys::keys;
use crate::schema::{schema, typed_table};
use crate::source::fields;
use raftbox_test_support::manual::toml_blocks;
use serde_json::{Value, json};

/// The tables at the top level of cargo's files.
const CARGO_TABLES: [&str; 9] =
    ["package", "lib", "workspace", "dependencies", "dev-dependencies", "features", "patch", "target", "lints"];

/// Returns the schema of scenarios and cluster files, with further definitions for lessons and kept files.
fn schema_of_all_files() -> Value {
    let mut lesson = typed_table(&keys("lesson"));
    lesson["properties"]["beat"] = json!({ "items": typed_table(&keys("beat")) });
    lesson["properties"]["exercise"] = lesson["properties"]["beat"].clone();
    lesson["properties"]["rule"] = typed_table(&keys("rule"));
    lesson["properties"]["goal"] = typed_table(&keys("goal"));

    let mut kept = typed_table(&fields(&read("host/scenarios/src/kept.rs"), "Kept"));
    kept["properties"]["situation"] = typed_table(&fields(&read("host/scenarios/src/situation.rs"), "Situation"));

    let mut all = schema();
    all["definitions"]["Lesson"] = lesson;
    all["definitions"]["KeptFile"] = json!({ "additionalProperties": false, "properties": { "kept": kept } });
    all
}

/// Adds each table of a schema that has a fixed set of keys to `found`.
fn collect_tables<'a>(schema: &'a Value, found: &mut Vec<&'a Value>) {
    if schema["additionalProperties"] == false {
        found.push(schema);
    }
    for inner in schema.as_object().into_iter().flat_map(|keywords| keywords.values()) {
        collect_tables(inner, found);
    }
}

/// Returns the dotted keys in a value that a schema does not allow. `root` resolves the references of the schema.
fn unknown_keys(value: &Value, schema: &Value, root: &Value) -> Vec<String> {
    let schema = match schema["$ref"].as_str() {
        Some(reference) => root.pointer(reference.trim_start_matches('#')).expect("a reference has a definition"),
        None => schema,
    };

    // A value of another type, such as a string, has no keys at all.
    let has_keys = schema["type"].as_str().is_none_or(|name| name == "object");

    let mut unknown = Vec::new();
    for item in value.as_array().into_iter().flatten() {
        unknown.extend(unknown_keys(item, &schema["items"], root));
    }
    for (key, inner) in value.as_object().into_iter().flatten() {
        let inner_schema = schema["properties"].get(key).unwrap_or(&schema["additionalProperties"]);
        if !has_keys || *inner_schema == false {
            unknown.push(key.clone());
        } else {
            unknown.extend(unknown_keys(inner, inner_schema, root).iter().map(|rest| format!("{key}.{rest}")));
        }
    }
    unknown
}

fn is_of_another_program(block: &str, file: &toml::Table, root: &Value) -> bool {
    let first_line = block.lines().next().unwrap_or_default();
    let path = first_line.strip_prefix("# ").filter(|path| path.ends_with(".toml") && !path.contains(' '));
    let tops = [root, &root["definitions"]["Lesson"], &root["definitions"]["KeptFile"]];
    let is_ours = |key: &String| tops.iter().any(|top| top["properties"].get(key).is_some());

    // In a scenario, `profile` is a string.
    let is_of_cargo = |key: &String| CARGO_TABLES.contains(&key.as_str()) || (key == "profile" && file[key].is_table());
    file.keys().all(is_of_cargo) || (path.is_some() && !file.keys().any(is_ours))
}

/// Returns a message for each block of a page that is no TOML, or that has unknown keys.
fn wrong_blocks(page: &str, root: &Value) -> Vec<String> {
    let mut tables = Vec::new();
    collect_tables(root, &mut tables);

    let mut found = Vec::new();
    for block in toml_blocks(page) {
        let first_line = block.lines().next().unwrap_or_default();
        match block.parse::<toml::Table>() {
            Err(error) => found.push(format!("the block `{first_line}` is no TOML: {}", error.message())),
            Ok(file) if is_of_another_program(&block, &file, root) => {}
            Ok(file) => {
                // The block belongs to the table that knows the most of its top-level keys.
                let strangers =
                    |table: &Value| file.keys().filter(|key| table["properties"].get(*key).is_none()).count();
                let fits = tables.iter().map(|table| (strangers(table), unknown_keys(&json!(file), table, root)));
                let (_, unknown) = fits.min_by_key(|(strangers, unknown)| (*strangers, unknown.len())).unwrap();
                if !unknown.is_empty() {
                    found.push(format!("the block `{first_line}` has the unknown keys {}", unknown.join(", ")));
                }
            }
        }
    }
    found
}

#[test]
fn each_key_in_a_block_of_toml_exists() {
    let root = schema_of_all_files();
    assert_no_page_has(|page| wrong_blocks(page, &root));
}

#[test]
fn an_unknown_key_in_a_block_is_found() {
    let root = schema_of_all_files();
    let found = |text: &str| wrong_blocks(&format!("```toml\n{text}\n```\n"), &root).concat();
    for right in [
        "nodes = 3\n[faults]\ncrash = { every = '1s' }",
        "read = 'GET /{key}'",
        "title = 'a'\n[[beat]]\nsay = 'b'",
        "[kept]\nseeds = 3",
        "[dev-dependencies]\nraftbox = '1'",
        "# config/server.toml\nlisten = ':80'",
    ] {
        assert_eq!(found(right), "");
    }
    for (wrong, end) in [
        ("# cluster.toml\nnodes = 3\nnoeds = 3", "keys noeds"),
        ("[faults]\ncrash = { evry = '1s' }", "keys faults.crash.evry"),
        ("[variant.a]\nstep = [{ do = 'crash', nod = 'S1' }]", "keys variant.a.step.nod"),
        ("[[beat]]\nsya = 'b'", "keys beat.sya"),
        ("listen = ':80'", "keys listen"),
    ] {
        assert!(found(wrong).ends_with(end), "{wrong}: {}", found(wrong));
    }
    assert!(found("nodes = ...").contains("is no TOML"));
}
