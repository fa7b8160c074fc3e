//! The variations that earlier versions of the schedule lack.

use crate::schedule::{Variation, Variations};

impl Variations {
    /// Returns it without the kinds that version 6 of the schedule has added.
    #[must_use]
    pub fn before_6(self) -> Self {
        self.iter().filter(|kind| !kind.cuts_tcp() && *kind != Variation::Clock).collect()
    }

    /// Returns the first version of the schedule that has all these variations.
    #[must_use]
    pub fn first_schedule(self) -> u8 {
        if self.before_6() == self { 5 } else { 6 }
    }
}
