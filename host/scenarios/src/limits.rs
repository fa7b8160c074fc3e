//! The table `[limits]` of a cluster of programs.

use raftbox_event::units::Size;
use raftbox_observe::census::Resource;
use serde::{Deserialize, Serialize};

/// The most that a server may have when a run ends. More violates `resource-limits`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Limits {
    /// In Go, the live memory on its heap. In Rust, the size of its memory, which never shrinks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub memory: Option<Size>,
    /// The number of its goroutines or threads.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tasks: Option<u32>,
    /// The number of its open files, sockets and pipes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub descriptors: Option<u32>,
    /// The bytes of its files.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disk: Option<Size>,
    /// The most bytes that it has written to a socket in one call, in the whole run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub socket_write: Option<Size>,
}

impl Limits {
    /// Returns the resources that have a limit, each with that limit.
    pub(crate) fn amounts(&self) -> Vec<(Resource, u64)> {
        let limit_of = |resource| match resource {
            Resource::Memory => self.memory.map(|size| size.0),
            Resource::Tasks => self.tasks.map(u64::from),
            Resource::Descriptors => self.descriptors.map(u64::from),
            Resource::Disk => self.disk.map(|size| size.0),
            Resource::SocketWrite => self.socket_write.map(|size| size.0),
        };
        Resource::ALL.into_iter().filter_map(|resource| Some((resource, limit_of(resource)?))).collect()
    }
}
