//! Names the earlier release that recorded a run, so that the command can point to `--current`.
//!
//! The callers find a release by the hash of the built-in node in the run. It is worth a mention only if that node
//! has changed since.

use crate::cluster::guests::Guests;
use raftbox_scenario::compat::kept_releases::{self, Release};

/// Returns the version of a release, unless its node is still the current one.
pub(crate) fn version_if_outdated(release: &Release) -> Option<&'static str> {
    if Guests::are_current(release) { None } else { Some(release.version) }
}

/// Returns the version of the outdated release that wrote a run file or a link.
///
/// Two releases can have the same node, so the format tells them apart.
pub(crate) fn that_recorded(release_with_node: Option<&Release>, format: u8) -> Option<&'static str> {
    version_if_outdated(kept_releases::with_built_in_guest(release_with_node?.guest, format)?)
}
