//! Reads the declaration of a guest, and fits a scenario to it.
//!
//! A *guest* is a Raft node written for raftbox. Its *declaration* names the settings that are worth testing, and the
//! random faults that it survives although not every Raft does. The declaration is a text in the guest's module, so
//! raftbox can read it without running the guest:
//!
//! ```toml
//! survives = ["replace"]
//!
//! [draw]
//! batch = [1, 8, 64]
//! ```
//!
//! With this one, each seed draws one of three values for the setting `batch`, and the fault `replace` may happen.
//!
//! The built-in scenarios, and the *profiles* that supply defaults, are written for the built-in node. For another
//! guest, [`Scenario::fit`] replaces the parts that are specific to that node. The order of precedence is:
//!
//! 1. the keys that a user's own file writes ([`OwnFile`]),
//! 2. the declaration,
//! 3. the built-in scenario or the profile.
//!
//! Tools fit the scenario before they start a new run. So a saved run is complete, and a replay needs no declaration.

use super::mistake::{Mistake, describe_unknown, find};
use super::swarm::SNAPSHOT_BYTES;
use super::{Scenario, Setting, version};
use raftbox_check::Timing;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The random faults that a guest gets only if it declares them. `replace` brings a member back under its old number,
/// with an empty disk, which many Rafts forbid. A guest need survive that only under the condition
/// [`raftbox_check::assumptions::NUMBERS`].
const OPT_IN_FAULTS: &[&str] = &["replace"];

/// The on/off settings that seeds draw in a *walk*, whatever the guest declares. A walk is a run of large random steps,
/// such as whole elections.
pub const WALK_SWITCHES: [&str; 5] = ["no_op", "pre_vote", "sticky_leader", "check_quorum", "lease"];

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
    fn survives_fault(&self, kind: &str) -> bool {
        self.survives.iter().any(|survived| survived == kind)
    }

    /// Reads a declaration.
    ///
    /// # Errors
    /// The first mistake, with its place.
    pub fn read(text: &str) -> Result<Self, Mistake> {
        const FILE: &str = "declaration";
        let declaration: Self = crate::reader::read_file(FILE, text)?;
        let mistake_at = |key: &str, what| Mistake::at(FILE, text, find(text, key), what);

        for kind in &declaration.survives {
            if !OPT_IN_FAULTS.contains(&kind.as_str()) {
                return Err(mistake_at("survives", describe_unknown("random fault to declare", kind, OPT_IN_FAULTS)));
            }
        }

        // The rules for `[draw]` are those of a scenario, except that no list may be empty.
        version::check_draws(&declaration.draw).map_err(|wrong| mistake_at(&wrong.key, wrong.what))?;
        for (key, values) in &declaration.draw {
            if values.is_empty() {
                return Err(mistake_at(&format!("draw.{key}"), format!("{key} has no values; expected at least one")));
            }
        }
        Ok(declaration)
    }
}

/// A user's own scenario file. A [`Scenario`] has all defaults filled in, so only this text shows which keys the user
/// wrote.
#[derive(Clone, Copy, Debug, Default)]
pub struct OwnFile<'a> {
    /// The text of the file; empty for a built-in scenario.
    pub text: &'a str,
    /// The name of the table `[variant.NAME]` in use, which overrides keys of the file.
    pub variant: Option<&'a str>,
}

impl OwnFile<'_> {
    /// Whether the file or its variant has a key, for example `faults.replace`.
    #[must_use]
    pub fn has(&self, key: &str) -> bool {
        if self.text.is_empty() {
            return false;
        }
        let is_in_text = |path: &str| find(self.text, path).is_some();
        is_in_text(key) || self.variant.is_some_and(|variant| is_in_text(&format!("variant.{variant}.{key}")))
    }
}

impl Scenario {
    /// Returns the times that `[node]` gives to the nodes.
    #[must_use]
    pub fn timing(&self) -> Timing {
        let time = |key: &str| self.node.get(key)?.value().ok()?.parse().ok();
        let default = Timing::default();
        Timing {
            heartbeat: time("heartbeat").unwrap_or(default.heartbeat),
            election_min: time("election_min").unwrap_or(default.election_min),
        }
    }

    /// Gives all nodes a setting. Seeds do not draw it then.
    pub fn pin_setting(&mut self, key: &str, setting: Setting) {
        if key == SNAPSHOT_BYTES {
            self.stop_drawing_snapshot_bytes();
        }
        self.node.insert(key.to_owned(), setting);
    }

    /// Removes the log sizes of the fault `compact`. Unlike a value from `[draw]`, a size that a seed draws from them
    /// would override `snapshot_bytes` in `[node]`.
    fn stop_drawing_snapshot_bytes(&mut self) {
        if let Some(compact) = &mut self.faults.compact {
            compact.at.clear();
        }
    }

    /// Lets the settings in a user's own file win over those that seeds draw.
    pub fn prefer_written_settings(&mut self, file: OwnFile<'_>) {
        if file.has("node.snapshot_bytes") && !file.has("faults.compact") {
            self.stop_drawing_snapshot_bytes();
        }
    }

    /// Fits a built-in scenario to a guest with this declaration: seeds draw the settings of this guest, and only
    /// faults happen that it survives.
    pub fn fit_guest(&mut self, declaration: &Declaration) {
        self.fit_unwritten_keys(declaration, &|_| false);
    }

    /// Gives nodes the memory that a node written as a script needs. Such a node takes no snapshots, so its log grows
    /// as long as the run lasts.
    ///
    /// Each boot clears the whole memory, and each size needs machine code of its own. So there are only a few sizes.
    pub fn fit_script(&mut self) {
        // The size depends on the duration in seconds.
        let mebibytes = match self.duration.0 / 1_000_000 {
            0..=60 => 8,
            61..=600 => 64,
            _ => 256,
        };
        self.arena.0 = self.arena.0.max(mebibytes << 20);
    }

    /// Heals all nodes when the faults end, and not only a majority. The basic Raft of the paper's figure 2 needs that.
    ///
    /// In that Raft, a leader that can send but not receive prevents each election. The remedy is only in section 6.2
    /// of the Raft thesis.
    pub fn heal_all_nodes(&mut self) {
        self.faults.core = false;
    }

    /// Like [`fit_guest`](Self::fit_guest), but keeps each key that a user's own file writes.
    pub fn fit(&mut self, declaration: &Declaration, file: OwnFile<'_>) {
        self.fit_unwritten_keys(declaration, &|key| file.has(key));
    }

    /// Fits a scenario to a guest, except for the keys that the user wrote.
    ///
    /// It takes a function instead of an [`OwnFile`], so that the web page can call it without a parser for TOML.
    fn fit_unwritten_keys(&mut self, declaration: &Declaration, is_written: &dyn Fn(&str) -> bool) {
        let is_written_draw = |setting: &str| is_written(&format!("draw.{setting}"));

        // Stop drawing the settings of the built-in node. Their keys stay, with empty lists: a share link stores only
        // the differences from the profile, and cannot remove a key.
        for (setting, values) in &mut self.draw {
            let is_walk_switch = self.faults.walk && WALK_SWITCHES.contains(&setting.as_str());
            if !is_written_draw(setting) && !is_walk_switch {
                values.clear();
            }
        }

        // Draw the guest's settings instead, but only if the scenario lets each seed vary its faults too.
        if self.faults.swarm || self.faults.walk {
            for (setting, values) in &declaration.draw {
                if !is_written_draw(setting) {
                    self.draw.insert(setting.clone(), values.clone());
                }
            }
        }

        // Allow the faults that the guest has declared, and switch off the others.
        for kind in self.faults_left_to_declarations(is_written) {
            if declaration.survives_fault(kind) {
                self.faults.without.retain(|switched_off| switched_off != kind);
            }
        }
        self.switch_off_undeclared_faults(declaration, is_written);
    }

    /// Switches off the faults that another build in the cluster does not survive, unless a user's own file asks for
    /// them.
    pub fn limit_faults_to(&mut self, declaration: &Declaration, file: OwnFile<'_>) {
        self.switch_off_undeclared_faults(declaration, &|key| file.has(key));
    }

    fn switch_off_undeclared_faults(&mut self, declaration: &Declaration, is_written: &dyn Fn(&str) -> bool) {
        for kind in self.faults_left_to_declarations(is_written) {
            if !declaration.survives_fault(kind) {
                self.faults.switch_off(kind).expect("it is a kind");
            }
        }
    }

    /// Returns the faults that happen only if the guests declare them. A user overrides that by writing the fault's
    /// key, or by `unsafe_replace`.
    fn faults_left_to_declarations(&self, is_written: &dyn Fn(&str) -> bool) -> Vec<&'static str> {
        if self.faults.unsafe_replace {
            return Vec::new();
        }
        OPT_IN_FAULTS.iter().copied().filter(|kind| !is_written(&format!("faults.{kind}"))).collect()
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
            scenario.prefer_written_settings(OwnFile { text, variant: None });
            scenario.faults.compact.unwrap().at.len()
        };
        assert_eq!(sizes("profile = \"chaos\"\n[node]\nsnapshot_keep = 3"), 5);
        assert_eq!(sizes("profile = \"chaos\"\n[node]\nsnapshot_bytes = \"1KiB\""), 0);
        let mut chaos = Scenario::built_in("chaos", None).unwrap();
        chaos.pin_setting(SNAPSHOT_BYTES, Setting::Number(7));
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
