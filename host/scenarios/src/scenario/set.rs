//! Changes one key in a table of a scenario, as `--set network.loss=1/100` does.
//!
//! A shell removes quotation marks, so a value needs none. A range is written `5ms..10ms`.

use super::merge_tables;
use crate::mistake::describe_unknown;
use crate::program::chaos_faults_of_programs;
use crate::{FaultKind, OwnFile, Scenario, reader};
use serde::Serialize;
use serde::de::DeserializeOwned;
use toml::{Table, Value};

/// The tables whose keys can be set.
const TABLES: [&str; 6] = ["network", "disk", "clock", "clients", "faults", "limits"];

impl Scenario {
    /// Sets a key such as `network.loss`. The caller checks whether the scenario's values still fit together.
    ///
    /// # Errors
    /// If there is no such key, if it takes another kind of value, or if it has no effect in this scenario.
    pub fn set_key(&mut self, path: &str, text: &str) -> Result<(), String> {
        let (table, key) = path.split_once('.').unwrap_or((path, ""));
        let value = match table {
            "network" => set_in(&mut self.network, key, text)?,
            "disk" => set_in(&mut self.disk, key, text)?,
            "clock" => set_in(&mut self.clock, key, text)?,
            "clients" if self.has_programs() => return Err("[clients] is for guests, and has no effect here".into()),
            "clients" => set_in(&mut self.clients, key, text)?,
            "faults" if text == "false" && FaultKind::from_key(key).is_some() => {
                return Err(format!("another flag switches a fault off; write --without {key}"));
            }
            "faults" => {
                self.add_fault_of_paced_profile(key)?;
                set_in(&mut self.faults, key, text)?
            }
            "limits" if !self.has_programs() => return Err("[limits] is for programs, and has no effect here".into()),
            "limits" => set_in(self.limits.get_or_insert_default(), key, text)?,
            "node" => return Err(format!("a setting of the nodes needs no table; write {key}={text}")),
            _ => return Err(describe_unknown("table", table, &TABLES)),
        };

        let as_file = format!("{path} = {value}");
        match self.unused_keys(OwnFile { text: &as_file, variant: None }).into_iter().find(|unused| unused.key == path)
        {
            Some(unused) => Err(unused.what),
            None => Ok(()),
        }
    }

    /// Adds the kind of a key such as `kill.every`, if `chaos` would add it only after raftbox has timed the elections
    /// of the servers. Its values only stand in: raftbox then reads the file again, and repeats each `--set`.
    fn add_fault_of_paced_profile(&mut self, key: &str) -> Result<(), String> {
        let Some(kind) = key.split_once('.').and_then(|(kind, _field)| FaultKind::from_key(kind)) else {
            return Ok(());
        };
        if self.wants_pace()
            && !self.faults.has(kind)
            && let Some(fault) = chaos_faults_of_programs().get(kind.key())
        {
            set_in(&mut self.faults, kind.key(), &fault.to_string())?;
        }
        Ok(())
    }
}

/// Sets a key of a table, and returns the value that the text has turned out to mean.
fn set_in<T: Serialize + DeserializeOwned>(table: &mut T, key: &str, text: &str) -> Result<Value, String> {
    let current = Table::try_from(&*table).expect("every field has a TOML form");
    let with_value = |value: &Value| {
        let nested = key.rsplit('.').fold(value.clone(), |inner, name| Table::from_iter([(name.into(), inner)]).into());
        let mut changed = current.clone();
        merge_tables(&mut changed, nested.as_table().expect("a key has at least one part"));
        reader::read_table::<T>("", "", changed).map_err(|mistake| mistake.what)
    };

    // Try the text as a TOML value first, and then as a string. For example, `0` can be a number or the share `"0"`.
    if let Ok(value) = text.parse::<Value>()
        && let Ok(changed) = with_value(&value)
    {
        *table = changed;
        return Ok(value);
    }

    let value = match text.split_once("..") {
        Some((low, high)) => Value::from(vec![low, high]),
        None => Value::from(text),
    };
    *table = with_value(&value)?;
    Ok(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    const CRASHES: &str = "faults.crash = { every = '3s', lasts = '1s' }\n";

    fn set(path: &str, text: &str) -> Result<Scenario, String> {
        let mut scenario = Scenario::read("a", CRASHES, None).unwrap();
        scenario.set_key(path, text)?;
        Ok(scenario)
    }

    #[test]
    fn a_key_gets_the_value_that_a_file_would_give_it() {
        for (path, text, in_file) in [
            ("network.loss", "1/100", "'1/100'"),
            ("network.loss", "0", "'0'"),
            ("network.latency", "5ms..10ms", "['5ms', '10ms']"),
            ("disk.sync", "2ms", "'2ms'"),
            ("clients.count", "7", "7"),
            ("clients.mix", "[0, 0, 0, 1, 0, 0]", "[0, 0, 0, 1, 0, 0]"),
        ] {
            let expected = Scenario::read("a", &format!("{CRASHES}{path} = {in_file}"), None).unwrap();
            assert_eq!(set(path, text), Ok(expected), "{path}");
        }

        let rare_crashes = Scenario::read("a", &CRASHES.replace("3s", "9s"), None).unwrap();
        assert_eq!(set("faults.crash.every", "9s"), Ok(rare_crashes));
    }

    #[test]
    fn a_wrong_or_useless_key_is_refused() {
        for (path, text, reason) in [
            ("network.los", "0", "loss"),
            ("netwrok.loss", "0", "network"),
            ("network.loss", "0.01", "1/100"),
            ("network.queue", "1KiB", "bandwidth"),
            ("faults.crash", "false", "write --without crash"),
            ("node.heartbeat", "1s", "write heartbeat=1s"),
        ] {
            let error = set(path, text).unwrap_err();
            assert!(error.contains(reason), "{path}: {error}");
        }
    }
}
