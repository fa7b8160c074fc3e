//! Pins the published signatures of `raftbox::observe`.
//!
//! This file compiles only while each listed item still has these types. The lines read like Rust, but generic
//! parameters stand in square brackets. `impl A: B, C` requires these traits, and `Data` means
//! `Clone + Debug + Eq + Send + Sync`. Fields and variants are complete unless they end in `..`. `../api.rs` has the
//! whole notation.

use super::Data;
use raftbox::event::{Effect, Endpoint, Event, Micros, NodeId, Survivor};
use raftbox::observe::Observed;
use raftbox_abi::Note;
use raftbox_abi::note::Role;
use std::collections::BTreeSet;
use std::fmt::Debug;

released! {
    mod raftbox::observe {
        struct['a] Observed<'a> { index: u64, at: Micros, event: &'a Event<'a>, note: Option<&'a Note> }
        impl['a] Observed<'a>: Copy, Debug, Send, Sync {}
    }

    mod raftbox::observe::builds {
        const BUILT_IN: &str;
        struct Builds { .. }
        impl Builds: Clone, Debug, Default, Send, Sync {
            fn new(nodes: Vec<Vec<(u32, String)>>) -> Builds;
            fn beside(&self, node: NodeId, boot: u32) -> String;
            fn clauses(&self) -> Vec<String>;
        }
    }

    mod raftbox::observe::files {
        struct Files { .. }
        impl Files: Clone, Debug, Default, Send, Sync {
            fn path(&self, node: NodeId, file: u32) -> Option<&str>;
            fn named(&self, node: NodeId, text: &str) -> String;
            fn machines(&self) -> impl Iterator<Item = NodeId> + use<>;
            fn list(&self, node: NodeId) -> Vec<Listed>;
            fn in_doubt(&self, node: NodeId) -> String;
            fn syncing(&self, node: NodeId) -> Option<String>;
            fn observe(&mut self, observed: &Observed<'_>) -> Option<Restart>;
        }
        struct Listed { path: String, file: u32, size: u64, unsynced: u64, .. }
        impl Listed: Data {}
        struct Restart {
            node: NodeId, event: (u64, Micros), before: Vec<Listed>, after: Vec<Listed>, losses: Vec<(String, String)>,
            ..
        }
        impl Restart: Data, Default {
            fn words(&self) -> String;
        }
    }

    mod raftbox::observe::links {
        type Link = (Endpoint, Endpoint);
        struct Cuts { .. }
        impl Cuts: Data, Default {
            fn set(&mut self, from: Endpoint, to: Endpoint, up: bool);
            fn is_empty(&self) -> bool;
            fn is_cut(&self, from: Endpoint, to: Endpoint) -> bool;
            fn iter(&self) -> impl Iterator<Item = Link>;
            fn groups(&self) -> Option<Vec<BTreeSet<Endpoint>>>;
            fn sides(&self) -> Option<String>;
        }
    }

    mod raftbox::observe::logs {
        const KEYS: [(&str, Meaning); 5];
        struct Logs { .. }
        impl Logs: Clone, Debug, Default, Send, Sync {
            fn new(nodes: NodeId, own_rules: Vec<(String, Meaning)>) -> Logs;
            fn with_built_in_rules(self, are_on: bool) -> Logs;
            fn unmatched(&self) -> impl Iterator<Item = &'static str>;
            fn group(&self, node: NodeId) -> &str;
            fn has_leader_rule(&self) -> bool;
            fn has_leader(&self) -> bool;
            fn observe(&mut self, event: &Event<'_>) -> Option<Reported>;
        }
        enum Meaning { Role(Role), Vote, Commit }
        impl Meaning: Data, Copy {}
        struct Reported { node: NodeId, meaning: Meaning, server: Server, is_new: bool, is_only: bool }
        impl Reported: Data, Copy {}
        struct Server { role: Option<Role>, term: u64, leader: Option<NodeId>, vote: Option<NodeId>, commit: u64 }
        impl Server: Data, Copy, Default {}
    }

    mod raftbox::observe::nodes {
        fn follow_disks[T, A: Fn(&mut T) -> &mut Node](nodes: &mut [T], noted: A, event: &Event<'_>);
        struct Log { .. }
        impl Log: Data, Default {
            fn first(&self) -> u64;
            fn last(&self) -> u64;
            fn term(&self, index: u64) -> u64;
            fn first_of(&self, term: u64) -> Option<u64>;
            fn requested(&self, index: u64) -> u64;
            fn nth_requested(&self, n: u64) -> u64;
        }
        struct Node {
            state: State, role: Option<Role>, term: u64, leader: NodeId, hard: (u64, NodeId), log: Log, durable: u64,
            commit: u64, applied: u64, boots: u32, crashes: u32, backup: Option<Box<Saved>>
        }
        impl Node: Data, Default {
            fn vote(&self) -> NodeId;
            fn observe(&mut self, observed: &Observed<'_>);
        }
        struct Nodes { .. }
        impl Nodes: Data {
            fn new(count: u32) -> Nodes;
            fn get(&self, node: NodeId) -> Option<&Node>;
            fn iter(&self) -> impl Iterator<Item = (NodeId, &Node)>;
            fn observe(&mut self, observed: &Observed<'_>);
        }
        struct Saved { .. }
        impl Saved: Data, Default {}
        enum State { Down, Up, Paused, Halted, Trapped }
        impl State: Data, Copy, Default {
            fn word(self) -> &'static str;
            fn is_up(self) -> bool;
        }
    }

    mod raftbox::observe::unsynced {
        fn follow[T, A: Fn(&mut T) -> &mut Unsynced](nodes: &mut [T], disk: A, event: &Event<'_>);
        struct Fate { saved: u64, torn: u64, lost: u64 }
        impl Fate: Data, Copy, Default {
            fn words(self) -> Option<String>;
        }
        struct Unsynced { lies: bool, .. }
        impl Unsynced: Data, Default {
            fn has_backup(&self) -> bool;
            fn is_backed_up(&self) -> bool;
            fn boot(&self) -> u32;
            fn awaits(&self, boot: u32, sync: u64) -> bool;
            fn observe(&mut self, effect: &Effect<'_>);
            fn synced(&mut self);
            fn provable(&self) -> Vec<(u32, u64)>;
            fn bytes(&self) -> u64;
            fn operations(&self) -> usize;
            fn failing(&self) -> String;
            fn words(&self) -> String;
            fn fate(&self, survivors: &[Survivor]) -> Fate;
            fn loses_confirmed(&self, survivors: &[Survivor]) -> bool;
            fn after(&self, survivors: &[Survivor]) -> Option<String>;
        }
    }
}
