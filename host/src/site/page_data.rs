//! Writes the built-in scenarios, lessons and guests, as the page reads them.
//!
//! `cargo web` calls this, and so does an installed command when it unpacks its page. So an installation compiles the library
//! for this machine only once.

mod opening;

use anyhow::Result;
use raftbox_event::trace::{Keep, Trace};
use raftbox_scenario::lesson::challenge::{CHALLENGES, Challenge};
use raftbox_scenario::lesson::{Focus, Goal, LESSONS, Lesson, LessonFile, Question, Scene, Shown};
use raftbox_scenario::plan::{Header, Plan, sha256};
use raftbox_scenario::release::RELEASES;
use raftbox_scenario::step::Step;
use raftbox_scenario::{LIBRARY, Mistake, Scenario, Variant, variants};
use raftbox_tools::run_file::RunFile;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

/// Broken nodes by name: the description of each one's bug, and its module.
pub type BrokenNodes = BTreeMap<String, (String, Vec<u8>)>;

/// Writes all data into the folder of the page. `broken` returns at least the broken nodes of the names that it gets. `gzip`
/// compresses the guests of earlier releases, which takes most of the time.
///
/// # Errors
/// If `broken` fails, or a file cannot be written.
pub fn write(
    page: &Path,
    broken: impl FnOnce(&[&str]) -> Result<BrokenNodes>,
    gzip: fn(&[u8]) -> Vec<u8>,
) -> Result<()> {
    scenarios(&page.join("scenarios"), &page.join("guests"), broken)?;
    released(&page.join("guests"), gzip)?;
    Ok(fs::write(page.join("opening.json"), opening::opening()?)?)
}

/// Writes each built-in scenario and each of its variants as a run file that holds its plan alone, under seed 1, a list of them,
/// and the broken nodes that they name.
fn scenarios(folder: &Path, guests: &Path, broken: impl FnOnce(&[&str]) -> Result<BrokenNodes>) -> Result<()> {
    fs::create_dir_all(folder)?;
    let names = LIBRARY.iter().map(|(name, text)| (*name, variants(name, text)));
    let read = |name: &str| Scenario::built_in(name, None);
    let mut scenarios = Vec::new();
    for (name, variants) in names {
        let of = |variant: &Variant| Ok::<_, Mistake>((variant.clone(), read(&variant.whole)?));
        scenarios.push((name, read(name)?, variants.iter().map(of).collect::<Result<Vec<_>, _>>()?));
    }
    let all = scenarios.iter().flat_map(|(_, scenario, variants)| {
        std::iter::once(scenario).chain(variants.iter().map(|(_, variant)| variant))
    });
    let names: BTreeSet<&str> = all.clone().flat_map(Scenario::guests).flatten().collect();
    let broken = broken(&Vec::from_iter(names))?;
    let header = |scenario: &Scenario, interventions: Vec<Step>| {
        let hash = |name: &Option<&str>| sha256(name.map_or(raftbox_guest_bytes::BYTES, |name| &broken[name].1));
        let hashes = scenario.guests().iter().map(hash).collect();
        Header::by(Plan { scenario: scenario.clone(), seed: 1, interventions }, hashes)
    };
    for scenario in all {
        write_plan(&folder.join(scenario.name.replace(':', ".")), &header(scenario, Vec::new()))?;
    }
    let list = scenarios.iter().map(|(name, scenario, variants)| {
        let variant = |(Variant { name, about, .. }, scenario): &(Variant, Scenario)| {
            let guests: Vec<&str> = scenario.guests().into_iter().flatten().collect();
            let wrong = guests.first().map(|guest| &broken[*guest].0);
            json!({ "name": name, "about": about, "broken": wrong, "guests": guests })
        };
        let variants: Vec<_> = variants.iter().map(variant).collect();
        let lesson = LESSONS.iter().any(|(known, _)| known == name);
        json!({ "name": name, "about": scenario.about, "lesson": lesson, "variants": variants })
    });
    let list: Vec<Value> = list.collect();
    fs::write(folder.join("list.json"), serde_json::to_vec(&list)?)?;
    fs::write(folder.with_file_name("lessons.json"), serde_json::to_vec(&lessons()?)?)?;
    goals(&folder.with_file_name("lessons"), &header)?;
    fs::create_dir_all(guests)?;
    Ok(broken.iter().try_for_each(|(name, (_, bytes))| fs::write(guests.join(format!("{name}.wasm")), bytes))?)
}

/// Writes the guests of earlier releases, compressed: runs that were recorded with them name them by their hashes.
fn released(guests: &Path, gzip: fn(&[u8]) -> Vec<u8>) -> Result<()> {
    let mut list = Vec::new();
    for release in RELEASES {
        for (_, bytes) in release.guests() {
            let name = format!("{}.wasm.gz", &sha256(&bytes)[..8]);
            let path = format!("guests/{name}");
            // Releases can share their guests.
            if !list.contains(&path) {
                fs::write(guests.join(&name), gzip(&bytes))?;
                list.push(path);
            }
        }
    }
    Ok(fs::write(guests.join("list.json"), serde_json::to_vec(&list)?)?)
}

/// Writes a run file that holds the plan of a header alone.
fn write_plan(file: &Path, header: &Header) -> Result<()> {
    let trace = Trace::new(&header.bytes(), Keep::Nothing);
    // The name may have dots, so none of it is an ending.
    fs::write(format!("{}.run", file.display()), RunFile::of(header.store(), &trace).write())?;
    Ok(())
}

/// Writes one way to reach each lesson's goal, as a run file.
fn goals(folder: &Path, header: &impl Fn(&Scenario, Vec<Step>) -> Header) -> Result<()> {
    fs::create_dir_all(folder)?;
    for (name, _) in LESSONS {
        if let Some(goal) = Lesson::built_in(name)?.goal {
            let scenario = Scenario::built_in(&goal.scenario(name), None)?;
            write_plan(&folder.join(name), &header(&scenario, goal.steps()))?;
        }
    }
    Ok(())
}

/// The lessons and challenges, as `lessons.js` reads them.
fn lessons() -> Result<Value> {
    let challenge = |(name, _): &(&str, &str)| {
        let challenge = Challenge::built_in(name)?;
        let goal = goal(&challenge.goal, &challenge.scenario());
        let Challenge { title, bug, moves, hint, rule, section, .. } = challenge;
        Ok(json!({
            "name": name, "title": title, "bug": bug, "moves": moves, "hints": hint, "rule": rule, "section": section,
            "goal": goal,
        }))
    };
    let lessons = LESSONS.iter().map(|(name, _)| Ok(lesson(name, &LessonFile::built_in(name)?)));
    let lessons = lessons.collect::<Result<Vec<_>, Mistake>>()?;
    let challenges = CHALLENGES.iter().map(challenge).collect::<Result<Vec<_>, Mistake>>()?;
    Ok(json!({ "lessons": lessons, "challenges": challenges }))
}

fn goal(Goal { what, violates, fact, .. }: &Goal, scenario: &str) -> Value {
    let (fact, shows) =
        (fact.as_ref().map(ToString::to_string), Focus::of_violation(violates.as_deref().unwrap_or_default()));
    json!({ "what": what, "scenario": scenario, "violates": violates, "fact": fact, "shows": shows.to_string() })
}

/// A lesson, as `lessons.js` reads it. Times are milliseconds.
pub(super) fn lesson(name: &str, LessonFile { lesson, scenes, .. }: &LessonFile) -> Value {
    let ask = |Question { ask, options, told, .. }: &Question| {
        let options: Vec<_> = options.iter().map(|(option, fact)| (option, fact.to_string())).collect();
        json!({ "ask": ask, "options": options, "told": told })
    };
    let step = |(step, Scene { from, focus, says, .. }): (&Shown, &Scene)| {
        json!({
            "title": step.title, "text": step.text, "scenario": lesson.scenario(step, name), "from": from / 1000,
            "until": step.until.0 / 1000, "asks": step.asks.map(|number| number - 1),
            "asked": step.asked.map_or(*from, |asked| asked.0) / 1000, "shows": focus.to_string(),
            "says": says.as_ref().map(|(sentence, _)| sentence),
        })
    };
    let steps: Vec<_> = lesson.step.iter().zip(scenes).map(step).collect();
    let questions: Vec<_> = lesson.question.iter().map(ask).collect();
    let Lesson { title, topic, about, why, learnt, read, .. } = lesson;
    json!({
        "name": name, "title": title, "topic": topic, "about": about, "why": why, "learnt": learnt, "read": read,
        "steps": steps, "questions": questions, "goal": lesson.goal.as_ref().map(|one| goal(one, &one.scenario(name))),
    })
}
