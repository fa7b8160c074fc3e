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
//! | 6 | 0.1.7 | it lacks the later keys of programs, and has the same identity as format 7 |
//! | 7 | since 0.1.8 | |
//!
//! The formats 2 to 7 have one layout. They differ only in the *identity*, the bytes with which a run's digest starts.
//! `compat/formats.rs` in `raftbox-scenario` has the identity of each format.
//!
//! A *walk* is a run of random large steps, such as "S2 wins an election". With the key `faults.core`, only a majority
//! of the nodes is healed when the faults end.

use raftbox_scenario::Scenario;
use raftbox_scenario::compat::kept_releases::{RELEASES, Release};
use raftbox_scenario::compat::stored;

/// The start of the runs of clusters that release 0.1.1 saved. They are no run files, and have no events.
pub const CLUSTER_MARK: &str = "{\"raftbox_cluster\":";

/// The ways in which the layout of a run file differs from the current one.
pub(crate) struct RunFileQuirks {
    /// The identity has no line of its own. [`identity_in_head`] finds it.
    pub(crate) has_identity_in_head: bool,
    /// The file ends with its events. It lacks the *guests*, the WebAssembly modules of its nodes.
    pub(crate) lacks_guests: bool,
    /// A cluster of programs was judged by the rules of release 0.1.7, and its plan does not say so.
    pub(crate) implies_rules_of_0_1_7: bool,
}

impl RunFileQuirks {
    pub(crate) fn from_format(format: u32) -> Self {
        Self { has_identity_in_head: format == 1, lacks_guests: format == 1, implies_rules_of_0_1_7: format <= 6 }
    }
}

/// Notes in the plan of a cluster of programs that the rules of release 0.1.7 judge it. The plan keeps that note if it
/// is shrunk, or saved in the current format.
pub(crate) fn keep_rules_of_0_1_7(header: &mut stored::Header) {
    let scenario = &mut header.plan.scenario;
    if scenario.has_programs() {
        *scenario = Scenario { has_rules_of_0_1_7: true, ..scenario.load() }.store();
    }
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
}

impl LinkQuirks {
    pub(crate) fn from_format(format: u8) -> Self {
        Self { implied_release: if format == 1 { Some(&RELEASES[0]) } else { None } }
    }
}
