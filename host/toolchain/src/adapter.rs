//! The functions of an *adapter*: the user's library through which the built-in client calls the servers.
//!
//! The library uses nothing of raftbox, so it compiles anywhere. raftbox finds its functions by their names, and adds a
//! `main` that calls them. `go::adapter` and `rust::adapter` do that for each language.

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
    pub(crate) rejected: &'static str,
    /// The only form in which raftbox finds these functions.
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
    /// Checks the public functions of the adapter in `place`. Returns its operations, and warnings.
    ///
    /// `is_named` says whether its code has a name in any other form than after a dot, for example as a method.
    pub(crate) fn check(
        &self,
        place: &Path,
        functions: &[&str],
        is_named: &dyn Fn(&str) -> bool,
    ) -> Result<(Operations, Vec<String>), ProgramError> {
        let place = place.display();
        if let Some(name) = [self.read, self.write].into_iter().find(|name| !functions.contains(name)) {
            return Err(self.with_signatures(&format!("{place}: the adapter lacks the public function `{name}`")));
        }

        // A misspelt name would leave its operation untested.
        let known = [self.connect, self.read, self.write, self.cas, self.delete, self.rejected];
        let mut warnings = Vec::new();
        for name in functions.iter().filter(|name| !known.contains(name)) {
            warnings.push(format!("raftbox never calls `{name}` in {place}; an adapter has {}", known.join(", ")));
        }
        for name in known.iter().filter(|name| !functions.contains(name) && is_named(name)) {
            warnings.push(format!("raftbox never calls `{name}` in {place}, because it is no {}", self.form));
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
