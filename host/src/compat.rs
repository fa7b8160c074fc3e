//! Code that exists only so that the runs of earlier releases repeat. It is frozen: a change would alter these runs.
//!
//! | file | contents |
//! |---|---|
//! | `v0_1_4` | runs a failed test of schedule 4 again, without the pauses in its loops |

pub(crate) mod v0_1_4;
