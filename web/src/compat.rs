//! Recognises the run files of earlier releases by the number of their format.

use raftbox_scenario::compat::kept_releases::RELEASES;

/// Each of the first three releases had a format of its own.
const LAST_UNSHARED_FORMAT: u8 = 3;

/// Returns the version of the release that wrote a format, if that is one of the first three.
///
/// This dates the runs of deliberately broken nodes and of users' own nodes, whose hashes name no release.
pub(crate) fn version_by_format_alone(format: u8) -> Option<&'static str> {
    let release = RELEASES.iter().find(|release| release.format == format && format <= LAST_UNSHARED_FORMAT)?;
    Some(release.version)
}
