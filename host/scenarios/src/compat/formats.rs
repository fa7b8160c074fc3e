//! Reads the scenarios of the formats 1 to 6 of run files and links, and rebuilds their identities.
//!
//! Those formats had fields only for the keys of release 0.1.2, and packed all newer keys into other fields. Such a
//! scenario parses as a [`Scenario`](crate::Scenario), and [`migrate`] then moves each key to its field.
//!
//! The *identity* is the JSON of a run's [`Header`], and the run's digest starts with it. A saved run must keep its
//! digest, so it keeps the identity of the format in which it was saved. A link does not store it, so raftbox packs the
//! keys again.
//!
//! | format | identity |
//! |---|---|
//! | 1 | the whole header |
//! | 2 | the header without names, descriptions and expectations |
//! | 3 to 6 | the same with packed keys, and with a first member such as `"rules":3` for the rules of the scheduler |
//! | 7 | the same without packed keys: [`Header::bytes`] |
//!
//! A new key needs no change here.
//!
//! | file | content |
//! |---|---|
//! | `packed_keys` | the places of the newer keys, in both directions |
//! | `object` | a JSON object that keeps the order and the text of its members |
//! | `debug_text` | the text by which the ledgers of release 0.1.2 named a scenario of programs |

#[cfg(not(target_family = "wasm"))]
mod debug_text;
mod object;
mod packed_keys;
#[cfg(test)]
mod tests;

#[cfg(not(target_family = "wasm"))]
pub use debug_text::debug_text_of_0_1_2;
pub use packed_keys::{have_same_packed_keys, migrate, packed_json};

use crate::plan::{Header, RULES, rules_prefix, to_json};
use object::Object;

/// The last format of run files and links with packed keys.
pub const LAST_PACKED_FORMAT: u8 = 6;

/// The first format whose identity names the rules of the scheduler.
const FIRST_FORMAT_WITH_RULES: u8 = 3;

impl Header {
    /// Parses an identity of any format. Returns `None` if the bytes are not an identity.
    #[must_use]
    pub fn from_identity(identity: &[u8]) -> Option<Self> {
        // Remove the member `rules` first: a header has no such field, and refuses unknown ones.
        let Some((rules, members)) = split_rules(identity) else { return serde_json::from_slice(identity).ok() };
        let mut header: Self = serde_json::from_slice(&[b"{", members].concat()).ok()?;
        if rules <= LAST_PACKED_FORMAT {
            header.plan.scenario = migrate(header.plan.scenario).ok()?;
        }
        Some(header)
    }

    /// The format of run files and links that first had this form of identity.
    #[must_use]
    pub fn format_of(&self, identity: &[u8]) -> u8 {
        match split_rules(identity) {
            Some((rules, _)) => rules,
            None if identity == to_json(self).as_bytes() => 1,
            None => 2,
        }
    }

    /// The identity in a format of run files and links.
    #[must_use]
    pub fn identity(&self, format: u8) -> Vec<u8> {
        match format {
            1 => to_json(self).into_bytes(),
            2 => self.packed_identity().into_bytes(),
            FIRST_FORMAT_WITH_RULES..=LAST_PACKED_FORMAT => {
                // A plan that a change of the rules did not affect kept its earlier number.
                let prefix = rules_prefix(format.min(self.first_format_with_same_run()));
                self.packed_identity().replacen('{', &prefix, 1).into_bytes()
            }
            _ => self.bytes(),
        }
    }

    /// The first format whose scheduler gives this plan the same events as the current one.
    #[must_use]
    pub fn first_format_with_same_run(&self) -> u8 {
        let scenario = &self.plan.scenario;
        if scenario.has_programs() {
            4
        } else if scenario.faults.switches_of_core().is_empty() {
            5
        } else {
            6
        }
    }

    /// Returns the parts that determine the run as JSON with packed keys.
    fn packed_identity(&self) -> String {
        let header = self.without_descriptions();

        let mut plan = Object::of(&header.plan);
        plan.set("scenario", packed_json(&header.plan.scenario));
        let mut object = Object::of(&header);
        object.set("plan", plan.to_string());
        object.to_string()
    }
}

/// Splits an identity into the number of its rules and its remaining members, if it names known rules.
fn split_rules(identity: &[u8]) -> Option<(u8, &[u8])> {
    let after_prefix = |rules| Some((rules, identity.strip_prefix(rules_prefix(rules).as_bytes())?));
    (FIRST_FORMAT_WITH_RULES..=RULES).find_map(after_prefix)
}
