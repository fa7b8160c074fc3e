//! Fills the user's template for a request on several keys, and finds the values in its reply.
//!
//! With `answer`, each key has its own place in the reply. Without it, the reply must have one of these forms:
//!
//! ```text
//! {"k0": "17"}       an object by the names of the keys
//! ["17", null]       a list in the order of the request, as for MGET; or 17, in plain text
//! ["k0", "17"]       only for `read_all`: names and values in turn, as for HGETALL
//! ```
//!
//! A list of keys can have any form.

use super::template::fill;
use crate::batch::Batch;
use crate::dialect::fill_captured;
use crate::operation::key_name;
use crate::place::{Parts, Place, follow, whole_body};
use raftbox_observe::setup_state::Captured;
use raftbox_scenario::placeholder::replace;
use raftbox_scenario::{BatchKind, BatchRequest, CONDITIONS, ITEMS};
use serde_json::Value;
use std::collections::BTreeSet;

/// The placeholder for the position of a key in its request, from 0.
const INDEX: &str = "{index}";

/// Returns the request in the syntax of the cluster file. `fields_of` returns the fields that were read with a value.
pub(super) fn request(
    template: &BatchRequest,
    default_separator: &str,
    batch: Batch,
    value_text: &dyn Fn(u64) -> String,
    fields_of: &dyn Fn(u64) -> Captured,
) -> String {
    let part_for = |part: &Option<String>, key: u32| {
        let text = fill(part.as_deref().unwrap_or_default(), "key", &key_name(key));
        match batch.conditions().find(|(compared, _)| *compared == key) {
            Some((_, old)) => fill_captured(&fill(&text, "old", &value_text(old)), &fields_of(old)),
            None => text,
        }
    };
    let conditions = Vec::from_iter(batch.conditions().map(|(key, _)| part_for(&template.condition, key)));
    let items: Vec<String> = if batch.kind == BatchKind::ReadMany {
        batch.reads.iter().map(|key| part_for(&template.item, key)).collect()
    } else {
        batch.written().map(|(key, value)| fill(&part_for(&template.item, key), "value", &value_text(value))).collect()
    };

    let separator = template.separator.as_deref().unwrap_or(default_separator);
    let request = replace(&template.request, CONDITIONS, &conditions.join(separator));
    replace(&request, ITEMS, &items.join(separator))
}

/// Returns the value of each key that a batch reads, or `None` if the reply has an unexpected form.
pub(super) fn values(template: &BatchRequest, batch: Batch, body: &str) -> Option<Vec<Option<String>>> {
    let keys = batch.reads.names();
    if batch.kind == BatchKind::ListKeys {
        let list = match &template.answer {
            Some(answer) => Place::new(answer, "").find(Parts { body, bytes: &[] }).unwrap_or_default(),
            None => body.to_owned(),
        };
        return Some(listed(&keys, &list));
    }

    // An empty store can have an empty reply, as a missing key can.
    if batch.kind == BatchKind::ReadAll && whole_body(body).is_none() {
        return Some(vec![None; keys.len()]);
    }

    let Some(answer) = &template.answer else { return values_in_usual_forms(batch.kind, &keys, body) };
    let json: Value = serde_json::from_str(body).ok()?;
    // A list that omits the absent keys would give their positions to other keys.
    if let Some((list, _)) = answer.split_once(INDEX)
        && follow(&json, list.trim_end_matches('.'))?.as_array()?.len() != keys.len()
    {
        return None;
    }
    let places =
        keys.iter().enumerate().map(|(index, key)| Place::new(&answer.replace(INDEX, &index.to_string()), key));
    Some(places.map(|place| place.find_in(&json)).collect())
}

/// Returns each key that is a word of a list, and `None` for the others.
pub(super) fn listed(keys: &[String], list: &str) -> Vec<Option<String>> {
    let words: BTreeSet<&str> = list.split(|letter: char| !letter.is_ascii_alphanumeric()).collect();
    keys.iter().map(|key| words.contains(key.as_str()).then(|| key.clone())).collect()
}

fn values_in_usual_forms(kind: BatchKind, keys: &[String], body: &str) -> Option<Vec<Option<String>>> {
    let items = match serde_json::from_str(body) {
        Ok(object @ Value::Object(_)) => {
            return Some(keys.iter().map(|key| Place::new("{key}", key).find_in(&object)).collect());
        }
        Ok(Value::Array(items)) => items,
        _ => body.strip_suffix('\n').unwrap_or(body).split([',', '\n']).map(|text| text.trim().into()).collect(),
    };
    let text_of = |item: &Value| Place::new("", "").find_in(item);

    if kind == BatchKind::ReadAll {
        let (pairs, []) = items.as_chunks::<2>() else { return None };
        let value_of = |key: &String| text_of(&pairs.iter().find(|[name, _]| name == key)?[1]);
        return Some(keys.iter().map(value_of).collect());
    }
    (items.len() == keys.len()).then(|| items.iter().map(text_of).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::batch::KeySet;
    use BatchKind::{CasMany, ListKeys, ReadAll, ReadMany, WriteMany};
    use serde_json::json;

    fn template(fields: Value) -> BatchRequest {
        serde_json::from_value(fields).unwrap()
    }

    /// The version of each value is ten times that value.
    fn filled(template: &BatchRequest, batch: Batch) -> String {
        request(template, ",", batch, &|value| value.to_string(), &|value| [("v".into(), format!("{value}0"))].into())
    }

    #[test]
    fn each_compared_key_gets_its_own_value_and_version() {
        let batch = Batch::new(CasMany, KeySet::from_iter([0, 3]), KeySet::from_iter([3]), 17);
        let batch = Batch { expected: [Some(5), Some(6), None, None], ..batch };
        let fields =
            json!({ "request": "{conditions} {items}", "condition": "{key}={old}@{v}", "item": "{key}@{v}:{value}" });
        assert_eq!(filled(&template(fields), batch), "k0=5@50,k3=6@60 k3@60:17");
        assert_eq!(batch.steps(&[]), json!([["r", "k0", 5], ["r", "k3", 6], ["w", "k3", 17]]));
    }

    #[test]
    fn a_request_has_one_item_for_each_key() {
        let keys = KeySet::from_iter([0, 3]);
        let write = Batch::new(WriteMany, KeySet::default(), keys, 17);
        let put = template(json!({ "request": "POST /txn [{items}]", "item": r#"["{key}","{value:base64}"]"# }));
        assert_eq!(filled(&put, write), r#"POST /txn [["k0","MTc="],["k3","MTg="]]"#);

        let read = Batch::new(ReadMany, keys, KeySet::default(), 0);
        let get = template(json!({ "request": "GET /kv?{items}", "item": "key={key}", "separator": "&" }));
        assert_eq!(filled(&get, read), "GET /kv?key=k0&key=k3");
    }

    #[test]
    fn each_value_gets_its_key_or_the_reply_is_not_understood() {
        // Each reply that is understood has 17 for k1, and nothing for k0.
        for (kind, answer, body, is_understood) in [
            (ReadMany, None, r#"{"k1": 17}"#, true),
            (ReadMany, None, r#"[null, "17"]"#, true),
            (ReadMany, None, ",17\n", true),
            (ReadMany, None, r#"["17"]"#, false),
            (ReadMany, Some("r.{index}.v"), r#"{"r": [{}, {"v": 17}]}"#, true),
            (ReadMany, Some("r.{index}.v"), r#"{"r": [{"v": 17}]}"#, false),
            (ReadMany, Some("[k={key}].v"), r#"[{"k": "k1", "v": 17}]"#, true),
            (ReadMany, Some("{key}"), "k1=17", false),
            (ReadAll, None, r#"["other", "k0", "k1", "17"]"#, true),
            (ReadAll, None, r#"["17"]"#, false),
        ] {
            let batch = Batch::new(kind, KeySet::from_iter([0, 1]), KeySet::default(), 0);
            let found = values(&template(json!({ "request": "", "answer": answer })), batch, body);
            assert_eq!(found, is_understood.then(|| vec![None, Some("17".into())]), "{body}");
        }
    }

    #[test]
    fn a_list_has_whole_names() {
        let batch = Batch::new(ListKeys, KeySet::from_iter([0, 1]), KeySet::default(), 0);
        for (answer, body) in [
            (None, "app/k1,k00"),
            (Some("keys"), r#"{"keys": ["k1"], "next": "k0"}"#),
            (Some(":base64"), r#"["azE="]"#),
        ] {
            let found = values(&template(json!({ "request": "", "answer": answer })), batch, body);
            assert_eq!(found, Some(vec![None, Some("k1".into())]), "{body}");
        }
    }
}
