//! Keeps the API of earlier releases working. `tests/released/api` lists that API.
//!
//! The checkers return data: a `Ruling` with its `Breach`. The released types have a sentence instead.
//!
//! | file | contents |
//! |---|---|
//! | `verdict` | `Verdict`, and its conversions from and to a `Ruling` |
//! | `violation` | `Violation`, which the checkers keep beside each `Breach` |
//!
//! The released methods of `Programs` read its private fields, so they are in `programs/compat.rs`.

pub(crate) mod verdict;
pub(crate) mod violation;
