//! Views of a run: nodes, messages, links, clients, faults and reasons after any event.
//!
//! The page in the browser, a report and a test show the same view. It is computed from the events of a run alone,
//! without the simulator. So it shows a recorded run as well as a running one.
//!
//! A node is a *guest* or a *program*. A guest is a Raft module for raftbox's own interface, and reports its role, its
//! log and its commits in *notes*. A program is an ordinary server or client on the simulated Linux.
//!
//! Start at [`Recording`], which has the events. It passes each new event to two kinds of observers:
//!
//! - A [`View`] is the state after one event, such as the logs of the nodes. A recording keeps some views, and computes
//!   any other from the nearest one.
//! - The [`Tables`] cover the whole run, such as the fate of each message. They exist once, and grow with the run.
//!
//! | part | files |
//! |---|---|
//! | the run | [`recording`], and `seen` for the event that the observers get |
//! | the state after one event | [`frame`], with each [`node`] and its state [`machine`] or its [`program`] |
//! | [`tables`] of the traffic | each [`message`], the [`causality`] between events, each operation of a [`client`] |
//! | tables of Raft | each log [`entry`], and the [`replication`] to each follower |
//! | the [incidents](crate::incident) on the time axis | the period of each fault ([`band`]), and the [`marker`]s |
//! | texts about an event | its [`sentence`], and the rule behind it ([`why`]) |
//! | other texts | the [`outlook`] of new writes, a [`diff`] of two states, short [`label`]s, a [`tally`] of voters |
//! | drawings | a [`picture`] of the cluster, a space-time [`diagram`], and the [`narration`] for a film of programs |
//!
//! This example records two events, and asks for the state after each:
//!
//! ```
//! use raftbox_event::{Cause, Encoder};
//! use raftbox_scenario::Scenario;
//! use raftbox_event::trace::{Keep, Trace};
//! use raftbox_explain::view::Recording;
//!
//! let mut trace = Trace::new(b"header", Keep::All);
//! for (at, cause) in [
//!     (0, Cause::Boot { node: 1, survivors: vec![] }),
//!     (500, Cause::Pause { node: 1 }),
//! ] {
//!     let mut step = Encoder::default();
//!     step.cause(at - trace.at(), &cause);
//!     trace.append(at, &step);
//! }
//!
//! let mut recording = Recording::of(&Scenario { nodes: 3, ..Scenario::default() });
//! recording.follow(&trace, |_| None);
//! assert_eq!(recording.events(), 2);
//! assert_eq!(recording.view(0).node(1).unwrap().noted.state.word(), "up");
//! assert_eq!(recording.view(1).node(1).unwrap().noted.state.word(), "paused");
//! assert_eq!(recording.sentence(1).unwrap().text, "S1 pauses: it does nothing, and keeps its memory");
//! ```
//!
//! No event shows a vote that is not on disk yet, or the content of a snapshot, so a view does not have them. Only the
//! guest knows the format of messages between nodes, so a recording needs a function that describes them.

pub mod band;
pub mod causality;
pub mod client;
pub mod diagram;
pub mod diff;
pub mod entry;
pub mod frame;
pub mod label;
pub mod machine;
pub mod marker;
pub mod message;
pub mod narration;
pub mod node;
pub mod outlook;
pub mod picture;
pub mod program;
pub mod recording;
pub mod replication;
mod seen;
pub mod sentence;
pub mod tables;
pub mod tally;
pub mod why;

pub use frame::View;
pub use raftbox_observe::EventRef;
pub use recording::Recording;
pub use seen::{Seen, in_order, lane, note};
pub use tables::Tables;
