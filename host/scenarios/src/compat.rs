//! Opens the files of earlier releases.
//!
//! | module | content |
//! |---|---|
//! | [`kept_releases`] | the built-in scenarios and guests of each release |
//! | `lesson` | lessons in the format of release 0.1.3 |
//! | [`formats`] | the scenarios and identities in the formats 1 to 6 of run files and links |
//! | [`schedule_flag`] | drops the flag `--schedule` from stored commands |

pub mod formats;
pub mod kept_releases;
pub(crate) mod lesson;
pub mod schedule_flag;
