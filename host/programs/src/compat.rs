//! All that only the saved runs of earlier releases need. A reader who follows a new run can skip this folder.
//!
//! Releases up to 0.1.7 saved some runs without their events, and all without their accounts. Such a run must repeat
//! bit for bit, so the machine keeps the behaviours of those releases. The stored [`Version`] becomes one `Quirks`
//! value when a kernel is created. The other modules ask for a quirk by its name, and never compare versions.
//!
//! | file | contents |
//! |---|---|
//! | `version` | the stored number |
//! | `quirks` | the old behaviours, and the releases that have them |
//! | [`corrections`] | the wrong results that even saved runs do not keep |
//! | `calls` | the system calls that only old modules import |
//! | `facts` | how release 0.1.5 found a fact in a printed line |
//! | `v0_1_4` | frozen: the pauses of loops in release 0.1.4 |
//! | [`v0_1_1`], `unsynced_change` | frozen: the simulator of release 0.1.1 |

pub(crate) mod calls;
pub mod corrections;
pub(crate) mod facts;
mod quirks;
mod unsynced_change;
pub mod v0_1_1;
pub(crate) mod v0_1_4;
mod version;

pub(crate) use quirks::{Quirks, StoredVersions};
pub(crate) use unsynced_change::UnsyncedChange;
pub use version::Version;
