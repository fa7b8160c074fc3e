//! The last step of each command: printing. A printer takes a value from `results` or from the library, and starts no
//! run.
//!
//! Where a result needs long work, the command calls one printer before that work, and another one after it.
//!
//! A *search* runs many seeds of the same code. A *lab* is a student's Raft with the tester of its course.
//!
//! | file | prints |
//! |---|---|
//! | `text`, `json` | a run or a search, in the two formats |
//! | `search`, `search_printer` | a search in the format that the flags choose, and its verdict |
//! | `frame`, `footer`, `scope`, `remarks`, `hints` | the parts that several commands share, such as limits |
//! | `events`, `state` | the events of a run, and the states of its nodes |
//! | `account`, `bug_report`, `source_files` | the explanation of a failure, also as Markdown with the user's code |
//! | `shrunk_run`, `shrunk_test`, `lanes`, `course` | a shrunk failure of a cluster, of a test, and of a lab |
//! | `difference`, `replay`, `opened_link` | comparisons of runs |
//! | `junit`, `annotation` | reports for CI |
//! | `totals` | the last line of a `test` with several files |
//! | `measure`, `cover` | measurements, and the lines that ran |
//! | `cost` | the note on the cost of a seed |
//! | `calm_run`, `homework`, `glossary`, `test_run` | the results of `init`, `lesson --check`, `help` and a test |
//! | each file with the name of a command | the result of that command |
//! | `paint`, `screen`, `deferred` | colours, text that fits a screen, and an output that may fail |

pub(crate) mod account;
pub(crate) mod annotation;
pub(crate) mod bug_report;
pub(crate) mod cache;
pub(crate) mod calm_run;
pub(crate) mod check;
pub(crate) mod conformance;
pub(crate) mod cost;
pub(crate) mod course;
pub(crate) mod cover;
pub(crate) mod debug;
pub(crate) mod deferred;
pub(crate) mod difference;
pub(crate) mod edits;
pub(crate) mod events;
pub(crate) mod footer;
pub(crate) mod frame;
pub(crate) mod glossary;
pub(crate) mod hints;
pub(crate) mod homework;
pub(crate) mod init;
pub(crate) mod json;
pub(crate) mod junit;
pub(crate) mod keep;
pub(crate) mod lanes;
pub(crate) mod lesson;
pub(crate) mod measure;
pub(crate) mod new;
pub(crate) mod opened_link;
pub(crate) mod paint;
pub(crate) mod remarks;
pub(crate) mod replay;
pub(crate) mod scenarios;
pub(crate) mod scope;
pub(crate) mod screen;
pub(crate) mod search;
pub(crate) mod search_printer;
pub(crate) mod shrunk_run;
pub(crate) mod shrunk_test;
pub(crate) mod site;
pub(crate) mod source_files;
pub(crate) mod state;
pub(crate) mod test_run;
pub(crate) mod text;
pub(crate) mod totals;
pub(crate) mod workshop;
