//! The released signatures that raftbox itself no longer uses. Each converts its arguments, and calls the current function.

pub mod account;
pub mod failures;
pub mod plans;
