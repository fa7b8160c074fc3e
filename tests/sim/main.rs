//! Tests of the library: the Raft core, clusters, checkers and views. They are one program, so that all cores
//! stay busy.

mod accounts;
mod campaign_api;
mod check;
mod disk;
mod disks;
mod engine;
mod film;
mod fork;
mod golden;
mod histories;
mod hooked;
mod hunt;
mod intro;
mod large_steps;
mod promises;
mod raft;
mod raft_random;
mod raft_words;
mod replace;
mod scenarios;
mod situations;
mod view;
mod view_random;
