//! The inputs of a run: a scenario, a seed, and interventions.
//!
//! Shrinking, sharing and branching change the [`Plan`] and run it again. The [`Header`] adds the *guests*, which are
//! the WebAssembly modules of the nodes, and the version of the ABI between guest and host.
//!
//! The *digest* of a run is a hash of all its events. It starts with the [identity](Header::bytes) of the header, so
//! two runs with the same digest had the same inputs.

mod identity;

use crate::Scenario;
use crate::step::Step;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use std::fmt::Write as _;

/// The inputs of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Plan {
    /// The scenario, with all defaults filled in.
    pub scenario: Scenario,
    /// The seed of all random choices.
    pub seed: u64,
    /// Manual steps, in addition to those of the scenario.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub interventions: Vec<Step>,
}

impl Plan {
    /// Returns the plan of one seed of a search. A seed with a [long fault](crate::long_fault) can get more time.
    #[must_use]
    pub fn of_seed(mut scenario: Scenario, seed: u64) -> Self {
        scenario.extend_for_long_fault(seed);
        Self { scenario, seed, interventions: Vec::new() }
    }
}

/// A plan, with the guests that run it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Header {
    /// The version of the ABI between guest and host.
    pub abi: u32,
    /// The SHA-256 of each guest, in hex, in the order of [`Scenario::guests`].
    pub guests: Vec<String>,
    /// The plan.
    pub plan: Plan,
}

/// The version of the scheduler's behaviour, its *rules*. It is the number of the first format that had them.
pub(crate) const RULES: u8 = 7;

/// Returns the first bytes of an identity, which replace the opening brace of its header.
pub(crate) fn rules_prefix(rules: u8) -> String {
    format!("{{\"rules\":{rules},")
}

pub(crate) fn to_json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("every field has a JSON form")
}

/// The SHA-256 of a guest, in hex.
#[must_use]
pub fn sha256(guest: &[u8]) -> String {
    let mut hex = String::new();
    for byte in Sha256::digest(guest) {
        write!(hex, "{byte:02x}").expect("a string takes everything");
    }
    hex
}

impl Header {
    /// The header of a plan that one guest runs on every node.
    #[must_use]
    pub fn new(plan: Plan, guest_sha256: String) -> Self {
        Self::by(plan, vec![guest_sha256])
    }

    /// The header of a plan with these guests, in the order of [`Scenario::guests`]. A single guest runs on all nodes.
    #[must_use]
    pub fn by(plan: Plan, guests: Vec<String>) -> Self {
        Self { abi: raftbox_abi::VERSION, guests, plan }
    }

    /// The identity of the run, with which its digest starts: the JSON of everything that determines the run. It has no
    /// names, descriptions or expectations, so these do not change a digest.
    ///
    /// It also names the rules of the scheduler. When they change, the same plan makes another run, so `RULES` and the
    /// formats of run files and links get a new number, and the older rules stay for the older formats.
    #[must_use]
    pub fn bytes(&self) -> Vec<u8> {
        to_json(&self.without_descriptions()).replacen('{', &rules_prefix(RULES), 1).into_bytes()
    }

    /// The number of clients, including the *auditor*, which reads all keys at the end of the run.
    #[must_use]
    pub fn clients(&self) -> u32 {
        self.plan.scenario.client_count() + 1
    }
}
