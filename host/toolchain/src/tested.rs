//! Compares the version of a crate, a module or Go with those that raftbox's edits of it were tested with.
//!
//! An edit can apply cleanly to another version and still be wrong there, so raftbox warns. `.ci/newest` tries the
//! newest versions.

use semver::{Prerelease, Version};

/// The oldest and the newest version that were tested.
pub(crate) type Versions = [&'static str; 2];

/// Parses a version, and drops its pre-release suffix: `1.2.0-rc1` has nearly the sources of 1.2.0, so it counts as
/// that. The suffix of 0.0.0 stays, because a Go module without a release has its date there.
pub(crate) fn parse_release(version: &str) -> Option<Version> {
    let version = version.trim_start_matches('v');
    let Version { major, minor, patch, pre, .. } =
        Version::parse(version).or_else(|_| Version::parse(&format!("{version}.0"))).ok()?;
    let pre = if (major, minor, patch) == (0, 0, 0) { pre } else { Prerelease::EMPTY };
    Some(Version { pre, ..Version::new(major, minor, patch) })
}

/// Returns the warning for a version outside the tested ones, without a subject. The caller puts the name and the
/// version before it.
pub(crate) fn warning(version: &str, [oldest, newest]: Versions) -> Option<String> {
    let comparison = match parse_release(version) {
        None => format!("is not among the tested versions, {oldest} to {newest}"),
        release if release < parse_release(oldest) => format!("is older than {oldest}, the first tested version"),
        release if release > parse_release(newest) => format!("is newer than {newest}, the last tested version"),
        Some(_) => return None,
    };
    Some(format!("{comparison}, so a failure can come from raftbox's changes to it"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_version_outside_the_tested_ones_gets_a_warning() {
        let sys = ["v0.0.0-20210603081109-ebe580a85c40", "v0.9.0"];
        let cases = [
            ("v0.0.0-20210615035016-665e8c7367d1", sys, ""),
            ("v0.9.0-default-no-op", sys, ""),
            ("v0.0.0-20190215142949-d0b11bdaac8a", sys, "is older than v0.0.0-2021"),
            ("v0.10.0", sys, "is newer than v0.9.0, the last tested version, so a failure"),
            ("v0.9.1-0.20260101000000-0123456789ab", sys, "is newer than"),
            ("1.27", ["1.25", "1.27"], ""),
            ("1.28", ["1.25", "1.27"], "is newer than 1.27"),
            ("devel", ["1.25", "1.27"], "is not among the tested versions, 1.25 to 1.27"),
        ];
        for (version, tested, start) in cases {
            let said = warning(version, tested).unwrap_or_default();
            assert!(said.starts_with(start) && said.is_empty() == start.is_empty(), "{version}: {said}");
        }
    }
}
