//! Performs steps about disks: corrupt, wipe, swap, back up, restore, slow down, fill, lie about syncs, fail or misdirect a write.
//!
//! Random corruption only hits bytes whose loss the node can detect: a later record says that they were durable. No
//! node can tell a damaged last record from a write that a crash tore. A step can still ask for that.

use super::Scheduler;
use super::node_steps::Done;
use crate::world::injector::Injection;
use raftbox_abi::boundary::SECTOR;
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::units::Span;
use raftbox_event::{Cause, DiskFault, NAMES_FILE, NodeId};
use raftbox_scenario::step::{Damage, Place};

impl Scheduler {
    pub(super) fn damage(&mut self, node: NodeId, damage: Damage) -> Done {
        let fault = match damage {
            Damage::Rot(Some(Place { file, offset, xor })) => DiskFault::Rot { file, offset: u64::from(offset), xor },
            Damage::Rot(None) => self.rot(node)?,
            Damage::Wipe => {
                self.is_down(node)?;
                DiskFault::Wiped
            }
            Damage::Swap(with) => {
                let with = self.target(with);
                if with == node {
                    return Err(format!("S{node} cannot swap disks with itself"));
                }
                self.is_down(node)?;
                self.is_down(with)?;
                DiskFault::Swapped { with }
            }
            Damage::Backup => DiskFault::BackedUp,
            Damage::Restore(from) => {
                let from = from.map_or(node, |from| self.target(from));
                self.is_down(node)?;
                if !self.node(from).disk.has_backup() {
                    return Err(format!("there is no backup of S{from}"));
                }
                DiskFault::Restored { from }
            }
            Damage::Slow(Span(by)) => {
                let slow = &mut self.node(node).slow;
                if (*slow, by) == (0, 0) {
                    return Err(format!("the disk of S{node} is not slow"));
                }
                if *slow == by {
                    return Err(format!("the syncs of S{node} already take {} longer", Span(by)));
                }
                *slow = by;
                return Ok(());
            }
            Damage::Lie(lies) if self.node(node).disk.lies == lies => {
                return Err(format!("the disk of S{node} {}", if lies { "already lies" } else { "does not lie" }));
            }
            Damage::Lie(lies) => DiskFault::Lies { lies },
            Damage::Fill(full) => {
                self.inject(Injection::Full(node, full));
                return Ok(());
            }
            Damage::FailWrite => {
                self.inject(Injection::FailWrite(node));
                return Ok(());
            }
            Damage::Misdirect => {
                let mut draw = self.draws_damage(node);
                let by = (1 + draw.below(8)) * SECTOR;
                self.inject(Injection::Misdirect(node, by));
                return Ok(());
            }
        };
        self.apply(Cause::Disk { node, fault });
        Ok(())
    }

    /// The random numbers for damage to a disk at this time. Other steps don't change them.
    fn draws_damage(&self, node: NodeId) -> Draw {
        Draw::new(self.seed, Concern::Fault, [u64::MAX, self.now, u64::from(node)])
    }

    fn is_down(&mut self, node: NodeId) -> Done {
        if self.node(node).up { Err(format!("S{node} is up, and uses its disk")) } else { Ok(()) }
    }

    /// Picks a byte whose corruption the node can detect: a later write shows that the byte was already durable.
    fn rot(&mut self, node: NodeId) -> Result<DiskFault, String> {
        let mut draw = self.draws_damage(node);
        let replicas = self.replicas.as_ref().filter(|_| !cfg!(target_family = "wasm"));
        let named = replicas.and_then(|replicas| replicas.rotting(node, &mut draw));
        if named.as_ref().is_some_and(Vec::is_empty) {
            return Err(format!("no file of S{node} with durable bytes matches `disk.rot`"));
        }
        let mut places = named.unwrap_or_else(|| self.node(node).disk.provable());
        // Skip the directory entries of programs: a real file system checks its own metadata.
        places.retain(|(file, _)| self.programs.is_none() || *file != NAMES_FILE);
        let bytes: u64 = places.iter().map(|(_, bytes)| bytes).sum();
        let mut place = draw.below(bytes);
        let xor = u8::try_from(1 + draw.below(255)).expect("it is below 256");
        for (file, bytes) in places {
            match place.checked_sub(bytes) {
                Some(rest) => place = rest,
                None => return Ok(DiskFault::Rot { file, offset: place, xor }),
            }
        }
        Err(format!("the disk of S{node} has no byte whose corruption the node can detect"))
    }
}
