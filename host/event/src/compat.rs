//! Keeps the API of earlier releases working. `tests/released/api` lists that API.
//!
//! raftbox itself does not use these items.
//!
//! | file | contents |
//! |---|---|
//! | `added_cause` | `AddedCause`, the released form of the inputs that `Cause` has no variant for |

pub(crate) mod added_cause;
