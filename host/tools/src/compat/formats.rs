//! The differences of old run files and share links from the current ones.
//!
//! A reader turns the stored format number into *quirks*, named differences, and then asks only for those.
//!
//! | format | written by | difference |
//! |---|---|---|
//! | 1 | 0.1.0 | the quirks in this file; the digest includes the whole header |
//! | 2 | 0.1.1 | the digest begins with an identity that does not name the rules of the scheduler |
//! | 3 | 0.1.2 | clients follow every redirect at once |
//! | 4 | 0.1.3 and 0.1.4 | walks interrupt no snapshots or requests |
//! | 5 | 0.1.5 and 0.1.6 | `core` can bring about a fault that is switched off |
//! | 6 | 0.1.7 | its scenario packs the keys after release 0.1.2 into other fields |
//! | 7 | since 0.1.8 | |
//!
//! The formats 2 to 7 have one layout. [`raftbox_scenario::compat::formats`] unpacks the scenarios of the formats up to
//! 6, and has the *identity* of each format, the bytes with which a run's digest starts.
//!
//! A *walk* is a run of random large steps, such as "S2 wins an election". With the key `faults.core`, only a majority
//! of the nodes is healed when the faults end.

use raftbox_scenario::compat::formats::{LAST_PACKED_FORMAT, migrate};
use raftbox_scenario::compat::kept_releases::{RELEASES, Release};
use raftbox_scenario::{Scenario, WrongKey};

/// The start of the runs of clusters that release 0.1.1 saved. They are no run files, and have no events.
pub const CLUSTER_MARK: &str = "{\"raftbox_cluster\":";

/// The ways in which the layout of a run file differs from the current one.
pub(crate) struct RunFileQuirks {
    /// The identity has no line of its own. [`identity_in_head`] finds it.
    pub(crate) has_identity_in_head: bool,
    /// The file ends with its events. It lacks the *guests*, the WebAssembly modules of its nodes.
    pub(crate) lacks_guests: bool,
    /// The scenario needs [`migrate_scenario`].
    pub(crate) has_old_scenario: bool,
}

impl RunFileQuirks {
    pub(crate) fn from_format(format: u32) -> Self {
        Self {
            has_identity_in_head: format == 1,
            lacks_guests: format == 1,
            has_old_scenario: format <= u32::from(LAST_PACKED_FORMAT),
        }
    }
}

/// Converts the scenario of a run file up to format 6.
///
/// The rules of release 0.1.7 have judged its programs. The scenario keeps that note if the run is shrunk, or saved in
/// the current format.
pub(crate) fn migrate_scenario(old: Scenario) -> Result<Scenario, WrongKey> {
    let scenario = migrate(old)?;
    Ok(Scenario { has_rules_of_0_1_7: scenario.has_programs(), ..scenario })
}

/// Returns the identity of a run file of format 1: the bytes of the header in its first line.
pub(crate) fn identity_in_head(first_line: &[u8]) -> Option<&[u8]> {
    // JSON escapes quotes within strings, and a header has no key `body`.
    let text = std::str::from_utf8(first_line).ok()?;
    let (_, rest) = text.split_once("\"header\":")?;
    let (header, _) = rest.split_once(",\"body\":\"")?;
    Some(header.as_bytes())
}

/// The ways in which the layout of a share link differs from the current one.
#[derive(Clone, Copy)]
pub(crate) struct LinkQuirks {
    /// The link has no hash of its scenario. Its names always mean the scenarios and profiles of this release.
    pub(crate) implied_release: Option<&'static Release>,
    /// The scenario packs newer keys into other fields.
    pub(crate) has_packed_keys: bool,
    /// The hash of the scenario is that of its identity in this format.
    pub(crate) format_of_hashed_identity: u8,
}

impl LinkQuirks {
    pub(crate) fn from_format(format: u8) -> Self {
        let has_packed_keys = format <= LAST_PACKED_FORMAT;
        Self {
            implied_release: if format == 1 { Some(&RELEASES[0]) } else { None },
            has_packed_keys,
            format_of_hashed_identity: if has_packed_keys { 2 } else { format },
        }
    }
}
