//! The released signatures that raftbox itself does not use. Each converts its arguments, and calls the open function.

pub mod failures;
pub mod plans;
