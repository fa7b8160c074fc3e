//! Turns a lesson whose scenarios have run into the JSON that the web page reads. `web/static/lessons.js` has the
//! types.
//!
//! `lessons.json` lists all lessons. `lessons/NAME.json` has the *beats* of one, which are its steps, with their
//! figures. So the browser shows a lesson without running it.

use crate::Error;
use crate::assets::lesson_list::lesson_entry;
use crate::checked_lesson::Checked;
use crate::environment::Environment;
use raftbox_scenario::teaching::LESSONS;
use serde_json::{Value, json};

/// Returns the entry in `lessons.json` for a user's own lesson. It is no part of the lecture, whatever its topic is.
pub(super) fn own_lesson_entry(checked: &Checked) -> Value {
    let name_in_page = |name_in_lesson: &str| match checked.run_of(name_in_lesson) {
        Some(run) => run.header.plan.scenario.name.clone(),
        None => name_in_lesson.to_owned(),
    };
    let mut entry = lesson_entry(&checked.name, &checked.lesson, name_in_page);
    entry["own"] = true.into();
    entry["lecture"] = false.into();
    entry
}

/// Returns the paths and contents of the two files that make the page show one lesson in place of the built-in ones.
pub(super) fn json_files_for_single_lesson(checked: &Checked) -> [(String, Vec<u8>); 2] {
    let list = json!({ "lessons": [own_lesson_entry(checked)], "challenges": [], "nodes": [] });
    [("lessons.json".into(), list.to_string().into()), (path(&checked.name), beats(checked))]
}

/// Returns the path of a lesson's beats.
pub(super) fn path(name: &str) -> String {
    format!("lessons/{name}.json")
}

pub(super) fn beats(checked: &Checked) -> Vec<u8> {
    json!(checked.beats).to_string().into()
}

/// Runs the built-in lesson whose beats have this path, and returns them. Returns `None` for any other path.
pub(crate) fn built_in(wanted: &str, environment: &Environment) -> Option<Result<Vec<u8>, Error>> {
    let (name, _) = LESSONS.iter().find(|(name, _)| path(name) == wanted)?;
    Some(Checked::read(name, environment).map(|checked| beats(&checked)))
}
