//! The debugger: it looks inside a run of programs, forwards and backwards, on all servers at once.
//!
//! The toolchain builds the programs again, with DWARF. This crate inserts a *probe* before each statement of the
//! user's code and of its Raft library. A probe calls the host, and changes nothing that the program can notice. One
//! replay then records the *trace*: the statement of each [`Moment`]. A question searches that trace. If it needs
//! values, it replays the run once more, and reads the memory at the moments that it has found.
//!
//! ```text
//! DebugBuild ──▶ Image: DWARF, probes ──▶ replay ──▶ Tracker ──▶ Observer ──▶ Answer ──▶ text, JSON, an editor
//! ```
//!
//! Each replay compares its events with those of the run, so an answer never describes another run.
//!
//! A module uses only those before it in this table.
//!
//! | module | contents |
//! |---|---|
//! | `code`, `dwarf` | the functions of a module, and the tables that describe them |
//! | `sources`, `declarations` | the source files |
//! | `hooks`, `placement`, `image` | choose and insert the probes |
//! | `moment`, `heap`, `tracker`, `replay`, `origins`, `trace` | follow the probes of a replay |
//! | `value`, `expression`, `lifetime`, `stack` | read a paused process |
//! | [`answer`] | the results of questions |
//! | `session`, `moments`, `stepping` | a run that is ready for questions, and ways to name its moments |
//! | `questions` | `print`, `why`, `at` and `turn` |
//! | [`dap`] | the same for editors |
//! | [`cover`] | counts the lines that run in a whole search |

pub mod answer;
mod code;
pub mod cover;
pub mod dap;
mod declarations;
mod dwarf;
mod error;
mod expression;
mod heap;
mod hooks;
mod image;
mod lifetime;
mod moment;
mod moments;
mod origins;
mod placement;
mod questions;
mod replay;
mod session;
mod sources;
mod stack;
mod stepping;
mod trace;
mod tracker;
mod value;

pub use code::Language;
pub use error::Error;
pub use expression::Expression;
pub use moment::Moment;
pub use moments::{MomentName, Resolved};
pub use questions::{Focus, SourceLine, VisitFilter};
pub use replay::{ClusterRun, MachineCode, RunTest, Subject, TestRuns, compare_tests};
pub use session::{Compile, Session};
pub use stepping::{Direction, Motion};
