//! The version of the simulated machine, as run files and packs store it.

use serde::{Deserialize, Serialize};

/// A version of the machine. Run files and packs store its number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Version(u32);

impl Version {
    /// The machine of release 0.1.2, whose files have no number.
    pub const V0_1_2: Self = Self(0);
    /// The machine of release 0.1.3.
    pub const V0_1_3: Self = Self(1);
    /// The machine of release 0.1.4.
    pub const V0_1_4: Self = Self(2);
    /// The machine of release 0.1.5.
    pub const V0_1_5: Self = Self(3);
    /// The machine of release 0.1.6.
    pub const V0_1_6: Self = Self(4);
    /// The machine of release 0.1.7.
    pub const V0_1_7: Self = Self(5);
    /// The machine of release 0.1.8.
    pub const V0_1_8: Self = Self(6);
    /// The machine of new runs. A release that changes the machine needs a new number, so that `replay` shows the
    /// recorded events of earlier runs, and does not try to repeat them.
    pub const CURRENT: Self = Self::V0_1_8;
}

impl Default for Version {
    fn default() -> Self {
        Self::CURRENT
    }
}
