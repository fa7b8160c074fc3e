//! Code that exists only for the runs and the scripts of earlier releases.
//!
//! The files with the name of a release are frozen: a change would alter its runs or its output.
//!
//! | file | contents |
//! |---|---|
//! | `divergence` | finds out whether a run of an earlier simulated machine still repeats, and why not |
//! | `releases` | names the earlier release that recorded a run |
//! | `v0_1_1` | replays a cluster run that this release saved without its events |
//! | `v0_1_2` | adds the keys that this release printed in the JSON of a run of programs |
//! | `v0_1_4` | runs a failed test of schedule 4 again, without the pauses in its loops |

#[cfg(feature = "cli")]
pub(crate) mod divergence;
#[cfg(feature = "cli")]
pub(crate) mod releases;
#[cfg(feature = "cli")]
pub(crate) mod v0_1_1;
#[cfg(feature = "cli")]
pub(crate) mod v0_1_2;
pub(crate) mod v0_1_4;
