//! *For compatibility.* The state of nodes, links and disks, derived from the events of a run.
//!
//! Earlier releases exported these names. They keep compiling, and none is added. New code starts with `Cluster` or
//! `Test` in the [crate] root.
//!
//! A *note* is a Raft node's report of its own state. A *program* is an ordinary server or client, which writes none.

pub use raftbox_observe::Observed;

/// The names of the builds that nodes run, if the nodes of a cluster run different ones.
pub mod builds {
    pub use raftbox_observe::builds::{BUILT_IN, Builds};
}

/// The files of programs by their paths, and what each of them loses in a crash.
pub mod files {
    pub use raftbox_observe::files::{Files, Listed, Restart};
}

/// The links that are cut, and the sides of a partition.
pub mod links {
    pub use raftbox_observe::links::{Cuts, Link};
}

/// The state of Raft servers, as their logs report it: a real server writes no notes.
pub mod logs {
    pub use raftbox_observe::logs::{KEYS, Logs, Meaning, Reported, Server};

    #[doc(hidden)]
    pub mod progress {
        pub use raftbox_observe::logs::progress::{APPLIED, Goal, KEYS, Lag, Progress, Report};
    }
}

/// The state of each node after an event.
pub mod nodes {
    pub use raftbox_observe::nodes::{Log, Node, Nodes, Saved, State, follow_disks};
}

/// The writes of each node that a crash could lose.
pub mod unsynced {
    pub use raftbox_observe::unsynced::{Fate, Unsynced, follow};
}
