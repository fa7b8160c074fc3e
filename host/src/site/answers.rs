//! Implements `raftbox site --no-answers`: removes everything from a site that would solve a student's homework.
//!
//! | answer | place |
//! |---|---|
//! | of an exercise | the second item of `exercise` in `lessons/NAME.json` |
//! | of a lesson's task | the run `lessons/NAME.run` |
//! | of a challenge | its `hints` in `lessons.json`, since the last hint names the actions |
//!
//! The questions inside a lesson keep their answers, because the lesson's next step reveals them anyway.

use crate::Error;
use crate::assets::outdated_page_error;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Removes the answers from the files of a site, also those of the teacher's own lessons.
pub(super) fn remove(files: &mut BTreeMap<String, Vec<u8>>) -> Result<(), Error> {
    let is_in_lessons = |path: &str, extension| path.starts_with("lessons/") && path.ends_with(extension);
    files.retain(|path, _| !is_in_lessons(path, ".run"));

    for (path, bytes) in files {
        if is_in_lessons(path, ".json") {
            edit_json(bytes, keep_only_question)?;
        } else if path == "lessons.json" {
            edit_json(bytes, remove_hints)?;
        }
    }
    Ok(())
}

fn keep_only_question(beats: &mut Value) -> Option<()> {
    beats.get_mut("exercise")?.as_array_mut()?.truncate(1);
    Some(())
}

fn remove_hints(list: &mut Value) -> Option<()> {
    for challenge in list.get_mut("challenges")?.as_array_mut()? {
        *challenge.get_mut("hints")? = json!([]);
    }

    // The page then offers no button for an answer.
    list["withoutAnswers"] = true.into();
    Some(())
}

/// Changes a JSON file. `edit` returns `None` if a field is missing: the answers could then be elsewhere, so that is an
/// error.
fn edit_json(bytes: &mut Vec<u8>, edit: fn(&mut Value) -> Option<()>) -> Result<(), Error> {
    let mut json: Value = serde_json::from_slice(bytes).map_err(|_| outdated_page_error())?;
    edit(&mut json).ok_or_else(outdated_page_error)?;
    *bytes = json.to_string().into();
    Ok(())
}
