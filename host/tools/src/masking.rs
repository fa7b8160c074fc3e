//! Hides the values of `env` and `headers` in a recorded run of programs, before it goes into a page or a link.
//!
//! The reader of a page cannot run programs, and so needs none of these values. The plan keeps only their names. A
//! value can also travel: the client sends a header, and a server prints its settings. So each copy is *masked*,
//! overwritten with as many stars:
//!
//! ```text
//! plan      env.DB_PASSWORD = "hunter2"       becomes   env.DB_PASSWORD = "***"
//! line      cannot log in with hunter2        becomes   cannot log in with *******
//! packets   X-Token: ab | cd1234              becomes   X-Token: ** | ******
//! ```
//!
//! The page judges the run again from its events. A value such as `leader` can also be a word that the checkers read,
//! and its mask would change the result. Such a value gets the widest `Reach` that changes nothing.
//!
//! | file | contents |
//! |---|---|
//! | `secrets` | the texts to look for |
//! | `forms` | the parts of a value, and their encodings |
//! | `payloads` | finds them in the events |

mod forms;
mod payloads;
mod secrets;

pub use secrets::Secrets;

use crate::error::{Error, wrong};
use crate::run_file::RunFile;
use payloads::{Occurrence, Place};
use raftbox_check::{Ruling, Status};
use raftbox_event::EventNumber;
use raftbox_explain::judged_run::JudgedRun;
use raftbox_scenario::placeholder::{FAULTS_LEFT, REQUEST_IDS};
use raftbox_scenario::plan::Header;
use raftbox_scenario::{Program, Scenario, Setting};
use secrets::{Secret, mask, mask_json};
use std::collections::BTreeSet;
use std::mem::{Discriminant, discriminant};

/// The text that stands for each value of `env` and `headers` in the plan.
const HIDDEN: &str = "***";

/// The placeholders that a value of `env` can have, besides those of settings.
const VARIABLE_PLACEHOLDERS: [&str; 3] = ["{node}", "{node0}", FAULTS_LEFT];

/// A run that can be shared.
#[derive(Debug)]
pub struct MaskedRun {
    /// Its file, which has the digest of the original.
    pub file: RunFile,
    /// The names of the variables, headers and settings whose values stay where the checkers need them.
    pub still_visible: BTreeSet<String>,
}

/// The parts of a run in which a secret is masked. Each has those of the ones before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Reach {
    /// No checker reads the data of packets.
    Packets,
    /// Also the printed lines that have no JSON, and so are neither facts nor a history.
    PlainLines,
    /// Also all other events, and the other keys of the plan, such as `args`.
    Everything,
}

impl Reach {
    fn covers(self, place: Place) -> bool {
        match place {
            Place::Packet => true,
            Place::PlainLine => self >= Self::PlainLines,
            Place::Other => self == Self::Everything,
        }
    }
}

/// Returns a run of programs without its secrets.
pub fn masked(run: RunFile, secrets: &Secrets) -> Result<MaskedRun, Error> {
    if secrets.is_empty() {
        return Ok(MaskedRun { file: run, still_visible: BTreeSet::new() });
    }

    let mut masker = Masker::new(&run, &secrets.all);
    let original_result = RunResult::of(&run);
    let keeps_result = |file: &RunFile| RunResult::of(file) == original_result;

    // A setting in a value is replaced outright, however short it is, unless the plan needs it elsewhere.
    let mut still_visible = BTreeSet::new();
    for name in settings_in_values(&run.header().plan.scenario) {
        let before = masker.header.clone();
        hide_setting(&mut masker.header.plan.scenario, &name);
        if !masker.apply(&[]).is_ok_and(|file| keeps_result(&file)) {
            masker.header = before;
            still_visible.insert(name);
        }
    }

    let everywhere = vec![Reach::Everything; secrets.all.len()];
    if let Ok(file) = masker.apply(&everywhere)
        && keeps_result(&file)
    {
        return Ok(MaskedRun { file, still_visible });
    }

    // Widen the reach of one secret after the other.
    let mut reaches = vec![Reach::Packets; secrets.all.len()];
    for (index, secret) in secrets.all.iter().enumerate() {
        for reach in [Reach::Everything, Reach::PlainLines, Reach::Packets] {
            reaches[index] = reach;
            let is_harmless = reach == Reach::Packets || masker.is_only_in_packets(index);
            if is_harmless || masker.apply(&reaches).is_ok_and(|file| keeps_result(&file)) {
                break;
            }
        }
        if reaches[index] != Reach::Everything {
            still_visible.insert(secret.name.clone());
        }
    }
    Ok(MaskedRun { file: masker.apply(&reaches)?, still_visible })
}

/// A run, with the places of its secrets.
struct Masker<'a> {
    run: &'a RunFile,
    secrets: &'a [Secret],
    /// The copies of each secret in the events.
    occurrences: Vec<Vec<Occurrence>>,
    /// The header, already without the values of `env` and `headers`.
    header: Header,
    /// Its JSON, before any setting was replaced.
    header_text: String,
}

impl<'a> Masker<'a> {
    fn new(run: &'a RunFile, secrets: &'a [Secret]) -> Self {
        let mut header = run.header();
        hide_values(&mut header.plan.scenario, secrets);
        let occurrences = payloads::find(run.body(), secrets);
        Self { run, secrets, occurrences, header_text: to_json(&header).to_string(), header }
    }

    fn is_only_in_packets(&self, index: usize) -> bool {
        self.occurrences[index].iter().all(|occurrence| occurrence.place == Place::Packet)
            && !self.header_text.contains(&self.secrets[index].text)
    }

    /// Masks each secret within its reach. Fails if that makes the plan invalid.
    fn apply(&self, reaches: &[Reach]) -> Result<RunFile, Error> {
        let mut body = self.run.body().to_vec();
        for (occurrences, reach) in self.occurrences.iter().zip(reaches) {
            for occurrence in occurrences.iter().filter(|occurrence| reach.covers(occurrence.place)) {
                mask(&mut body[occurrence.range.clone()]);
            }
        }

        let in_plan = self.secrets.iter().zip(reaches).filter(|(_, reach)| **reach == Reach::Everything);
        let mut header = to_json(&self.header);
        mask_json(&mut header, &Vec::from_iter(in_plan.map(|(secret, _)| secret)));

        let refusal = |reason: String| wrong(format!("cannot hide the values of `env` and `headers`: {reason}"));
        let header: Header = serde_json::from_value(header).map_err(|error| refusal(error.to_string()))?;
        header.plan.scenario.check().map_err(|mistake| refusal(mistake.what))?;
        RunFile::read(&self.run.masked_as(header, body).write()).map_err(|broken| refusal(broken.to_string()))
    }
}

fn to_json(header: &Header) -> serde_json::Value {
    serde_json::to_value(header).expect("every field has a JSON form")
}

/// Returns the names of the settings that a value of `env` or `headers` uses.
fn settings_in_values(scenario: &Scenario) -> BTreeSet<String> {
    let programs = scenario.programs().map(|(_, program)| program);
    let values = Vec::from_iter(programs.flat_map(|program| program.env.values().chain(program.headers.values())));
    let is_used = |name: &&String| values.iter().any(|value| value.contains(&format!("{{{name}}}")));
    scenario.node.keys().chain(scenario.draw.keys()).filter(is_used).cloned().collect()
}

fn hide_setting(scenario: &mut Scenario, name: &str) {
    let drawn = scenario.draw.get_mut(name).into_iter().flatten();
    for setting in scenario.node.get_mut(name).into_iter().chain(drawn) {
        *setting = Setting::Text(HIDDEN.into());
    }
}

/// Replaces the values of `env` and `headers`.
fn hide_values(scenario: &mut Scenario, secrets: &[Secret]) {
    let settings = Vec::from_iter(scenario.node.keys().chain(scenario.draw.keys()).map(|name| format!("{{{name}}}")));
    let placeholders = Vec::from_iter(settings.iter().map(String::as_str).chain(VARIABLE_PLACEHOLDERS));
    for program in scenario.top_level_programs_mut() {
        hide_values_of(program, &placeholders);
    }

    // A setting can be the value of a variable. Only texts are masked later.
    for setting in scenario.node.values_mut().chain(scenario.draw.values_mut().flatten()) {
        let text = setting.to_string();
        if secrets.iter().any(|secret| secret.text == text) {
            *setting = Setting::Text(text);
        }
    }
}

fn hide_values_of(program: &mut Program, variable_placeholders: &[&str]) {
    // The placeholders stay: they show that a setting is used, and that requests have IDs.
    for (table, placeholders) in [(&mut program.env, variable_placeholders), (&mut program.headers, &REQUEST_IDS[..])] {
        for value in table.values_mut() {
            let used = placeholders.iter().copied().filter(|placeholder| value.contains(placeholder));
            *value = String::from_iter([HIDDEN].into_iter().chain(used));
        }
    }
    for other in &mut program.other {
        hide_values_of(other, variable_placeholders);
    }
}

/// All that the page derives from a run, without the texts.
#[derive(PartialEq)]
struct RunResult {
    properties: Vec<PropertyResult>,
    /// The events that the story mentions.
    story: Vec<u64>,
    operation_count: usize,
}

#[derive(PartialEq)]
struct PropertyResult {
    property: &'static str,
    status: Discriminant<Status>,
    violated_at: Option<EventNumber>,
    examined: Vec<u64>,
}

impl RunResult {
    fn of(run: &RunFile) -> Self {
        let judged = JudgedRun::from_program_run(&run.header().plan, run.events());
        let without_texts = |ruling: &Ruling| PropertyResult {
            property: ruling.property,
            status: discriminant(&ruling.status),
            violated_at: ruling.breach().map(|breach| breach.event),
            examined: ruling.examined.iter().map(|(_, count)| *count).collect(),
        };
        Self {
            properties: judged.rulings.iter().map(without_texts).collect(),
            story: judged.story.iter().map(|entry| entry.event).collect(),
            operation_count: judged.history.len(),
        }
    }
}
