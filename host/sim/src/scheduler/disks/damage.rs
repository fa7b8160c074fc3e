//! Performs the steps that damage a disk: corrupt, wipe, swap, back up, restore, slow down, fill, lie about syncs, and
//! fail or misdirect a write.
//!
//! A *step* is an instruction of a scenario or of a random fault. Damage to the stored bytes becomes a *cause*, an
//! input that the simulated world applies at once. Damage to a later write becomes an [`Injection`], which takes effect
//! when the node writes. An error is the reason why the step does nothing, for its author.
//!
//! Random corruption (bit rot) only hits bytes whose loss the node can detect: a later record says that they were
//! durable. No node can tell a damaged last record from a write that a crash tore. A step can still name such a byte.

use super::Disks;
use crate::scheduler::nodes::Nodes;
use crate::scheduler::rot_files::RotFiles;
use crate::scheduler::step_list::{StepResult, Targets};
use crate::scheduler::timeline::Timeline;
use crate::world::injector::Injection;
use raftbox_abi::boundary::SECTOR;
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::units::Span;
use raftbox_event::{Cause, DiskFault, Micros, NAMES_FILE, NodeId};
use raftbox_scenario::step::{Damage, Place};

/// The most sectors by which a misdirected write misses its offset.
const MISDIRECTED_SECTORS_MAX: u64 = 8;

impl Disks {
    /// Damages the disk of a node. `rot_files` limits random corruption to some files of a program.
    pub(crate) fn damage(
        &mut self,
        node: NodeId,
        damage: Damage,
        targets: Targets,
        rot_files: Option<&RotFiles>,
        nodes: &Nodes,
        timeline: &mut Timeline,
    ) -> StepResult {
        let cause = |fault| Cause::Disk { node, fault };
        match damage {
            Damage::Rot(Some(Place { file, offset, xor })) => {
                timeline.apply(cause(DiskFault::Rot { file, offset: u64::from(offset), xor }));
            }
            Damage::Rot(None) => timeline.apply(cause(self.draw_rot(node, timeline.now(), rot_files, nodes)?)),
            Damage::Wipe => {
                require_down(node, nodes)?;
                timeline.apply(cause(DiskFault::Wiped));
            }
            Damage::Swap(partner) => {
                let partner = targets.resolve(partner);
                if partner == node {
                    return Err(format!("S{node} cannot swap disks with itself"));
                }
                require_down(node, nodes)?;
                require_down(partner, nodes)?;
                timeline.apply(cause(DiskFault::Swapped { with: partner }));
            }
            Damage::Backup => timeline.apply(cause(DiskFault::BackedUp)),
            Damage::Restore(source) => {
                let source = source.map_or(node, |source| targets.resolve(source));
                require_down(node, nodes)?;
                if !self.unsynced(source).has_backup() {
                    return Err(format!("there is no backup of S{source}"));
                }
                timeline.apply(cause(DiskFault::Restored { from: source }));
            }

            // Damage to later syncs.
            Damage::Slow(extra_latency) => self.set_extra_latency(node, extra_latency)?,
            Damage::Lie(lies) => {
                if self.unsynced(node).lies == lies {
                    return Err(format!("the disk of S{node} {}", if lies { "already lies" } else { "does not lie" }));
                }
                timeline.apply(cause(DiskFault::Lies { lies }));
            }

            // Damage to later writes.
            Damage::Fill(is_full) => timeline.inject(Injection::Full(node, is_full)),
            Damage::FailWrite => timeline.inject(Injection::FailWrite(node)),
            Damage::Misdirect => {
                let sectors = 1 + self.damage_draw(node, timeline.now()).below(MISDIRECTED_SECTORS_MAX);
                timeline.inject(Injection::Misdirect(node, sectors * SECTOR));
            }
        }
        Ok(())
    }

    fn set_extra_latency(&mut self, node: NodeId, latency: Span) -> StepResult {
        let disk = &mut self.disks[node];
        if disk.extra_latency == latency.0 {
            return Err(match latency {
                Span(0) => format!("the disk of S{node} is not slow"),
                _ => format!("the syncs of S{node} already take {latency} longer"),
            });
        }
        disk.extra_latency = latency.0;
        Ok(())
    }

    /// Returns the random numbers for damage to a disk at this time. Other steps do not change them.
    fn damage_draw(&self, node: NodeId, now: Micros) -> Draw {
        // Random faults have their kind in the first part of the key. `u64::MAX` is no kind.
        Draw::new(self.seed, Concern::Fault, [u64::MAX, now, u64::from(node)])
    }

    /// Draws a byte to corrupt, and the bits to flip in it.
    fn draw_rot(
        &self,
        node: NodeId,
        now: Micros,
        rot_files: Option<&RotFiles>,
        nodes: &Nodes,
    ) -> Result<DiskFault, String> {
        let mut draw = self.damage_draw(node, now);

        // List the files that may rot, each with the number of its first bytes that may be hit.
        let mut files = match rot_files {
            Some(rot_files) => match rot_files.draw_file(node, &mut draw) {
                Some(file) => vec![file],
                None => return Err(format!("no file of S{node} with durable bytes matches `disk.rot`")),
            },
            None => self.unsynced(node).provable(),
        };
        if nodes.are_programs() {
            // Skip the directory entries: a real file system checks its own metadata.
            files.retain(|(file, _)| *file != NAMES_FILE);
        }

        // Draw an offset into all these bytes, as if the files were concatenated.
        let mut offset = draw.below(files.iter().map(|(_, size)| size).sum());
        let xor = u8::try_from(1 + draw.below(255)).expect("it is below 256");
        for (file, size) in files {
            if offset < size {
                return Ok(DiskFault::Rot { file, offset, xor });
            }
            offset -= size;
        }
        Err(format!("the disk of S{node} has no byte whose corruption the node can detect"))
    }
}

fn require_down(node: NodeId, nodes: &Nodes) -> StepResult {
    if nodes[node].is_up { Err(format!("S{node} is up, and uses its disk")) } else { Ok(()) }
}
