//! Judges whether servers stay within the limits that the user has set on their resources, to find leaks.
//!
//! When a run ends, the simulated machine of each server takes a *census*: it counts what the server still holds of
//! each [`Resource`]. The key `limits` of the cluster file gives the most that is allowed.

use super::RESOURCE_LIMITS;
use crate::{Breach, Missing, Ruling, Status};
use raftbox_event::NodeId;
use raftbox_observe::census::{Census, Resource};
use raftbox_observe::{EventRef, Observed};

#[derive(Clone, Debug, Default)]
pub(super) struct Resources {
    pub(super) limits: Vec<(Resource, u64)>,
    censuses: Vec<(NodeId, Census, EventRef)>,
}

impl Resources {
    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        if let Some((node, census)) = Census::of(observed.event) {
            self.censuses.push((node, census, observed.moment()));
        }
    }

    /// Returns `None` without a limit.
    pub(super) fn ruling(&self) -> Option<Ruling> {
        if self.limits.is_empty() {
            return None;
        }

        let is_counted = |resource| self.censuses.iter().any(|(_, census, _)| census.amount(resource).is_some());
        let first_excess = self.limits.iter().find_map(|(resource, limit)| self.find_excess(*resource, *limit));
        let status = if let Some(breach) = first_excess {
            breach.into()
        } else if let Some((resource, _)) = self.limits.iter().find(|(resource, _)| !is_counted(*resource)) {
            Status::Unobserved(Missing::any(&format!("server that reports its {} when the run ends", resource.title())))
        } else {
            Status::Held
        };
        Some(Ruling::new(RESOURCE_LIMITS, status).after_examining(self.censuses.len()))
    }

    /// Returns the violation by the server with the most of a resource, if that is too much.
    fn find_excess(&self, resource: Resource, limit: u64) -> Option<Breach> {
        let (node, census, moment) = self.censuses.iter().max_by_key(|(_, census, _)| census.amount(resource))?;
        let amount = census.amount(resource).filter(|amount| *amount > limit)?;

        let mut sentence = format!(
            "S{node} has {} for `limits.{}`, which allows {}",
            resource.format(amount),
            resource.key(),
            resource.format(limit)
        );
        if let Some(origin) = census.origin(resource) {
            sentence += &format!("; {} come from {}", origin.count, origin.line);
        }
        Some(Breach::new(RESOURCE_LIMITS, *moment, sentence).by(*node))
    }
}
