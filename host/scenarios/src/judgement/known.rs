//! The failures that a scenario file accepts, so that a search over many seeds fails only on new ones.
//!
//! ```toml
//! [[known]]
//! property = "liveness"
//! cause = "S2 never catches up"   # a part of the message; its numbers and machines are wildcards
//! reason = "fixed in the next release"
//! ```

use super::{Failure, pasted};
use crate::mistake::{Checked, wrong_key};
use raftbox_check::{Breach, Ruling};
use raftbox_event::names;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;

/// A table `[[known]]`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Known {
    /// The name of the violated property.
    pub property: String,
    /// A part of the failure's message. Without it, every violation of the property is accepted.
    #[serde(default, rename = "cause")]
    pub message: String,
    /// Why you accept the failure. Reports print this text.
    pub reason: String,
}

impl Known {
    /// Returns the table that accepts a failure, if a library's bug has caused it. It accepts no other cause.
    fn for_library_bug(failure: &Failure) -> Option<Self> {
        let bug = failure.library_bug?;
        Some(Self { property: failure.property.clone(), message: bug.to_string(), reason: bug.reason().into() })
    }

    /// Returns its lines in a file.
    fn to_toml(&self) -> String {
        let [property, message, reason] =
            [&self.property, &self.message, &self.reason].map(|text| toml::Value::from(text.as_str()));
        format!("[[known]]\nproperty = {property}\ncause = {message}\nreason = {reason}\n")
    }

    /// Whether a violation is this failure.
    #[must_use]
    pub fn is(&self, breach: &Breach) -> bool {
        self.property == breach.property && pasted::matches(&self.message, &self.property, &breach.to_string())
    }

    /// Whether a ruling is one of these failures.
    #[must_use]
    pub fn accept(all: &[Self], ruling: &Ruling) -> bool {
        ruling.breach().is_some_and(|breach| all.iter().any(|known| known.is(breach)))
    }

    /// Returns a function that says whether a violation is one of these failures.
    pub(crate) fn acceptor(all: &[Self]) -> impl Fn(&Breach) -> bool + use<> {
        let all = all.to_vec();
        move |breach| all.iter().any(|known| known.is(breach))
    }

    pub(crate) fn check(all: &[Self]) -> Checked {
        for (index, Self { property, message, reason }) in all.iter().enumerate() {
            let what = if raftbox_check::known(property).is_none() {
                "is no property; docs/reference/properties.md lists them"
            } else if reason.trim().is_empty() {
                "needs a reason"
            } else if all[..index].iter().any(|other| (&other.property, &other.message) == (property, message)) {
                "is listed twice"
            } else {
                continue;
            };
            return wrong_key(format!("known.{index}"), format!("{property:?} {what}"));
        }
        Ok(())
    }
}

impl fmt::Display for Known {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { property, message, .. } = self;
        if message.is_empty() { f.write_str(property) } else { write!(f, "{property} with {message:?}") }
    }
}

/// The way to accept the failures that bugs of libraries have caused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Acceptance {
    /// The sentence before the tables.
    pub advice: String,
    /// The `[[known]]` tables, as whole lines. The user pastes them, so they must not be wrapped.
    pub tables: String,
}

impl Acceptance {
    /// Returns the tables for some failures, or `None` if no library's bug has caused any of them.
    pub fn of<'a>(failures: impl IntoIterator<Item = &'a Failure>) -> Option<Self> {
        let mut bugs = BTreeSet::new();
        let mut tables = BTreeSet::new();
        for failure in failures {
            bugs.extend(failure.library_bug);
            tables.extend(Known::for_library_bug(failure).as_ref().map(Known::to_toml));
        }
        if bugs.is_empty() {
            return None;
        }

        let libraries = names(BTreeSet::from_iter(bugs.iter().map(|bug| bug.library())));
        let noun = if bugs.len() == 1 { "bug" } else { "bugs" };
        let advice = format!("to accept the {noun} of {libraries}, append this to your cluster file:");
        Some(Self { advice, tables: String::from_iter(tables) })
    }
}
