//! Moves the keys of the releases 0.1.3 to 0.1.7 between their fields and the places where those releases stored them.
//!
//! | keys | place |
//! |---|---|
//! | most | JSON in two entries of the settings `node`, under names that no setting can have |
//! | those of a program | its log rules `log`, under names that no rule can have |
//! | the program `[setup]` | one more client, with a mark in its `log` |
//!
//! The JSON of an entry has an object for each table, without the keys that have their defaults:
//!
//! ```text
//! excuses = false
//! faults.walk = true      ──pack──▶  node."later keys" = '{"scenario":{"excuses":false},"faults":{"walk":true}}'
//! ```
//!
//! The lists of keys are complete, and old digests depend on their order. Packing leaves any newer key in its field, so
//! a scenario with such a key never looks like an old one.

use super::object::Object;
use crate::step::Name;
use crate::{Program, Scenario, Setting, WrongKey};
use raftbox_event::Endpoint;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// An entry of a map that holds some keys of a scenario or a program.
struct Entry {
    name: &'static str,
    /// The name that its JSON has for the scenario or the program itself.
    root: &'static str,
    /// Each table with its keys.
    tables: &'static [(&'static str, &'static [&'static str])],
}

/// The entries in `node` of a scenario.
const SCENARIO_ENTRIES: [Entry; 2] = [
    Entry {
        name: "added keys",
        root: "scenario",
        tables: &[
            ("faults", &["kill", "terminate", "blackout", "bridge", "leader", "after"]),
            ("disk", &["names", "size", "stale_cache", "rot"]),
            ("clock", &["date"]),
            ("client", ADDED_KEYS_OF_CLIENT),
        ],
    },
    Entry {
        name: "later keys",
        root: "scenario",
        tables: &[
            ("scenario", &["excuses", "learners", "operator", "known", "limits", "hosts"]),
            ("faults", LATER_KEYS_OF_FAULTS),
        ],
    },
];

const ADDED_KEYS_OF_CLIENT: &[&str] =
    &["headers", "answer", "mismatch", "rejected", "unknown", "padding", "workload", "release", "state", "admin"];

const LATER_KEYS_OF_FAULTS: &[&str] = &[
    "walk",
    "upgrade",
    "unsafe_replace",
    "rare",
    "lag",
    "moves",
    "comebacks",
    "read_fails",
    "open_fails",
    "density",
    "client_slowdown",
];

const LATER_KEYS_OF_PROGRAM: &[&str] =
    &["missing", "group", "version", "upgrade", "tap", "syncs", "request", "delete", "stale_reads", "folders", "ports"];

// The entries in `log` of a program.
const PROGRAM_ENTRY: Entry =
    Entry { name: "(later keys)", root: "program", tables: &[("program", LATER_KEYS_OF_PROGRAM)] };
const START_ENTRY: &str = "(start)";
const RESTART_ENTRY: &str = "(restart)";
const SETUP_MARK: &str = "(setup)";

impl Entry {
    /// Removes its keys from an object, and returns their JSON. Returns `None` if the object has none of them.
    fn take_keys(&self, root: &mut Object) -> Option<String> {
        let mut entry = Object::default();
        for (name, keys) in self.tables {
            let taken = if *name == self.root {
                root.take(keys)
            } else {
                let Some(mut table) = root.child(name) else { continue };
                let taken = table.take(keys);
                root.set(name, table.to_string());
                taken
            };
            if !taken.is_empty() {
                entry.set(name, taken.to_string());
            }
        }
        (!entry.is_empty()).then(|| entry.to_string())
    }

    /// Adds the keys in the JSON of this entry to an object. Returns `None` if the JSON has no such tables.
    fn add_keys(&self, json: &str, root: &mut Object) -> Option<()> {
        for (name, keys) in Object::parse(json)?.0 {
            let keys = Object::parse(&keys)?;
            if name == self.root {
                root.set_all(keys);
            } else {
                let mut table = root.child(&name)?;
                table.set_all(keys);
                root.set(&name, table.to_string());
            }
        }
        Some(())
    }

    /// Sets the fields of a scenario or a program from the JSON of this entry.
    fn unpack<T: Serialize + DeserializeOwned>(&self, json: &str, target: &mut T) -> Result<(), WrongKey> {
        let wrong = |what: String| WrongKey { key: self.name.into(), what };
        let mut object = Object::of(target);
        self.add_keys(json, &mut object).ok_or_else(|| wrong(format!("expected tables of a {}", self.root)))?;
        *target = object.read().map_err(|error| wrong(error.to_string()))?;
        Ok(())
    }
}

/// Moves the packed keys of a scenario from an old file to their fields. The caller checks the result.
///
/// # Errors
/// If a packed key is unknown, or has a value of the wrong form.
pub fn migrate(mut scenario: Scenario) -> Result<Scenario, WrongKey> {
    for program in scenario.program.iter_mut().chain(&mut scenario.client) {
        migrate_program(program)?;
    }
    if let Some(setup) = take_setup(&mut scenario.client) {
        scenario.setup = Some(setup);
    }

    for entry in &SCENARIO_ENTRIES {
        if let Some(json) = scenario.node.remove(entry.name) {
            entry.unpack(&json.to_string(), &mut scenario)?;
        }
    }
    Ok(scenario)
}

fn migrate_program(program: &mut Program) -> Result<(), WrongKey> {
    if let Some(text) = program.log.remove(START_ENTRY) {
        program.start = Some(text.parse().map_err(|what| WrongKey { key: "start".into(), what })?);
    }
    if let Some(text) = program.log.remove(RESTART_ENTRY) {
        program.restart = Some(text.parse().map_err(|what| WrongKey { key: "restart".into(), what })?);
    }
    if let Some(json) = program.log.remove(PROGRAM_ENTRY.name) {
        PROGRAM_ENTRY.unpack(&json, program)?;
    }
    program.other.iter_mut().try_for_each(migrate_program)
}

/// Removes `[setup]` from the clients, and returns it.
fn take_setup(client: &mut Option<Program>) -> Option<Program> {
    let remove_mark = |program: &mut Program| program.log.remove(SETUP_MARK).is_some();

    // Without a real client, the setup is the whole table.
    if let Some(setup) = client.take_if(remove_mark) {
        return Some(setup);
    }

    // Otherwise it is the last of the other clients, and `count` includes its machine.
    let client = client.as_mut()?;
    let setup = client.other.pop_if(remove_mark)?;
    client.count = client.count.map(|count| count.saturating_sub(1));
    Some(Program { nodes: Vec::new(), ..setup })
}

/// Returns the JSON of a scenario as the formats up to 6 have it.
#[must_use]
pub fn packed_json(scenario: &Scenario) -> String {
    // Add the entries.
    let mut packed = scenario.clone();
    for (entry, json) in SCENARIO_ENTRIES.iter().zip(packed_keys(scenario)) {
        if let Some(json) = json {
            packed.node.insert(entry.name.into(), Setting::Text(json));
        }
    }
    move_setup_to_clients(&mut packed);

    // Remove the keys that the entries now have.
    let mut object = Object::of(&packed);
    for (key, program) in [("program", &packed.program), ("client", &packed.client)] {
        if let Some(program) = program {
            object.set(key, packed_program(program));
        }
    }
    for entry in &SCENARIO_ENTRIES {
        entry.take_keys(&mut object);
    }
    object.to_string()
}

/// Whether two scenarios pack the same keys and values into `node`.
#[must_use]
pub fn have_same_packed_keys(first: &Scenario, second: &Scenario) -> bool {
    packed_keys(first) == packed_keys(second)
}

/// Returns the JSON of each of the [`SCENARIO_ENTRIES`].
fn packed_keys(scenario: &Scenario) -> [Option<String>; 2] {
    let mut object = Object::of(scenario);
    SCENARIO_ENTRIES.map(|entry| entry.take_keys(&mut object))
}

fn packed_program(program: &Program) -> String {
    let mut packed = program.clone();
    if let Some(start) = packed.start.take() {
        packed.log.insert(START_ENTRY.into(), start.to_string());
    }
    if let Some(restart) = packed.restart.take() {
        packed.log.insert(RESTART_ENTRY.into(), restart.to_string());
    }
    if let Some(json) = PROGRAM_ENTRY.take_keys(&mut Object::of(program)) {
        packed.log.insert(PROGRAM_ENTRY.name.into(), json);
    }

    let mut object = Object::of(&packed);
    PROGRAM_ENTRY.take_keys(&mut object);
    if !program.other.is_empty() {
        let others = Vec::from_iter(program.other.iter().map(packed_program));
        object.set("other", format!("[{}]", others.join(",")));
    }
    object.to_string()
}

/// Makes `[setup]` the last client. [`take_setup`] undoes this.
///
/// ```text
/// before                        after
/// client = { count = 2, .. }    client = { count = 3, .. }
/// setup = { go = "init" }       client.other = [{ go = "init", nodes = ["C3"], log."(setup)" = "" }]
/// ```
fn move_setup_to_clients(scenario: &mut Scenario) {
    let count = scenario.client_programs().saturating_add(1);
    let Some(mut setup) = scenario.setup.take() else { return };
    setup.log.insert(SETUP_MARK.into(), String::new());

    if let Some(client) = &mut scenario.client {
        client.count = Some(count);
        client.other.push(Program { nodes: vec![Name(Endpoint::Client(count))], ..setup });
    } else {
        scenario.client = Some(setup);
    }
}
