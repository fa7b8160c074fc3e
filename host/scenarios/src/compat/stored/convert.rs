//! Converts between the open types and their stored counterparts.
//!
//! raftbox works on the *open* types, such as [`Scenario`], which grow with each release. Run files, links and users of
//! the library have the *stored* types, such as [`stored::Scenario`], which must never change. `store` converts from
//! open to stored, and `load` converts back. In this file, a type without `stored::` is the open one.
//!
//! Both functions copy the fields that the two types share. A stored type keeps all newer data where no user's file can
//! put anything:
//!
//! | newer data | where the stored type keeps it |
//! |---|---|
//! | most keys | as JSON in two entries of the settings `node`, under names that no setting can have |
//! | `start`, `restart` and later keys of a program | in its log rules `log`, under names that no rule can have |
//! | the program `[setup]` | as one more client, with a mark in its `log` |
//! | *verbs*: the actions of steps | in a private field of the condition (`Fact`) of an `expect` step |
//!
//! A new key needs its name in [`later_keys`]. A new verb needs nothing here. A key is not stored while it has the
//! default of its type, so runs without it keep their digests.

use super::added::{AddedAct, AddedKeys};
use super::packed_keys::{JsonField, PackedKeys, TableFields};
use crate::compat::stored;
use crate::fact::Fact;
use crate::plan::{Header, Plan};
use crate::step::{Act, Name, Step};
use crate::{Clocks, Disk, Faults, Program, Scenario, Setting, WrongKey};
use raftbox_event::Endpoint;
use std::str::FromStr;

// The entries in `node` of a stored scenario. The name of a real setting has no space.
const ADDED_KEYS: PackedKeys<Scenario> = PackedKeys { entry_name: "added keys", list_fields: added_keys };
const LATER_KEYS: PackedKeys<Scenario> = PackedKeys { entry_name: "later keys", list_fields: later_keys };

// The entries in `log` of a stored program. The name of a real rule has no parentheses.
const LATER_PROGRAM_KEYS: PackedKeys<Program> =
    PackedKeys { entry_name: "(later keys)", list_fields: later_keys_of_program };
const START_ENTRY: &str = "(start)";
const RESTART_ENTRY: &str = "(restart)";
const SETUP_MARK: &str = "(setup)";

/// Lists fields as [`TableFields`]. For example, `keys!(scenario.disk: size rot)` has the name `"disk"`, and borrows
/// `scenario.disk.size` and `scenario.disk.rot`.
macro_rules! keys {
    ($table:ident: $($key:ident)*) => {
        TableFields {
            name: stringify!($table),
            fields: vec![$((stringify!($key), &mut $table.$key as &mut dyn JsonField)),*],
        }
    };
    ($outer:ident.$table:ident: $($key:ident)*) => {
        TableFields {
            name: stringify!($table),
            fields: vec![$((stringify!($key), &mut $outer.$table.$key as &mut dyn JsonField)),*],
        }
    };
}

/// The keys after release 0.1.3, with one `keys!` for each table. Their order is part of a digest, so a new one goes to
/// the end.
fn later_keys(scenario: &mut Scenario) -> Vec<TableFields<'_>> {
    vec![
        keys!(scenario: excuses learners operator known limits hosts election has_rules_of_0_1_7),
        keys!(scenario.faults: walk upgrade unsafe_replace rare lag moves comebacks read_fails open_fails density client_slowdown),
        keys!(scenario.disk: memory),
    ]
}

/// The keys of a program's table after release 0.1.3. A new one goes to the end here too.
fn later_keys_of_program(program: &mut Program) -> Vec<TableFields<'_>> {
    vec![keys! {
        program: missing group version upgrade tap syncs request delete stale_reads folders ports exits rescue pass_env
    }]
}

/// The keys of release 0.1.3. [`AddedKeys`] reads the same JSON, so this list cannot grow.
fn added_keys(scenario: &mut Scenario) -> Vec<TableFields<'_>> {
    let mut tables = vec![
        keys!(scenario.faults: kill terminate blackout bridge leader after),
        keys!(scenario.disk: names size stale_cache rot),
        keys!(scenario.clock: date),
    ];
    if let Some(client) = &mut scenario.client {
        tables.push(keys!(client: headers answer mismatch rejected unknown padding workload release state admin));
    }
    tables
}

/// Defines `store_common` and `load_common` for each open type and its stored counterpart. They clone the listed
/// fields, and give all others their defaults. The stored fields after `converted` cannot simply be cloned, so the
/// caller fills them in.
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
        for keys in [ADDED_KEYS, LATER_KEYS] {
            if let Some(json) = keys.pack(&mut with_entries) {
                with_entries.node.insert(keys.entry_name.into(), Setting::Text(json));
            }
        }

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

    /// Stores `[client]`, with `[setup]` as the last client. [`take_setup`] undoes this.
    ///
    /// ```text
    /// open                          stored
    /// client = { count = 2, .. }    client = { count = 3, .. }
    /// setup = { go = "init" }       client.other = [{ go = "init", nodes = ["C3"], log."(setup)" = "" }]
    /// ```
    fn store_clients(&self) -> Option<stored::Program> {
        let client = self.client.as_ref().map(Program::store);
        let Some(mut setup) = self.setup.as_ref().map(Program::store) else { return client };
        setup.log.insert(SETUP_MARK.into(), String::new());

        // Without a real client, the setup is the whole table.
        let Some(mut client) = client else { return Some(setup) };

        let count = self.client_programs().saturating_add(1);
        client.count = Some(count);
        setup.nodes = vec![Name(Endpoint::Client(count))];
        client.other.push(setup);
        Some(client)
    }
}

impl stored::Scenario {
    /// Returns the open form of a scenario that has passed its [check](Self::check). It leaves out values that the
    /// check refuses.
    #[must_use]
    pub fn load(&self) -> Scenario {
        self.load_noting_mistakes(&mut Vec::new())
    }

    /// Checks a scenario from outside, and returns its open form.
    pub fn load_checked(&self) -> Result<Scenario, WrongKey> {
        let mut mistakes = Vec::new();
        let scenario = self.load_noting_mistakes(&mut mistakes);
        if let Some(mistake) = mistakes.into_iter().next() {
            return Err(mistake);
        }
        scenario.check()?;
        Ok(scenario)
    }

    /// Returns the open form. A value that cannot be parsed keeps its default, and adds to `mistakes`.
    fn load_noting_mistakes(&self, mistakes: &mut Vec<WrongKey>) -> Scenario {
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

        // The entries must leave `node`, or the nodes would get them as settings.
        for keys in [ADDED_KEYS, LATER_KEYS] {
            if let Some(json) = scenario.node.remove(keys.entry_name) {
                keys.unpack(&json.to_string(), &mut scenario, mistakes);
            }
        }
        scenario
    }

    /// Returns the keys that this type has no field for. Faults that are switched off are left out.
    #[must_use]
    pub fn added(&self) -> AddedKeys {
        let mut added = match self.node.get(ADDED_KEYS.entry_name) {
            Some(json) => serde_json::from_str(&json.to_string()).unwrap_or_default(),
            None => AddedKeys::default(),
        };
        for kind in &self.faults.without {
            added.faults.remove(kind);
        }
        added
    }

    /// Sets the keys that this type has no field for.
    pub fn set_added(&mut self, added: &AddedKeys) {
        self.node.remove(ADDED_KEYS.entry_name);
        if let Some(json) = added.to_json() {
            self.node.insert(ADDED_KEYS.entry_name.into(), Setting::Text(json));
        }
    }
}

/// Removes `[setup]` from the stored clients, and returns it.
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

impl Program {
    /// Returns the stored form, which has the newer keys among its log rules.
    fn store(&self) -> stored::Program {
        let mut stored = self.store_common();
        stored.protocol = self.protocol.as_ref().map(ToString::to_string);
        stored.other = self.other.iter().map(Self::store).collect();

        if let Some(start) = &self.start {
            stored.log.insert(START_ENTRY.into(), start.to_string());
        }
        if let Some(restart) = &self.restart {
            stored.log.insert(RESTART_ENTRY.into(), restart.to_string());
        }
        if let Some(json) = LATER_PROGRAM_KEYS.pack(&mut self.clone()) {
            stored.log.insert(LATER_PROGRAM_KEYS.entry_name.into(), json);
        }
        stored
    }
}

impl stored::Program {
    /// Returns the open form. `table` is the path of this program in mistakes, such as `client.other.0`.
    fn load(&self, table: &str, mistakes: &mut Vec<WrongKey>) -> Program {
        let mut program = self.load_common();
        program.protocol = parse_key(self.protocol.clone(), format!("{table}.protocol"), mistakes);

        // Take the newer keys out of the log rules.
        program.start = parse_key(program.log.remove(START_ENTRY), format!("{table}.start"), mistakes);
        program.restart = parse_key(program.log.remove(RESTART_ENTRY), format!("{table}.restart"), mistakes);
        if let Some(json) = program.log.remove(LATER_PROGRAM_KEYS.entry_name) {
            LATER_PROGRAM_KEYS.unpack(&json, &mut program, mistakes);
        }

        for (index, other) in self.other.iter().enumerate() {
            program.other.push(other.load(&format!("{table}.other.{index}"), mistakes));
        }
        program
    }
}

/// Parses the text of an optional key. A wrong text gives `None`, and adds to `mistakes`.
fn parse_key<T: FromStr<Err = String>>(text: Option<String>, key: String, mistakes: &mut Vec<WrongKey>) -> Option<T> {
    match text?.parse() {
        Ok(value) => Some(value),
        Err(what) => {
            mistakes.push(WrongKey { key, what });
            None
        }
    }
}

/// An action that [`stored::Act`] has no variant for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Carried {
    act: Act,
    /// The same action, if release 0.1.3 had it. [`stored::Act::added`] returns a reference, so it must live here.
    added: Option<AddedAct>,
}

/// Stores a newer action inside an `expect` step whose fact is always true. A [`Fact`] has no public fields, so it can
/// have one more without breaking users' code.
fn wrap_in_expect(act: Act) -> stored::Act {
    let added = if let Act::Kill(node) = act { Some(AddedAct::Kill(node)) } else { None };
    let mut fact = Fact::always();
    fact.carried = Some(Box::new(Carried { act, added }));
    stored::Act::Expect(fact)
}

/// Defines `store` and `load` for actions. The listed variants exist in both types, with the same fields.
macro_rules! common_variants {
    ($($variant:ident $fields:tt)*) => {
        impl Act {
            /// Returns the stored form.
            #[must_use]
            pub fn store(self) -> stored::Act {
                match self {
                    $(Self::$variant $fields => stored::Act::$variant $fields,)*
                    newer => wrap_in_expect(newer),
                }
            }
        }

        impl stored::Act {
            /// Returns the open form.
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
        wrap_in_expect(Act::Kill(node))
    }
}

impl stored::Act {
    /// Returns the added action that this one carries.
    #[must_use]
    pub fn added(&self) -> Option<&AddedAct> {
        let Self::Expect(fact) = self else { return None };
        fact.carried.as_ref()?.added.as_ref()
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
