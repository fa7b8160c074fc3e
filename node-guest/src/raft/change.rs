//! Changes of membership: the configuration that follows when nodes join, leave, or gain or lose their vote.
//!
//! Nodes switch to a new configuration at different times. So each quorum of the old one must overlap each quorum of
//! the new one, or they could elect two leaders in one term (paper 6, figure 10).
//!
//! A *simple* change adds or removes at most one voter. The majorities then always overlap, so one step is enough
//! (thesis 4.1). Any other change passes through a *joint* configuration, which needs a majority of both the outgoing
//! and the incoming voters (thesis 4.3).
//!
//! A *learner* receives the log, but has no vote. This example adds the voter S4, and demotes S3 to a learner:
//!
//! ```text
//!                      voters   outgoing   learners   learners_next
//! before               1 2 3
//! after enter_joint    1 2 4    1 2 3                 3
//! after leave_joint    1 2 4               3
//! ```
//!
//! Without the middle row, S1 and S3 would be an old majority, and S2 and S4 a new one. S3 still votes in that row, so
//! it waits in `learners_next`.
//!
//! This file only computes configurations. `leader.rs` decides when a change may be appended to the log.

use std::fmt;

use super::NodeId;
use super::membership::Configuration;

/// A change to one node. All changes of a [`Step`] take effect together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// Adds the node as a voter, or promotes it.
    Voter(NodeId),
    /// Adds the node as a learner, or demotes it.
    Learner(NodeId),
    /// Removes the node from the cluster.
    Remove(NodeId),
}

/// A requested transition from one configuration to the next. It becomes one entry of the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Changes of at most one voter, in one step.
    Simple(Vec<Change>),
    /// Any changes, by way of a joint configuration.
    Joint {
        /// The changes.
        changes: Vec<Change>,
        /// Whether the leader leaves the joint configuration once it is committed, without a [`Step::Leave`].
        leaves_itself: bool,
    },
    /// Leaves the joint configuration.
    Leave,
}

/// Why a change cannot be made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeError {
    /// The new configuration would have no voters.
    NoVoters,
    /// The current configuration has no voters, so it cannot be half of a joint one.
    NoVotersBefore,
    /// A simple step changes several voters, so an old and a new majority might not overlap.
    NotSimple {
        /// The number of voters that it adds or removes.
        changed: u32,
    },
    /// The current configuration is joint, and must be left before any other change.
    Joint,
    /// Only a joint configuration can be left.
    NotJoint,
}

impl fmt::Display for ChangeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoVoters => f.write_str("nobody would be left to vote"),
            Self::NoVotersBefore => f.write_str("there is nobody to vote on it"),
            Self::NotSimple { changed } => write!(f, "{changed} voters would change at once, not 1"),
            Self::Joint => f.write_str("the configuration is joint, and is to be left first"),
            Self::NotJoint => f.write_str("the configuration is not joint"),
        }
    }
}

impl std::error::Error for ChangeError {}

impl Configuration {
    /// Returns the configuration that `step` leads to.
    ///
    /// # Errors
    /// If the step is not allowed from this configuration.
    pub fn after_step(&self, step: &Step) -> Result<Self, ChangeError> {
        match step {
            Step::Simple(changes) => self.simple_change(changes),
            Step::Joint { changes, leaves_itself } => self.enter_joint(changes, *leaves_itself),
            Step::Leave => self.leave_joint(),
        }
    }

    /// Returns the configuration after a change of at most one voter, and of any number of learners.
    ///
    /// # Errors
    /// If this configuration is joint, the change needs a joint one, or no voter would remain.
    pub fn simple_change(&self, changes: &[Change]) -> Result<Self, ChangeError> {
        if self.is_joint() {
            return Err(ChangeError::Joint);
        }
        let next = self.with_changes(changes)?;

        let added = next.voters().iter().filter(|id| !self.voters().contains(id)).count();
        let removed = self.voters().iter().filter(|id| !next.voters().contains(id)).count();
        match u32::try_from(added + removed) {
            Ok(0 | 1) => Ok(next),
            changed => Err(ChangeError::NotSimple { changed: changed.unwrap_or(u32::MAX) }),
        }
    }

    /// Returns the joint configuration between this one and the result of `changes`: `C_old,new` in the paper.
    ///
    /// With `leaves_itself`, the leader leaves it as soon as it is committed.
    ///
    /// # Errors
    /// If this configuration is already joint, or if either set of voters would be empty.
    pub fn enter_joint(&self, changes: &[Change], leaves_itself: bool) -> Result<Self, ChangeError> {
        if self.is_joint() {
            return Err(ChangeError::Joint);
        }
        if self.voters.is_empty() {
            return Err(ChangeError::NoVotersBefore);
        }

        let joint = Self { outgoing: self.voters.clone(), leaves_itself, ..self.clone() };
        joint.with_changes(changes)
    }

    /// Returns the configuration that this joint one leads to: `C_new` in the paper.
    ///
    /// # Errors
    /// If this configuration is not joint.
    pub fn leave_joint(&self) -> Result<Self, ChangeError> {
        if !self.is_joint() {
            return Err(ChangeError::NotJoint);
        }

        let mut next = Self { outgoing: Vec::new(), learners_next: Vec::new(), leaves_itself: false, ..self.clone() };
        for id in &self.learners_next {
            insert_sorted(&mut next.learners, *id);
        }
        Ok(next)
    }

    /// Returns a copy with the changes applied in order. The outgoing voters never change.
    fn with_changes(&self, changes: &[Change]) -> Result<Self, ChangeError> {
        let mut next = self.clone();
        for change in changes {
            // The node first loses its present role, so the last change to a node wins.
            let (Change::Voter(id) | Change::Learner(id) | Change::Remove(id)) = *change;
            for members in [&mut next.voters, &mut next.learners, &mut next.learners_next] {
                members.retain(|member| *member != id);
            }

            match change {
                Change::Voter(_) => insert_sorted(&mut next.voters, id),
                Change::Learner(_) if next.outgoing.contains(&id) => insert_sorted(&mut next.learners_next, id),
                Change::Learner(_) => insert_sorted(&mut next.learners, id),
                Change::Remove(_) => {}
            }
        }

        if next.voters.is_empty() { Err(ChangeError::NoVoters) } else { Ok(next) }
    }
}

/// Inserts `id` into a sorted list that does not contain it.
fn insert_sorted(members: &mut Vec<NodeId>, id: NodeId) {
    let index = members.partition_point(|member| *member < id);
    members.insert(index, id);
}

#[cfg(test)]
mod tests {
    use super::super::quorum::{Tally, tally};
    use super::*;

    /// Every set of voters among four nodes, as a mask.
    fn voters(mask: u32) -> Configuration {
        Configuration::new((1..=4).filter(|id| mask & 1 << (id - 1) != 0), [])
    }

    /// Whether two configurations can decide by quorums that have no node in common.
    fn can_differ(a: &Configuration, b: &Configuration) -> bool {
        let wins = |config: &Configuration, yes: u32| tally(config, |id| Some(yes & 1 << (id - 1) != 0)) == Tally::Won;
        (0..16).any(|yes| wins(a, yes) && wins(b, !yes & 15))
    }

    #[test]
    fn every_step_shares_a_node_with_the_one_before() {
        for (before, after) in (1..16).flat_map(|a| (1..16).map(move |b| (a, b))) {
            let (one, two) = (voters(before), voters(after));
            let change = |id: NodeId| {
                let there = two.voters().contains(&id);
                if there { Change::Voter(id) } else { Change::Remove(id) }
            };
            let changes = [1, 2, 3, 4].map(change);
            if let Ok(next) = one.simple_change(&changes) {
                assert_eq!(next, two);
                assert!(!can_differ(&one, &next), "{one:?} {next:?}");
            }
            let joint = one.enter_joint(&changes, false).unwrap();
            let next = joint.leave_joint().unwrap();
            assert_eq!(next, two);
            assert!(!can_differ(&one, &joint) && !can_differ(&joint, &next), "{one:?} {joint:?} {next:?}");
        }
        // The check can fire: without the joint step these two decide apart.
        assert!(can_differ(&voters(0b0001), &voters(0b1110)));
    }

    #[test]
    fn a_demoted_voter_votes_until_the_joint_configuration_is_left() {
        let joint =
            Configuration::new([1, 2, 3], []).enter_joint(&[Change::Learner(3), Change::Voter(4)], true).unwrap();
        assert_eq!((joint.voters(), joint.learners(), joint.learners_next()), (&[1, 2, 4][..], &[][..], &[3][..]));
        assert!(joint.is_voter(3) && joint.leaves_itself());
        let after = joint.leave_joint().unwrap();
        assert_eq!((after.voters(), after.learners()), (&[1, 2, 4][..], &[3][..]));
        assert!(!after.is_voter(3) && !after.leaves_itself());
    }
}
