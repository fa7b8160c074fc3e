//! Builds: the modules that the nodes of one cluster run, for example an old and a new one during a rolling upgrade.
//!
//! A *guest* is a Raft node written for raftbox, as a WebAssembly module. A *boot* is a start of a node, counted from
//! one. A scenario names a guest by a word or by the path of a module:
//!
//! | name | guest |
//! |---|---|
//! | `usual` | the built-in node, or the module of `--guest` |
//! | `old` | the module of `--old`, or the usual guest without one |
//! | `./old.wasm` | a module. A path ends with `.wasm` or has a slash |
//! | any other | a broken node: the built-in one with a planted bug |

use super::step::Name;
use super::{NODES_MAX, Scenario, Version};
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{Endpoint, NodeId};
use raftbox_observe::builds::{BUILT_IN, Builds};
use std::path::{Component, Path, PathBuf};

/// The name of the usual guest: the built-in one, or the one on the command line.
const USUAL: &str = "usual";

/// The name of the older build on the command line.
const OLD: &str = "old";

/// Whether the name of a guest is the path of a module or of a script.
#[must_use]
pub fn is_module(name: &str) -> bool {
    name.contains(['/', '\\']) || [".wasm", ".js"].iter().any(|end| name.to_ascii_lowercase().ends_with(end))
}

/// Returns the name of the guest at a path. A bare `node` becomes `./node`, so that it does not name a broken node.
fn name_of_path(path: &Path) -> String {
    let parts: PathBuf = path.components().filter(|part| *part != Component::CurDir).collect();
    let name = parts.to_string_lossy().into_owned();
    if is_module(&name) { name } else { format!("./{name}") }
}

/// Returns the last part of a path, or the whole path if that part is no name.
fn file_name(path: &str) -> &str {
    let last = path.trim_end_matches(['/', '\\']).rsplit(['/', '\\']).next().unwrap_or(path);
    if last.is_empty() || last == "." { path } else { last }
}

impl Scenario {
    /// The names of guests in the scenario, as its file has them.
    fn guest_names(&mut self) -> impl Iterator<Item = &mut String> {
        self.version.iter_mut().filter_map(|version| version.guest.as_mut()).chain(&mut self.guest)
    }

    /// Changes the names of modules.
    pub fn rename_modules(&mut self, new_name: impl Fn(&str) -> String) {
        for name in self.guest_names().filter(|name| is_module(name)) {
            *name = new_name(name);
        }
    }

    /// Makes the paths of modules relative to the current folder. `folder` is that of the scenario file.
    pub fn locate_modules(&mut self, folder: &Path) {
        self.rename_modules(|name| name_of_path(&folder.join(name)));
    }

    /// Sets the modules of the command line: the usual one, and an older one. If the scenario does not say which nodes
    /// run the older one, every second node does.
    pub fn set_builds(&mut self, usual: Option<&Path>, old: Option<&Path>) {
        if let Some(old) = old.map(name_of_path) {
            let mut scenario_uses_old = false;
            for name in self.guest_names().filter(|name| *name == OLD) {
                name.clone_from(&old);
                scenario_uses_old = true;
            }
            if !scenario_uses_old {
                let every_second = (2..=self.nodes).step_by(2).map(|node| Name(Endpoint::Node(node))).collect();
                self.version.push(Version { nodes: every_second, boot: 1, set: Default::default(), guest: Some(old) });
            }
        }

        // If the scenario names any module, the usual guest gets its path as its name too, so that reports can
        // distinguish the builds.
        if let Some(usual) = usual.map(name_of_path)
            && self.modules().next().is_some()
        {
            self.guest.get_or_insert_with(|| USUAL.into());
            for name in self.guest_names().filter(|name| [USUAL, OLD].contains(&name.as_str())) {
                name.clone_from(&usual);
            }
        }
    }

    /// The modules that nodes run, by their names.
    pub fn modules(&self) -> impl Iterator<Item = &str> {
        self.guests().into_iter().flatten().filter(|name| is_module(name))
    }

    /// The names of all guests in the scenario, each once; `None` for the usual one. The first is that of S1.
    #[must_use]
    pub fn guests(&self) -> Vec<Option<&str>> {
        let mut guests = Vec::new();
        // The readers of run files and links hash a scenario before they check it, so `nodes` can be any number.
        let node_count = self.nodes.min(NODES_MAX);
        let first = (1..=node_count).map(|node| self.guest_of(node));
        let later = (1..=node_count).flat_map(|node| self.guests_of(node)).map(|(_, guest)| guest);
        for guest in first.chain(later) {
            if !guests.contains(&guest) {
                guests.push(guest);
            }
        }
        guests
    }

    /// The name of the guest with which a node starts; `None` for the usual one.
    #[must_use]
    pub fn guest_of(&self, node: NodeId) -> Option<&str> {
        self.guest_in_boot(node, 1)
    }

    /// The name of a node's guest in a boot, from 1. If several `[[version]]` tables apply, the last one wins.
    fn guest_in_boot(&self, node: NodeId, boot: u32) -> Option<&str> {
        let versions = self.version.iter().filter(|version| version.applies_to(node) && version.boot <= boot);
        let version_guest = versions.filter_map(|version| version.guest.as_deref()).next_back();
        version_guest.or(self.guest.as_deref()).filter(|name| ![USUAL, OLD].contains(name))
    }

    /// The names of a node's guests, each with the first boot that it runs, in order.
    #[must_use]
    pub fn guests_of(&self, node: NodeId) -> Vec<(u32, Option<&str>)> {
        let mut boots: Vec<u32> =
            self.version.iter().filter(|version| version.applies_to(node)).map(|version| version.boot).collect();
        boots.push(1);
        boots.shared_sort();
        let mut guests: Vec<_> = boots.into_iter().map(|boot| (boot, self.guest_in_boot(node, boot))).collect();
        guests.dedup_by_key(|(_, guest)| *guest);
        guests
    }

    /// The names of the nodes' builds, if they run different ones.
    #[must_use]
    pub fn builds(&self) -> Builds {
        let guests = self.guests();
        if guests.len() < 2 {
            return Builds::default();
        }

        // A module's label is its file name, or its whole path if another module has the same file name.
        let is_ambiguous =
            |name: &str| guests.iter().flatten().filter(|other| file_name(other) == file_name(name)).count() > 1;
        let label = |name: Option<&str>| match name {
            None => BUILT_IN.into(),
            Some(name) if is_ambiguous(name) => name.into(),
            Some(name) => file_name(name).to_owned(),
        };
        let labels_by_boot = |node| self.guests_of(node).into_iter().map(|(boot, name)| (boot, label(name))).collect();
        Builds::new((1..=self.nodes).map(labels_by_boot).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Scenario {
        Scenario::read("mine", text, None).unwrap_or_else(|mistake| panic!("{mistake}"))
    }

    const UPGRADE: &str = r#"
        nodes = 3
        [[version]]
        nodes = ["S1", "S2", "S3"]
        guest = "old"
        [[version]]
        nodes = ["S1", "S2"]
        boot = 2
        guest = "usual"
    "#;

    #[test]
    fn a_node_runs_another_guest_from_a_boot_on() {
        let mut scenario = read(UPGRADE);
        assert_eq!(scenario.guests(), [None], "without modules all nodes run the usual guest");
        assert_eq!(scenario.builds().beside(1, 1), "");
        scenario.set_builds(Some(Path::new("new.wasm")), Some(Path::new("../v1/old.wasm")));
        let (old, new) = (Some("../v1/old.wasm"), Some("new.wasm"));
        assert_eq!(scenario.guests(), [old, new]);
        assert_eq!(scenario.guests_of(1), [(1, old), (2, new)]);
        assert_eq!(scenario.guests_of(3), [(1, old)]);
        let builds = scenario.builds();
        assert_eq!([1, 2, 3].map(|boot| builds.beside(2, boot)), [" (old.wasm)", " (new.wasm)", " (new.wasm)"]);
        assert_eq!(builds.clauses(), ["S1 and S2 run old.wasm, new.wasm from boot 2 on", "S3 runs old.wasm"]);
    }

    #[test]
    fn every_second_node_runs_the_old_build_unless_the_scenario_places_it() {
        let mut scenario = read("nodes = 5");
        scenario.set_builds(None, Some(Path::new("./old")));
        let old = Some("./old");
        assert_eq!([1, 2, 3, 4, 5].map(|node| scenario.guest_of(node)), [None, old, None, old, None]);
        assert_eq!(scenario.builds().beside(1, 7), " (built-in node)");
        let mut alone = read("nodes = 5");
        alone.set_builds(Some(Path::new("new.wasm")), None);
        assert_eq!(alone, read("nodes = 5"), "one module needs no name");
    }

    #[test]
    fn paths_are_relative_to_the_file() {
        let mut scenario = read("guest = \"vote_forgotten\"\n[[version]]\nnodes = [\"S2\"]\nguest = \"./old.wasm\"");
        scenario.locate_modules(Path::new("./tests/"));
        assert_eq!(scenario.guests(), [Some("vote_forgotten"), Some("tests/old.wasm")]);
        assert_eq!(name_of_path(Path::new("./node")), "./node");
        assert!(is_module("OLD.WASM") && is_module(r"..\node") && !is_module("vote_forgotten"));
    }

    #[test]
    fn modules_of_the_same_file_name_are_told_apart() {
        let text = "guest = \"v2/node.wasm\"\n[[version]]\nnodes = [\"S2\"]\nguest = \"v1/node.wasm\"";
        let builds = read(text).builds();
        assert_eq!([builds.beside(1, 1), builds.beside(2, 1)], [" (v2/node.wasm)", " (v1/node.wasm)"]);
    }

    #[test]
    fn the_guests_of_too_many_nodes_are_found_at_once() {
        let scenario = Scenario { nodes: u32::MAX, ..read("") };
        assert_eq!(scenario.guests(), [None]);
        assert!(scenario.check().is_err());
    }
}
