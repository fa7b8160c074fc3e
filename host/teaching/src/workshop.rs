//! The workshop, in which people write Raft as a script. The web page and `raftbox workshop` both use this code.
//!
//! A [`Stage`] is a task with a list of runs, and a script passes it if it passes each run. A caller takes these steps:
//!
//! 1. [`Stage::runs`] returns the *plans*, each a scenario with a seed, first the short ones that test a single rule.
//! 2. [`judge()`] runs one plan up to its first failure, and returns a [`Verdict`].
//! 3. [`shrink()`] looks for a smaller run with that failure. This takes longer, so the caller first shows the
//!    [`Finding`], which explains the failure.
//!
//! A plan accepts violations of the properties of later stages, as `known` failures, and has its goals as `expect`
//! steps. So a shared link can repeat a run without the stage's file. The judge identifies a run by its name and its
//! steps, and then knows which rules it tests.
//!
//! | file | contents |
//! |---|---|
//! | `stage`, `run` | read the stages, whose files are in `host/teaching/workshop` |
//! | `invitation` | the edits that "Break it" suggests |
//! | `judge` | gives the verdict of a run |
//! | `trial`, `transcript` | run one plan, and list the steps of its servers |
//! | `mistake` | the rules that only the workshop checks |
//! | `requests`, `reaction`, `timers` | check these rules |
//! | `flood` | the limits on the work of a run |
//! | `finding` | explains a failure |
//! | `lines`, `node_steps` | find the line of a failure |
//! | `shrink` | looks for a smaller run |
//! | `link` | a script and its run as a text for a URL |

mod finding;
mod flood;
mod invitation;
mod judge;
mod lines;
mod link;
mod mistake;
mod node_steps;
mod reaction;
mod requests;
mod run;
mod shrink;
mod stage;
mod timers;
mod transcript;
mod trial;

pub use finding::Finding;
pub use invitation::{Invitation, invitations};
pub use judge::{Verdict, judge, judge_until};
pub use link::{InterpreterChoice, UNKNOWN_INTERPRETER, WorkshopLink};
pub use mistake::Rule;
pub use run::ARENA;
pub use shrink::shrink;
pub use stage::{BREAK_IT, RuleGroup, Stage, stage, stages};

/// The script from which a student starts.
pub const SKELETON: &str = include_str!("../workshop/skeleton.js");
