//! The keys that say when a program runs: `start`, `restart`, and the table `[setup]`.
//!
//! Users build a [`Program`] from all its fields, so it keeps these keys in [`Program::log`], under names that no rule can have.
//! `[setup]` becomes the last client.

use super::Program;
use crate::Scenario;
use crate::fact::Fact;
use crate::mistake::in_words;
use crate::step::When;
use raftbox_check::programs::Starts;
use raftbox_event::units::Span;
use raftbox_event::{NodeId, SERVERS_MAX};
use toml::de::{DeTable, DeValue};
use toml::{Table, Value};

/// Each key, with its name in [`Program::log`].
pub(crate) const KEYS: [(&str, &str); 2] = [("start", START), ("restart", RESTART)];
const START: &str = "(start)";
const RESTART: &str = "(restart)";
const IS_SETUP: &str = "(setup)";
pub(crate) const SETUP: &str = "setup";

/// The path of a wrong key, and the mistake.
type Wrong = (String, String);

/// Reads the value of `start`: a time or a fact.
fn when(text: &str) -> Result<When, String> {
    if text.starts_with(|first: char| first.is_ascii_digit()) {
        text.parse().map(When::At)
    } else {
        text.parse::<Fact>().map(When::Once)
    }
}

impl Program {
    /// Returns the rules for its log, each with its key.
    pub(super) fn rules(&self) -> impl Iterator<Item = (&String, &String)> {
        self.log.iter().filter(|(key, _)| ![START, RESTART, IS_SETUP].contains(&key.as_str()))
    }

    pub(super) fn is_setup(&self) -> bool {
        self.log.contains_key(IS_SETUP)
    }

    /// Checks these keys. The error has the wrong one, and the mistake.
    pub(super) fn check_start(&self, is_client: bool, scenario: &Scenario) -> Result<(), Wrong> {
        let wrong = |key: &str, what: String| (format!(".{key}"), what);
        match self.log.get(START).map(|text| when(text)).transpose() {
            Err(what) => {
                return Err(wrong(
                    "start",
                    format!("start {what}. To wait for output, write \"S1 has printed ready\""),
                ));
            }
            Ok(Some(_)) if self.boot.is_some_and(|boot| boot > 1) => {
                return Err(wrong("start", "only the first program of a machine has `start`".into()));
            }
            Ok(Some(When::At(at))) if at >= scenario.duration => {
                return Err(wrong(
                    "start",
                    format!("start is {at}; expected less than for, which is {}", scenario.duration),
                ));
            }
            Ok(Some(When::Once(fact))) => {
                fact.check(scenario.nodes, scenario.client_count()).map_err(|what| wrong("start", what))?;
            }
            Ok(_) => {}
        }
        match self.log.get(RESTART).map(|text| text.parse::<Span>()) {
            Some(_) if is_client => Err(wrong("restart", "only a server has `restart`".into())),
            Some(Err(what)) => Err(wrong("restart", format!("restart {what}"))),
            Some(Ok(pause)) if pause.0 < 1_000 => {
                Err(wrong("restart", format!("restart is {pause}; expected at least 1ms")))
            }
            _ => Ok(()),
        }
    }
}

impl Scenario {
    /// Returns the servers, and the clients that are programs.
    #[doc(hidden)]
    pub fn machines(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.nodes).chain((1..=self.client_programs()).map(|client| SERVERS_MAX + client))
    }

    /// Returns the programs that a machine runs, in order.
    pub(super) fn run_by(&self, node: NodeId) -> impl Iterator<Item = &Program> {
        self.programs_of(node).into_iter().filter_map(|(_, place)| Some(self.programs().nth(place)?.1))
    }

    /// Returns the time or the fact for which a machine waits before its first start.
    #[doc(hidden)]
    #[must_use]
    pub fn start_of(&self, node: NodeId) -> Option<When> {
        when(self.run_by(node).next()?.log.get(START)?).ok()
    }

    /// Returns the time after which a server starts again if it exits.
    #[doc(hidden)]
    #[must_use]
    pub fn restart_of(&self, node: NodeId) -> Option<Span> {
        self.run_by(node).find_map(|program| program.log.get(RESTART))?.parse().ok()
    }

    /// Returns the machine that runs `[setup]`.
    #[doc(hidden)]
    #[must_use]
    pub fn setup_machine(&self) -> Option<NodeId> {
        self.programs().any(|(_, program)| program.is_setup()).then(|| SERVERS_MAX + self.client_programs())
    }

    /// Returns the checks of these keys.
    pub(super) fn start_checks(&self) -> Starts {
        let late = self.machines().filter_map(|node| Some((node, self.run_by(node).next()?.log.get(START)?.clone())));
        let restarted = (1..=self.nodes).filter(|node| self.restart_of(*node).is_some());
        Starts::new(late.collect(), restarted.collect(), self.setup_machine().map(|node| (node, self.duration.0)))
    }

    /// Returns the number of clients that are programs, without `[setup]`.
    #[doc(hidden)]
    #[must_use]
    pub fn testing_clients(&self) -> u32 {
        self.client_programs() - u32::from(self.setup_machine().is_some())
    }
}

/// Removes these keys from a file that is read without its profile, so that the rest can be checked.
pub(crate) fn removed(file: &mut DeTable<'_>) {
    fn from(program: &mut DeValue<'_>) {
        let DeValue::Table(program) = program else { return };
        KEYS.iter().for_each(|(key, _)| drop(program.remove(*key)));
        if let Some(DeValue::Array(others)) = program.get_mut("other").map(toml::Spanned::get_mut) {
            others.iter_mut().for_each(|other| from(other.get_mut()));
        }
    }
    file.remove(SETUP);
    for key in ["program", "client"] {
        file.get_mut(key).into_iter().for_each(|program| from(program.get_mut()));
    }
}

/// Calls a function for the table of each program in a file, with its key.
fn each(file: &mut Table, change: &mut dyn FnMut(String, &mut Table) -> Result<(), Wrong>) -> Result<(), Wrong> {
    for key in ["program", "client", SETUP] {
        let Some(program) = file.get_mut(key).and_then(Value::as_table_mut) else { continue };
        change(key.to_owned(), program)?;
        let others = program.get_mut("other").and_then(Value::as_array_mut).into_iter().flatten();
        for (place, other) in others.filter_map(Value::as_table_mut).enumerate() {
            change(format!("{key}.other.{place}"), other)?;
        }
    }
    Ok(())
}

fn keep(program: &mut Table, name: &str, value: Value) {
    if let Some(log) = program.entry("log").or_insert_with(|| Table::new().into()).as_table_mut() {
        log.insert(name.into(), value);
    }
}

/// Moves these keys of a file to the places where a scenario has them.
pub(crate) fn hide(file: &mut Table) -> Result<(), Wrong> {
    each(file, &mut |path, program| {
        for (key, name) in KEYS {
            match program.remove(key) {
                Some(text @ Value::String(_)) => keep(program, name, text),
                Some(_) => {
                    return Err((
                        format!("{path}.{key}"),
                        format!("expected a time in quotation marks, such as {key} = \"1s\""),
                    ));
                }
                None => {}
            }
        }
        Ok(())
    })?;
    let Some(setup) = file.remove(SETUP) else { return Ok(()) };
    if !setup.is_table() {
        return Err((SETUP.into(), "expected one table, [setup]".into()));
    }
    let wrong = |error: toml::de::Error| (SETUP.to_owned(), in_words(error.message()));
    let (Program { nodes, .. }, mut setup): (_, Table) =
        (setup.clone().try_into().map_err(wrong)?, setup.try_into().map_err(wrong)?);
    if !nodes.is_empty() {
        return Err((format!("{SETUP}.nodes"), "[setup] runs on a machine of its own, and has no `nodes`".into()));
    }
    keep(&mut setup, IS_SETUP, "".into());
    let Some(client) = file.get_mut("client").and_then(Value::as_table_mut) else {
        file.insert("client".into(), setup.into());
        return Ok(());
    };
    let last = client.get("count").and_then(Value::as_integer).unwrap_or(1).saturating_add(1);
    client.insert("count".into(), last.into());
    setup.insert("nodes".into(), vec![format!("C{last}")].into());
    if let Some(others) = client.entry("other").or_insert_with(|| Value::Array(Vec::new())).as_array_mut() {
        others.push(setup.into());
    }
    Ok(())
}

/// Undoes [`hide`].
#[cfg(not(target_family = "wasm"))]
pub(crate) fn show(file: &mut Table) {
    let is_setup = |program: &Value| program.get("log").is_some_and(|log| log.get(IS_SETUP).is_some());
    let setup = match file.get_mut("client") {
        Some(client) if is_setup(client) => file.remove("client"),
        Some(Value::Table(client)) => {
            let others = client.get_mut("other").and_then(Value::as_array_mut);
            let setup = others.and_then(|others| others.pop_if(|last| is_setup(last)));
            if let (Some(Value::Integer(count)), Some(_)) = (client.get_mut("count"), &setup) {
                *count -= 1;
            }
            setup
        }
        _ => None,
    };
    file.extend(setup.map(|setup| (SETUP.to_owned(), setup)));
    let shown = each(file, &mut |path, program| {
        let Some(Value::Table(mut log)) = program.remove("log") else { return Ok(()) };
        program.extend(KEYS.iter().filter_map(|(key, name)| Some(((*key).to_owned(), log.remove(*name)?))));
        if path == SETUP {
            program.remove("nodes");
        } else if !log.is_empty() {
            program.insert("log".into(), log.into());
        }
        Ok(())
    });
    shown.expect("this change cannot fail");
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "nodes = 2\n[program]\ngo = '.'\nstart = 'a leader is known'\nrestart = '1s'\nlog.leader = 'boss'\n\
        [[program.other]]\ngo = '.'\nnodes = ['S1']\n[setup]\ngo = '.'\nstart = '2s'\n";

    fn read(text: &str) -> Result<Scenario, String> {
        Scenario::read("a", text, None).map_err(|mistake| mistake.to_string())
    }

    #[test]
    fn the_keys_are_written_where_they_were_read() {
        for (client, clients) in [("", 0), ("[client]\ngo = '.'\ncount = 2", 2)] {
            let scenario = read(&format!("{FILE}{client}")).unwrap();
            let setup = SERVERS_MAX + clients + 1;
            assert_eq!((scenario.testing_clients(), scenario.setup_machine()), (clients, Some(setup)));
            assert_eq!([1, 2].map(|node| scenario.restart_of(node)), [None, Some(Span(1_000_000))]);
            assert!(matches!(
                [1, 2, setup].map(|node| scenario.start_of(node)),
                [None, Some(When::Once(_)), Some(When::At(_))]
            ));
            let mut file = scenario.to_table();
            file.retain(|key, _| matches!(key, "nodes" | "program" | "client" | "setup"));
            assert!(!file.to_string().contains('('), "{file}");
            assert_eq!(read(&file.to_string()).unwrap(), scenario);
        }
    }

    #[test]
    fn a_wrong_key_is_refused_with_its_place() {
        for (old, new, place, why) in [
            ("a leader is known", "later", "4:1", "expected a quantity"),
            ("a leader is known", "S3 has printed x", "4:1", "S3"),
            ("'1s'", "true", "5:1", "such as restart = \"1s\""),
            ("'1s'", "'0s'", "5:1", "at least 1ms"),
            ("'2s'", "'1h'", "12:1", "less than for"),
            ("start = '2s'", "restart = '2s'", "12:1", "only a server"),
            ("start = '2s'", "protocol = 'http'", "12:1", "only [client]"),
            ("start = '2s'", "arg = 1", "10:2", "did you mean args"),
        ] {
            let mistake = read(&format!("{}[client]\ngo = '.'", FILE.replace(old, new))).unwrap_err();
            assert!(mistake.starts_with(&format!("a:{place}: ")) && mistake.contains(why), "{mistake}");
        }
    }
}
