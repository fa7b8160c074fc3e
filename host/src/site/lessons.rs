//! The lessons as the page reads them. `lessons.js` has the types.
//!
//! `lessons.json` lists them, and `lessons/NAME.json` has the beats (steps) of one with their figures. So the browser needs no engine.

use crate::Error;
use crate::checked_lesson::Checked;
use crate::environment::Environment;
use raftbox_scenario::Mistake;
use raftbox_scenario::fact::Fact;
use raftbox_scenario::teaching::challenge::{CHALLENGES, Challenge};
use raftbox_scenario::teaching::{LECTURE, LESSONS, Lesson};
use serde_json::{Value, json};
use std::collections::BTreeSet;

fn goal(what: &str, scenario: &str, violates: Option<&String>, fact: Option<&Fact>) -> Value {
    json!({ "what": what, "scenario": scenario, "violates": violates, "fact": fact.map(Fact::to_string) })
}

/// Returns a lesson in the list. `named` returns the page's name for one of its scenarios.
fn listed(name: &str, lesson: &Lesson, named: impl Fn(&str) -> String) -> Value {
    let task = lesson.task.as_ref();
    let mut listed = json!({
        "name": name,
        "scenarios": lesson.sides.iter().flatten().map(|beat| named(&beat.run)).collect::<BTreeSet<_>>(),
        "goal": task.map(|task| goal(&task.what, &named(&task.run), task.violates.as_ref(), task.fact.as_ref())),
        "opens": task.map_or(0, |task| task.from / 1000),
        "exercise": !lesson.exercise.is_empty(),
        "lecture": lesson.about.topic == LECTURE,
    });
    if let (Value::Object(all), Value::Object(about)) = (&mut listed, json!(lesson.about)) {
        all.extend(about);
    }
    listed
}

/// Returns `lessons.json` with the built-in lessons and challenges.
pub(super) fn list() -> Result<Value, Mistake> {
    let challenge = |(name, _): &(&str, &str)| {
        let challenge = Challenge::built_in(name)?;
        let (own, scenario) = (&challenge.goal, challenge.scenario());
        let goal = goal(&own.what, &scenario, own.violates.as_ref(), own.fact.as_ref());
        let Challenge { title, bug, moves, hint, rule, section, .. } = challenge;
        Ok(json!({
            "name": name, "title": title, "bug": bug, "moves": moves, "hints": hint, "rule": rule, "section": section,
            "goal": goal,
        }))
    };
    let lessons = Vec::from_iter(Lesson::all().map(|(name, lesson)| listed(name, &lesson, str::to_owned)));
    let challenges = CHALLENGES.iter().map(challenge).collect::<Result<Vec<_>, _>>()?;
    Ok(json!({ "lessons": lessons, "challenges": challenges, "nodes": [] }))
}

/// Returns a user's lesson in the list. It is no part of the lecture, whatever its topic is.
pub(super) fn own(checked: &Checked) -> Value {
    let named = |run: &str| checked.run_of(run).map_or(run, |run| &run.header.plan.scenario.name).to_owned();
    let mut listed = listed(&checked.name, &checked.lesson, named);
    (listed["own"], listed["lecture"]) = (true.into(), false.into());
    listed
}

/// Returns the paths and the contents of the two files by which the page shows one lesson in place of the built-in ones.
pub(super) fn json_files_for_single_lesson(checked: &Checked) -> [(String, Vec<u8>); 2] {
    let list = json!({ "lessons": [own(checked)], "challenges": [], "nodes": [] });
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
