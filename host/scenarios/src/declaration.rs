//! The declaration of a guest: the settings that are worth testing, and the random faults that not every Raft survives.
//!
//! A guest has it as a text in its module, so that raftbox can read it without running the guest:
//!
//! ```toml
//! survives = ["replace"]
//!
//! [draw]
//! batch = [1, 8, 64]
//! ```
//!
//! Tools that start new runs merge it into the scenario. So a plan is complete, and a replay needs no declaration.
//!
//! The built-in scenarios and profiles are written for the built-in node. For another guest, [`Scenario::fit`] replaces what
//! is specific to that node. What a user's own file says stays.

use super::mistake::{Mistake, find, unknown};
use super::swarm::SNAPSHOT_BYTES;
use super::{Scenario, Setting, version};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The random faults that only nodes with a declaration get. `replace` brings a member back under its old number, with an
/// empty disk, which many Rafts forbid. The claim has a condition: [`raftbox_check::assumptions::NUMBERS`].
const DECLARED: &[&str] = &["replace"];

/// The switches that a walk draws for any guest.
pub const SWITCHES: [&str; 5] = ["no_op", "pre_vote", "sticky_leader", "check_quorum", "lease"];

/// The declaration of a guest.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Declaration {
    /// The random faults that it survives, although not every Raft does.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub survives: Vec<String>,
    /// The useful values of its settings, by name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub draw: BTreeMap<String, Vec<Setting>>,
}

impl Declaration {
    /// Whether the guest survives this kind of fault.
    fn has(&self, kind: &str) -> bool {
        self.survives.iter().any(|survived| survived == kind)
    }

    /// Reads a declaration.
    ///
    /// # Errors
    /// The first mistake, with its place.
    pub fn read(text: &str) -> Result<Self, Mistake> {
        const FILE: &str = "declaration";
        let declaration: Self = crate::reader::read_file(FILE, text)?;
        let mistake = |key: &str, what| Mistake::at(FILE, text, find(text, key), what);
        if let Some(kind) = declaration.survives.iter().find(|kind| !DECLARED.contains(&kind.as_str())) {
            return Err(mistake("survives", unknown("random fault to declare", kind, DECLARED)));
        }
        version::check_draws(&declaration.draw).map_err(|wrong| mistake(&wrong.key, wrong.what))?;
        if let Some((key, _)) = declaration.draw.iter().find(|(_, values)| values.is_empty()) {
            return Err(mistake(&format!("draw.{key}"), format!("{key} has no values; expected at least one")));
        }
        Ok(declaration)
    }
}

/// The keys that a user's own scenario file writes.
#[derive(Clone, Copy, Debug, Default)]
#[doc(hidden)]
pub struct OwnFile<'a> {
    /// The text of the file; empty for a built-in scenario.
    pub text: &'a str,
    /// The variant in use.
    pub variant: Option<&'a str>,
}

impl OwnFile<'_> {
    /// Whether the file or its variant has a key, for example `faults.replace`.
    #[doc(hidden)]
    #[must_use]
    pub fn has(&self, key: &str) -> bool {
        let in_variant = |variant| find(self.text, &format!("variant.{variant}.{key}")).is_some();
        !self.text.is_empty() && (find(self.text, key).is_some() || self.variant.is_some_and(in_variant))
    }
}

impl Scenario {
    /// Gives all nodes a setting. Seeds do not draw it then.
    #[doc(hidden)]
    pub fn set(&mut self, key: &str, setting: Setting) {
        self.keep_snapshot_bytes(key);
        self.node.insert(key.to_owned(), setting);
    }

    /// Removes the sizes of snapshots that seeds draw, if a setting replaces them.
    fn keep_snapshot_bytes(&mut self, key: &str) {
        if let Some(compact) = self.faults.compact.as_mut().filter(|_| key == SNAPSHOT_BYTES) {
            compact.at.clear();
        }
    }

    /// Lets the settings in a user's own file win over those that seeds draw.
    #[doc(hidden)]
    pub fn prefer(&mut self, written: OwnFile<'_>) {
        if written.has("node.snapshot_bytes") && !written.has("faults.compact") {
            self.keep_snapshot_bytes(SNAPSHOT_BYTES);
        }
    }

    /// Fits a built-in scenario to a guest with this declaration: seeds draw the settings of this guest, and only faults happen
    /// that it survives.
    pub fn fit_guest(&mut self, declaration: &Declaration) {
        self.fit_except(declaration, &|_| false);
    }

    /// Fits a scenario to a guest with this declaration, except for what a user's own file says: seeds draw the settings of
    /// this guest, and only faults happen that it survives.
    #[doc(hidden)]
    pub fn fit(&mut self, declaration: &Declaration, written: OwnFile<'_>) {
        self.fit_except(declaration, &|key| written.has(key));
    }

    /// Fits a scenario to a guest, except for some keys. The page calls this without a reader for TOML.
    fn fit_except(&mut self, declaration: &Declaration, has: &dyn Fn(&str) -> bool) {
        let is_written = |key: &str| has(&format!("draw.{key}"));
        // The keys stay, with empty lists: a link stores only the differences from the profile, and cannot remove a key.
        let stays = |key: &str| is_written(key) || self.faults.walk && SWITCHES.contains(&key);
        self.draw.iter_mut().filter(|(key, _)| !stays(key)).for_each(|(_, values)| values.clear());
        if self.faults.swarm || self.faults.walk {
            let declared = declaration.draw.iter().filter(|(key, _)| !is_written(key));
            self.draw.extend(declared.map(|(key, values)| (key.clone(), values.clone())));
        }
        for kind in self.left_to_declarations(has) {
            self.faults.without.retain(|off| off != kind || !declaration.has(kind));
        }
        self.spare_except(declaration, has);
    }

    /// Switches off the faults that another build in the cluster does not survive, unless a user's own file asks for them.
    #[doc(hidden)]
    pub fn spare(&mut self, declaration: &Declaration, written: OwnFile<'_>) {
        self.spare_except(declaration, &|key| written.has(key));
    }

    fn spare_except(&mut self, declaration: &Declaration, has: &dyn Fn(&str) -> bool) {
        for kind in self.left_to_declarations(has).filter(|kind| !declaration.has(kind)) {
            self.faults.switch_off(kind).expect("it is a kind");
        }
    }

    /// Returns the faults that happen only if the guests declare them.
    fn left_to_declarations<'a>(&self, has: &'a dyn Fn(&str) -> bool) -> impl Iterator<Item = &'static str> + use<'a> {
        let is_forced = self.faults.unsafe_replace;
        DECLARED.iter().copied().filter(move |kind| !is_forced && !has(&format!("faults.{kind}")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn declaration() -> Declaration {
        Declaration::read("draw.batch = [1, 8]\ndraw.fsync = [\"1ms\", true]").unwrap()
    }

    /// The settings that seeds draw.
    fn drawn(scenario: &Scenario) -> Vec<&str> {
        scenario.draw.iter().filter(|(_, values)| !values.is_empty()).map(|(key, _)| key.as_str()).collect()
    }

    fn fitted(text: &str, declaration: &Declaration) -> Scenario {
        let mut scenario = Scenario::read("a", text, None).unwrap();
        scenario.fit(declaration, OwnFile { text, variant: None });
        scenario.check().unwrap();
        scenario
    }

    #[test]
    fn a_scenario_gets_the_settings_of_its_guest_and_only_faults_that_it_survives() {
        let mut chaos = Scenario::built_in("chaos", None).unwrap();
        let own = chaos.draw.clone();
        assert!(!own.is_empty());
        chaos.fit(&declaration(), OwnFile::default());
        assert!(own.keys().all(|key| chaos.draw[key].is_empty()));
        assert_eq!(drawn(&chaos), ["batch", "fsync"]);
        assert_eq!(chaos.faults.without, ["replace"]);
        let robust = Declaration::read("survives = [\"replace\"]").unwrap();
        let chaos = fitted("profile = \"chaos\"", &robust);
        assert_eq!((drawn(&chaos).len(), chaos.faults.without.len()), (0, 0));
        assert_eq!(
            drawn(&fitted("[faults]", &declaration())),
            [""; 0],
            "only scenarios with a swarm draw by themselves"
        );
    }

    #[test]
    fn what_a_file_says_itself_stays() {
        let text = "profile = \"chaos\"\n[draw]\nbatch = [5]\nfsync = []\nother = [1]\n[faults]\nreplace = true";
        let scenario = fitted(text, &declaration());
        assert_eq!(scenario.draw["batch"], [Setting::Number(5)]);
        assert_eq!(drawn(&scenario), ["batch", "other"]);
        assert_eq!(scenario.faults.without, [""; 0]);
    }

    #[test]
    fn a_setting_wins_over_those_that_are_drawn() {
        let sizes = |text: &str| {
            let mut scenario = Scenario::read("a", text, None).unwrap();
            scenario.prefer(OwnFile { text, variant: None });
            scenario.faults.compact.unwrap().at.len()
        };
        assert_eq!(sizes("profile = \"chaos\"\n[node]\nsnapshot_keep = 3"), 5);
        assert_eq!(sizes("profile = \"chaos\"\n[node]\nsnapshot_bytes = \"1KiB\""), 0);
        let mut chaos = Scenario::built_in("chaos", None).unwrap();
        chaos.set(SNAPSHOT_BYTES, Setting::Number(7));
        assert!(chaos.faults.compact.unwrap().at.is_empty());
    }

    #[test]
    fn a_wrong_declaration_is_refused_with_its_place() {
        let wrong = |text: &str| Declaration::read(text).unwrap_err().to_string();
        for (text, expected) in [
            (
                "survives = [\"wipe\"]",
                "declaration:1:1: there is no random fault to declare \"wipe\"; available: replace",
            ),
            ("draw.batch = []", "declaration:1:6: batch has no values; expected at least one"),
            ("draw.Batch = [1]", "declaration:1:1: \"Batch\" is not a setting name"),
            ("draws.batch = [1]", "declaration:1:1: unknown key `draws`; available: survives, draw"),
            ("draw.batch = [-1]", "declaration:1:15: "),
        ] {
            assert!(wrong(text).starts_with(expected), "{}", wrong(text));
        }
    }
}
