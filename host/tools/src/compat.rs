//! Keeps the API of earlier releases working. `tests/released/api` lists that API.
//!
//! Each function converts its arguments to the types that raftbox works on, and calls the current function.
//!
//! | file | contents |
//! |---|---|
//! | `failures` | `Outcome`, `Cause` and `Verdict`, whose failures are text |
//! | `plans` | the functions that take stored scenarios and plans |
//! | `shrinking` | the shrinker for stored plans |

#[cfg(not(target_family = "wasm"))]
pub mod failures;
#[cfg(not(target_family = "wasm"))]
pub mod plans;
#[cfg(not(target_family = "wasm"))]
pub mod shrinking;
