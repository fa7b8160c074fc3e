//! Lets the timers of a Raft in JavaScript (a *script*) run during a large step, while the script has deferred work.
//!
//! A *large step*, such as "S2 becomes the leader", passes messages in rounds, and stops the timer (*alarm*) of each
//! node meanwhile. But a script can need its timers to answer, for example if it empties an inbox in each tick. So the
//! step waits, and rings the alarms of that node until the work is done.
//!
//! A script may also ignore a message, and its election timer must not ring then. So the alarms of one wait add up to
//! less than the shortest election timeout:
//!
//! ```text
//! alarms of S2 after a request    what the step does
//! 10 ms, and then S2 replies      rings that alarm, and goes on
//! 230 ms                          goes on at once
//! 10 ms, 10 ms, 10 ms, …          rings ten alarms, and goes on
//! ```

use super::context::Context;
use super::rounds::Rounds;
use raftbox_event::{Effect, Event, Micros, NodeId, node_index};
use raftbox_observe::Observed;
use raftbox_observe::scripts::PendingWork;

/// The waits for the scripts of a cluster.
#[derive(Clone, Debug)]
pub(super) struct ScriptTimers {
    /// Knows which nodes still owe a step of Raft, such as a reply.
    work: PendingWork,
    /// The most time that the alarms of one wait may add up to.
    wait_max: Micros,
    /// The wait for each node, from S1 on.
    waits: Vec<Wait>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Wait {
    /// The time at which the node has set its alarm.
    alarm_set_at: Micros,
    /// The sum of the delays of the alarms that this wait has rung.
    length: Micros,
}

/// An alarm that may ring.
#[derive(Clone, Copy)]
struct Candidate {
    node: NodeId,
    due_at: Micros,
    /// The length of the node's wait, with this alarm.
    wait_length: Micros,
}

impl ScriptTimers {
    pub(super) fn new(node_count: u32, wait_max: Micros) -> Self {
        Self { work: PendingWork::new(node_count), wait_max, waits: vec![Wait::default(); node_count as usize] }
    }

    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        self.work.observe(observed);
        if let Event::Effect(Effect::WakeAt { node, .. }) = *observed.event {
            self.waits[node_index(node)].alarm_set_at = observed.at;
        }
    }

    /// Waits for the next alarm of a script with pending work, or rings it. Returns `false` if there is none.
    pub(super) fn advance(&mut self, rounds: &mut Rounds, context: &mut Context<'_>) -> bool {
        let Some(Candidate { node, due_at, wait_length }) = self.earliest_alarm(context) else { return false };
        if due_at > context.timeline.now() {
            rounds.wait_until(due_at);
        } else {
            self.waits[node_index(node)].length = wait_length;
            context.ring_alarm(node);
        }
        true
    }

    /// Returns the earliest alarm that may ring. It also ends the wait for each node that has no such alarm.
    fn earliest_alarm(&mut self, context: &Context<'_>) -> Option<Candidate> {
        let mut earliest: Option<Candidate> = None;
        for (node, wait) in (1..).zip(&mut self.waits) {
            let state = &context.nodes[node];
            if let Some(alarm) = state.alarm
                && let wait_length = wait.length + alarm.due.at.saturating_sub(wait.alarm_set_at)
                && wait_length <= self.wait_max
                && state.takes_turns()
                && self.work.is_pending(node)
            {
                if earliest.is_none_or(|other| alarm.due.at < other.due_at) {
                    earliest = Some(Candidate { node, due_at: alarm.due.at, wait_length });
                }
            } else {
                self.work.forget(node);
                wait.length = 0;
            }
        }
        earliest
    }
}
