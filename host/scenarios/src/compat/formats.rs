//! The identity of a run in each format of run files and links.
//!
//! The *identity* is the JSON of a run's [`Header`], and the run's digest starts with it. A saved run must keep its
//! digest, so it keeps the identity of the format in which it was saved.
//!
//! | format | identity |
//! |---|---|
//! | 1 | the whole header |
//! | 2 | the header without names, descriptions and expectations |
//! | 3 and later | the same, with a first member such as `"rules":3` for the rules of the scheduler |

use super::stored;
use crate::plan::{Header, RULES};

pub(crate) const RULES_OF_FORMAT_5: &[u8] = b"{\"rules\":5,";
pub(crate) const RULES_OF_FORMAT_4: &[u8] = b"{\"rules\":4,";
const RULES_OF_FORMAT_3: &[u8] = b"{\"rules\":3,";

impl Header {
    /// Parses an identity of any format. Returns `None` if the bytes are not an identity.
    pub fn from_identity(identity: &[u8]) -> Option<Self> {
        // Remove the member `rules` first: the stored header has no such field, and refuses unknown ones.
        let prefixes = [RULES, RULES_OF_FORMAT_5, RULES_OF_FORMAT_4, RULES_OF_FORMAT_3];
        let stored: stored::Header = match prefixes.into_iter().find_map(|rules| identity.strip_prefix(rules)) {
            Some(rest) => serde_json::from_slice(&[b"{", rest].concat()).ok()?,
            None => serde_json::from_slice(identity).ok()?,
        };
        Some(stored.load())
    }

    /// The format of run files and links that first had this form of identity.
    #[must_use]
    pub fn format_of(&self, identity: &[u8]) -> u8 {
        match identity {
            _ if identity.starts_with(RULES) => 6,
            _ if identity.starts_with(RULES_OF_FORMAT_5) => 5,
            _ if identity.starts_with(RULES_OF_FORMAT_4) => 4,
            _ if identity.starts_with(RULES_OF_FORMAT_3) => 3,
            _ if identity == self.bytes_of_format_1() => 1,
            _ => 2,
        }
    }

    /// The identity in a format of run files and links.
    #[must_use]
    pub fn identity(&self, format: u8) -> Vec<u8> {
        match format {
            1 => self.bytes_of_format_1(),
            2 => self.bytes_of_format_2(),
            3 => self.identity_with_rules(RULES_OF_FORMAT_3),
            4 => self.identity_with_rules(RULES_OF_FORMAT_4),
            5 if !self.plan.scenario.has_programs() => self.identity_with_rules(RULES_OF_FORMAT_5),
            _ => self.bytes(),
        }
    }

    /// The identity in format 2, of release 0.1.1, which does not name the rules of the scheduler.
    #[must_use]
    pub fn bytes_of_format_2(&self) -> Vec<u8> {
        self.identity_without_rules()
    }

    /// The identity in format 1, of release 0.1.0: the JSON of the whole header, descriptions included.
    ///
    /// # Panics
    /// Never: every field has a JSON form.
    #[must_use]
    pub fn bytes_of_format_1(&self) -> Vec<u8> {
        serde_json::to_vec(&self.store()).expect("every field has a JSON form")
    }
}
