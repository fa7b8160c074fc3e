//! Interprets *moves*: sequences of faults for a cluster of programs that wait for states, not for times.
//!
//! [`raftbox_scenario::moves`] has the instructions. A [`Runner`] follows one list of them, and returns [`Command`]s for
//! its owner to perform. It has two owners: the scheduler, for the moves of a run, and the search of `--harm`, for its
//! recipes.
//!
//! ```text
//! events ──▶ Servers ──▶ Runner::advance ──▶ Command ──▶ the owner performs it ──▶ more events
//! ```
//!
//! | file | content |
//! |---|---|
//! | `servers` | the state of the servers, from their facts |
//! | `cast` | the servers that a move names |
//! | `runner` | the place in a move, its actions, and their repair |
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
