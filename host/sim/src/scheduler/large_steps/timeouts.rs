//! Performs the steps `lead` and `talk` of a scenario: one node times out, and then the nodes exchange messages.
//!
//! Both are *large steps*, during which no timer (*alarm*) rings by itself, and messages travel in rounds. To make a
//! node time out, the scheduler rings its alarms until it acts. That also works for a Raft that wakes for each tick.
//!
//! `talk` makes its target node time out once. `lead` tries again until the target has won, because voters can refuse a
//! candidate until time has passed. Once the target has caught up with their term, each attempt goes further:
//!
//! 1. The target times out.
//! 2. It first waits until the alarms of the others are due. A voter that reads the clock then distrusts its leader.
//! 3. The others time out first, and their messages are lost. Voters that count ticks need that. The target then times
//!    out twice, to pass their terms.
//!
//! ```text
//! The third attempt of S1, with all nodes in term 4:
//! timeout of     S3     S2     S1     S1
//! its new term   5      5      5      6
//! its messages   lost   lost   lost   arrive
//! ```

use super::context::{Context, Directive};
use super::raft_view::{Obstacle, RaftView};
use super::rounds::{Conversation, Rounds};
use crate::scheduler::disks::Disks;
use crate::scheduler::links;
use crate::scheduler::step_list::StepResult;
use raftbox_abi::note::Role;
use raftbox_event::{Endpoint, Micros, NodeId};
use raftbox_observe::members::NodeSet;

/// The most attempts of a node that can win.
const ATTEMPTS_MAX: u32 = 8;
/// The most attempts that only teach the node a later term.
const CATCH_UP_ATTEMPTS_MAX: u32 = 3;
/// The most alarms of one timeout.
const ALARMS_MAX: u32 = 2_000;
/// The time after which a timeout rings no more alarms.
const DURATION_MAX: Micros = 5_000_000;
/// The most alarms of one timeout to which the node may react with a message or a sync, if the first reaction is not
/// enough. For example, most leaders send 10 to 20 heartbeats without a reply before they step down.
const REACTIONS_MAX: u32 = 24;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Goal {
    TimeOutOnce,
    BecomeLeader,
}

/// The progress of `lead` or `talk`.
#[derive(Clone, Debug)]
pub(super) struct Timeouts {
    goal: Goal,
    /// The number of attempts that have begun.
    attempts: u32,
    /// Those of them in which the target was behind in its term.
    catch_up_attempts: u32,
    /// The nodes that time out in this attempt, the current one last. Only the messages of the final timeout arrive.
    pending_nodes: Vec<NodeId>,
    current: Option<Timeout>,
}

/// The progress of one timeout.
#[derive(Clone, Copy, Debug)]
struct Timeout {
    node: NodeId,
    began_at: Micros,
    role_before: Option<Role>,
    term_before: u64,
    alarms_rung: u32,
    /// The number of alarms after which the node sent a message or started a sync.
    reactions: u32,
}

impl Timeout {
    fn begin(node: NodeId, now: Micros, raft: &RaftView) -> Self {
        let state = raft.node(node);
        Self { node, began_at: now, role_before: state.role, term_before: state.term, alarms_rung: 0, reactions: 0 }
    }

    fn is_over(
        &self,
        conversation: &Conversation,
        now: Micros,
        raft: &RaftView,
        rounds: &Rounds,
        disks: &Disks,
    ) -> bool {
        // Normally the first reaction ends a timeout. There are three exceptions.
        let was_leader = self.role_before == Some(Role::Leader);
        let must_step_down = was_leader && self.node != conversation.target;
        // A Raft in JavaScript (a script) can have a timer for each peer. For other nodes the first message ends the
        // timeout, because saved runs depend on that.
        let has_heartbeats_to_send =
            was_leader && raft.is_script(self.node) && !has_sent_to_all(conversation, raft, rounds);
        // The timers of a script can also repeat a request, or send a late reply. That is no timeout.
        let must_start_election = !was_leader && raft.waits_for_scripts();
        let reactions_max =
            if must_step_down || has_heartbeats_to_send || must_start_election { REACTIONS_MAX } else { 1 };

        let may_never_act = disks.is_stalled(self.node) || !raft.is_voter(self.node);
        let alarms_max = if may_never_act { 1 } else { ALARMS_MAX };

        let state = raft.node(self.node);
        state.role != self.role_before
            || state.term != self.term_before
            || self.reactions >= reactions_max
            || self.alarms_rung >= alarms_max
            || (self.alarms_rung > 0 && now > self.began_at + DURATION_MAX)
    }
}

impl Timeouts {
    pub(super) fn new(goal: Goal) -> Self {
        Self { goal, attempts: 0, catch_up_attempts: 0, pending_nodes: Vec::new(), current: None }
    }

    /// Goes on with the timeouts of the current attempt, then with its rounds, and then with the next attempt.
    pub(super) fn advance(
        &mut self,
        conversation: &mut Conversation,
        raft: &RaftView,
        rounds: &mut Rounds,
        context: &mut Context<'_>,
    ) -> Directive {
        if let Some(node) = self.pending_nodes.last() {
            return self.advance_timeout(*node, conversation, raft, rounds, context);
        }

        if self.attempts > 0 {
            let now = context.timeline.now();
            if self.goal == Goal::TimeOutOnce || has_won(conversation, raft) {
                let has_round = rounds.next_round(conversation, raft, now);
                return if has_round { Directive::SendRound } else { Directive::Finish(conversation.step, Ok(())) };
            }
            if rounds.next_election_round(conversation, raft, now) {
                return Directive::SendRound;
            }
        }

        if let Err(reason) = self.check_next_attempt(conversation, raft, context) {
            return Directive::Finish(conversation.step, Err(reason));
        }
        self.begin_attempt(conversation, raft, rounds, context);
        Directive::Proceed
    }

    /// Checks that another attempt makes sense. Even a node that must not win gets one, because a buggy node may.
    fn check_next_attempt(&self, conversation: &Conversation, raft: &RaftView, context: &Context<'_>) -> StepResult {
        let target = conversation.target;
        context.nodes.require_alarm(target)?;

        // `reason` ends the error message. *Notes* are the events in which a node reports its role.
        let (attempts_max, reason) = match raft.election_obstacle(target, conversation.participants, context.disks) {
            _ if raft.node(target).role.is_none() => (1, ", as far as its notes show"),
            Some(Obstacle::NoVoter) => (1, ", because it is no voter"),
            Some(Obstacle::NoMajority) => (1, ", because no majority can answer"),
            Some(Obstacle::OutdatedLog) => (2, ", because the voters have newer logs"),
            None => (ATTEMPTS_MAX, ""),
        };
        if self.attempts >= attempts_max {
            return Err(format!("S{target} did not become leader{reason}"));
        }
        Ok(())
    }

    /// Chooses the nodes that time out in the next attempt. The header lists the three kinds of attempts.
    fn begin_attempt(
        &mut self,
        conversation: &mut Conversation,
        raft: &RaftView,
        rounds: &mut Rounds,
        context: &mut Context<'_>,
    ) {
        let target = conversation.target;
        let others = (conversation.participants & raft.up()) - NodeSet::only(target);
        let refused_attempts = self.attempts - self.catch_up_attempts;

        self.pending_nodes.push(target);
        if self.catch_up_attempts < CATCH_UP_ATTEMPTS_MAX && raft.is_behind_in_term(target, others) {
            self.catch_up_attempts += 1;
        } else if refused_attempts == 1 {
            let last_alarm_at = others.iter().filter_map(|other| Some(context.nodes[other].alarm?.due.at)).max();
            let until = last_alarm_at.unwrap_or(0).min(context.timeline.now() + DURATION_MAX);
            let_time_pass(until, conversation, raft, rounds, context);
        } else if refused_attempts > 1 {
            self.pending_nodes.push(target);
            self.pending_nodes.extend(others.iter());
        }

        self.attempts += 1;
        conversation.restart();
    }

    /// Waits for the next alarm of a node, rings it, or ends the node's timeout.
    fn advance_timeout(
        &mut self,
        node: NodeId,
        conversation: &Conversation,
        raft: &RaftView,
        rounds: &mut Rounds,
        context: &mut Context<'_>,
    ) -> Directive {
        let now = context.timeline.now();
        let timeout = self.current.get_or_insert_with(|| Timeout::begin(node, now, raft));
        let was_active = rounds.take_active_nodes().has(node);
        if was_active && timeout.alarms_rung > 0 {
            timeout.reactions += 1;
        }
        let is_over = timeout.is_over(conversation, now, raft, rounds, context.disks);

        let is_final = self.pending_nodes.len() == 1;
        if !is_final && rounds.next_lost_round(now) {
            if is_over {
                self.end_timeout();
            }
            return Directive::SendRound;
        }

        let state = &context.nodes[node];
        let next_alarm = if state.takes_turns() && !is_over { state.alarm } else { None };
        match next_alarm {
            Some(alarm) if alarm.due.at > now => let_time_pass(alarm.due.at, conversation, raft, rounds, context),
            Some(_) => {
                timeout.alarms_rung += 1;
                context.ring_alarm(node);
            }
            None => {
                self.end_timeout();
                if is_final {
                    links::split(raft.started(), conversation.participants, context.network, context.timeline);
                }
            }
        }
        Directive::Proceed
    }

    fn end_timeout(&mut self) {
        self.current = None;
        self.pending_nodes.pop();
    }
}

/// Whether a message of the target is under way to each node that it talks to.
fn has_sent_to_all(conversation: &Conversation, raft: &RaftView, rounds: &Rounds) -> bool {
    let target = conversation.target;
    let peers = (conversation.participants & raft.up()) - NodeSet::only(target);
    let has_sent_to =
        |peer| rounds.held_names().any(|name| name.from == Endpoint::Node(target) && name.to == Endpoint::Node(peer));
    peers.iter().all(has_sent_to)
}

/// Whether the target leads, and no node that it talks to knows a later term.
fn has_won(conversation: &Conversation, raft: &RaftView) -> bool {
    raft.leaders().has(conversation.target) && !raft.is_behind_in_term(conversation.target, conversation.participants)
}

/// Waits with some links cut. Otherwise the liveness check would expect the cluster to make progress in this time.
fn let_time_pass(
    until: Micros,
    conversation: &Conversation,
    raft: &RaftView,
    rounds: &mut Rounds,
    context: &mut Context<'_>,
) {
    if until <= context.timeline.now() {
        return;
    }
    let outsiders = raft.up() - conversation.participants;
    let side = if outsiders.is_empty() { NodeSet::only(conversation.target) } else { conversation.participants };
    links::split(raft.started(), side, context.network, context.timeline);
    rounds.wait_until(until);
}
