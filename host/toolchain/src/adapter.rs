//! Checks the functions of an *adapter*: a small library of the user, through which raftbox's client calls servers
//! whose API it does not know. It has a function for each operation, such as `read` and `write`.
//!
//! The library uses nothing of raftbox, so it compiles anywhere. `go::adapter` and `rust::adapter` find its functions
//! by their names, check them here, and add a `main` that calls them.

use raftbox_programs::ProgramError;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::path::Path;

/// The functions of an adapter, by their names in Rust. `rejected` says whether an error proves that the operation had
/// no effect.
const FUNCTIONS: [&str; 15] = [
    "connect",
    "read",
    "write",
    "cas",
    "delete",
    "rejected",
    "write_many",
    "read_many",
    "read_all",
    "list_keys",
    "transact",
    "subscribe",
    "acquire",
    "renew",
    "release",
];

/// The names of the functions in one language.
pub(crate) struct Names {
    /// Turns the name of a function in Rust into that in this language.
    pub(crate) spell: fn(&str) -> String,
    /// Describes how a function must be declared for raftbox to find it. It follows "it is no" in a warning.
    pub(crate) form: &'static str,
    /// The declarations of all these functions, for errors.
    pub(crate) signatures: &'static str,
}

/// The functions that an adapter has, by their names in Rust.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Operations {
    functions: BTreeSet<String>,
}

impl Operations {
    /// Whether the adapter has a function, such as `read_many`.
    #[must_use]
    pub fn has(&self, function: &str) -> bool {
        self.functions.contains(function)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &'static str> {
        FUNCTIONS.into_iter().filter(|function| self.has(function))
    }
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
        let found = FUNCTIONS.into_iter().filter(|function| functions.contains(&(self.spell)(function).as_str()));
        let operations = Operations { functions: found.map(str::to_owned).collect() };

        let needed = if operations.has("acquire") {
            ["acquire", "release"]
        } else if operations.has("subscribe") {
            ["subscribe", "write"]
        } else {
            ["read", "write"]
        };
        if let Some(function) = needed.into_iter().find(|function| !operations.has(function)) {
            let name = (self.spell)(function);
            return Err(self.with_signatures(&format!("{location}: the adapter lacks the public function `{name}`")));
        }

        // A misspelt name would leave its operation untested.
        let known = FUNCTIONS.map(self.spell);
        let mut warnings = Vec::new();
        for name in functions.iter().filter(|name| !known.iter().any(|known| known == *name)) {
            warnings.push(format!("raftbox never calls `{name}` in {location}; an adapter has {}", known.join(", ")));
        }
        for name in known.iter().filter(|name| !functions.contains(&name.as_str()) && is_declared(name)) {
            warnings.push(format!("raftbox never calls `{name}` in {location}, because it is no {}", self.form));
        }
        Ok((operations, warnings))
    }

    /// Adds the declarations that raftbox expects to an error.
    pub(crate) fn with_signatures(&self, error: &str) -> ProgramError {
        let [read, write] = ["read", "write"].map(self.spell);
        let signatures = self.signatures;
        ProgramError(format!(
            "{error}\nnote: an adapter for keys needs `{read}` and `{write}`, and can have the others:\n{signatures}"
        ))
    }
}
