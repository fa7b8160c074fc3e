//! `diff`: compares two run files, first by their headers, and then event by event.
//!
//! A header has all that determines a run: the *plan*, which is a scenario with a seed, and the hashes of the nodes'
//! code. Any difference gives exit code 1.

use crate::Error;
use crate::cli::arguments::diff::Args;
use crate::cli::output::difference;
use crate::cli::results::difference::ChangedKey;
use crate::cli::work::difference::{first_different_event, with_all_events};
use crate::cli::{exit_code, work};
use crate::cluster::Engine;
use crate::cluster::guests::Guests;
use crate::environment::Environment;
use raftbox_programs::engine::Programs;
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::Header;
use raftbox_tools::files;
use serde_json::Value;
use std::collections::BTreeSet;
use std::io::Write;
use std::rc::Rc;

/// The memory of the node that describes messages.
const DESCRIBER_ARENA_BYTES: u64 = 4 << 20;

/// Runs the command, and returns its exit code.
pub(crate) fn run(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let first = files::read_run(&args.first)?;
    let second = files::read_run(&args.second)?;
    let first_name = args.first.display().to_string();
    let second_name = args.second.display().to_string();

    let mut changed_keys = Vec::new();
    collect_changed_keys("", &to_json(&first.header()), &to_json(&second.header()), &mut changed_keys);

    let first = with_all_events(&args.first, first, args.guest.as_deref(), environment)?;
    let second = with_all_events(&args.second, second, args.guest.as_deref(), environment)?;

    difference::print_changed_keys(&changed_keys, [&first_name, &second_name], out)?;

    let Some(event) = first_different_event(first.events(), second.events()) else {
        let has_same_plan = changed_keys.is_empty();
        difference::print_equal_events(first.events().count() as u64, has_same_plan, out)?;
        return Ok(if has_same_plan { exit_code::SUCCESS } else { exit_code::FAILURE });
    };

    // Only the Raft node of a run can describe its messages. The built-in one reports messages that it cannot read.
    let engine = if first.head.header.plan.scenario.has_programs() {
        Engine::Programs(Rc::new(Programs::new(Vec::new())))
    } else {
        let guests = Guests::read(&Scenario::default(), args.guest.as_deref(), environment)?;
        Engine::Guests(guests.engine(DESCRIBER_ARENA_BYTES, environment)?)
    };
    let difference = work::difference::describe(event, first.events(), second.events(), &engine)?;
    difference::print(&difference, [&first_name, &second_name], environment, out)?;
    Ok(exit_code::FAILURE)
}

fn to_json(header: &Header) -> Value {
    // No user sets these fields. If they change a run, its events show that.
    let mut header = header.clone();
    header.plan.scenario.election = None;
    header.plan.scenario.has_rules_of_0_1_7 = false;
    serde_json::to_value(header).expect("every field has a JSON form")
}

/// Compares the values at a path. It descends into objects, where a missing key counts as `null`.
fn collect_changed_keys(path: &str, first: &Value, second: &Value, changed: &mut Vec<ChangedKey>) {
    if first == second {
        return;
    }

    if let Value::Object(first_fields) = first
        && let Value::Object(second_fields) = second
    {
        for name in BTreeSet::from_iter(first_fields.keys().chain(second_fields.keys())) {
            let inner_path = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
            collect_changed_keys(&inner_path, &first[name], &second[name], changed);
        }
    } else {
        let key = path.strip_prefix("plan.").unwrap_or(path).to_owned();
        changed.push(ChangedKey { key, first: first.clone(), second: second.clone() });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::units::Span;
    use raftbox_scenario::plan::Plan;

    #[test]
    fn only_the_keys_of_users_make_plans_differ() {
        let json = |scenario| to_json(&Header::by(Plan { scenario, seed: 1, interventions: Vec::new() }, Vec::new()));
        let usual = json(Scenario::default());
        assert_eq!(usual, json(Scenario { election: Some(Span(1)), has_rules_of_0_1_7: true, ..Scenario::default() }));
        assert_ne!(usual, json(Scenario { nodes: 9, ..Scenario::default() }));
    }
}
