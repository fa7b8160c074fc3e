//! Turns one failing run into a regression test that survives edits, for `raftbox keep`.
//!
//! A shrunk run fails only with its exact times, and any edit shifts those. So `keep` looks for conditions under which
//! many seeds fail, and then takes enough seeds:
//!
//! 1. The failing run suggests some *candidates*: situations of a cluster, or schedules of a test.
//! 2. The candidates race on the same seeds, and the one that fails most often wins.
//! 3. The winner was also lucky. So it runs fresh seeds, and only those give its [`Rate`].
//!
//! | file | contents |
//! |---|---|
//! | `sampler` | runs candidates: the race, and the measurement |
//! | `rate` | the number of seeds that a rate needs |
//! | `cluster` | the candidates of a cluster |
//! | `witness` | judges one run of a cluster |

pub mod cluster;
mod rate;
mod sampler;
mod witness;

pub use rate::Rate;
pub use sampler::{Limits, Measured, RunSeed, Sample, SampleResult, Sampler, Status};
pub use witness::{Witness, is_alike};
