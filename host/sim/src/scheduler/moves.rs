//! Interprets *moves*: sequences of faults for a cluster of ordinary servers that wait for states, not for times.
//!
//! An example is "cut a follower off, wait until the leader has a snapshot, heal, wait until the follower has installed
//! it". [`raftbox_scenario::moves`] has the instructions. A [`Runner`] follows one list of them, and returns
//! [`Command`]s for its owner to perform. One owner is the scheduler, for the moves of a run. The other is the search
//! of `--harm`, which tries to turn a broken rule of Raft into a failure that a client can see.
//!
//! ```text
//! events ──▶ Servers ──▶ Runner::advance ──▶ Command ──▶ the owner performs it ──▶ more events
//! ```
//!
//! | file | content |
//! |---|---|
//! | `servers` | the state of the servers, from their own reports |
//! | `cast` | the servers that a move names |
//! | `runner` | the position in a move, its actions, and their repair |
//! | `requests` | its requests, as orders for the built-in client |
//! | `waiting` | the states for which it waits |

mod cast;
mod requests;
mod runner;
mod servers;
mod waiting;

pub use cast::Cast;
pub use requests::Requests;
pub use runner::{Command, Progress, Runner};
pub use servers::Servers;
