//! The released form of scenarios and plans. Run files, links and packs contain it, and `raftbox` exports it.
//!
//! These types never change. Each has an open counterpart with the same name, on which the rest of raftbox works, and
//! the [parent module](super) explains why. `load` converts to the open type, and `store` converts back.
//!
//! | file | content |
//! |---|---|
//! | `types` | the types |
//! | `convert` | `load` and `store`. Only this file knows where the stored types keep newer keys and verbs |
//! | `packed_keys` | packs newer keys into JSON, for `convert` |
//! | `added` | the keys of release 0.1.3, as its users see them |
//! | `methods` | the released methods, which call those of the open types |

mod added;
mod convert;
mod methods;
mod packed_keys;
#[cfg(test)]
mod tests;
mod types;

pub use added::{AddedAct, AddedClient, AddedClock, AddedDisk, AddedFaults, AddedKeys};
pub(crate) use convert::Carried;
pub use convert::{load_steps, store_steps};
pub use types::{Act, Clocks, Disk, Faults, Header, Plan, Program, Scenario, Step};
