//! The output without `--verbose`. It has one shape in all commands:
//!
//! ```text
//! testing the guest my-raft with chaos, seeds 0 to 99             what was tested
//! ✗ 12 seeds: commit-rule by event 411: S1 committed …            each cause once, with its account
//! · not judged: read-safety                                       the limits of the result
//! ✗ 12 of 100 seeds failed                                        the verdict
//! next        raftbox show                                        the next command
//! ```
//!
//! | file | prints |
//! |---|---|
//! | `causes` | the causes, which are groups of similar failures, with the events that led to them |
//! | `search` | the result of many seeds |
//! | `run` | the story and the result of one seed |
//! | `walk` | the large steps of a shrunk run |

pub(crate) mod causes;
pub(crate) mod run;
pub(crate) mod search;
pub(crate) mod walk;
