//! The arguments of `raftbox new`, which `commands/new.rs` runs.
//!
//! `clap` turns the doc comments of the fields into the text of `--help`.

use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  raftbox new my-raft                      create a crate with a small Raft node
  cd my-raft
  raftbox test                             run the node under many seeds
  raftbox run chaos --seed 7 --guest .     build the node, and watch one run

  raftbox new my-script --script           create a whole Raft in JavaScript

  raftbox new kv --servers tutorial        create the service of the tutorial
  cd kv
  raftbox init                             write its cluster file

  raftbox new my-etcd --servers etcd       create a cluster of etcd servers
  cd my-etcd
  raftbox test";

#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Args {
    /// Folder to create; its name is the name of the crate
    #[arg(value_name = "NAME")]
    pub(crate) folder: PathBuf,
    /// Create a cluster of these servers instead
    #[arg(long, value_name = "SERVERS")]
    pub(crate) servers: Option<Servers>,
    /// Create a Raft in JavaScript instead
    #[arg(long, conflicts_with = "servers")]
    pub(crate) script: bool,
}

/// Servers that people run.
#[derive(clap::ValueEnum, Clone, Copy, Debug)]
pub(crate) enum Servers {
    /// A small store on dragonboat, with pebble
    Dragonboat,
    /// etcd itself
    Etcd,
    /// A small store on hashicorp/raft
    HashicorpRaft,
    /// NATS with JetStream
    Nats,
    /// A small store on openraft, in Rust
    Openraft,
    /// A small store on raft-rs, in Rust
    RaftRs,
    /// The service of the tutorial, on hashicorp/raft, with one bug and no cluster file
    Tutorial,
}
