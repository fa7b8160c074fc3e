//! Functions and types that earlier releases exported, and that users' code may still call. raftbox itself does not.
//! Each converts its arguments, and calls the function that has replaced it.

pub mod failures;
