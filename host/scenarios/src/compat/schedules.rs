//! The variations that earlier versions of the schedule lack.
//!
//! A seed draws the *schedule* of a simulated program: the order of its threads, and its *variations*, which are
//! unusual but legal choices of the system. The schedule has a version, so that an old seed can still give its old run.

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
