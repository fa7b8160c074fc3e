//! Tests the error messages of the TOML reader. It gives each key of each table a value of each type, and checks that
//! the message has a position and none of serde's own words.

use super::form::file_with;
use super::*;
use crate::compat::lesson::{Lesson, LessonFile};
use crate::{Declaration, Scenario};
use std::collections::BTreeMap;

/// A value of each type, and some at the limits of their types.
const VALUES: &str =
    "all = [true, 7, -1, 5000000000, 0.5, 2027-03-01, 'x', [], [7], ['x'], [[0.5]], [{}], {}, { x = 0.5 }]";

/// Words of serde's own messages, with `|` between them.
const SERDE_WORDS: &str = "invalid type|invalid value|invalid length| field|sequence|a map|struct |tuple|array|string|integer|boolean|\
                        floating|u8|u16|u32|u64|i32|i64|usize|unknown variant|it there";

/// Checks the error message for each of the `VALUES` in each key of `T`, and returns the number of keys. `read_text` is
/// the public reader of such a file.
fn try_all<T: DeserializeOwned>(read_text: impl Fn(&str) -> Option<Mistake>) -> usize {
    let values = VALUES.parse::<Table>().unwrap();
    let tables = table_schemas::<T>();
    let keys = || tables.iter().flat_map(|table| table.keys.iter().map(move |(key, _)| (table, *key)));
    for (table, key) in keys() {
        let path = [&table.path[..], &[PathPart::Key(key.into())]].concat();
        for value in values["all"].as_array().unwrap() {
            let file = file_with(&path, value.clone());
            let text = toml::to_string(&file).unwrap();
            if let Err(error) = read::<T>(&file) {
                let what = error.describe(&tables);
                assert!(!SERDE_WORDS.split('|').any(|word| what.contains(word)), "{text}{what}");
                assert!(error.path.is_empty() || error.offset(&text, &[]).is_some(), "{text}{what}");
            }
            // No key takes a float, so the public reader must reject this text too, and name the key and its position.
            if value.is_float() {
                let Mistake { place, what, .. } = read_text(&text).expect(&text);
                assert!(!place.is_empty() && what.replace('`', "").contains(&format!("{key} is ")), "{text}{what}");
            }
        }
    }
    keys().count()
}

#[test]
fn each_wrong_type_of_each_key_gets_our_words_and_its_place() {
    let lesson = |text: &str| if text.starts_with("title") { text.into() } else { format!("title = ''\n{text}") };
    let keys = [
        try_all::<Scenario>(|text| Scenario::read("a", text, None).err()),
        try_all::<Lesson>(|text| LessonFile::read("a", &lesson(text), None).err()),
        try_all::<Declaration>(|text| Declaration::read(text).err()),
    ];
    println!("{keys:?} keys");
    // These lower bounds show that the search for keys still finds them.
    assert!(keys[0] > 350 && keys[1] > 50 && keys[2] > 1);
    let in_map = read_file::<BTreeMap<String, String>>("a", "term = 1").unwrap_err();
    assert!(in_map.to_string().starts_with("a:1:8: term is 1; expected a text in quotation marks"));
}

#[test]
fn a_mistake_has_the_right_form_or_the_right_table() {
    for (text, wanted) in [
        ("[program.other]", "1:1: program.other is a table; expected tables [[program.other]]"),
        ("disk.rot = '*.db'", "expected a list in [brackets] in which each item is a text in quotation marks"),
        ("client.headers = ['a: b']", "expected a table, [client.headers], with lines NAME = a text"),
        ("client.admin = 'GET /'", "expected tables [[client.admin]], each with request, every"),
        ("[program.files]\n'/a.b' = 1", "2:10: program.files./a.b is 1"),
        ("clients.mix = [1, 1, 1, 1, 1, 1, 1]", "expected a list of 6 items"),
        ("faults.pause.every = '1s'", "[faults.pause] needs `lasts`: a time"),
        ("nodes = 99999999999999999999", "1:9: this number is too large"),
        ("[network]\nfor = '1s'", "2:1: `for` belongs at the top of the file"),
        ("[network]\nseed = 1", "`seed` belongs at the top of the file"),
        ("loss = '1/2'", "`loss` belongs in [network]"),
        ("pre_vote = true", "`pre_vote` belongs in [node]"),
        ("workload = 'set'", "`workload` belongs in [client]\n"),
        ("[variant.b]\nnodes = 'x'", "2:9: variant b: nodes is \"x\""),
        ("step = [{ at = '1s', do = 'heal' }]\n[[variant.b.step]]\ndo = 1", "3:6: variant b: step.do is 1"),
    ] {
        let mistake = Scenario::read_variant("a", text, Some("b"), None).unwrap_err().to_string();
        assert!(mistake.contains(wanted), "{mistake}");
    }
}
