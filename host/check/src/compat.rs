//! Keeps the API of earlier releases working. `tests/released/api` lists that API.
//!
//! The checkers return data: a `Ruling` with its `Breach`. The released types have a sentence instead.
//!
//! | file | contents |
//! |---|---|
//! | `programs` | `Failure`, `Judged`, and the methods of `Programs` that return them or a `Verdict` |
//! | `verdict` | `Verdict`, and its conversions from and to a `Ruling` |
//! | `violation` | `Violation`, which the checkers keep beside each `Breach` |

pub(crate) mod programs;
pub(crate) mod verdict;
pub(crate) mod violation;
