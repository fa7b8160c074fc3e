//! Converts between the open types and the stored ones.
//!
//! The stored types cannot get more fields or variants. So they keep newer data in places that no file can use:
//!
//! | data | place |
//! |---|---|
//! | most keys | JSON in two entries of `node`, under names that no setting can have |
//! | `start`, `restart` and later keys of a program | entries of `log`, under names that no rule can have |
//! | `[setup]` | one more client, with a mark in its `log` |
//! | verbs | a private field in the fact of an `expect` |
//!
//! A new key needs one line in [`later_keys`]. A new verb needs nothing here. A key is not stored while it has the default of its type,
//! so runs without it keep their digests.

use super::added::{AddedAct, AddedKeys, is_default};
use crate::compat::stored;
use crate::fact::Fact;
use crate::plan::{Header, Plan};
use crate::step::{Act, Name, Step};
use crate::{Clocks, Disk, Faults, Program, Scenario, Setting, WrongKey};
use raftbox_event::Endpoint;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::collections::BTreeMap;
use std::str::FromStr;

/// Lists fields as [`Keys`]: `keys!(disk: a b)`, or `keys!(scenario.disk: a b)` for a table within another.
macro_rules! keys {
    ($table:ident: $($key:ident)*) => {
        (stringify!($table), vec![$((stringify!($key), &mut $table.$key as &mut dyn Key)),*])
    };
    ($outer:ident.$table:ident: $($key:ident)*) => {
        (stringify!($table), vec![$((stringify!($key), &mut $outer.$table.$key as &mut dyn Key)),*])
    };
}

/// The keys after release 0.1.3, with one `keys!` for each table. Their order is part of a digest, so a new one goes to the end.
fn later_keys(scenario: &mut Scenario) -> Vec<Keys<'_>> {
    vec![keys!(scenario: excuses learners operator known), keys!(scenario.faults: walk upgrade unsafe_replace rare)]
}

/// The same for the table of any program.
fn later_keys_of_program(program: &mut Program) -> Vec<Keys<'_>> {
    vec![keys!(program: missing group version upgrade tap syncs request delete stale_reads)]
}

/// The keys of release 0.1.3. [`AddedKeys`] reads the same JSON, so this list cannot grow.
fn added_keys(scenario: &mut Scenario) -> Vec<Keys<'_>> {
    let mut all = vec![
        keys!(scenario.faults: kill terminate blackout bridge leader after),
        keys!(scenario.disk: names size stale_cache rot),
        keys!(scenario.clock: date),
    ];
    if let Some(client) = &mut scenario.client {
        all.push(keys!(client: headers answer mismatch rejected unknown padding workload release state admin));
    }
    all
}

/// The name of a table, and some of its fields with their names.
type Keys<'a> = (&'static str, Vec<(&'static str, &'a mut dyn Key)>);

/// An entry of `node` or `log` that has some keys of a `T`.
struct Entry<T> {
    name: &'static str,
    keys: fn(&mut T) -> Vec<Keys<'_>>,
}

const ADDED: Entry<Scenario> = Entry { name: "added keys", keys: added_keys };
const LATER: Entry<Scenario> = Entry { name: "later keys", keys: later_keys };

// The entries of `log`.
const LATER_OF_PROGRAM: Entry<Program> = Entry { name: "(later keys)", keys: later_keys_of_program };
const START: &str = "(start)";
const RESTART: &str = "(restart)";
const SETUP: &str = "(setup)";

/// A field that is stored as JSON.
trait Key {
    fn to_json(&self) -> Option<String>;
    fn set(&mut self, json: &Value) -> serde_json::Result<()>;
}

impl<T: Default + PartialEq + Serialize + DeserializeOwned> Key for T {
    fn to_json(&self) -> Option<String> {
        (!is_default(self)).then(|| serde_json::to_string(self).expect("every field has a JSON form"))
    }

    fn set(&mut self, json: &Value) -> serde_json::Result<()> {
        T::deserialize(json).map(|value| *self = value)
    }
}

/// Returns a JSON object with those members that have a value, in this order.
fn object(members: &mut dyn Iterator<Item = (&str, Option<String>)>) -> Option<String> {
    let members = Vec::from_iter(members.filter_map(|(name, json)| Some(format!("\"{name}\":{}", json?))));
    (!members.is_empty()).then(|| format!("{{{}}}", members.join(",")))
}

impl<T> Entry<T> {
    /// Returns the name and the JSON of the entry, unless all its keys have their defaults.
    fn store(&self, from: &mut T) -> Option<(String, String)> {
        let table =
            |(table, keys): Keys<'_>| (table, object(&mut keys.iter().map(|(name, key)| (*name, key.to_json()))));
        Some((self.name.into(), object(&mut (self.keys)(from).into_iter().map(table))?))
    }

    fn load(&self, json: Option<String>, into: &mut T, mistakes: &mut Vec<WrongKey>) {
        let Some(json) = json else { return };
        let unknown = |what: String| WrongKey {
            key: "node".into(),
            what: format!("a later release of raftbox wrote this scenario: {what}"),
        };
        let tables: BTreeMap<String, serde_json::Map<String, Value>> = match serde_json::from_slice(json.as_bytes()) {
            Ok(tables) => tables,
            Err(error) => return mistakes.push(unknown(error.to_string())),
        };
        let mut known = (self.keys)(into);
        for (table, values) in tables {
            for (name, value) in values {
                let mut fields = known.iter_mut().filter(|(own, _)| *own == table).flat_map(|(_, keys)| keys);
                let key = format!("{table}.{name}");
                match fields.find(|(own, _)| *own == name).map(|(_, field)| field.set(&value)) {
                    Some(Ok(())) => {}
                    Some(Err(error)) => mistakes.push(WrongKey { key, what: error.to_string() }),
                    None => mistakes.push(unknown(format!("unknown key `{key}`"))),
                }
            }
        }
    }
}

/// Defines two functions that copy the fields which an open type and its stored one have in common. The caller fills in the others.
macro_rules! common_fields {
    ($($name:ident: $($field:ident)* $(; converted $($converted:ident)*)?),*) => {$(
        impl $name {
            pub(super) fn store_common(&self) -> stored::$name {
                stored::$name { $($field: self.$field.clone(),)* $($($converted: Default::default(),)*)? }
            }
        }

        impl stored::$name {
            pub(super) fn load_common(&self) -> $name {
                $name { $($field: self.$field.clone(),)* ..Default::default() }
            }
        }
    )*};
}

common_fields! {
    Scenario: name about profile nodes voters duration settle arena node draw guest version network clients expect;
        converted program client disk clock faults step variant,
    Program: go go_test wasm rust flags args env files log without count port servers read write cas workers keys timeout
        nodes boot;
        converted protocol other,
    Faults: from until once swarm core budget without crash pause partition one_way clock deaf mute flap jam clog swizzle
        slow stall sync_fails write_fails full rot misdirect lie wipe swap sites transfer members replace compact burst,
    Disk: sync survive node,
    Clocks: ahead drift
}

impl Scenario {
    /// Returns the stored form.
    #[must_use]
    pub fn store(&self) -> stored::Scenario {
        let mut with_entries = self.clone();
        let entries = [ADDED, LATER].map(|entry| entry.store(&mut with_entries));
        with_entries.node.extend(entries.into_iter().flatten().map(|(name, json)| (name, Setting::Text(json))));
        stored::Scenario {
            program: self.program.as_ref().map(Program::store),
            client: self.store_clients(),
            disk: self.disk.store_common(),
            clock: self.clock.store_common(),
            faults: self.faults.store_common(),
            step: store_steps(&self.step),
            ..with_entries.store_common()
        }
    }

    /// Stores `[client]`, with `[setup]` as the last client.
    fn store_clients(&self) -> Option<stored::Program> {
        let client = self.client.as_ref().map(Program::store);
        let Some(mut setup) = self.setup.as_ref().map(Program::store) else { return client };
        setup.log.insert(SETUP.into(), String::new());
        let Some(mut client) = client else { return Some(setup) };
        let count = self.client_programs().saturating_add(1);
        (client.count, setup.nodes) = (Some(count), vec![Name(Endpoint::Client(count))]);
        client.other.push(setup);
        Some(client)
    }
}

impl stored::Scenario {
    /// Returns the open form of a scenario that has passed its [check](Self::check). It leaves out values that the check refuses.
    #[doc(hidden)]
    #[must_use]
    pub fn load(&self) -> Scenario {
        self.load_with(&mut Vec::new())
    }

    /// Checks a scenario from outside, and returns its open form.
    #[doc(hidden)]
    pub fn load_checked(&self) -> Result<Scenario, WrongKey> {
        let mut mistakes = Vec::new();
        let scenario = self.load_with(&mut mistakes);
        mistakes.into_iter().next().map_or_else(|| scenario.check(), Err)?;
        Ok(scenario)
    }

    fn load_with(&self, mistakes: &mut Vec<WrongKey>) -> Scenario {
        let mut client = self.client.as_ref().map(|client| client.load("client", mistakes));
        let mut scenario = Scenario {
            program: self.program.as_ref().map(|program| program.load("program", mistakes)),
            setup: take_setup(&mut client),
            client,
            disk: self.disk.load_common(),
            clock: self.clock.load_common(),
            faults: self.faults.load_common(),
            step: load_steps(&self.step),
            ..self.load_common()
        };
        for entry in [ADDED, LATER] {
            entry.load(scenario.node.remove(entry.name).map(|json| json.to_string()), &mut scenario, mistakes);
        }
        scenario
    }

    /// Returns the keys that this type has no field for. Faults that are switched off are left out.
    #[must_use]
    pub fn added(&self) -> AddedKeys {
        let read = |json: &Setting| serde_json::from_str(&json.to_string()).ok();
        let mut added: AddedKeys = self.node.get(ADDED.name).and_then(read).unwrap_or_default();
        for kind in &self.faults.without {
            added.faults.leave_out(kind);
        }
        added
    }

    /// Sets the keys that this type has no field for.
    pub fn set_added(&mut self, added: &AddedKeys) {
        self.node.remove(ADDED.name);
        self.node.extend(added.to_json().map(|json| (ADDED.name.into(), Setting::Text(json))));
    }
}

/// Removes `[setup]` from the stored clients, and returns it.
fn take_setup(client: &mut Option<Program>) -> Option<Program> {
    let unmark = |program: &mut Program| program.log.remove(SETUP).is_some();
    client.take_if(unmark).or_else(|| {
        let client = client.as_mut()?;
        let setup = client.other.pop_if(unmark)?;
        client.count = client.count.map(|count| count.saturating_sub(1));
        Some(Program { nodes: Vec::new(), ..setup })
    })
}

impl Program {
    fn store(&self) -> stored::Program {
        let mut stored = self.store_common();
        stored.protocol = self.protocol.as_ref().map(ToString::to_string);
        stored.other = self.other.iter().map(Self::store).collect();
        stored.log.extend(self.start.as_ref().map(|start| (START.into(), start.to_string())));
        stored.log.extend(self.restart.as_ref().map(|restart| (RESTART.into(), restart.to_string())));
        stored.log.extend(LATER_OF_PROGRAM.store(&mut self.clone()));
        stored
    }
}

impl stored::Program {
    fn load(&self, table: &str, mistakes: &mut Vec<WrongKey>) -> Program {
        let mut program = self.load_common();
        program.protocol = parse(self.protocol.clone(), format!("{table}.protocol"), mistakes);
        program.start = parse(program.log.remove(START), format!("{table}.start"), mistakes);
        program.restart = parse(program.log.remove(RESTART), format!("{table}.restart"), mistakes);
        LATER_OF_PROGRAM.load(program.log.remove(LATER_OF_PROGRAM.name), &mut program, mistakes);
        for (place, other) in self.other.iter().enumerate() {
            program.other.push(other.load(&format!("{table}.other.{place}"), mistakes));
        }
        program
    }
}

fn parse<T: FromStr<Err = String>>(text: Option<String>, key: String, mistakes: &mut Vec<WrongKey>) -> Option<T> {
    text?.parse().map_err(|what| mistakes.push(WrongKey { key, what })).ok()
}

/// An action that [`stored::Act`] has no variant for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Carried {
    act: Act,
    /// The same action, if release 0.1.3 had it.
    added: Option<AddedAct>,
}

fn carry(act: Act) -> stored::Act {
    let added = if let Act::Kill(node) = act { Some(AddedAct::Kill(node)) } else { None };
    let mut fact = Fact::always();
    fact.carried = Some(Box::new(Carried { act, added }));
    stored::Act::Expect(fact)
}

/// Defines the conversion of actions, from the variants that both types have.
macro_rules! common_variants {
    ($($variant:ident $fields:tt)*) => {
        impl Act {
            /// Returns the stored form.
            #[must_use]
            pub fn store(self) -> stored::Act {
                match self {
                    $(Self::$variant $fields => stored::Act::$variant $fields,)*
                    newer => carry(newer),
                }
            }
        }

        impl stored::Act {
            /// Returns the open form.
            #[doc(hidden)]
            #[must_use]
            pub fn load(&self) -> Act {
                match self.clone() {
                    Self::Expect(Fact { carried: Some(carried), .. }) => carried.act,
                    $(Self::$variant $fields => Act::$variant $fields,)*
                }
            }
        }
    };
}

common_variants! {
    Crash(node, point) Restart(node, survive) Pause(node) Resume(node) Terminate(node) Clock(node, jump, drift) Timeout(node)
    Cut(from, to) Heal(from, to) Partition(groups) Isolate(node, with) Hold(mail) Release(from, to) Delay(mail, later)
    Deliver(message) Drop(message) Duplicate(message, later) Alter(message, alteration)
    Stall(syncs) Complete(syncs) Fail(syncs) Disk(node, damage)
    Request(client, ask, node) Elect(node) SplitVote(nodes) Expect(fact)
}

impl From<AddedAct> for stored::Act {
    fn from(AddedAct::Kill(node): AddedAct) -> Self {
        carry(Act::Kill(node))
    }
}

impl stored::Act {
    /// Returns the added action that this one carries.
    #[must_use]
    pub fn added(&self) -> Option<&AddedAct> {
        if let Self::Expect(fact) = self { fact.carried.as_ref()?.added.as_ref() } else { None }
    }
}

impl Step {
    /// Returns the stored form.
    #[must_use]
    pub fn store(&self) -> stored::Step {
        stored::Step { when: self.when.clone(), act: self.act.clone().store() }
    }
}

impl stored::Step {
    /// Returns the open form.
    #[doc(hidden)]
    #[must_use]
    pub fn load(&self) -> Step {
        Step { when: self.when.clone(), act: self.act.load() }
    }
}

impl Plan {
    /// Returns the stored form.
    #[must_use]
    pub fn store(&self) -> stored::Plan {
        stored::Plan {
            scenario: self.scenario.store(),
            seed: self.seed,
            interventions: store_steps(&self.interventions),
        }
    }
}

impl stored::Plan {
    /// Returns the open form.
    #[doc(hidden)]
    #[must_use]
    pub fn load(&self) -> Plan {
        Plan { scenario: self.scenario.load(), seed: self.seed, interventions: load_steps(&self.interventions) }
    }
}

impl Header {
    /// Returns the stored form.
    #[must_use]
    pub fn store(&self) -> stored::Header {
        stored::Header { abi: self.abi, guests: self.guests.clone(), plan: self.plan.store() }
    }
}

impl stored::Header {
    /// Returns the open form.
    #[doc(hidden)]
    #[must_use]
    pub fn load(&self) -> Header {
        Header { abi: self.abi, guests: self.guests.clone(), plan: self.plan.load() }
    }
}

/// Returns the stored form of steps.
#[must_use]
pub fn store_steps(steps: &[Step]) -> Vec<stored::Step> {
    steps.iter().map(Step::store).collect()
}

/// Returns the open form of steps.
#[must_use]
pub fn load_steps(steps: &[stored::Step]) -> Vec<Step> {
    steps.iter().map(stored::Step::load).collect()
}
