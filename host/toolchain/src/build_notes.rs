//! Records how a build of the user's program differs from the tested ones, such as by an untested compiler.
//!
//! The user gets a warning at the time of the build. A summary is also stored in a custom section of the WebAssembly
//! module. So it travels with the module, changes its hash, and appears in each result, as in "built with Go 1.29,
//! which is not tested". The usual build has no note.

use std::fmt::Display;
use wasm_encoder::{CustomSection, Section as _};

const SECTION: &str = "raftbox-build";

/// A way in which a build differs from the tested ones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct BuildNote {
    /// The text for the result. It follows the words "built with".
    pub(crate) summary: String,
    /// The sentence for the user at the time of the build.
    pub(crate) warning: String,
}

impl BuildNote {
    /// Returns the note on a compiler that is outside of the `tested` versions.
    pub(crate) fn untested(compiler: &impl Display, tested: &str) -> Self {
        let clause =
            format!("is not among the tested versions, {tested}, so a failure can come from raftbox's changes to it");
        Self::untested_library(&compiler.to_string(), &clause)
    }

    /// Returns the note on a library, for a [warning](crate::tested::warning) about its version.
    pub(crate) fn untested_library(name: &str, clause: &str) -> Self {
        Self { summary: format!("{name}, which is not tested"), warning: format!("{name} {clause}") }
    }

    /// Returns the note on a feature whose edits do not fit a compiler or a library.
    pub(crate) fn lost_feature(subject: &str, feature: &str) -> Self {
        Self {
            summary: format!("{subject}, without {feature}"),
            warning: format!("some edits of raftbox do not fit {subject}, so it builds without {feature}"),
        }
    }

    /// Returns the note on a tested compiler that takes the place of the user's own.
    pub(crate) fn substitute(tested: &impl Display, own: &impl Display, reason: &str) -> Self {
        Self {
            summary: format!("{tested} in place of {own}"),
            warning: format!("raftbox builds with {tested}, because it cannot use {own}: {reason}"),
        }
    }

    /// Returns the note on the crates whose versions are not those of the user's lock file.
    pub(crate) fn other_versions(differences: &str) -> Self {
        Self {
            summary: format!("other crates than Cargo.lock has: {differences}"),
            warning: format!("raftbox builds with an updated copy of Cargo.lock, which has {differences}"),
        }
    }

    pub(crate) fn store_in(&self, module: &mut Vec<u8>) {
        store(&self.summary, module);
    }
}

/// Appends the summary of a note to a module.
pub(crate) fn store(summary: &str, module: &mut Vec<u8>) {
    CustomSection { name: SECTION.into(), data: summary.as_bytes().into() }.append_to(module);
}

/// Returns the summaries of the notes in a module. Each follows the words "built with".
pub fn built_with(module: &[u8]) -> impl Iterator<Item = &str> {
    let sections = raftbox_programs::custom_sections(module).into_iter();
    sections.filter(|(_, name, _)| *name == SECTION).flat_map(|(.., summary)| str::from_utf8(summary))
}
