//! Teaches Raft with the runs of raftbox. The `raftbox` command and the web page use this crate, and no layer does.
//!
//! | module | purpose |
//! |---|---|
//! | [`lesson`] | finds each step of a lesson in a real run, and checks its claims |
//! | [`figure`] | draws the servers as rows, with the last changes and the evidence of a decision |
//! | [`film`] | replays a run with slow motion and captions |
//! | [`film_clip`] | has a part of a film as data, for a page whose engine has not loaded yet |
//! | [`challenge`] | judges a student's attempt to break a node |
//! | [`experiment`] | measures how settings change outages and latencies |
//! | [`workshop`] | judges a Raft that a student writes as a script |
//!
//! The first four read only the events of a run, so they also show a saved one. The others may run the simulator.
//!
//! `raftbox-scenario` reads the files of lessons and challenges, and `raftbox-course` judges the Go lab of a course.

pub mod challenge;
pub mod experiment;
pub mod figure;
pub mod film;
pub mod film_clip;
pub mod lesson;
pub mod workshop;
