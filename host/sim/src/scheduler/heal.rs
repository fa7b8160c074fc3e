//! Ends the fault window. All nodes, or a majority, are healed, so that the cluster can be required to make progress.

use super::healed_majority::{Fate, fate};
use super::{Action, Scheduler};
use crate::world::injector::{Injection, Sites};
use raftbox_event::units::Ratio;
use raftbox_event::{Cause, DiskFault, Endpoint, NodeId};
use raftbox_scenario::step::Name;

impl Scheduler {
    /// Ends all faults, except those of the nodes that stay unhealed.
    pub(super) fn heal(&mut self) {
        assert!(!self.healed, "the fault window ends once");
        self.healed = true;
        self.end_large_steps();
        self.dismiss_operator();
        self.script.settle_all();
        let core = std::mem::take(&mut self.nodes_to_heal);
        let heals = |end: Endpoint| match end {
            Endpoint::Node(node) => core.contains(&node),
            Endpoint::Client(_) => true,
        };
        let both = |from, to| heals(from) && heals(to);
        self.network.calm(both);
        self.workload.stop();
        let (seed, never) = (self.seed, Ratio::NEVER);
        self.inject(Injection::Sites(Sites { seed, active: never, fires: never }));
        self.heal_links(both);
        for node in 1..=self.servers {
            self.disarm(node);
            (self.node(node).waits, self.node(node).slow) = (None, 0);
            if core.contains(&node) { self.heal_node(node) } else { self.leave_unhealed(node, &core) }
        }
        self.release_all();
        // A fault that outlives its window would look like a violation of liveness.
        assert!(self.nodes.iter().all(|node| node.armed.is_none()), "no crash is pending after the fault window");
        self.nodes_to_heal = core;
        self.end_at(self.ending.halfway(self.now));
        self.audit();
    }

    /// Heals a node: ends its disk faults and its clock drift, and resumes or restarts it. Lost data stays lost.
    pub(super) fn heal_node(&mut self, node: NodeId) {
        self.inject(Injection::Mend(node));
        for step in self.sync_overrides.cancel_failures(node) {
            self.script.ignore(step, "the fault window ended before the next sync");
        }
        let (paused, ppm, lies) = (self.node(node).paused, self.node(node).ppm, self.node(node).disk.lies);
        if lies {
            self.apply(Cause::Disk { node, fault: DiskFault::Lies { lies: false } });
        }
        if ppm != 0 {
            self.apply(Cause::Clock { node, jump: 0, ppm: 0 });
        }
        if paused {
            self.apply(Cause::Resume { node });
        }
        // A program that exited by itself is not restarted, unless a disk fault or a signal was the reason.
        let stays = self.node(node).has_exited && !self.node(node).had_fault;
        let stays = stays || self.large.off.has(node) || self.programs.is_some() && self.node(node).boot == 0;
        let stays = stays || self.is_retired(node);
        let boot = if stays { None } else { self.boot(node, None) };
        self.ready.extend(boot.map(Action::Apply));
    }

    /// Leaves a node unhealed, and may also crash it, pause it or cut its links.
    fn leave_unhealed(&mut self, node: NodeId, core: &[NodeId]) {
        let (up, paused) = (self.node(node).up, self.node(node).paused);
        let name = |node| Name(Endpoint::Node(node));
        let (me, core) = ([name(node)], core.iter().copied().map(name).collect::<Vec<_>>());
        let fate = fate(self.seed, node);
        if matches!(fate, Fate::Deaf | Fate::Isolated) {
            self.links(&core, &me, false);
        }
        if matches!(fate, Fate::Mute | Fate::Isolated) {
            self.links(&me, &core, false);
        }
        match fate {
            Fate::Down if up => self.apply(Cause::Crash { node }),
            Fate::Paused if up && !paused => self.apply(Cause::Pause { node }),
            _ => {}
        }
    }
}
