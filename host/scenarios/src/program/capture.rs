//! The requests of `[setup]`, the fields that a request *captures* from its reply, and their mistakes.
//!
//! A captured field becomes a placeholder. Those of `[setup]` are valid in all later requests. Those of `[client]` pass
//! the version of a value from `read` to `cas`, or the token of a lock from `write` to `renew` and `release`.
//!
//! ```toml
//! [[setup.requests]]
//! request = "POST /login"
//! capture = { token = "auth.token" }
//!
//! [client]
//! headers = { Authorization = "Bearer {token}" }
//! ```

use super::batch::mentions;
use super::check::{Machines, check_names};
use super::client::has_path;
use super::{Program, Protocol, Workload};
use crate::Scenario;
use crate::mistake::{Checked, wrong_key};
use crate::step::Name;
use raftbox_event::Standing;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The placeholders of requests that raftbox fills by itself.
const RESERVED_NAMES: [&str; 14] = [
    "client",
    "conditions",
    "id",
    "index",
    "items",
    "key",
    "members",
    "node",
    "node0",
    "old",
    "peer",
    "revision",
    "role",
    "value",
];
/// With versions, only every third key is deleted.
const KEYS_FOR_DELETES_MIN: u32 = 3;

/// One of the requests that prepare the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct SetupRequest {
    /// The request, in which `{node}` is the number of the server that gets it.
    pub request: String,
    /// Fields of the reply that become placeholders of all later requests: `{ token = "auth.token" }`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub capture: BTreeMap<String, String>,
    /// The servers that get it, one after the other. Default: the first; all with `after_restart`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub servers: Vec<Name>,
    /// Whether raftbox repeats it until it succeeds, for example until a leader is elected.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub retry: bool,
    /// Whether a server gets it again after each of its restarts. This implies `retry`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub after_restart: bool,
}

impl SetupRequest {
    /// Returns a request that goes once to the first server.
    #[must_use]
    pub fn plain(request: String) -> Self {
        Self { request, ..Self::default() }
    }
}

impl Scenario {
    /// Returns the placeholders that the requests of `[setup]` capture, with their braces.
    #[must_use]
    pub fn setup_placeholders(&self) -> Vec<String> {
        let requests = self.setup.iter().flat_map(|setup| &setup.requests);
        requests.flat_map(|request| placeholders_of(&request.capture)).collect()
    }
}

/// Returns the placeholders of some captured fields, with their braces.
pub(super) fn placeholders_of(capture: &BTreeMap<String, String>) -> impl Iterator<Item = String> {
    capture.keys().map(|name| format!("{{{name}}}"))
}

fn check_names_of_fields(key: &str, capture: &BTreeMap<String, String>) -> Checked {
    for name in capture.keys() {
        if !name.starts_with(char::is_alphabetic) || !name.chars().all(|c| c.is_alphanumeric() || c == '_') {
            return wrong_key(key, format!("{name:?} is no name of a placeholder; expected a word, such as token"));
        }
        if RESERVED_NAMES.contains(&name.as_str()) {
            return wrong_key(key, format!("raftbox fills {{{name}}} by itself; choose another name"));
        }
    }
    Ok(())
}

impl Program {
    /// Returns the requests of the table `[setup]`, in their order.
    #[must_use]
    pub fn setup_requests(&self) -> Vec<SetupRequest> {
        self.request.iter().cloned().map(SetupRequest::plain).chain(self.requests.iter().cloned()).collect()
    }

    pub(super) fn has_setup_requests(&self) -> bool {
        self.request.is_some() || !self.requests.is_empty()
    }

    pub(super) fn check_setup_requests(&self, scenario: &Scenario) -> Checked {
        if self.request.is_some() && !self.requests.is_empty() {
            return wrong_key("request", "this table has both `request` and `requests`; make it the first of those");
        }

        for (index, entry) in self.requests.iter().enumerate() {
            let key = |field: &str| format!("requests.{index}.{field}");
            if self.protocol != Some(Protocol::Redis) && !has_path(&entry.request) {
                return wrong_key(key("request"), "expected a method and a path, for example \"POST /init\"");
            }
            check_names(&key("servers"), &entry.servers, Machines::Servers(scenario.nodes))?;
            self.check_receivers(&key("servers"), entry, scenario)?;
            check_names_of_fields(&key("capture"), &entry.capture)?;
            if entry.after_restart && scenario.built_in_clients().next().is_none() {
                let what = "the built-in client repeats this request; add one, with workload = \"none\" if need be";
                return wrong_key(key("after_restart"), what);
            }
        }
        Ok(())
    }

    /// Checks that a request of this table can reach each server that it names.
    fn check_receivers(&self, key: &str, entry: &SetupRequest, scenario: &Scenario) -> Checked {
        for node in entry.servers.iter().map(|name| name.0.program()) {
            if !self.servers.is_empty() && !self.servers.iter().any(|name| name.0.program() == node) {
                return wrong_key(key, format!("`servers` of [setup] lacks S{node}; add it there"));
            }
            if !entry.after_restart && scenario.first_standings().any(|first| first == (node, Standing::Spare)) {
                let fix = "with after_restart = true, it gets the request when it starts";
                return wrong_key(key, format!("S{node} is a spare machine, which is off during the setup; {fix}"));
            }
        }
        Ok(())
    }

    /// Checks the key `capture`. `self` is the table `[client]`, and `built_in` the first table with requests.
    pub(super) fn check_capture(&self, built_in: &Self, scenario: &Scenario) -> Checked {
        check_names_of_fields("capture", &self.capture)?;

        let cas_many = built_in.cas_many.iter().flat_map(|batch| [&batch.condition, &batch.item]);
        let (users, requests) = match self.workload.unwrap_or_default() {
            _ if self.capture.is_empty() => return Ok(()),
            Workload::Register => ("`cas` or `cas_many`", cas_many.chain([&built_in.cas]).collect()),
            // Without its reply, the client could never release a lock that does not expire.
            Workload::Lock if self.lease.is_some() => ("`renew` or `release`", vec![&self.renew, &self.release]),
            _ => return wrong_key("capture", "only registers and locks with a `lease` have `capture`"),
        };
        let requests = Vec::from_iter(requests.into_iter().flatten());
        for name in placeholders_of(&self.capture) {
            if scenario.setup_placeholders().contains(&name) {
                return wrong_key("capture", format!("[setup] captures {name} too; choose another name"));
            }
            let is_used = requests.iter().copied().chain(self.headers.values()).any(|text| text.contains(&name));
            if requests.is_empty() || !is_used {
                return wrong_key("capture", format!("no request uses {name}; expected it in {users}, or in a header"));
            }
        }

        // If only `cas_many` used the version, `cas` could be a plain write, and a correct server would fail.
        if let Some(cas) = &built_in.cas {
            let has_version = |text: &String| placeholders_of(&self.capture).any(|name| text.contains(&name));
            if !mentions(cas, "old") && !has_version(cas) && !self.headers.values().any(has_version) {
                return wrong_key("cas", "cas lacks {old}, or a captured version");
            }
        }

        let deletes = built_in.delete.as_ref().is_some_and(|request| !request.is_empty());
        if deletes && built_in.keys.is_some_and(|keys| keys < KEYS_FOR_DELETES_MIN) {
            return wrong_key(
                "keys",
                "a delete can reset a version, so it needs a key of its own; set keys = 3 or more",
            );
        }
        Ok(())
    }
}
