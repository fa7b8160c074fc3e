//! Draws the random faults of the lookups of names.
//!
//! A server looks a peer up only when it connects. So each fault also makes some server connect, in one of two ways:
//!
//! ```text
//! S2 is killed, and its name is gone until it restarts     as for a stopped container: its peers try to connect
//! S3 restarts while the name of S2 is gone                 S3 connects to all its peers
//! ```

use super::schedule::Schedule;
use raftbox_event::draw::Draw;
use raftbox_event::units::Ratio;
use raftbox_event::{Micros, NodeId, Resolution};
use raftbox_scenario::FaultKind;
use raftbox_scenario::step::{Act, Target};

/// The share of the faults in which lookups wait. In the others they fail at once.
const WAITS: Ratio = Ratio { times: 1, of: 4 };
/// The share of the faults that stop the server whose name is gone. The others restart one of its peers.
const STOPS_VICTIM: Ratio = Ratio { times: 2, of: 3 };

impl Schedule<'_> {
    pub(super) fn draw_failing_lookups(&mut self) {
        let scenario = self.scenario;
        let Some(spec) = &scenario.faults.lookup_fails else { return };
        self.recur(FaultKind::LookupFails, spec.every, |schedule, at, draw| {
            let victim = schedule.random_node(draw);
            let ends_at = at + 3 + draw.within(spec.lasts.range());
            schedule.act_at(at, Act::Resolve(Target::Node(victim), random_failure(draw)));

            // The microsecond offsets keep the steps in order.
            let killed = if draw.happens(STOPS_VICTIM) { victim } else { victim % scenario.nodes + 1 };
            let kinds = [FaultKind::LookupFails, FaultKind::Crash, FaultKind::Kill];
            if kinds.into_iter().all(|kind| scenario.allows(killed, kind)) {
                schedule.act_at(at + 1, Act::Kill(Target::Node(killed)));
                if killed != victim {
                    schedule.end_at(at + 2, Act::Restart(Target::Node(killed), None));
                }
            }
            schedule.end_failing_lookups(ends_at, &[victim]);
        });
    }

    /// Gives some servers their names back. Any server can have given up after a failed lookup, so each gets a restart.
    pub(super) fn end_failing_lookups(&mut self, at: Micros, victims: &[NodeId]) {
        for victim in victims {
            self.end_at(at, Act::Resolve(Target::Node(*victim), Resolution::Works));
        }
        for node in 1..=self.scenario.nodes {
            self.end_at(at, Act::Restart(Target::Node(node), None));
        }
    }
}

/// Draws the way in which lookups fail.
pub(super) fn random_failure(draw: &mut Draw) -> Resolution {
    if draw.happens(WAITS) { Resolution::Timeout } else { Resolution::NotFound }
}
