//! Keeps the API of earlier releases working. `tests/released/api` lists that API.
//!
//! raftbox itself does not use these items.
//!
//! | file | contents |
//! |---|---|
//! | `files` | the method of `Files` that puts paths into the description of an event |

mod files;
