//! The comparison of a replayed run with its run file. The *digest* of a run is a hash of all its events.

use super::difference::FirstDifference;
use crate::cluster::SavedDivergence;
use raftbox_event::trace::Digest;
use raftbox_programs::compat::corrections::Correction;

/// The run that `replay` prints.
pub(crate) enum Mode {
    /// The replay with the recorded code.
    Repeat,
    /// The same scenario and seed with the current code.
    Current,
    /// The recorded events and accounts of programs that ran on the machine of another release. Nothing runs.
    Recorded(Option<SavedDivergence>),
    /// The recorded events, because this release runs them differently.
    Diverged {
        difference: Box<FirstDifference>,
        /// The correction in a later release that causes the difference, if one does.
        correction: Option<Correction>,
    },
}

impl Mode {
    /// Returns the divergence of the recorded events, whether this replay has found it or an earlier one.
    pub(crate) fn divergence(&self) -> Option<SavedDivergence> {
        match self {
            Self::Repeat | Self::Current => None,
            Self::Recorded(divergence) => divergence.clone(),
            Self::Diverged { correction, .. } => {
                Some(SavedDivergence { correction: correction.map(|correction| correction.to_string()) })
            }
        }
    }
}

/// The comparison of a run with its recording.
pub(crate) struct Comparison {
    pub(crate) mode: Mode,
    pub(crate) recorded_digest: Option<Digest>,
    /// The release that recorded the run, if it is an earlier one.
    pub(crate) recorded_release: Option<&'static str>,
    /// Also `true` if the file has no digest.
    pub(crate) is_same: bool,
    pub(crate) difference: Option<FirstDifference>,
    pub(crate) has_programs: bool,
}
