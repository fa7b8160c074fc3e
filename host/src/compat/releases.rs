//! Names the earlier release that recorded a run, so that the command can point to `--current`.
//!
//! The callers find a release by the hash of the built-in node in the run. It is worth a mention only if that node
//! has changed since.

use crate::cluster::guests::Guests;
use raftbox_scenario::compat::kept_releases::{RELEASES, Release};

/// Returns the version of a release, unless its node is still the current one.
pub(crate) fn version_if_outdated(release: &Release) -> Option<&'static str> {
    if Guests::are_current(release) { None } else { Some(release.version) }
}

/// Returns the version of the outdated release that wrote a run file or a link.
///
/// Two releases can have the same node, so the format tells them apart: the first release wrote format 1, and so on.
pub(crate) fn that_recorded(release_with_node: Option<&Release>, format: u32) -> Option<&'static str> {
    let release_with_node = release_with_node?;
    for (release_format, release) in (1..).zip(RELEASES) {
        if release_format == format && release.guest == release_with_node.guest {
            return version_if_outdated(release);
        }
    }
    version_if_outdated(release_with_node)
}
