//! Builds Rust programs and tests with the DWARF of their variables.
//!
//! Only the user's packages and those with `raft` in their names get it. It can change the optimiser's decisions, and
//! so the run. The build has a target folder of its own, because cargo cannot see what the wrapper adds.

use super::artifacts::string_field;
use super::{Cargo, native};
use crate::debug::{DebugBuild, SourcePackage, Variant};
use raftbox_programs::Failure;
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::Path;

/// Optimises only the dependencies. Tests need no such flag, because they are not optimised anyway.
const UNOPTIMISED_FLAG: &str = "--config=profile.dev.package.'*'.opt-level=2";

impl Cargo {
    /// Builds the programs or the tests for the debugger, and returns the one that `is_wanted` accepts.
    ///
    /// `is_wanted` gets the name of each target, and its main source file below the workspace.
    ///
    /// # Errors
    /// If something does not compile, or no target is wanted.
    pub fn build_for_debugger(
        mut self,
        for_tests: bool,
        variant: Variant,
        is_wanted: &dyn Fn(&str, &Path) -> bool,
    ) -> Result<DebugBuild, Failure> {
        self.debug_variant = Some(variant).filter(|variant| *variant != Variant::LinesOnly);
        let own_flags: &[&str] = if variant == Variant::Unoptimised && !for_tests { &[UNOPTIMISED_FLAG] } else { &[] };
        let messages = self.compile(for_tests, own_flags, false)?;

        let is_wanted_target = |message: &&Value| {
            let source = Path::new(string_field(message, "/target/src_path"));
            is_wanted(string_field(message, "/target/name"), source.strip_prefix(&self.workspace).unwrap_or(source))
        };
        let target = self.select_targets(&messages, for_tests).into_iter().find(is_wanted_target);
        let file =
            string_field(target.ok_or_else(|| Failure("cargo has not built this program".into()))?, "/executable");
        let module = std::fs::read(file).map_err(|error| Failure(format!("{file}: {error}")))?;

        Ok(DebugBuild { module, workspace: Some(self.workspace_of(&messages)), packages: source_packages(&messages) })
    }
}

/// Returns the packages in cargo's messages about a build, sorted by name.
#[must_use]
pub fn source_packages(messages: &[Value]) -> Vec<SourcePackage> {
    let mut packages = BTreeMap::new();
    for message in messages {
        let id = string_field(message, "/package_id");
        let manifest = Path::new(string_field(message, "/manifest_path"));
        if let Some((name, version)) = native::package(id)
            && let Some(folder) = manifest.parent()
        {
            let name = format!("{name}-{version}");
            packages
                .insert(name.clone(), SourcePackage { name, folder: folder.into(), is_own: id.starts_with("path+") });
        }
    }
    packages.into_values().collect()
}
