//! The workshop, in which people write Raft as a script. The page and `raftbox workshop` both use this code.
//!
//! A [`Stage`] is a task with a list of runs, and a script passes it if it passes each run. A caller takes these steps:
//!
//! 1. [`Stage::runs`] returns the plans, the short and aimed ones first.
//! 2. [`judge()`] runs one plan up to its first failure, and returns that as a [`Finding`].
//! 3. [`shrink()`] looks for a smaller run with that failure. This takes longer, so the caller shows the finding first.
//!
//! A plan itself says what is judged: it lists the properties of later stages as `known`, and has its goals as `expect`
//! steps. So a link needs no stage file, and `raftbox run --link` judges the same things.
//!
//! | file | contents |
//! |---|---|
//! | `stage` | reads the stages, whose files are in `host/tools/workshop` |
//! | `invitation` | the edits that "Break it" suggests |
//! | `judge` | runs a plan, explains its failure, and shrinks it |
//! | `flood` | the limits on the work of a run |
//! | `link` | a script and its run as a text for a URL |

mod flood;
mod invitation;
mod judge;
mod link;
mod stage;

pub use flood::FLOOD;
pub use invitation::{Invitation, invitations};
pub use judge::{Finding, judge, judge_until, shrink};
pub use link::{InterpreterChoice, UNKNOWN_INTERPRETER, WorkshopLink};
pub use stage::{ARENA, BREAK_IT, Stage, stage, stages};

/// The script from which a student starts.
pub const SKELETON: &str = include_str!("../workshop/skeleton.js");
