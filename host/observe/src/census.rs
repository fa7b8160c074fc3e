//! The *census* of a server: the memory, the tasks, the descriptors and the disk space that it has when a run ends.
//!
//! A census reveals leaks. The scheduler asks each running server for one, after the cluster has recovered from the
//! faults. The simulated machine answers with an [`Effect::Note`], an event with a kind and some bytes. The run keeps
//! the request and the answer among its events only if the user has set limits, in the table `[limits]` of the cluster
//! file.

use raftbox_event::{Effect, Event, NodeId};
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;

/// The kind of the note, whose body is JSON. Run files store it.
pub const NOTE: u32 = 0x4345_0001;

/// A thing that a census counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "`Census` describes them")]
pub enum Resource {
    Memory,
    Tasks,
    Descriptors,
    Disk,
    SocketWrite,
}

impl Resource {
    /// All resources, in the order of tables.
    pub const ALL: [Self; 5] = [Self::Memory, Self::Tasks, Self::Descriptors, Self::Disk, Self::SocketWrite];

    /// Returns its key in `[limits]`, and its name in JSON.
    #[must_use]
    pub fn key(self) -> &'static str {
        ["memory", "tasks", "descriptors", "disk", "socket_write"][self as usize]
    }

    /// Returns its name for people.
    #[must_use]
    pub fn title(self) -> &'static str {
        ["live memory", "goroutines or threads", "descriptors", "bytes on disk", "largest write to a socket"]
            [self as usize]
    }

    /// Formats an amount for people, such as `17`, `512 B` or `1.5 MiB`.
    #[must_use]
    pub fn format(self, amount: u64) -> String {
        if matches!(self, Self::Tasks | Self::Descriptors) {
            return amount.to_string();
        }
        let units = [(1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB")];
        let Some((unit, name)) = units.into_iter().find(|(unit, _)| amount >= *unit) else {
            return format!("{amount} B");
        };
        let tenths = (amount.saturating_mul(10) + unit / 2) / unit;
        format!("{}.{} {name}", tenths / 10, tenths % 10)
    }
}

/// The line of the source that has created the most tasks or descriptors of a server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    /// Its file and its number, such as `main.go:88`.
    pub line: String,
    /// The number of tasks or descriptors from that line that still exist.
    pub count: u64,
}

/// The census of one server. The saved results of a search store it under these names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Census {
    /// In Go, the bytes on its heap after a collection. In Rust, the size of its memory, which never shrinks.
    pub memory: Option<u64>,
    /// The number of its goroutines or threads.
    pub tasks: Option<u64>,
    /// The number of its open files, sockets and pipes.
    pub descriptors: u64,
    /// The bytes of its files, without their holes.
    pub disk: u64,
    /// The most bytes that its machine has passed to a socket in one call, in the whole run.
    pub socket_write: u64,
    /// The origin of its tasks.
    pub task_origin: Option<Origin>,
    /// The origin of its descriptors.
    pub descriptor_origin: Option<Origin>,
    /// The addresses at which it accepts TCP connections.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub listeners: Vec<SocketAddr>,
}

impl Census {
    /// Returns the census in an event, with its server.
    #[must_use]
    pub fn of(event: &Event<'_>) -> Option<(NodeId, Self)> {
        let Event::Effect(Effect::Note { node, kind: NOTE, body }) = event else { return None };
        Some((*node, serde_json::from_slice(body).ok()?))
    }

    /// Returns the body of its note.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// Returns the amount of a resource, if the server can report it.
    #[must_use]
    pub fn amount(&self, resource: Resource) -> Option<u64> {
        match resource {
            Resource::Memory => self.memory,
            Resource::Tasks => self.tasks,
            Resource::Descriptors => Some(self.descriptors),
            Resource::Disk => Some(self.disk),
            Resource::SocketWrite => Some(self.socket_write),
        }
    }

    /// Returns the line that has created the most of a resource.
    #[must_use]
    pub fn origin(&self, resource: Resource) -> Option<&Origin> {
        match resource {
            Resource::Tasks => self.task_origin.as_ref(),
            Resource::Descriptors => self.descriptor_origin.as_ref(),
            Resource::Memory | Resource::Disk | Resource::SocketWrite => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_has_its_unit_and_a_count_has_none() {
        let sizes = [0, 1023, 1024, 1_572_864, 3 << 30].map(|bytes| Resource::Disk.format(bytes));
        assert_eq!(sizes, ["0 B", "1023 B", "1.0 KiB", "1.5 MiB", "3.0 GiB"]);
        assert_eq!(Resource::Tasks.format(2048), "2048");
    }
}
