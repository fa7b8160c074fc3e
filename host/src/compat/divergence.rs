//! Finds out whether a run of programs that an earlier version of the simulated machine saved still repeats.
//!
//! Such a run repeats, unless it had a wrong result that a later release corrects. `replay` then shows the recorded
//! events, and names the correction.

use crate::Error;
use crate::cluster::Nodes;
use raftbox_event::trace::Keep;
use raftbox_programs::compat::Version;
use raftbox_programs::compat::corrections::{self, Correction};
use raftbox_sim::simulation::Record;
use raftbox_tools::run_file::{Body, RunFile};

/// An old run that does not repeat.
pub(crate) struct Divergence {
    /// The run of the current machine, with all events.
    pub(crate) replay: Record,
    /// The correction that causes the first difference, if one does.
    pub(crate) correction: Option<Correction>,
}

/// Replays a file with the events of an earlier machine. Returns `None` if it repeats, and for all other files.
pub(crate) fn find(file: &RunFile, nodes: &Nodes) -> Result<Option<Divergence>, Error> {
    let Nodes::Programs(servers) = nodes else { return Ok(None) };
    if servers.version >= Version::CURRENT || file.head.body != Body::Events {
        return Ok(None);
    }

    let replay = nodes.replay(file, Keep::All)?;
    if file.head.digest.is_none_or(|digest| digest == replay.trace.digest()) {
        return Ok(None);
    }

    let recorded_events = file.events().map(|(_, event)| event);
    let replayed_events = replay.trace.iter().map(|(_, event)| event);
    let correction = corrections::explain(servers.version, recorded_events, replayed_events);
    Ok(Some(Divergence { replay, correction }))
}
