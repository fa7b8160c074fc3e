//! Checks the functions of an *adapter*: a small library of the user, through which raftbox's client calls servers
//! whose API it does not know. It has `read` and `write`, and can have `connect`, `cas`, `delete` and `rejected`.
//!
//! The library uses nothing of raftbox, so it compiles anywhere. `go::adapter` and `rust::adapter` find its functions
//! by their names, check them here, and add a `main` that calls them.

use raftbox_programs::ProgramError;
use serde::{Deserialize, Serialize};
use std::path::Path;

/// The names of the functions in one language.
pub(crate) struct Names {
    pub(crate) connect: &'static str,
    pub(crate) read: &'static str,
    pub(crate) write: &'static str,
    pub(crate) cas: &'static str,
    pub(crate) delete: &'static str,
    /// The function that says whether an error proves that the operation had no effect.
    pub(crate) rejected: &'static str,
    /// Describes how a function must be declared for raftbox to find it. It follows "it is no" in a warning.
    pub(crate) form: &'static str,
    /// The declarations of all these functions, for errors.
    pub(crate) signatures: &'static str,
}

/// The optional operations that an adapter has.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Operations {
    /// Whether it can compare-and-set.
    pub has_cas: bool,
    /// Whether it can delete.
    pub has_delete: bool,
}

impl Names {
    /// Checks the public functions of the adapter in `location`. Returns its operations, and warnings.
    ///
    /// `is_declared` says whether the code has a name in any form, also one that raftbox cannot call, such as a method.
    pub(crate) fn check(
        &self,
        location: &Path,
        functions: &[&str],
        is_declared: &dyn Fn(&str) -> bool,
    ) -> Result<(Operations, Vec<String>), ProgramError> {
        let location = location.display();
        if let Some(name) = [self.read, self.write].into_iter().find(|name| !functions.contains(name)) {
            return Err(self.with_signatures(&format!("{location}: the adapter lacks the public function `{name}`")));
        }

        // A misspelt name would leave its operation untested.
        let known = [self.connect, self.read, self.write, self.cas, self.delete, self.rejected];
        let mut warnings = Vec::new();
        for name in functions.iter().filter(|name| !known.contains(name)) {
            warnings.push(format!("raftbox never calls `{name}` in {location}; an adapter has {}", known.join(", ")));
        }
        for name in known.iter().filter(|name| !functions.contains(name) && is_declared(name)) {
            warnings.push(format!("raftbox never calls `{name}` in {location}, because it is no {}", self.form));
        }

        let operations =
            Operations { has_cas: functions.contains(&self.cas), has_delete: functions.contains(&self.delete) };
        Ok((operations, warnings))
    }

    /// Adds the declarations that raftbox expects to an error.
    pub(crate) fn with_signatures(&self, error: &str) -> ProgramError {
        let Self { read, write, signatures, .. } = self;
        ProgramError(format!(
            "{error}\nnote: an adapter needs `{read}` and `{write}`, and can have the others:\n{signatures}"
        ))
    }
}
