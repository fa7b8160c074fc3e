//! The table `[limits]` of a cluster of programs.

use raftbox_event::units::Size;
use raftbox_observe::census::Resource;
use serde::{Deserialize, Serialize};

/// The most that a server may have when a run ends. More violates `resource-limits`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Limits {
    /// The live heap of a Go server, or the whole memory of a Rust server, which never shrinks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub memory: Option<Size>,
    /// The number of a server's goroutines or threads.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tasks: Option<u32>,
    /// The number of a server's open files, sockets and pipes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub descriptors: Option<u32>,
    /// The total size of a server's files.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disk: Option<Size>,
    /// The most bytes that a server has written to a socket in one call, at any time of the run.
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
