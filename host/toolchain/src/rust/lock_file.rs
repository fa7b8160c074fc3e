//! Reads the packages in a `Cargo.lock`, and describes how the versions of a build differ from them.
//!
//! If the user's lock file has a crate that is too old for raftbox, `resolution` updates a private copy of that file.
//! The build then tests other versions than production uses. So each result says so, in words such as
//! "tokio 1.55.1 in place of 1.38.0, socket2 0.6.7 (added)".

use crate::build_notes::BuildNote;
use std::collections::BTreeSet;
use std::fmt;
use std::fs;
use std::path::Path;

/// A note counts the crates that the user's lock file lacks, if there are more than this.
const NAMED_ADDITIONS_MAX: usize = 6;

/// One version of a package.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Release {
    pub(super) name: String,
    pub(super) version: String,
}

impl Release {
    /// Returns the text that selects it in a command of cargo.
    pub(super) fn spec(&self) -> String {
        format!("{}@{}", self.name, self.version)
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.name, self.version)
    }
}

/// Returns the packages of a lock file that come from a registry. A missing file has none.
pub(super) fn registry_packages(lock_file: &Path) -> BTreeSet<Release> {
    let table: toml::Table = fs::read_to_string(lock_file).ok().and_then(|text| text.parse().ok()).unwrap_or_default();
    let packages = table.get("package").and_then(toml::Value::as_array).into_iter().flatten();

    let read_package = |package: &toml::Value| {
        let field = |key: &str| package.get(key)?.as_str();
        let release = Release { name: field("name")?.into(), version: field("version")?.into() };
        // A local package has no source.
        if field("source")?.starts_with("git+") { None } else { Some(release) }
    };
    packages.filter_map(read_package).collect()
}

/// Returns the note on the `used` packages that the user's lock file lacks, if there are any.
///
/// `own` has the packages of the user's lock file, and `private` those of raftbox's copy.
pub(super) fn note_on_differences(
    own: &BTreeSet<Release>,
    private: &BTreeSet<Release>,
    used: &BTreeSet<Release>,
) -> Option<BuildNote> {
    let mut differences = Vec::new();
    let mut additions = Vec::new();
    for release in private.difference(own).filter(|release| used.contains(release)) {
        let replaced = own.difference(private).filter(|old| old.name == release.name);
        let old_versions: Vec<&str> = replaced.map(|old| old.version.as_str()).collect();
        if old_versions.is_empty() {
            additions.push(release);
        } else {
            differences.push(format!("{release} in place of {}", old_versions.join(" and ")));
        }
    }

    if additions.len() > NAMED_ADDITIONS_MAX {
        differences.push(format!("{} added crates", additions.len()));
    } else {
        differences.extend(additions.iter().map(|release| format!("{release} (added)")));
    }
    if differences.is_empty() { None } else { Some(BuildNote::other_versions(&differences.join(", "))) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn releases(list: &str) -> BTreeSet<Release> {
        let specs = list.split_whitespace().filter_map(|spec| spec.split_once('@'));
        specs.map(|(name, version)| Release { name: name.into(), version: version.into() }).collect()
    }

    #[test]
    fn a_note_has_only_the_differences_that_the_build_uses() {
        let own = releases("libc@0.2.9 socket2@0.5.0 tokio@1.38.0 windows@0.48.0");
        let private = releases("libc@0.2.9 socket2@0.5.0 socket2@0.6.7 tokio@1.55.1 windows@0.61.0");
        let summary = |used| note_on_differences(&own, &private, &releases(used)).map(|note| note.summary);

        let expected = "other crates than Cargo.lock has: tokio 1.55.1 in place of 1.38.0, socket2 0.6.7 (added)";
        assert_eq!(summary("libc@0.2.9 socket2@0.5.0 socket2@0.6.7 tokio@1.55.1").unwrap(), expected);
        assert_eq!(summary("libc@0.2.9"), None);
    }
}
