//! The verbs for disk faults.

use super::Table;
use crate::step::act::{Act, Damage, Place};

impl Table {
    /// The step that damages the disk of its node.
    pub(super) fn disk(&self, damage: Damage) -> Act {
        Act::Disk(self.node(), damage)
    }

    /// The verb and keys of a disk fault.
    pub(super) fn of_damage(damage: Damage) -> Self {
        let verb = |verb: &str| Self { r#do: verb.into(), ..Self::default() };
        match damage {
            Damage::Rot(None) => verb("rot"),
            Damage::Rot(Some(Place { file, offset, xor })) => {
                Self { file: Some(file), offset: Some(offset), xor: Some(xor), ..verb("rot") }
            }
            Damage::Wipe => verb("wipe"),
            Damage::Swap(with) => Self { other: Some(with), ..verb("swap") },
            Damage::Lie(lies) => verb(if lies { "lie" } else { "honest" }),
            Damage::Fill(full) => verb(if full { "fill" } else { "free" }),
            Damage::FailWrite => verb("fail-write"),
            Damage::Misdirect => verb("misdirect"),
            Damage::Backup => verb("backup"),
            Damage::Restore(other) => Self { other, ..verb("restore") },
            Damage::Slow(by) => Self { by: Some(by), ..verb("slow-disk") },
        }
    }

    /// The byte that rots, if given.
    pub(super) fn place(&self) -> Result<Option<Place>, String> {
        match (self.file, self.offset, self.xor) {
            (None, None, None) => Ok(None),
            (Some(_), Some(_), Some(0)) => Err("xor is 0, which changes nothing".into()),
            (Some(file), Some(offset), Some(xor)) => Ok(Some(Place { file, offset, xor })),
            _ => Err("the step \"rot\" takes all of \"file\", \"offset\" and \"xor\", or none".into()),
        }
    }
}
