//! Finds the situations that several descriptions of a run put into their own words.
//!
//! These types have no sentences. Each caller adds its words, and any condition that is only its own.
//!
//! | file | situation | described by |
//! |---|---|---|
//! | `partition` | cut links divide the cluster into sides | `timeline` and `view::band` |
//! | `transit` | a message has been on its way for some time | `timeline` and `view::band` |
//! | `logs` | how logs compare, and whether an entry can be committed | `view::why` and `figure::decision` |
//!
//! `turning_point` does the same for crashes and changes of roles, and `stalls` for disks that do not answer.

mod logs;
mod partition;
mod transit;

pub(crate) use logs::{CommitRule, EntryCopy, LastEntry, LogOrder};
pub(crate) use partition::Partition;
pub(crate) use transit::{Transit, Transits};
