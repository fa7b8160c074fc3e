//! Combines the links that change together into one incident, and recognises partitions.
//!
//! Each direction of each link changes in an event of its own. So the incident is complete only at the next *cause*,
//! an input of the run, that cannot belong to it:
//!
//! ```text
//! 1.000 s  S1→S2, S2→S1, S1→S3 and S3→S1 are cut    four events
//! 1.002 s  a message arrives                        completes the incident: the network splits into S1 | S2 S3
//! ```

use super::{Incident, IncidentKind};
use raftbox_event::{Cause, Endpoint};
use raftbox_observe::EventRef;
use raftbox_observe::links::{Cuts, Link};

/// Links that change together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LinkChanges {
    /// The links that are cut in this change.
    pub cut: Vec<Link>,
    /// The links that heal.
    pub healed: Vec<Link>,
    /// The state of all links afterwards.
    pub network: Network,
}

/// The state of all links.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Network {
    /// No link is cut.
    Whole,
    /// A partition: all links between the sides are cut, and all links within a side work.
    Split {
        /// The sides. An endpoint without any cut link is on none of them.
        sides: Vec<Vec<Endpoint>>,
        /// The sides as a text, such as `S1 | S2 S3`.
        label: String,
    },
    /// These links are cut, and form no sides. For example, a link is cut in one direction only.
    Cuts(Vec<Link>),
}

impl Network {
    fn classify(cuts: &Cuts) -> Self {
        match (cuts.groups(), cuts.sides()) {
            (Some(groups), Some(label)) => {
                Self::Split { sides: groups.iter().map(|side| side.iter().copied().collect()).collect(), label }
            }
            _ if cuts.is_empty() => Self::Whole,
            _ => Self::Cuts(cuts.iter().collect()),
        }
    }
}

/// Whether a cause can belong to the changes before it, if it has their time. The end of the fault window heals links,
/// boots nodes and resets clocks in one go.
pub(crate) fn may_continue_group(cause: &Cause) -> bool {
    matches!(cause, Cause::Boot { .. } | Cause::Clock { .. } | Cause::Link { .. })
}

/// Follows the links of a run.
#[derive(Clone, Debug, Default)]
pub(super) struct Links {
    /// All links that are cut now.
    cuts: Cuts,
    /// The first event of the changes that are not complete yet.
    first_change: Option<EventRef>,
    cut: Vec<Link>,
    healed: Vec<Link>,
}

impl Links {
    /// Processes the next cause. Returns the incident that it completes.
    pub(super) fn observe(&mut self, cause: &Cause, moment: EventRef) -> Option<Incident> {
        let is_complete = self.first_change.is_some_and(|first| first.at != moment.at || !may_continue_group(cause));
        let complete = if is_complete { self.complete() } else { None };

        if let Cause::Link { from, to, up } = *cause {
            self.first_change.get_or_insert(moment);
            self.cuts.set(from, to, up);
            let list = if up { &mut self.healed } else { &mut self.cut };
            list.push((from, to));
        }
        complete
    }

    /// Returns the incident of the changes so far. Later changes belong to the next one.
    pub(super) fn complete(&mut self) -> Option<Incident> {
        let (moment, network) = self.incomplete()?;
        self.first_change = None;
        let changes =
            LinkChanges { cut: std::mem::take(&mut self.cut), healed: std::mem::take(&mut self.healed), network };
        Some(Incident { moment, node: 0, kind: IncidentKind::Links(changes) })
    }

    /// Returns the first event of the changes that are not complete yet, and the network after them.
    pub(super) fn incomplete(&self) -> Option<(EventRef, Network)> {
        Some((self.first_change?, Network::classify(&self.cuts)))
    }
}
