//! The failures that a file accepts, so that a search fails only on new ones.

use super::pasted;
use crate::mistake::{Checked, wrong_key};
use raftbox_check::{Breach, Ruling};
use serde::{Deserialize, Serialize};
use std::fmt;

/// A table `[[known]]`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Known {
    /// The violated property.
    pub property: String,
    /// A part of the message. Without one, each violation of the property is known.
    #[serde(default)]
    pub cause: String,
    /// Why you accept it. Reports print this.
    pub reason: String,
}

impl Known {
    /// Whether a violation is this failure.
    #[must_use]
    pub fn is(&self, breach: &Breach) -> bool {
        self.property == breach.property && pasted::matches(&self.cause, &self.property, &breach.to_string())
    }

    /// Whether a ruling is one of these failures.
    #[must_use]
    pub fn accept(all: &[Self], ruling: &Ruling) -> bool {
        ruling.breach().is_some_and(|breach| all.iter().any(|known| known.is(breach)))
    }

    pub(crate) fn check(all: &[Self]) -> Checked {
        for (place, Self { property, cause, reason }) in all.iter().enumerate() {
            let what = if raftbox_check::known(property).is_none() {
                "is no property; docs/checkers.md lists them"
            } else if reason.trim().is_empty() {
                "needs a reason"
            } else if all[..place].iter().any(|other| (&other.property, &other.cause) == (property, cause)) {
                "is listed twice"
            } else {
                continue;
            };
            return wrong_key(format!("known.{place}"), format!("{property:?} {what}"));
        }
        Ok(())
    }
}

impl fmt::Display for Known {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { property, cause, .. } = self;
        if cause.is_empty() { f.write_str(property) } else { write!(f, "{property} with {cause:?}") }
    }
}
