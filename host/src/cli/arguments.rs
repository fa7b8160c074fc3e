//! The first step of each command: its flags, as structs for `clap`. Their doc comments are the text of `--help`.
//!
//! These files use no printer and no command. Each command has a file with its name, and these are shared:
//!
//! | file | contents |
//! |---|---|
//! | `command_line` | the list of all commands |
//! | `request` | the parsed form of each command that runs seeds |
//! | `file_words`, `subject_flags` | find the files of `test` and `replay`, and parse the flags that fit them |
//! | `module` | the flags for a WebAssembly module |
//! | `help_texts`, `values` | help that several commands have, and parsers of values such as `0..100` |
//! | `collisions` | refuses two flags that would write the same file |
//! | `run_options` | change a scenario: `--nodes`, `--set`, `--guest` |
//! | `output_options`, `event_filter` | choose the format, and how much of a run is printed |
//! | `run_files`, `bug_report` | save a run or its explanation: `--out`, `--share`, `--report` |
//! | `execution`, `reports` | all searches: `--jobs`, `--budget`, `--ledger`, `--junit` |
//! | `search_flags`, `measuring`, `comparison` | `hunt` and `cluster`, with `--measure` and `--compare` |
//! | `program_options`, `course` | the schedule of programs, and the Raft lab of a course |
//! | `tool_flags` | separates the flags of raftbox from those of Go and cargo |
//! | `submissions` | finds the scripts in the paths of `workshop` |

pub(crate) mod bug_report;
pub(crate) mod cache;
pub(crate) mod cargo;
pub(crate) mod check;
pub(crate) mod cluster;
pub(crate) mod collisions;
pub(crate) mod command_line;
pub(crate) mod comparison;
pub(crate) mod completions;
pub(crate) mod conformance;
pub(crate) mod course;
pub(crate) mod debug;
pub(crate) mod diff;
pub(crate) mod edits;
pub(crate) mod event_filter;
pub(crate) mod execution;
pub(crate) mod file_words;
pub(crate) mod go;
pub(crate) mod help;
pub(crate) mod help_texts;
pub(crate) mod hunt;
pub(crate) mod init;
pub(crate) mod keep;
pub(crate) mod lesson;
pub(crate) mod lint;
pub(crate) mod measuring;
pub(crate) mod merge;
pub(crate) mod module;
pub(crate) mod new;
pub(crate) mod output_options;
pub(crate) mod program_options;
pub(crate) mod replay;
pub(crate) mod reports;
pub(crate) mod request;
pub(crate) mod run;
pub(crate) mod run_files;
pub(crate) mod run_options;
pub(crate) mod scenarios;
pub(crate) mod search_flags;
pub(crate) mod serve;
pub(crate) mod show;
pub(crate) mod shrink;
pub(crate) mod site;
pub(crate) mod subject_flags;
pub(crate) mod submissions;
pub(crate) mod test;
pub(crate) mod tool_flags;
pub(crate) mod values;
pub(crate) mod workshop;
