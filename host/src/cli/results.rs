//! The values that commands compute, and that printers show. Short text, verbose text and JSON all read the same one.
//!
//! The result of a search is the library's `Summary`. These files have the others. They print nothing, and run nothing.
//!
//! | file | contents |
//! |---|---|
//! | `report` | one run, with its verdicts |
//! | `account` | the explanation of a failure |
//! | `conclusion` | the result of all searches of a command |
//! | `shrunk_run` | a failing run with as few steps as possible |
//! | `difference`, `replay`, `opened_link` | comparisons of a run with another one, with its file, and with its link |
//! | `runs` | the subject, the seeds and the flags of a command that raftbox prints |
//! | `last_failure` | the failure that a bare `show`, `shrink`, `keep` or `replay` takes |
//! | `history`, `conformance`, `grade`, `homework` | the results of `check`, `conformance`, `workshop` and `lesson` |

pub(crate) mod account;
pub(crate) mod conclusion;
pub(crate) mod conformance;
pub(crate) mod difference;
pub(crate) mod grade;
pub(crate) mod history;
pub(crate) mod homework;
pub(crate) mod last_failure;
pub(crate) mod opened_link;
pub(crate) mod replay;
pub(crate) mod report;
pub(crate) mod runs;
pub(crate) mod shrunk_run;
