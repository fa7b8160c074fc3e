//! Builds Rust programs and tests for raftbox's debugger, with DWARF that describes their variables.
//!
//! Only the user's packages and those with `raft` in their names get that DWARF, because it can change the optimiser's
//! decisions, and so the run. raftbox's wrapper of rustc adds the flag for it. Cargo cannot see that, so this build has
//! a target folder of its own.
//!
//! The unoptimised build of a server instead gives those packages other settings in cargo's profile. So cargo can tell
//! their files from the usual ones, and both builds share the other dependencies.

use super::artifacts::string_field;
use super::{Cargo, native};
use crate::debug::{DebugBuild, SourcePackage, Variant};
use raftbox_programs::ProgramError;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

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
    ) -> Result<DebugBuild, ProgramError> {
        let shows_progress = false;

        // An unoptimised server would switch threads at other points. So the debugger also needs the usual build.
        let mut usual_module = None;
        let mut profile_flags = Vec::new();
        if variant == Variant::Unoptimised && !for_tests {
            let usual_messages = self.compile(for_tests, &[], shows_progress)?;
            usual_module = Some(self.read_wanted_module(&usual_messages, for_tests, is_wanted)?);
            profile_flags = unoptimised_flags(&usual_messages);
        }

        self.debug_variant = if variant == Variant::LinesOnly { None } else { Some(variant) };
        let profile_flags: Vec<&str> = profile_flags.iter().map(String::as_str).collect();
        let messages = self.compile(for_tests, &profile_flags, shows_progress)?;
        let module = self.read_wanted_module(&messages, for_tests, is_wanted)?;

        let workspace = Some(self.workspace_of(&messages));
        Ok(DebugBuild { module, usual_module, workspace, packages: source_packages(&messages) })
    }

    /// Reads the WebAssembly of the wanted target, given cargo's JSON messages about a build.
    fn read_wanted_module(
        &self,
        messages: &[Value],
        for_tests: bool,
        is_wanted: &dyn Fn(&str, &Path) -> bool,
    ) -> Result<Vec<u8>, ProgramError> {
        let is_wanted_target = |message: &&Value| {
            let source = Path::new(string_field(message, "/target/src_path"));
            is_wanted(string_field(message, "/target/name"), source.strip_prefix(&self.workspace).unwrap_or(source))
        };
        let Some(target) = self.select_targets(messages, for_tests).into_iter().find(is_wanted_target) else {
            return Err(ProgramError("cargo has not built this program".into()));
        };
        let file = string_field(target, "/executable");
        std::fs::read(file).map_err(|error| ProgramError(format!("{file}: {error}")))
    }
}

/// Returns the flags of cargo that switch the optimiser off for the packages whose variables the debugger shows.
/// `messages` are cargo's messages about the usual build. The ID of a local package begins with `path+`.
fn unoptimised_flags(messages: &[Value]) -> Vec<String> {
    let has_variables =
        |id: &&str| id.starts_with("path+") || native::package(id).is_some_and(|(name, _)| name.contains("raft"));
    let ids: BTreeSet<&str> =
        messages.iter().map(|message| string_field(message, "/package_id")).filter(has_variables).collect();

    let mut flags = Vec::new();
    for quoted_id in ids.into_iter().map(Value::from) {
        // Each other profile inherits from one of these.
        for profile in ["dev", "release"] {
            flags.push(format!("--config=profile.{profile}.package.{quoted_id}.opt-level=0"));
            flags.push(format!("--config=profile.{profile}.package.{quoted_id}.debug=2"));
        }
    }
    flags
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
            packages.insert(
                name.clone(),
                SourcePackage { name, folder: folder.into(), is_own: id.starts_with("path+"), go_files: Vec::new() },
            );
        }
    }
    packages.into_values().collect()
}
