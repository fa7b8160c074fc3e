//! The released signatures that raftbox itself no longer uses. Each converts its arguments, and calls the open function.

pub mod failures;
pub mod plans;
