//! Recognises the run files of earlier releases by the number of their format.

use raftbox_scenario::compat::kept_releases::{RELEASES, Release};

/// Each of the first three releases had a format of its own.
const LAST_UNSHARED_FORMAT: u8 = 3;

/// Returns the release whose position in the list of releases is the number of a format. Both count from 1.
pub(crate) fn release_of_format(format: u8) -> Option<&'static Release> {
    RELEASES.get(usize::from(format) - 1)
}

/// Returns the version of the release that wrote a format, if only one did.
///
/// This dates the runs of deliberately broken nodes and of users' own nodes, whose hashes name no release.
pub(crate) fn version_by_format_alone(format: u8) -> Option<&'static str> {
    if format <= LAST_UNSHARED_FORMAT { Some(release_of_format(format)?.version) } else { None }
}
