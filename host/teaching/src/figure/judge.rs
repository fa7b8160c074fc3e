//! Finds the steps of a run that break a rule of Raft, so that a figure never shows such a decision as correct.
//!
//! A figure is a picture of the cluster that explains one decision, such as a vote or a commit. [`objections`] runs the
//! checkers over the run once. The [`Scene`] of each figure keeps the resulting violations, each a [`Breach`], and
//! finds the one that belongs to a decision. `is_wrong_step` says that its event is the mistake itself, not a later
//! symptom.

use super::exchange::{Exchange, step_end};
use super::scene::Scene;
use raftbox_abi::note::Body;
use raftbox_check::Breach;
use raftbox_check::objections::Objections;
use raftbox_event::{Endpoint, NodeId};
use raftbox_explain::view::Recording;

/// Judges the first events of a run, and returns the steps that break a rule.
#[must_use]
pub fn objections(recording: &Recording, events: u64) -> Vec<Breach> {
    let nodes = recording.start().nodes().last().map_or(0, |(id, _)| id);
    let clients = recording.tables().operations.clients().map(|(id, _)| id).max().unwrap_or(0);
    let mut objections = Objections::new(nodes, clients);
    for (moment, event) in recording.iter(0).take_while(|(moment, _)| moment.event < events) {
        recording.seen(moment, &event, |seen| objections.observe(&seen.observed));
    }
    objections.finish()
}

impl<'a> Scene<'a> {
    /// Returns the violations that a server has shown so far.
    pub(super) fn breaches_by(&self, id: NodeId) -> impl Iterator<Item = &'a Breach> {
        self.breaches
            .iter()
            .filter(move |breach| breach.culprit == Some(Endpoint::Node(id)) && breach.event.get() < self.events)
    }

    /// Returns the rule that a server breaks between the arrival of a request and the end of the step in which it
    /// replies.
    pub(super) fn wrong_reply(&self, request: &Exchange<'_>, reply: Option<Exchange<'_>>) -> Option<&'a Breach> {
        let arrived = request.arrived?;
        let end = step_end(self.recording, reply.map_or(arrived, |reply| reply.message.sent.event));
        self.breaches_by(request.to).find(|breach| breach.is_wrong_step && (arrived..end).contains(&breach.event.get()))
    }

    /// Returns the rule that a leader has broken when it committed an index in its current term.
    pub(super) fn wrong_commit(&self, leader: NodeId, index: u64) -> Option<&'a Breach> {
        self.breaches_by(leader).find(|breach| self.is_wrong_commit(breach, leader, index))
    }

    fn is_wrong_commit(&self, breach: &Breach, leader: NodeId, index: u64) -> bool {
        let event = breach.event;
        let Some((_, Body::Commit { index: new_commit })) = self.notes(event.get()..event.next().get()).next() else {
            return false;
        };

        // A correct first commit can reveal the mistake of another server.
        let view_before = self.recording.before(event.get());
        let is_first_commit = view_before.commit < index;
        if is_first_commit && !breach.is_wrong_step {
            return false;
        }

        let Some(before) = view_before.node(leader) else { return false };
        before.noted.term == self.node(leader).noted.term && (before.noted.commit + 1..=new_commit).contains(&index)
    }
}
