//! Finds the situations that several descriptions of a run put into their own words.
//!
//! These types have no sentences. Each caller adds its words, and any condition that is only its own.
//!
//! | file | situation | described by |
//! |---|---|---|
//! | `lifecycle` | a node boots, goes down, pauses or resumes | `turning_point` and `view::band` |
//! | `leadership` | why a node asks for votes, and why a leader steps down | `timeline` and `view::milestone` |
//! | `partition` | cut links divide the cluster into sides | `timeline` and `view::band` |
//! | `transit` | a message has been on its way for some time | `timeline` and `view::band` |
//! | `logs` | how logs compare, and whether an entry can be committed | `view::why` and `figure::decision` |
//!
//! `turning_point` does the same for the changes of a node's state and role, and `stalls` for disks that do not answer.

mod leadership;
mod lifecycle;
mod logs;
mod partition;
mod transit;

pub(crate) use leadership::{CampaignReason, StepDown};
pub use lifecycle::{Lifecycle, Stop};
pub use logs::{CommitRule, EntryCopy, LastEntry, LogOrder};
pub(crate) use partition::Partition;
pub(crate) use transit::{Transit, Transits};
