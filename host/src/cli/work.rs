//! The calls of the library that commands share: the second step of a command.
//!
//! Most functions return a value of `results`. If work takes long, they pass each finished part to a printer of
//! `output` at once, so that the user need not wait for the rest.
//!
//! | file | contents |
//! |---|---|
//! | `project` | finds the code that a bare `test` runs |
//! | `plan`, `script_link`, `sharing` | read a run from a scenario or a link, and make links |
//! | `watch`, `inspection`, `single_run` | run one seed, find the states of its nodes, and explain its failures |
//! | `outputs` | checks that the files of a search can be written |
//! | `seeds`, `progress`, `findings` | run many seeds, follow them, and print their first failures at once |
//! | `explainer`, `cached_accounts` | find the events that led to a failure, and keep them for `show` |
//! | `shrinking`, `shrink_test` | reduce a failure of a cluster, or of a test |
//! | `harm` | continues failing runs until a client sees harm |
//! | `difference` | finds the first event in which two runs differ |
//! | `run_files`, `saved_files`, `course` | run a seed again for its files |
//! | `cover_tests` | sums the lines that ran over test programs |
//! | `last_failure`, `last_events`, `last_test` | remember the last failure with its events, and build it again |

pub(crate) mod cached_accounts;
pub(crate) mod course;
pub(crate) mod cover_tests;
pub(crate) mod difference;
pub(crate) mod explainer;
mod findings;
pub(crate) mod harm;
pub(crate) mod inspection;
pub(crate) mod last_events;
pub(crate) mod last_failure;
pub(crate) mod last_test;
pub(crate) mod outputs;
pub(crate) mod plan;
pub(crate) mod progress;
pub(crate) mod project;
pub(crate) mod run_files;
pub(crate) mod saved_files;
pub(crate) mod script_link;
pub(crate) mod seeds;
pub(crate) mod sharing;
pub(crate) mod shrink_test;
pub(crate) mod shrinking;
pub(crate) mod single_run;
pub(crate) mod watch;
