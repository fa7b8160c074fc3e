//! Leadership transfer: on request, the leader makes another voter, the *target*, its successor (thesis 3.10).
//!
//! 1. The leader refuses new proposals, so that the target can catch up.
//! 2. When the target has acknowledged the whole log, the leader sends it `TimeoutNow`.
//! 3. The target starts an election at once, without a pre-vote. Its vote requests are marked as a transfer, so voters
//!    consider them although they still hear from the leader (thesis 4.2.3).
//!
//! The target's higher term then makes the leader step down. If that does not happen within an election timeout, the
//! leader abandons the transfer, and accepts proposals again.

use super::candidate::CampaignCause;
use super::input::Entropy;
use super::message::Body;
use super::node::{Raft, State};
use super::refusal::ProposalRefusal;
use super::{Micros, NodeId};

/// A leadership transfer in progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Transfer {
    /// The target.
    pub(super) to: NodeId,
    /// The time at which the leader abandons the transfer.
    deadline: Micros,
    /// Whether the leader has sent `TimeoutNow`. It does not resend a lost one.
    sent_timeout_now: bool,
}

impl Raft {
    /// Starts a transfer to `to`, or restarts the one to the same target. A transfer to the leader itself does nothing.
    pub(super) fn begin_transfer(&mut self, to: NodeId) -> Result<(), ProposalRefusal> {
        if to == self.id {
            return Ok(());
        }
        if let Some(running) = self.transfer()
            && running.to != to
        {
            return Err(ProposalRefusal::Transferring { to: running.to });
        }
        if !self.membership().is_voter(to) {
            return Err(ProposalRefusal::NoVoter { node: to });
        }

        let deadline = self.now.saturating_add(self.config.election_max_us);
        self.set_transfer(Some(Transfer { to, deadline, sent_timeout_now: false }));
        self.send_timeout_now_if_ready();
        Ok(())
    }

    /// Refuses a proposal while a transfer is in progress.
    pub(super) fn check_no_transfer(&self) -> Result<(), ProposalRefusal> {
        match self.transfer() {
            Some(transfer) => Err(ProposalRefusal::Transferring { to: transfer.to }),
            None => Ok(()),
        }
    }

    /// Tells the target to campaign, if it has the whole log.
    ///
    /// That election does not wait for the leader's read lease to expire, so the leader gives the lease up first.
    pub(super) fn send_timeout_now_if_ready(&mut self) {
        let Some(transfer) = self.transfer().filter(|transfer| !transfer.sent_timeout_now) else {
            return;
        };

        let last = self.log.last().index;
        let caught_up = self.peers().iter().any(|peer| peer.id == transfer.to && peer.progress.matched() == last);
        if caught_up {
            self.set_transfer(Some(Transfer { sent_timeout_now: true, ..transfer }));
            self.give_up_lease();
            self.send(transfer.to, Body::TimeoutNow);
        }
    }

    /// Abandons a transfer that has timed out, or whose target has lost its vote. The heartbeat timer calls this.
    pub(super) fn expire_transfer(&mut self) {
        let Some(transfer) = self.transfer() else { return };
        if self.now >= transfer.deadline || !self.membership().is_voter(transfer.to) {
            self.set_transfer(None);
        }
    }

    /// Starts an election at the target, if the message is from its leader.
    pub(super) fn on_timeout_now(&mut self, from: NodeId, entropy: &mut dyn Entropy) {
        let follows = matches!(&self.state, State::Follower(follower) if follower.leader() == Some(from));
        if follows && self.memberships.may_campaign(self.id) {
            self.become_candidate(entropy, CampaignCause::LeadershipTransfer);
        }
    }

    fn transfer(&self) -> Option<Transfer> {
        match &self.state {
            State::Leader(leader) => leader.transfer,
            _ => None,
        }
    }

    fn set_transfer(&mut self, transfer: Option<Transfer>) {
        if let State::Leader(leader) = &mut self.state {
            leader.transfer = transfer;
        }
    }
}
