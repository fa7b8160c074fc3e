//! Packs some fields of a struct into one JSON text, and unpacks them again.
//!
//! The *stored* types are the scenario types of earlier releases, on which run files and users' code depend. They
//! cannot get more fields, so `convert` keeps newer keys as one entry in a map that such a type already has. The text
//! of that entry has an object for each table, without the keys that have their defaults:
//!
//! ```text
//! excuses = false
//! faults.walk = true      ──pack──▶  {"scenario":{"excuses":false},"faults":{"walk":true}}
//! ```
//!
//! The text is part of a run's digest, so the order of its members matters. It is the order in which they are listed.

use super::added::is_default;
use crate::WrongKey;
use serde::Serialize;
use serde::de::{DeserializeOwned, IgnoredAny};

/// A field that is stored as JSON.
pub(super) trait JsonField {
    /// Returns its value as JSON, or `None` if it has the default of its type.
    fn to_json(&self) -> Option<String>;

    /// Replaces its value. After an error, it keeps the old one.
    fn set_from_json(&mut self, json: &str) -> serde_json::Result<()>;
}

impl<T: Default + PartialEq + Serialize + DeserializeOwned> JsonField for T {
    fn to_json(&self) -> Option<String> {
        if is_default(self) {
            return None;
        }
        Some(serde_json::to_string(self).expect("every field has a JSON form"))
    }

    fn set_from_json(&mut self, json: &str) -> serde_json::Result<()> {
        *self = serde_json::from_slice(json.as_bytes())?;
        Ok(())
    }
}

/// Some fields of one table of a scenario.
pub(super) struct TableFields<'a> {
    /// The name of the table, such as `faults`.
    pub(super) name: &'static str,
    /// The fields, each with the name of its key.
    pub(super) fields: Vec<(&'static str, &'a mut dyn JsonField)>,
}

impl TableFields<'_> {
    /// Returns the fields as a JSON object, or `None` if all have their defaults.
    fn to_json(&self) -> Option<String> {
        json_object(&mut self.fields.iter().map(|(key, field)| (*key, field.to_json())))
    }
}

/// Describes a map entry that holds some keys of a `T`.
pub(super) struct PackedKeys<T> {
    /// The name of the entry in its map.
    pub(super) entry_name: &'static str,
    /// Lists the fields. It borrows them mutably, so that one list serves for both packing and unpacking.
    pub(super) list_fields: fn(&mut T) -> Vec<TableFields<'_>>,
}

impl<T> PackedKeys<T> {
    /// Returns the JSON of the entry, or `None` if all its keys have their defaults. It does not change `source`.
    pub(super) fn pack(&self, source: &mut T) -> Option<String> {
        let tables = (self.list_fields)(source);
        json_object(&mut tables.iter().map(|table| (table.name, table.to_json())))
    }

    /// Sets the fields of `target` from the JSON of the entry. It skips each wrong key, and adds it to `mistakes`.
    pub(super) fn unpack(&self, json: &str, target: &mut T, mistakes: &mut Vec<WrongKey>) {
        let not_an_object = || written_by_later_release("expected an object");
        let Some(tables) = object_members(json) else { return mistakes.push(not_an_object()) };

        let mut known_tables = (self.list_fields)(target);
        for (table_name, table) in tables {
            let Some(values) = object_members(table) else { return mistakes.push(not_an_object()) };
            for (key, value) in values {
                let path = format!("{table_name}.{key}");
                let same_tables = known_tables.iter_mut().filter(|table| table.name == table_name);
                let mut fields = same_tables.flat_map(|table| &mut table.fields);
                let Some((_, field)) = fields.find(|(known_key, _)| *known_key == key) else {
                    mistakes.push(written_by_later_release(&format!("unknown key `{path}`")));
                    continue;
                };
                if let Err(error) = field.set_from_json(value) {
                    mistakes.push(WrongKey { key: path, what: error.to_string() });
                }
            }
        }
    }
}

/// Returns each key of a JSON object with the text of its value.
///
/// This avoids `serde_json::Value`. With it, the web page's module would grow by the code of that type, and by a second
/// deserializer for each type of field.
fn object_members(json: &str) -> Option<Vec<(String, &str)>> {
    let mut members = Vec::new();
    let mut rest = json.trim().strip_prefix('{')?.strip_suffix('}')?.trim();
    while !rest.is_empty() {
        if !members.is_empty() {
            rest = rest.strip_prefix(',')?;
        }
        let (key, after_key) = split_first_value(rest)?;
        let (value, after_value) = split_first_value(after_key.strip_prefix(':')?)?;
        members.push((serde_json::from_slice(key.as_bytes()).ok()?, value));
        rest = after_value;
    }
    Some(members)
}

/// Splits a text behind its first JSON value.
fn split_first_value(text: &str) -> Option<(&str, &str)> {
    let mut values = serde_json::Deserializer::from_slice(text.as_bytes()).into_iter::<IgnoredAny>();
    values.next()?.ok()?;
    let (value, rest) = text.split_at_checked(values.byte_offset())?;
    Some((value, rest.trim_start()))
}

/// Returns the mistake for an entry that this release cannot read.
fn written_by_later_release(detail: &str) -> WrongKey {
    WrongKey { key: "node".into(), what: format!("a later release of raftbox wrote this scenario: {detail}") }
}

/// Returns a JSON object with those members that have a value, in their order. Returns `None` if it would be empty.
fn json_object(members: &mut dyn Iterator<Item = (&str, Option<String>)>) -> Option<String> {
    let mut texts = Vec::new();
    for (name, json) in members {
        if let Some(json) = json {
            texts.push(format!("\"{name}\":{json}"));
        }
    }
    if texts.is_empty() { None } else { Some(format!("{{{}}}", texts.join(","))) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_object_is_split_into_its_members() {
        let members = object_members(r#" { "a" : 1,"b\"":{"c":[true,"}"]} , "d":null} "#).unwrap();
        let members = Vec::from_iter(members.iter().map(|(key, value)| (key.as_str(), value.trim())));
        assert_eq!(members, [("a", "1"), ("b\"", r#"{"c":[true,"}"]}"#), ("d", "null")]);

        assert_eq!(object_members("{}"), Some(Vec::new()));
        for wrong in ["[]", "{1:2}", r#"{"a"}"#, r#"{"a":1,}"#, r#"{"a":1 "b":2}"#, r#"{"a":{}"#] {
            assert_eq!(object_members(wrong), None, "{wrong}");
        }
    }
}
