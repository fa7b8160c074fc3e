//! Writes a shrunk run as a scenario file, for `raftbox shrink`.
//!
//! The file has only the keys that differ from its *profile*, the built-in scenario that gives the defaults:
//!
//! ```text
//! # It violates election-safety: ...
//!
//! seed = 7
//! nodes = 3
//!
//! [[step]]
//! at = "120ms"
//! do = "crash"
//! ...
//! ```
//!
//! A scenario that is only a list of *large steps*, such as "S2 wins an election", has one line for each step instead.

use super::Shrunk;
use raftbox_event::Endpoint;
use raftbox_explain::event_lines::{names, printable};
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::{Act, Step};
use raftbox_scenario::strip;
use raftbox_scenario::{Program, Scenario, seed};
use raftbox_sim::scheduler::healed_majority::{Fate, core, fate};
use toml::{Table, Value};

const CALM_PROFILE: &str = "calm";
const STEPS_PROFILE: &str = "steps";

/// The first keys of a file, in this order.
const FIRST_KEYS: [&str; 8] = ["name", "about", "profile", "seed", "nodes", "voters", "for", "settle"];

/// Returns a scenario file that reproduces the violation. It has the seed, all differences from its profile, and
/// the steps. A comment at the top describes the violation.
///
/// # Panics
/// Never: every field has a TOML form.
#[must_use]
pub fn told(shrunk: &Shrunk, title: &str) -> String {
    let scenario = &shrunk.plan.scenario;
    let is_step_list = crate::steps::is_row(scenario);
    let profile = if is_step_list { STEPS_PROFILE } else { CALM_PROFILE };

    // In TOML, the top-level keys come before all tables.
    let mut entries = Vec::from_iter(keys_beyond_profile(&shrunk.plan, profile, title));
    let rank = |key: &String| FIRST_KEYS.iter().position(|first| first == key).unwrap_or(FIRST_KEYS.len());
    entries.sort_by_key(|(key, value)| (is_table(value), rank(key)));

    // A list of steps is a top-level key too, so it goes right before the first table.
    let mut text = comment(&format!("It violates {}: {}", shrunk.property, shrunk.what)) + "\n";
    let mut unwritten_list = is_step_list.then(|| step_list(scenario));
    for (key, value) in entries {
        if is_table(&value) {
            text.extend(unwritten_list.take());
            text.push('\n');
        }
        if key == "faults" && scenario.heals_a_majority() {
            text += &describe_healing(&shrunk.plan);
        }
        text += &toml::to_string(&Table::from_iter([(key, value)])).expect("a value has a TOML form");
    }
    text.extend(unwritten_list);

    if !is_step_list {
        for step in &scenario.step {
            text += &format!("\n[[step]]\n{}", toml::to_string(step).expect("a step has a TOML form"));
        }
    }
    text
}

/// Returns the seed of a plan, and the keys in which its scenario differs from a profile, without the steps.
fn keys_beyond_profile(plan: &Plan, profile: &str, title: &str) -> Table {
    let scenario = plan.scenario.clone().with_units();
    let has_programs = scenario.has_programs();
    let own = Scenario { profile: profile.into(), about: title.to_owned(), step: Vec::new(), ..scenario };

    let of_profile = if profile == STEPS_PROFILE {
        Scenario::read("", "", Some(profile)).expect("the profile is valid")
    } else {
        Scenario::default()
    };
    let mut defaults = Scenario { name: String::new(), profile: CALM_PROFILE.into(), ..of_profile };
    if has_programs {
        defaults.disk.survive = Program::SURVIVE;
    }

    let to_table = |scenario: Scenario| scenario.to_table().expect("every field has a TOML form");
    let mut keys = to_table(own);
    strip(&mut keys, &to_table(defaults));
    if has_programs {
        // Programs have their own clients.
        keys.remove("clients");
    }
    seed::put(plan.seed, &mut keys);
    keys
}

/// Returns large steps as a TOML list, with one line for each.
fn step_list(scenario: &Scenario) -> String {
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
fn describe_healing(plan: &Plan) -> String {
    // The *core* is the majority of nodes that raftbox heals.
    let core = core(plan);
    let mut text = comment(&format!(
        "When the fault window ends, raftbox heals only {}; \"core\" and the seed select these nodes.",
        names(core.iter().map(|node| Endpoint::Node(*node)))
    ));
    for node in (1..=plan.scenario.nodes).filter(|node| !core.contains(node)) {
        let outcome = match fate(plan.seed, node) {
            fate if fate.is_switched_off(&plan.scenario.faults) => "stays as it is",
            Fate::Left => "stays as it is",
            Fate::Down => "crashes",
            Fate::Paused => "pauses",
            Fate::Deaf => "receives nothing from them",
            Fate::Mute => "can send them nothing",
            Fate::Isolated => "can neither send to them nor receive from them",
        };
        text += &comment(&format!("S{node} {outcome}."));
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
