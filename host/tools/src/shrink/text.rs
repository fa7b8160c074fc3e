//! Writes a shrunk run as a scenario file.

use super::Shrunk;
use raftbox_event::Endpoint;
use raftbox_explain::event_lines::{names, printable};
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::{Act, Step};
use raftbox_scenario::strip;
use raftbox_scenario::{Program, Scenario, seed};
use raftbox_sim::scheduler::healed_majority::{Fate, core, fate};
use toml::{Table, Value};

/// The first keys of a file, in this order.
const FIRST: [&str; 8] = ["name", "about", "profile", "seed", "nodes", "voters", "for", "settle"];

/// Returns a scenario file that reproduces the violation. It has the seed, all differences from its profile, and
/// the steps. A comment at the top describes the violation.
///
/// # Panics
/// Never: every field has a TOML form.
#[must_use]
pub fn told(shrunk: &Shrunk, title: &str) -> String {
    let Plan { scenario, seed, .. } = &shrunk.plan;
    let is_row = crate::steps::is_row(scenario);
    let profile = if is_row { "steps" } else { "calm" };
    let own = Scenario { profile: profile.into(), about: title.to_owned(), ..scenario.clone().with_units() };
    let usual =
        if is_row { Scenario::read("", "", Some(profile)).expect("the profile is valid") } else { Scenario::default() };
    let mut calm = Scenario { name: String::new(), profile: "calm".into(), ..usual };
    if scenario.has_programs() {
        calm.disk.survive = Program::SURVIVE;
    }
    let table = |scenario| Table::try_from(scenario).expect("every field has a TOML form");
    let mut whole = table(Scenario { step: Vec::new(), ..own });
    strip(&mut whole, &table(calm));
    if scenario.has_programs() {
        // Programs have their own clients.
        whole.remove("clients");
    }
    seed::put(*seed, &mut whole);
    let place = |key: &String| FIRST.iter().position(|first| first == key).unwrap_or(FIRST.len());
    let mut entries: Vec<(String, Value)> = whole.into_iter().collect();
    // In TOML, the top-level keys come before all tables.
    entries.sort_by_key(|(key, value)| (is_table(value), place(key)));
    let mut text = comment(&format!("It violates {}: {}", shrunk.property, shrunk.what)) + "\n";
    let mut row = is_row.then(|| row(scenario));
    for (key, value) in entries {
        if is_table(&value) {
            text.extend(row.take());
            text.push('\n');
        }
        if key == "faults" && scenario.heals_a_majority() {
            text += &healed(&shrunk.plan);
        }
        text += &toml::to_string(&Table::from_iter([(key, value)])).expect("a value has a TOML form");
    }
    text.extend(row);
    for step in scenario.step.iter().filter(|_| !is_row) {
        text += &format!("\n[[step]]\n{}", toml::to_string(step).expect("a step has a TOML form"));
    }
    text
}

/// Returns a row of large steps as a list, with one line for each.
fn row(scenario: &Scenario) -> String {
    let line = |step: &Step| {
        let keys = toml::to_string(step).expect("a step has a TOML form");
        let is_implied = |key: &&str| key.starts_with("then = ") && matches!(step.act, Act::Large(_));
        format!("  {{ {} }},\n", Vec::from_iter(keys.lines().filter(|key| !is_implied(key))).join(", "))
    };
    format!("step = [\n{}]\n", String::from_iter(scenario.step.iter().map(line)))
}

/// Returns a text as a comment, on one line and without control characters.
fn comment(text: &str) -> String {
    format!("# {}\n", printable(&text.replace('\n', " ")))
}

/// Returns comments about the nodes that raftbox heals at the end, and the fate of the other nodes. The seed selects
/// both, so the keys of the file do not show them.
fn healed(plan: &Plan) -> String {
    let core = core(plan);
    let mut text = comment(&format!(
        "When the fault window ends, raftbox heals only {}; \"core\" and the seed select these nodes.",
        names(core.iter().map(|node| Endpoint::Node(*node)))
    ));
    for node in (1..=plan.scenario.nodes).filter(|node| !core.contains(node)) {
        let becomes = match fate(plan.seed, node) {
            fate if fate.is_switched_off(&plan.scenario.faults) => "stays as it is",
            Fate::Left => "stays as it is",
            Fate::Down => "crashes",
            Fate::Paused => "pauses",
            Fate::Deaf => "receives nothing from them",
            Fate::Mute => "can send them nothing",
            Fate::Isolated => "can neither send to them nor receive from them",
        };
        text += &comment(&format!("S{node} {becomes}."));
    }
    text
}

/// Whether TOML writes a value as one or more tables.
fn is_table(value: &Value) -> bool {
    match value {
        Value::Table(_) => true,
        Value::Array(items) => items.iter().any(Value::is_table),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_of_programs_has_the_scenario_that_was_shrunk() {
        for disk in ["", "disk.survive = '0'", "disk = { survive = '1', names = 'posix' }"] {
            let scenario = Scenario::read("a", &format!("program.wasm = 'a'\n{disk}"), None).unwrap().with_units();
            let plan = Plan { scenario: scenario.clone(), seed: 1, interventions: Vec::new() };
            let text = told(&Shrunk { plan, property: "p".into(), what: "w".into(), before: 1, runs: 1 }, "");
            assert_eq!(Scenario::read("a", &text, None).unwrap().with_units(), scenario, "{text}");
        }
    }
}
