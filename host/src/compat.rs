//! Code that exists only for the runs of earlier releases.
//!
//! | file | contents |
//! |---|---|
//! | `divergence` | finds out whether a run of an earlier simulated machine still repeats, and why not |
//! | `releases` | names the earlier release that recorded a run |
//! | `v0_1_1` | replays a cluster run that this release saved without its events, and saves its text |

pub(crate) mod divergence;
pub(crate) mod releases;
pub(crate) mod v0_1_1;
