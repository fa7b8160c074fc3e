//! The functions of earlier releases, which only users still call. Each converts its arguments, and calls the current function.

#[cfg(not(target_family = "wasm"))]
pub mod failures;
#[cfg(not(target_family = "wasm"))]
pub mod plans;
#[cfg(not(target_family = "wasm"))]
pub mod shrinking;
