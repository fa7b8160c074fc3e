//! The keys and the verb that release 0.1.3 added, as its users see them.

use crate::step::Target;
use crate::{Admin, AfterLines, Recurring, Setting};
use raftbox_event::units::Size;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The keys that [`Scenario`](super::Scenario) has no field for, in the shape that they have in a file.
///
/// ```
/// # mod raftbox { pub use raftbox_scenario::stored as scenario; }
/// use raftbox::scenario::Scenario;
///
/// let text = "program.go = './server'\nfaults.kill = { every = '3s', lasts = '1s' }";
/// let mut scenario = Scenario::read("cluster.toml", text, None).unwrap();
/// let mut added = scenario.added();
/// added.faults.terminate = added.faults.kill.take();
/// scenario.set_added(&added);
/// assert!(scenario.added().faults.has("terminate"));
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct AddedKeys {
    /// Random faults.
    #[serde(skip_serializing_if = "is_default")]
    pub faults: AddedFaults,
    /// The disks of programs.
    #[serde(skip_serializing_if = "is_default")]
    pub disk: AddedDisk,
    /// The clocks of programs.
    #[serde(skip_serializing_if = "is_default")]
    pub clock: AddedClock,
    /// The built-in client.
    #[serde(skip_serializing_if = "is_default")]
    pub client: AddedClient,
}

pub(super) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Defines tables whose keys are all optional.
macro_rules! tables {
    ($($(#[$about:meta])* $name:ident { $($(#[$key_about:meta])* $key:ident: $type:ty,)* })*) => {$(
        $(#[$about])*
        #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(default, deny_unknown_fields)]
        #[non_exhaustive]
        pub struct $name {
            $($(#[$key_about])* #[serde(skip_serializing_if = "is_default")] pub $key: $type,)*
        }
    )*};
}

tables! {
    /// The added keys of `[disk]`.
    AddedDisk {
        /// When a name is durable: `ext4` or `posix`. By default, even seeds have the first and odd seeds the second.
        names: Option<String>,
        /// The most bytes of the files that a machine writes to.
        size: Option<Size>,
        /// Whether a sync does not save the data of a failed one even after a restart of the program, as on ext4.
        stale_cache: bool,
        /// The files in which `rot` changes a byte, such as `*.blk`.
        rot: Vec<String>,
    }
    /// The added keys of `[clock]`.
    AddedClock {
        /// The day on which the run starts, such as `2027-03-01`.
        date: Option<String>,
    }
    /// The added keys of `[client]`, for the built-in client.
    AddedClient {
        /// Headers of each HTTP request.
        headers: BTreeMap<String, String>,
        /// The path of the value in the JSON that answers a read, such as `node.value`.
        answer: Option<String>,
        /// Statuses and texts that mean that a compare-and-set found another value.
        mismatch: Vec<Setting>,
        /// Statuses and texts that mean that an operation had no effect.
        rejected: Vec<Setting>,
        /// Statuses and texts that mean that an operation may have an effect.
        unknown: Vec<Setting>,
        /// The most bytes that follow the number in a value.
        padding: Option<Size>,
        /// The kind of data: `register`, `set`, `log`, `queue`, `lock`, or `none`.
        workload: Option<String>,
        /// The request that releases a lock.
        release: Option<String>,
        /// The request with which each server tells its own state.
        state: Option<String>,
        /// Requests that administer the cluster during the faults.
        admin: Vec<Admin>,
    }
}

/// The kinds of random faults that [`Faults`](super::Faults) has no field for. A file has them in the same table.
///
/// Each has draws of its own, so it changes no other fault of a seed. Bursts do not have them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct AddedFaults {
    /// A program gets SIGKILL, and restarts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kill: Option<Recurring>,
    /// A program gets SIGTERM, and restarts. If it still runs then, it gets SIGKILL first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub terminate: Option<Recurring>,
    /// A majority of the machines, or more, crash at once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub blackout: Option<Recurring>,
    /// Two groups are connected only through one server.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bridge: Option<Recurring>,
    /// The leader crashes, pauses or is cut off.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<Recurring>,
    /// A server crashes, pauses or is cut off right after it has printed a line.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<AfterLines>,
}

impl AddedFaults {
    /// The names of all kinds.
    pub const KINDS: &[&str] = &["kill", "terminate", "blackout", "bridge", "leader", "after"];

    /// Whether the scenario has a kind, which `without` can switch off.
    #[must_use]
    pub fn has(&self, kind: &str) -> bool {
        self.clone().leave_out(kind)
    }

    /// Removes a kind, and returns whether it was there.
    pub(super) fn leave_out(&mut self, kind: &str) -> bool {
        match kind {
            "kill" => self.kill.take().is_some(),
            "terminate" => self.terminate.take().is_some(),
            "blackout" => self.blackout.take().is_some(),
            "bridge" => self.bridge.take().is_some(),
            "leader" => self.leader.take().is_some(),
            "after" => self.after.take().is_some(),
            _ => false,
        }
    }
}

/// An action that [`Act`](super::Act) has no variant for. `Act::from` makes it the action of a step.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum AddedAct {
    /// A program gets SIGKILL. Its machine goes on.
    Kill(Target),
}
