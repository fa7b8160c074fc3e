//! The released signatures that raftbox itself no longer uses. Each converts its arguments, and calls the open function.

#[cfg(not(target_family = "wasm"))]
pub mod failures;
#[cfg(not(target_family = "wasm"))]
pub mod plans;
#[cfg(not(target_family = "wasm"))]
pub mod shrinking;
