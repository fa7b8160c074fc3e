//! Versions: nodes with different settings or another guest from some boot on, for example during a rolling upgrade.

use super::mistake::{Checked, wrong_key};
use super::step::Name;
use super::{Scenario, Setting};
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{Endpoint, NodeId};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Settings of some nodes from a boot on, in addition to those of all nodes.
///
/// For a rolling upgrade, steps crash and restart each node, and a version has the settings after the restart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Version {
    /// The nodes, such as `["S1", "S2"]`.
    pub nodes: Vec<Name>,
    /// The first boot that has this version. Default: `1`.
    #[serde(default = "first")]
    pub boot: u32,
    /// Their settings, such as `set.heartbeat = "40ms"`.
    #[serde(default)]
    pub set: BTreeMap<String, Setting>,
    /// Their build, written like `guest` at the top level.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guest: Option<String>,
}

impl Version {
    /// Whether a node has it.
    pub(super) fn is_of(&self, node: NodeId) -> bool {
        self.nodes.contains(&Name(Endpoint::Node(node)))
    }
}

fn first() -> u32 {
    1
}

/// Checks a setting of a node.
pub(super) fn check_setting(table: &str, key: &str, setting: &Setting) -> Checked {
    if key.is_empty() || !key.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_') {
        let what = format!("{key:?} is not a setting name: use only lowercase letters, digits and _");
        return wrong_key(table, what);
    }
    if key == "arena" {
        let what = "arena is not a node setting; set it at the top level of the scenario";
        return wrong_key(format!("{table}.arena"), what);
    }
    match setting.value() {
        Ok(_) => Ok(()),
        Err(what) => wrong_key(format!("{table}.{key}"), format!("invalid {key}: {what}")),
    }
}

/// Checks the settings that seeds draw.
pub(super) fn check_draws(draw: &BTreeMap<String, Vec<Setting>>) -> Checked {
    let mut settings = draw.iter().flat_map(|(key, values)| values.iter().map(move |setting| (key, setting)));
    settings.try_for_each(|(key, setting)| check_setting("draw", key, setting))
}

impl Scenario {
    pub(super) fn check_versions(&self) -> Checked {
        for version in &self.version {
            for name in &version.nodes {
                if let Name(Endpoint::Client(_)) = name {
                    return wrong_key("version", format!("{name} is not a node"));
                }
                name.check(self.nodes, self.clients.count).or_else(|what| wrong_key("version", what))?;
            }
            if version.boot == 0 {
                return wrong_key("version", "boot is 0; the first boot is 1");
            }
            for (key, setting) in &version.set {
                check_setting("version", key, setting).or_else(|mistake| wrong_key("version", mistake.what))?;
            }
        }
        Ok(())
    }

    /// The settings of a node, each set with its first boot, in order.
    #[must_use]
    pub fn settings(&self, node: NodeId) -> Vec<(u32, BTreeMap<String, Setting>)> {
        let own = |version: &&Version| version.is_of(node);
        let mut boots: Vec<u32> = self.version.iter().filter(own).map(|version| version.boot).chain([1]).collect();
        boots.shared_sort();
        boots.dedup();
        let at = |boot: u32| {
            let mut settings = self.node.clone();
            // If several versions apply, the last one in the file wins.
            for version in self.version.iter().filter(own).filter(|version| version.boot <= boot) {
                settings.extend(version.set.clone());
            }
            settings.insert("arena".into(), Setting::Number(self.arena.0));
            (boot, settings)
        };
        boots.into_iter().map(at).collect()
    }
}
