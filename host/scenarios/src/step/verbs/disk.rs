//! Converts the steps for disk faults, such as `do = "wipe"`, between their keys in a file ([`Table`]) and an [`Act`].

use super::Table;
use crate::step::Target;
use crate::step::act::{Act, Damage, Place};
use raftbox_event::FileCall;

/// The verb of a disk fault.
pub(super) fn verb_of(damage: Damage) -> &'static str {
    match damage {
        Damage::Rot(_) => "rot",
        Damage::Wipe => "wipe",
        Damage::Swap(_) => "swap",
        Damage::Lie(true) => "lie",
        Damage::Lie(false) => "honest",
        Damage::Fill(true) => "fill",
        Damage::Fill(false) => "free",
        Damage::FailWrite => "fail-write",
        Damage::Misdirect => "misdirect",
        Damage::Backup => "backup",
        Damage::Restore(_) => "restore",
        Damage::Slow(_) => "slow-disk",
    }
}

impl Table {
    /// The step that damages the disk of its node.
    pub(super) fn disk(&self, damage: Damage) -> Act {
        Act::Disk(self.node(), damage)
    }

    /// Sets the keys of a disk fault.
    pub(super) fn set_damage(&mut self, node: Target, damage: Damage) {
        self.node = Some(node);
        match damage {
            Damage::Rot(Some(Place { file, offset, xor })) => {
                self.file = Some(file);
                self.offset = Some(offset);
                self.xor = Some(xor);
            }
            Damage::Swap(with) => self.other = Some(with),
            Damage::Restore(other) => self.other = other,
            Damage::Slow(by) => self.by = Some(by),
            Damage::Rot(None)
            | Damage::Wipe
            | Damage::Lie(_)
            | Damage::Fill(_)
            | Damage::FailWrite
            | Damage::Misdirect
            | Damage::Backup => {}
        }
    }

    /// Returns the step that fails a call of its node.
    pub(super) fn failing_call(&self, call: FileCall) -> Result<Act, String> {
        Ok(Act::FailCall(self.node(), call, self.call_number()?))
    }

    /// Returns the key `nth` of a failing call.
    pub(super) fn call_number(&self) -> Result<u8, String> {
        let nth = self.nth.unwrap_or(1);
        match u8::try_from(nth) {
            Ok(nth @ 1..) => Ok(nth),
            _ => Err(format!("nth is {nth}; expected 1 to {}", u8::MAX)),
        }
    }

    pub(super) fn set_failing_call(&mut self, node: Target, nth: u8) {
        self.node = Some(node);
        self.nth = Some(u32::from(nth)).filter(|nth| *nth > 1);
    }

    /// The byte that rots, if given.
    pub(super) fn rotten_byte(&self) -> Result<Option<Place>, String> {
        match (self.file, self.offset, self.xor) {
            (None, None, None) => Ok(None),
            (Some(_), Some(_), Some(0)) => Err("xor is 0, which changes nothing".into()),
            (Some(file), Some(offset), Some(xor)) => Ok(Some(Place { file, offset, xor })),
            _ => Err("the step \"rot\" takes all of \"file\", \"offset\" and \"xor\", or none".into()),
        }
    }
}
