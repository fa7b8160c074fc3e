//! Writes the built-in scenarios and Raft nodes into the folder of the web page.
//!
//! `cargo web` calls this, and so does an installed command when it unpacks its page. If the build of the page did it,
//! an installation would have to compile this library twice.
//!
//! | file | contents |
//! |---|---|
//! | `scenarios/list.json` | all scenarios with their *variants*, the tables of a scenario that override some keys |
//! | `scenarios/NAME.run`, `scenarios/NAME.VARIANT.run` | a run file with seed 1 and no events |
//! | `lessons.json` | all lessons and challenges |
//! | `lessons/NAME.run` | the same kind of run file, with the steps that solve the task of a lesson |
//! | `guests/NAME.wasm` | a *broken node*: the built-in node with a planted bug |
//! | `guests/HASH.wasm.gz`, `guests/list.json` | the nodes of earlier releases, and their paths |
//! | `opening.json` | the film that the page plays while it loads |

use super::{lesson_list, opening};
use anyhow::Result;
use raftbox_event::trace::{Keep, Trace};
use raftbox_scenario::compat::kept_releases::RELEASES;
use raftbox_scenario::plan::{Header, Plan, sha256};
use raftbox_scenario::step::Step;
use raftbox_scenario::teaching::Lesson;
use raftbox_scenario::{LIBRARY, Scenario, Variant, variants};
use raftbox_tools::run_file::RunFile;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

/// Broken nodes by name: the description of each one's bug, and its module.
pub type BrokenNodes = BTreeMap<String, (String, Vec<u8>)>;

/// A built-in scenario, and its variants.
struct Entry {
    name: &'static str,
    scenario: Scenario,
    variants: Vec<(Variant, Scenario)>,
}

/// Writes the scenarios, the list of lessons and the nodes into the folder of the page.
///
/// `load_broken_nodes` returns at least the nodes whose names it gets. `gzip` compresses the nodes of earlier releases,
/// which takes most of the time.
///
/// # Errors
/// If `load_broken_nodes` fails, or a file cannot be written.
pub fn write(
    page: &Path,
    load_broken_nodes: impl FnOnce(&[&str]) -> Result<BrokenNodes>,
    gzip: fn(&[u8]) -> Vec<u8>,
) -> Result<()> {
    let scenario_folder = page.join("scenarios");
    fs::create_dir_all(&scenario_folder)?;
    let entries = read_entries()?;
    let scenarios = Vec::from_iter(entries.iter().flat_map(Entry::scenarios));
    let guest_names: BTreeSet<&str> = scenarios.iter().flat_map(|scenario| scenario.guests()).flatten().collect();
    let broken_nodes = load_broken_nodes(&Vec::from_iter(guest_names))?;

    for scenario in scenarios {
        let file = scenario_folder.join(format!("{}.run", scenario.name.replace(':', ".")));
        fs::write(file, run_file(scenario, Vec::new(), &broken_nodes))?;
    }
    let lessons = Vec::from_iter(Lesson::all());
    let list = Vec::from_iter(entries.iter().map(|entry| entry.to_json(&lessons, &broken_nodes)));
    fs::write(scenario_folder.join("list.json"), serde_json::to_vec(&list)?)?;

    fs::write(page.join("lessons.json"), serde_json::to_vec(&lesson_list::built_in()?)?)?;
    fs::create_dir_all(page.join("lessons"))?;
    for (name, lesson) in lessons {
        let Some(task) = lesson.task else { continue };
        let solution = run_file(&Scenario::built_in(&task.run, None)?, task.by, &broken_nodes);
        fs::write(page.join(format!("lessons/{name}.run")), solution)?;
    }

    fs::create_dir_all(page.join("guests"))?;
    for (name, (_, module)) in &broken_nodes {
        fs::write(page.join(format!("guests/{name}.wasm")), module)?;
    }
    write_released_nodes(page, gzip)?;

    fs::write(page.join("opening.json"), opening::film_as_json()?)?;
    Ok(())
}

fn read_entries() -> Result<Vec<Entry>> {
    let mut entries = Vec::new();
    for &(name, text) in LIBRARY {
        let mut entry = Entry { name, scenario: Scenario::built_in(name, None)?, variants: Vec::new() };
        for variant in variants(name, text) {
            let scenario = Scenario::built_in(&variant.whole, None)?;
            entry.variants.push((variant, scenario));
        }
        entries.push(entry);
    }
    Ok(entries)
}

impl Entry {
    /// Returns the scenario itself, and then each variant.
    fn scenarios(&self) -> impl Iterator<Item = &Scenario> {
        std::iter::once(&self.scenario).chain(self.variants.iter().map(|(_, scenario)| scenario))
    }

    /// Returns its item in `scenarios/list.json`.
    fn to_json(&self, lessons: &[(&str, Lesson)], broken_nodes: &BrokenNodes) -> Value {
        let mut variants = Vec::new();
        for (variant, scenario) in &self.variants {
            let guests: Vec<&str> = scenario.guests().into_iter().flatten().collect();
            let bug = guests.first().map(|guest| &broken_nodes[*guest].0);
            variants.push(json!({ "name": variant.name, "about": variant.about, "broken": bug, "guests": guests }));
        }

        let has_lesson = lessons.iter().any(|(name, lesson)| *name == self.name || lesson.shows(self.name));
        json!({ "name": self.name, "about": self.scenario.about, "lesson": has_lesson, "variants": variants })
    }
}

/// Returns a run file without events, for seed 1 of a scenario with these added steps.
fn run_file(scenario: &Scenario, interventions: Vec<Step>, broken_nodes: &BrokenNodes) -> Vec<u8> {
    let mut module_hashes = Vec::new();
    for guest in scenario.guests() {
        module_hashes.push(match guest {
            Some(name) => sha256(&broken_nodes[name].1),
            None => sha256(raftbox_guest_bytes::BYTES),
        });
    }

    let header = Header::by(Plan { scenario: scenario.clone(), seed: 1, interventions }, module_hashes);
    let empty_trace = Trace::new(&header.bytes(), Keep::Nothing);
    RunFile::of(header.clone(), &empty_trace).write()
}

/// Writes the nodes of earlier releases, compressed. An old run finds its node by the start of the hash.
fn write_released_nodes(page: &Path, gzip: fn(&[u8]) -> Vec<u8>) -> Result<()> {
    let mut paths = Vec::new();
    for release in RELEASES {
        for (_, module) in release.guests() {
            let path = format!("guests/{}.wasm.gz", &sha256(&module)[..8]);
            // Releases can share their nodes.
            if !paths.contains(&path) {
                fs::write(page.join(&path), gzip(&module))?;
                paths.push(path);
            }
        }
    }
    fs::write(page.join("guests/list.json"), serde_json::to_vec(&paths)?)?;
    Ok(())
}
