//! The output with `--verbose`. It shows the same values as `brief`, and leaves nothing out.
//!
//! | file | prints |
//! |---|---|
//! | `timeline` | the title and the main events of one seed, while it runs |
//! | `run` | the result of that seed |
//! | `search` | the result of many seeds |

pub(crate) mod run;
pub(crate) mod search;
pub(crate) mod timeline;
