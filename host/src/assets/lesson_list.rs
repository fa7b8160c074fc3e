//! Builds `lessons.json`, the web page's list of lessons and challenges. `web/static/lessons.js` has its types.
//!
//! A *lesson* explains Raft in steps, called *beats*, and can end with a task for the student. In a *challenge*, the
//! student must make a node with a planted bug fail. Both have a *goal*: a property to violate, or a condition to
//! reach.

use raftbox_scenario::Mistake;
use raftbox_scenario::condition::Condition;
use raftbox_scenario::teaching::challenge::{CHALLENGES, Challenge};
use raftbox_scenario::teaching::{LECTURE, Lesson};
use serde_json::{Value, json};
use std::collections::BTreeSet;

const MICROS_PER_MILLI: u64 = 1_000;

/// Returns the list with the built-in lessons and challenges. `raftbox site` can add a teacher's nodes to it.
pub(super) fn built_in() -> Result<Value, Mistake> {
    let mut lessons = Vec::new();
    for (name, lesson) in Lesson::all() {
        lessons.push(lesson_entry(name, &lesson, str::to_owned));
    }

    let mut challenges = Vec::new();
    for (name, _) in CHALLENGES {
        challenges.push(challenge_entry(name)?);
    }
    Ok(json!({ "lessons": lessons, "challenges": challenges, "nodes": [] }))
}

/// Returns the entry of a lesson. `name_in_page` converts the lesson's name for a scenario into that of the page.
pub(crate) fn lesson_entry(name: &str, lesson: &Lesson, name_in_page: impl Fn(&str) -> String) -> Value {
    // `sides` has one list of beats, or two: without a rule of Raft, and with it.
    let scenarios: BTreeSet<String> = lesson.sides.iter().flatten().map(|beat| name_in_page(&beat.run)).collect();
    let task = lesson.task.as_ref();
    let goal = task
        .map(|task| goal_entry(&task.what, &name_in_page(&task.run), task.violates.as_ref(), task.condition.as_ref()));
    let task_start_millis = task.map_or(0, |task| task.from / MICROS_PER_MILLI);

    let mut entry = json!({
        "name": name,
        "scenarios": scenarios,
        "goal": goal,
        "opens": task_start_millis,
        "exercise": !lesson.exercise.is_empty(),
        "lecture": lesson.about.topic == LECTURE,
    });

    // The title, the topic and the other descriptions are fields of the entry itself.
    if let (Value::Object(fields), Value::Object(descriptions)) = (&mut entry, json!(lesson.about)) {
        fields.extend(descriptions);
    }
    entry
}

fn challenge_entry(name: &str) -> Result<Value, Mistake> {
    let challenge = Challenge::built_in(name)?;
    let goal = &challenge.goal;
    Ok(json!({
        "name": name,
        "title": challenge.title,
        "bug": challenge.bug,
        "moves": challenge.actions,
        "hints": challenge.hint,
        "rule": challenge.rule,
        "section": challenge.section,
        "goal": goal_entry(&goal.what, &challenge.scenario(), goal.violates.as_ref(), goal.condition.as_ref()),
    }))
}

fn goal_entry(description: &str, scenario: &str, violates: Option<&String>, condition: Option<&Condition>) -> Value {
    json!({ "what": description, "scenario": scenario, "violates": violates, "fact": condition.map(Condition::to_string) })
}
