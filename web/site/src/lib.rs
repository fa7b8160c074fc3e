//! The web page of raftbox and its deliberately broken Raft nodes, as one archive that the command embeds.

/// The archive, as `raftbox_scenario::archive` reads it; empty, if the feature `build` is off.
pub const SITE: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/site.br"));
