//! Everything that only earlier releases need: their runs must repeat, and their users' code must compile.
//!
//! | file | content |
//! |---|---|
//! | `quirks` | the ways in which an old run is scheduled differently. The rest of the crate uses only this file |
//! | `failures` | the results of a run, in their released form |
//! | `methods` | released methods of the parts of the scheduler |
//! | [`unsynced`] | the released model of a disk's unsynced writes |

mod failures;
mod methods;
pub(crate) mod quirks;
pub mod unsynced;

/// The names of release 0.1.0.
pub use crate::world::{
    in_flight::{InFlight as Mail, Message as Letter},
    injector::{Injection as Order, Injector as Decider},
    turn::NodeContext as Body,
};

/// The name of release 0.1.0.
pub use crate::scheduler::Scheduler as Agenda;
/// The name of release 0.1.0.
pub use crate::simulation::SavedState as Moment;
