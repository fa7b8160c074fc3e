//! The tables `[[version]]`: some nodes get other settings or another build from some boot on, as in a rolling upgrade.
//!
//! A *boot* is a start of a node, counted from 1. Here S1 changes its heartbeat at its first restart:
//!
//! ```toml
//! [[version]]
//! nodes = ["S1"]
//! boot = 2
//! set.heartbeat = "40ms"
//! ```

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
    /// The nodes that get this version, such as `["S1", "S2"]`.
    pub nodes: Vec<Name>,
    /// The first boot with this version. 2 is the boot after the first restart. Default: `1`.
    #[serde(default = "first_boot")]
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
    pub(super) fn applies_to(&self, node: NodeId) -> bool {
        self.nodes.contains(&Name(Endpoint::Node(node)))
    }
}

fn first_boot() -> u32 {
    1
}

/// Checks the name and the value of a setting. `table` is where the file has it, such as `node`.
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
    for (key, values) in draw {
        for setting in values {
            check_setting("draw", key, setting)?;
        }
    }
    Ok(())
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
        let versions = || self.version.iter().filter(|version| version.applies_to(node));
        let mut boots: Vec<u32> = versions().map(|version| version.boot).chain([1]).collect();
        boots.shared_sort();
        boots.dedup();

        let mut by_boot = Vec::new();
        for boot in boots {
            // If several versions apply, the last one in the file wins.
            let mut settings = self.node.clone();
            for version in versions().filter(|version| version.boot <= boot) {
                settings.extend(version.set.clone());
            }
            settings.insert("arena".into(), Setting::Number(self.arena.0));
            by_boot.push((boot, settings));
        }
        by_boot
    }
}
