//! The keys that releases after 0.1.2 added to scenarios.
//!
//! Users build a [`Scenario`] and its [`Faults`](crate::Faults) from all their fields, so these cannot get more. A file has the
//! new keys where they belong, such as `faults.kill`. A scenario keeps them all as one entry of [`Scenario::node`], under a name
//! that no setting can have. So digests, run files, links and ledgers include them, and stay as they were without them.

use crate::faults::AddedFaults;
use crate::mistake::in_words;
use crate::program::{AddedClient, AddedClock, AddedDisk, start};
use crate::{Scenario, Setting};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use toml::de::{DeTable, DeValue};
use toml::{Table, Value};

/// The keys that [`Scenario`] has no field for, in the shape that they have in a file.
///
/// ```
/// # mod raftbox { pub use raftbox_scenario as scenario; }
/// use raftbox::scenario::Scenario;
///
/// let text = "program.go = './server'\nfaults.kill = { every = '3s', lasts = '1s' }";
/// let mut scenario = Scenario::read("cluster.toml", text, None).unwrap();
/// let mut added = scenario.added();
/// added.faults.terminate = added.faults.kill.take();
/// scenario.set_added(&added);
/// assert!(scenario.added().faults.has("terminate"));
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct AddedKeys {
    /// Random faults.
    #[serde(skip_serializing_if = "is_default")]
    pub faults: AddedFaults,
    /// The disks of programs.
    #[serde(skip_serializing_if = "is_default")]
    pub disk: AddedDisk,
    /// The clocks of programs.
    #[serde(skip_serializing_if = "is_default")]
    pub clock: AddedClock,
    /// The built-in client.
    #[serde(skip_serializing_if = "is_default")]
    pub client: AddedClient,
}

/// The table and the name of each key. The top level is the table "".
fn paths() -> impl Iterator<Item = (&'static str, &'static str)> {
    let tables = [
        ("faults", AddedFaults::KINDS),
        ("disk", AddedDisk::KEYS),
        ("clock", AddedClock::KEYS),
        ("client", AddedClient::KEYS),
    ];
    tables.into_iter().flat_map(|(table, keys)| keys.iter().map(move |key| (table, *key)))
}

/// Returns the added keys of the table that has these fields.
pub(super) fn beside(fields: &[&str]) -> Vec<&'static str> {
    let of = |wanted: &str| Vec::from_iter(paths().filter(|(table, _)| *table == wanted).map(|(_, key)| key));
    let has = |field: &str| !IS_BROWSER && fields.contains(&field);
    match () {
        () if has("sync_fails") => of("faults"),
        () if has("survive") && has("node") => of("disk"),
        () if has("ahead") => of("clock"),
        () if has("go_test") => [start::KEYS.map(|(key, _)| key).to_vec(), of("client")].concat(),
        () if has("program") => vec![start::SETUP],
        () => Vec::new(),
    }
}

/// Only programs have added keys, and a browser starts none. So the page leaves out the code for these keys.
const IS_BROWSER: bool = cfg!(target_family = "wasm");

/// The entry of [`Scenario::node`] that has the keys, as JSON.
const ENTRY: &str = "added keys";

pub(super) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Scenario {
    /// Returns the keys that this type has no field for. Faults that are switched off are left out.
    #[must_use]
    pub fn added(&self) -> AddedKeys {
        if IS_BROWSER {
            return AddedKeys::default();
        }
        let mut added = self.stored().unwrap_or_default();
        self.faults.without.iter().for_each(|kind| added.faults.leave_out(kind));
        added
    }

    /// Sets the keys that this type has no field for.
    ///
    /// # Panics
    /// Never: every field has a JSON form.
    pub fn set_added(&mut self, added: &AddedKeys) {
        self.node.remove(ENTRY);
        if !IS_BROWSER && !is_default(added) {
            let json = serde_json::to_string(added).expect("every field has a JSON form");
            self.node.insert(ENTRY.into(), Setting::Text(json));
        }
    }

    /// Whether an added key with this name is set. A browser can ask that too.
    pub(super) fn has_added(&self, key: &str) -> bool {
        self.node.get(ENTRY).is_some_and(|json| json.to_string().contains(&format!("\"{key}\":")))
    }

    fn stored(&self) -> serde_json::Result<AddedKeys> {
        self.node.get(ENTRY).map_or_else(|| Ok(AddedKeys::default()), |json| serde_json::from_str(&json.to_string()))
    }

    /// Returns the settings of all nodes: [`node`](Self::node) without the added keys.
    #[must_use]
    pub fn node_settings(&self) -> BTreeMap<String, Setting> {
        let mut settings = self.node.clone();
        settings.remove(ENTRY);
        settings
    }

    /// Returns the scenario as a file has it.
    ///
    /// # Panics
    /// Never: every field has a TOML form.
    #[doc(hidden)]
    #[cfg(not(target_family = "wasm"))]
    pub fn to_table(&self) -> Table {
        let form = "every field has a TOML form";
        let mut file = Table::try_from(Self { node: self.node_settings(), ..self.clone() }).expect(form);
        crate::lay(&mut file, &Table::try_from(self.added()).expect(form));
        start::show(&mut file);
        file
    }

    /// Checks the added keys. The error has the path of the wrong key, and the mistake.
    pub(super) fn check_added(&self) -> Result<(), (String, String)> {
        if IS_BROWSER {
            return Ok(());
        }
        let unknown = |error| ("node".to_owned(), format!("a later release of raftbox wrote this scenario: {error}"));
        let added = self.stored().map_err(unknown)?;
        self.check_added_to_programs(&added)?;
        added.faults.check(self.has_programs())
    }
}

/// Removes the added keys from a file that is read without its profile, so that the rest can be checked.
pub(super) fn removed(file: &mut DeTable<'_>) {
    if IS_BROWSER {
        return;
    }
    start::removed(file);
    for (table, key) in paths() {
        match file.get_mut(table).map(toml::Spanned::get_mut) {
            Some(DeValue::Table(table)) => drop(table.remove(key)),
            _ if table.is_empty() => drop(file.remove(key)),
            _ => {}
        }
    }
}

/// Removes the added keys from a file, and returns them. The error has the path of the wrong key, and the mistake.
pub(super) fn taken(file: &mut Table) -> Result<AddedKeys, (String, String)> {
    let (mut all, mut added) = (Table::new(), AddedKeys::default());
    if IS_BROWSER {
        return Ok(added);
    }
    start::hide(file)?;
    for (table, key) in paths() {
        let from = if table.is_empty() { Some(&mut *file) } else { file.get_mut(table).and_then(Value::as_table_mut) };
        let Some(value) = from.and_then(|from| from.remove(key)) else { continue };
        let (mut one, mut path) = (Table::from_iter([(key.to_owned(), value)]), key.to_owned());
        if !table.is_empty() {
            (one, path) = (Table::from_iter([(table.to_owned(), one.into())]), format!("{table}.{key}"));
        }
        crate::lay(&mut all, &one);
        // All earlier keys were right, so a mistake is in this one.
        added = all.clone().try_into().map_err(|error: toml::de::Error| (path, in_words(error.message())))?;
    }
    Ok(added)
}

#[cfg(test)]
mod tests {
    use super::*;

    const KILLS: &str = "program.go = '.'\n[faults]\nkill = { every = '2s', lasts = '1s' }\n";

    fn read(text: &str, variant: Option<&str>) -> Result<Scenario, String> {
        Scenario::read_variant("a", text, variant, None).map_err(|mistake| mistake.to_string())
    }

    #[test]
    fn an_added_key_is_written_where_it_was_read_and_is_no_setting() {
        let scenario = read(KILLS, None).unwrap();
        assert_eq!(scenario.added().faults.kill.unwrap().every.to_string(), "2s");
        assert!(scenario.node_settings().is_empty() && !scenario.settings(1)[0].1.contains_key(ENTRY));
        let mut file = scenario.to_table();
        assert_eq!(file["faults"]["kill"]["every"].as_str(), Some("2s"));
        file.retain(|key, _| matches!(key, "faults" | "program" | "node"));
        assert_eq!(read(&file.to_string(), None).unwrap().added(), scenario.added());
        let json = serde_json::to_string(&scenario).unwrap();
        assert_eq!(serde_json::from_str::<Scenario>(&json).unwrap(), scenario);
    }

    #[test]
    fn a_misspelt_key_is_answered_with_the_added_ones_too() {
        for (line, wanted) in [
            ("program.strat = '1s'", "did you mean start?"),
            ("client.heders = {}", "did you mean headers?"),
            ("faults.kil = {}", "did you mean kill?"),
            ("disk.nams = 'ext4'", "names"),
            ("clock.dat = ''", "date"),
            ("settup.go = '.'", "did you mean setup?"),
        ] {
            let mistake = read(&format!("program.go = '.'\n{line}"), None).unwrap_err();
            assert!(mistake.lines().next().unwrap().contains(wanted), "{mistake}");
        }
    }

    #[test]
    fn a_variant_and_a_switch_change_an_added_key() {
        let text = format!("{KILLS}[variant.off.faults]\nkill = false\n[variant.rare.faults]\nkill.every = '9s'\n");
        assert_eq!(read(&text, Some("off")).unwrap().added(), AddedKeys::default());
        assert_eq!(read(&text, Some("rare")).unwrap().added().faults.kill.unwrap().every.to_string(), "9s");
        let mut scenario = read(&text, None).unwrap();
        scenario.faults.switch_off("kill").unwrap();
        assert_eq!(scenario.added(), AddedKeys::default());
    }

    #[test]
    fn a_wrong_added_key_is_refused_with_its_place() {
        for (old, new, why) in [
            ("every", "evry", "unknown key `evry`"),
            ("'2s'", "'2us'", "expected at least 1ms"),
            ("program.go = '.'", "", "only programs get signals"),
        ] {
            let mistake = read(&KILLS.replace(old, new), None).unwrap_err();
            assert!(mistake.starts_with("a:3:1: ") && mistake.contains(why), "{mistake}");
        }
        for (keys, why) in [
            ("disk.names = 'xfs'", "available: ext4, posix"),
            ("disk.size = '1KiB'", "at least 1MiB"),
            ("clock.date = '2027-02-30'", "expected a day"),
            ("client = { go = '.', answer = 'value' }", "only a client for http"),
            ("client = { protocol = 'http', headers = { 'a b' = 'c' } }", "is no header"),
        ] {
            let mistake = read(&format!("program.go = '.'\n{keys}"), None).unwrap_err();
            assert!(mistake.starts_with("a:2:") && mistake.contains(why), "{mistake}");
        }
        assert!(read("disk.names = 'ext4'", None).unwrap_err().contains("only programs"));
        let mut later = read(KILLS, None).unwrap();
        later.node.insert(ENTRY.into(), Setting::Text("{\"date\":1}".into()));
        assert!(later.check().unwrap_err().1.starts_with("a later release"));
    }
}
