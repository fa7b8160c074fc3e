//! Gives users of the crate `raftbox` the scenario keys, and the scripted action `kill`, that release 0.1.3 added.
//!
//! The exported [`Scenario`](super::Scenario) and [`Act`](super::Act) are the *stored* types. They were released before
//! 0.1.3, and another field or variant would break code that builds or matches them. So a stored scenario keeps these
//! keys as JSON, in one entry of its map of node settings:
//!
//! ```text
//! in the file:   faults.kill = { every = "3s", lasts = "1s" }
//! stored:        node["added keys"] = {"faults":{"kill":{"every":"3s","lasts":"1s"}}}
//! for the user:  scenario.added().faults.kill
//! ```
//!
//! [`AddedKeys`] is that JSON as a struct. `Scenario::added` parses it, and `Scenario::set_added` writes it back.
//! Likewise, `Act::added` returns the action `kill` as an [`AddedAct`]. These methods are in `convert.rs`.
//!
//! raftbox itself works on the *open* types, such as [`crate::Scenario`], which have an ordinary field for each key.
//! Add no key here. The keys of later releases are stored in another entry of that map, and have no exported type.

#![allow(missing_docs, reason = "the open types describe the keys, and the manual is generated from them")]

use crate::step::Target;
use crate::{Admin, AfterLines, Recurring, Setting};
use raftbox_event::units::Size;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Whether a key has the default of its type. The JSON omits such a key, so runs without it keep their digests.
pub(super) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Defines a struct for each table. All its fields are public, and optional in the JSON.
macro_rules! optional_tables {
    ($($(#[$doc:meta])* $name:ident { $($key:ident: $type:ty,)* })*) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(default, deny_unknown_fields)]
        #[non_exhaustive]
        pub struct $name {
            $(#[serde(skip_serializing_if = "is_default")] pub $key: $type,)*
        }
    )*};
}

optional_tables! {
    /// The keys that [`Scenario`](super::Scenario) has no field for, in the shape that they have in a file.
    /// `docs/reference/cluster-file.md` in the repository describes them.
    ///
    /// ```
    /// # mod raftbox { pub use raftbox_scenario::compat::stored as scenario; }
    /// use raftbox::scenario::Scenario;
    ///
    /// let text = "program.go = './server'\nfaults.kill = { every = '3s', lasts = '1s' }";
    /// let mut scenario = Scenario::read("cluster.toml", text, None).unwrap();
    /// let mut added = scenario.added();
    /// added.faults.terminate = added.faults.kill.take();
    /// scenario.set_added(&added);
    /// assert!(scenario.added().faults.has("terminate"));
    /// ```
    AddedKeys {
        faults: AddedFaults,
        disk: AddedDisk,
        clock: AddedClock,
        client: AddedClient,
    }

    /// The kinds of random faults that [`Faults`](super::Faults) has no field for. A file has them in the same table.
    ///
    /// Each kind draws its own random numbers, so it changes no other fault of a seed. The fault `burst`, which
    /// combines other kinds, never uses these.
    AddedFaults {
        kill: Option<Recurring>,
        terminate: Option<Recurring>,
        blackout: Option<Recurring>,
        bridge: Option<Recurring>,
        leader: Option<Recurring>,
        after: Option<AfterLines>,
    }

    /// The added keys of `[disk]`.
    AddedDisk {
        names: Option<String>,
        size: Option<Size>,
        stale_cache: bool,
        rot: Vec<String>,
    }

    /// The added keys of `[clock]`.
    AddedClock {
        date: Option<String>,
    }

    /// The added keys of `[client]`, for the built-in client.
    AddedClient {
        headers: BTreeMap<String, String>,
        answer: Option<String>,
        mismatch: Vec<Setting>,
        rejected: Vec<Setting>,
        unknown: Vec<Setting>,
        padding: Option<Size>,
        workload: Option<String>,
        release: Option<String>,
        state: Option<String>,
        admin: Vec<Admin>,
    }
}

impl AddedFaults {
    /// The names of all kinds.
    pub const KINDS: &[&str] = &["kill", "terminate", "blackout", "bridge", "leader", "after"];

    /// Whether the kind with this name is set. An unknown name gives `false`.
    #[must_use]
    pub fn has(&self, kind: &str) -> bool {
        // Removing it from a copy saves a second list of the names.
        self.clone().remove(kind)
    }

    /// Removes a kind, and returns whether it was there.
    pub(super) fn remove(&mut self, kind: &str) -> bool {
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
