//! The result of a run or a search as text. It has one shape in all commands:
//!
//! ```text
//! testing the guest my-raft with chaos, seeds 0 to 99             what was tested
//! ✗ 12 seeds: commit-rule by event 411: S1 committed …            each group once, with its account
//! · not judged: read-safety                                       the limits of the result
//! ✗ 12 of 100 seeds failed                                        the verdict
//! next        raftbox show                                        the next command
//! ```
//!
//! Each piece is worded in one place. The *short text*, which is the default, drops details until it fits a screen.
//! `--verbose` drops none, and adds tables and counts. It also prints each piece as soon as that is known, so its
//! verdict comes before the accounts, which need further runs.
//!
//! | file | prints |
//! |---|---|
//! | `title` | what is tested |
//! | `story` | the main events of one seed |
//! | `groups` | the groups of similar failures, with the events that led to them |
//! | `properties` | the properties that have not failed one seed |
//! | `node_table` | the nodes at the end of one seed |
//! | `statistics` | the counts and the speed |
//! | `walk` | the large steps of a shrunk run |
//! | `run` | the result of one seed, from those pieces |
//! | `search` | the result of many seeds, from those pieces |

pub(crate) mod groups;
mod node_table;
mod properties;
pub(crate) mod run;
pub(crate) mod search;
pub(crate) mod statistics;
pub(crate) mod story;
pub(crate) mod title;
pub(crate) mod walk;
