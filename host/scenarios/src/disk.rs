//! The table `[disk]` of a scenario: how long syncs take, and which unsynced writes survive a crash.
//!
//! Some keys are only for *programs*, ordinary servers that have files. The manual is generated from the comments of
//! the fields.

use crate::keyword::keywords;
use crate::mistake::{Checked, refuse_keys_of_programs, wrong_key};
use crate::step;
use raftbox_event::units::{Ratio, Size, Spans};
use raftbox_event::{Endpoint, Micros, NodeId};
use serde::{Deserialize, Serialize};

/// The behaviour of the disks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Disk {
    /// How long a sync takes.
    pub sync: Spans,
    /// The chance that an unsynced sector survives a crash. With `"0"`, a crash loses all unsynced data. With any other
    /// value, writes can be torn or reordered. About half of those crashes imitate a disk that writes in order instead:
    /// they keep all writes up to a random point, and lose the rest. Default: `"0"`, or for servers `"1/2"`.
    pub survive: Ratio,
    /// Each `[[disk.node]]` gives one node another disk.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub node: Vec<NodeDisk>,
    /// For programs: Which sync makes the creation, renaming or removal of a file durable. With `"posix"`, only a sync
    /// of its folder does. With `"ext4"`, a sync of any folder or of any changed file is enough. Default: `"ext4"` in
    /// even seeds, `"posix"` in odd seeds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub names: Option<NameRule>,
    /// For programs: The disk space for the files that a machine writes to, from 1 MiB to 16 GiB. Default: `"4GiB"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub size: Option<Size>,
    /// For programs: The most data that raftbox holds for one disk, from 1 MiB to 16 GiB. A run that needs more has no
    /// result. It takes about twice as much of your computer's memory. Default: `"512MiB"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub memory: Option<Size>,
    /// For programs: Whether the data of a failed sync stays unsaved even after the program has restarted, as on ext4.
    /// Few programs survive that.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub stale_cache: bool,
    /// For programs: The files in which the fault `rot` may change any durable byte, such as `["*.blk"]`. A pattern
    /// matches the end of a path. Without this key, `rot` changes only bytes that were synced before a later durable
    /// write, so that a server can distinguish the damage from a torn write.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rot: Vec<String>,
}

keywords! {
    /// The syncs that make the name of a file durable.
    NameRule, "rule for names" {
        /// A sync of the file is enough.
        Ext4 = "ext4",
        /// Only a sync of its folder.
        Posix = "posix",
    }
}

/// The disk of one node, where it differs from the others.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeDisk {
    /// The node, such as `"S1"`.
    pub node: step::Name,
    /// How long a sync takes on this disk. It replaces `sync` of `[disk]`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sync: Option<Spans>,
    /// The chance that an unsynced sector survives on this disk. It replaces `survive` of `[disk]`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub survive: Option<Ratio>,
}

impl Disk {
    /// The time of a node's syncs, and the share of its unsynced writes that survives a crash. If several tables apply,
    /// the last one in the file wins.
    #[must_use]
    pub fn of(&self, node: NodeId) -> (Spans, Ratio) {
        let overrides = || self.node.iter().rev().filter(|disk| disk.node.0 == Endpoint::Node(node));
        let sync = overrides().find_map(|disk| disk.sync).unwrap_or(self.sync);
        let survive = overrides().find_map(|disk| disk.survive).unwrap_or(self.survive);
        (sync, survive)
    }

    /// The longest time of a sync on any disk, in microseconds.
    pub fn slowest(&self) -> Micros {
        let overrides = self.node.iter().filter_map(|disk| disk.sync);
        overrides.chain([self.sync]).map(|sync| sync.high.0).max().unwrap_or_default()
    }

    pub(crate) fn check(&self, nodes: u32, has_programs: bool) -> Checked {
        let keys = [
            ("names", self.names.is_some()),
            ("size", self.size.is_some()),
            ("memory", self.memory.is_some()),
            ("stale_cache", self.stale_cache),
            ("rot", !self.rot.is_empty()),
        ];
        refuse_keys_of_programs(has_programs, "disk", &keys)?;

        for (key, size) in [("size", self.size), ("memory", self.memory)] {
            if let Some(size) = size.filter(|size| !(1 << 20..=16 << 30).contains(&size.0)) {
                let what = format!("{key} is {size}; expected at least 1MiB and at most 16GiB");
                return wrong_key(format!("disk.{key}"), what);
            }
        }

        for (index, NodeDisk { node, .. }) in self.node.iter().enumerate() {
            let exists = match node.0 {
                Endpoint::Node(_) => node.check(nodes, 0),
                Endpoint::Client(_) => Err(format!("{node} is not a node")),
            };
            exists.or_else(|what| wrong_key(format!("disk.node.{index}"), what))?;
        }
        Ok(())
    }
}

impl Default for Disk {
    fn default() -> Self {
        Self {
            sync: Spans::micros(200, 800),
            survive: Ratio::NEVER,
            node: Vec::new(),
            names: None,
            size: None,
            memory: None,
            stale_cache: false,
            rot: Vec::new(),
        }
    }
}
