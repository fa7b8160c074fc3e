//! Keeps the API of earlier releases working. `tests/released/api` lists that API.
//!
//! Each function converts its arguments to the types that raftbox works on, and calls the current function.
//!
//! | file | contents |
//! |---|---|
//! | `account` | `Account`, the released form of a `JudgedRun` |
//! | `board` | `Board`, the table of nodes that the lessons of earlier releases show |
//! | `failures` | the functions that take failures as text |

pub mod account;
pub mod board;
pub mod failures;
