//! The tables `[program]`, `[client]` and `[setup]`: the ordinary programs that simulated machines run.
//!
//! A scenario with `[program]` tests real servers, instead of *guests*, the Raft nodes that are written for raftbox:
//!
//! ```toml
//! [program]           # each server runs this
//! go = "./server"
//! args = ["--id={node}"]
//!
//! [[program.other]]   # except S3, from its second start on
//! go = "./server-v2"
//! nodes = ["S3"]
//! boot = 2
//!
//! [client]            # a `protocol` instead of a source selects raftbox's built-in client
//! protocol = "http"
//! ```
//!
//! All these tables have the type [`Program`], and a [`ProgramKey`] says which table is meant. Many keys are valid in
//! only some tables. The manual is generated from the comments of the fields, and groups them by their `For …:`.
//!
//! | file | content |
//! |---|---|
//! | `machines` | the numbers of the machines, and the programs that each one runs |
//! | `hosts` | the user's own names for those machines |
//! | `check` | the mistakes in any table |
//! | `client`, `batch` | the keys of the built-in client, and its requests for several keys |
//! | `capture` | the requests of `[setup]`, and the fields of replies that become placeholders |
//! | `placeholder` | texts such as `{node}` in arguments and requests |
//! | `start` | the keys `start` and `restart` |
//! | `operator` | the table `[operator]`, whose requests change the members |
//! | `judging` | sets up the checkers |
//! | `pace` | fits the random faults to the speed of the servers |

mod batch;
mod capture;
mod check;
mod client;
#[cfg(test)]
mod client_tests;
mod hosts;
mod judging;
mod machines;
mod operator;
mod orders;
mod pace;
#[cfg(not(target_family = "wasm"))]
pub mod placeholder;
mod start;

pub use batch::{BatchKind, BatchRequest, CONDITIONS, ITEMS};
pub use capture::SetupRequest;
pub use client::{Admin, Protocol, Workload};
pub use hosts::Hosts;
pub use operator::{DEFAULT_REPLY_TIMEOUT, Operator, Replacement};
pub use orders::DEFAULT_KEYS;
pub use pace::Pace;
pub(crate) use pace::chaos_faults_of_programs;
pub use start::Restart;

use crate::keyword::keywords;
use crate::step::{Name, When};
use crate::{Scenario, Setting, Spelled};
use raftbox_check::history::transactions::Isolation;
use raftbox_event::units::{Ratio, Size, Span};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

/// A program, with its arguments and environment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[cfg_attr(target_family = "wasm", serde(remote = "Self"))]
pub struct Program {
    /// The folder of a Go package `main`, which raftbox builds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub go: Option<PathBuf>,
    /// The folder of a Go package whose tests run as the program.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub go_test: Option<PathBuf>,
    /// A WebAssembly module that you have built for `wasm32-wasip1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wasm: Option<PathBuf>,
    /// The folder of a Rust package with a binary, which raftbox builds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rust: Option<PathBuf>,
    /// Flags of `go build` or `cargo build`, such as `["-tags=test"]`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub flags: Vec<String>,
    /// The command-line arguments, which can have placeholders such as `{node}`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub args: Vec<String>,
    /// A table of environment variables, whose values can have placeholders.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, String>,
    /// The variables of your shell that the program gets, such as `["LICENSE_KEY"]`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub pass_env: Vec<String>,
    /// Files and folders to copy to the machine, each as its absolute path there and its source:
    /// `{ "/etc/app.toml" = "conf/{node}.toml" }`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub files: BTreeMap<String, String>,
    /// Folders that exist at the first start, like a container's volumes: `["/data"]`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub folders: Vec<String>,
    /// For servers: The log rules: patterns that say what the lines in the output of a server mean.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub log: BTreeMap<String, String>,
    /// For servers: Random faults that never hit the machines of this program, such as `["crash", "full"]`. Network
    /// faults cannot be listed, because they hit all servers.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub without: Vec<String>,
    /// `[client]` only: the number of clients, at most 64. Default: `1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub count: Option<u32>,
    /// For the built-in client: The protocol of the servers: `"http"`, `"redis"`, `"etcd"`, or `"adapter"` for
    /// functions of your own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protocol: Option<Protocol>,
    /// For the built-in client: The port at which the servers listen for clients. Default: 80; 6379 for Redis; 2379 for
    /// etcd; none for an adapter.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<u32>,
    /// For the built-in client: Instead of `port`, the port of each server from S1 on: `[8001, 8002, 8003]`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ports: Vec<u32>,
    /// For the built-in client: The servers that get requests, such as `["S1", "S2"]`. Default: all.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub servers: Vec<Name>,
    /// For the built-in client: The request that reads `{key}`. Default: `"GET /{key}"`; `"GET {key}"` for Redis.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read: Option<String>,
    /// For the built-in client: The request that sets `{key}` to `{value}`. Default: `"PUT /{key} {value}"`;
    /// `"SET {key} {value}"` for Redis.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub write: Option<String>,
    /// For the built-in client: The request for a compare-and-set, which writes `{value}` only if the key has the value
    /// `{old}`, or the version that `capture` has found with that value.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cas: Option<String>,
    /// For the built-in client: The number of workers, at most 64. Each worker sends one request at a time. With 1, the
    /// client also omits the extra connections that only read. Default: `4`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub workers: Option<u32>,
    /// For the built-in client: The number of keys that the client uses, at most 32. With 1, requests need no `{key}`.
    /// Default: `3`; `6` with requests for several keys.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys: Option<u32>,
    /// For the built-in client: How long the client waits for a reply. Default: `"1500ms"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Span>,
    /// Each `[[program.other]]` or `[[client.other]]` gives some machines another program, or other arguments.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other: Vec<Self>,
    /// For other programs: The machines that this table applies to, such as `["S3"]`. If several tables name the same
    /// machine and the same `boot`, the last table wins.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<Name>,
    /// For other programs: The first start of the server that this table applies to. With 2, the table applies from the
    /// first restart on. Default: `1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub boot: Option<u32>,
    /// Delays the first start until a time, such as `"2s"`, or a condition, such as `"S1 has printed ready"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start: Option<Spelled<When>>,
    /// For servers: Restarts a server that exits, after this pause of at least 1 ms. Without this key, the server stays
    /// down.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restart: Option<Spelled<Restart>>,
    /// For other programs: The name of a separate Raft group that these servers form, such as `"proxy"`. Without this
    /// key, all servers are one group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// For servers: The name of this version of the server in raftbox's output. If the folders of all versions have the
    /// same name, the default is the name of the table, such as `[program]`. Default: the name of the program's folder.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<Setting>,
    /// For other programs: Marks the new version to which the fault `upgrade` moves the servers. Only one table can
    /// have this key, and that table needs no `nodes`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub upgrade: bool,
    /// For servers: Controls the tap, which reports the steps of a Raft library to raftbox. By default, each supported
    /// library gets one. `false` builds the program without a tap, and ignores its printed `@raft` lines. `true` warns
    /// if a Go program gets no tap.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tap: Option<bool>,
    /// For servers: Set it to `false` if the server replies before it syncs by design. raftbox then does not report
    /// such a reply.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub syncs: Option<bool>,
    /// `[setup]` only: a request to send instead of running a program, such as `"POST /init [1,2,3]"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub request: Option<String>,
    /// For the built-in client: The request that deletes `{key}`, such as `"DELETE /{key}"`. With `""`, the client
    /// never deletes. Default: none for HTTP; `"DEL {key}"` for Redis; built in for etcd.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub delete: Option<String>,
    /// `[setup]` only: instead of `request`, several requests, each a table `[[setup.requests]]`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub requests: Vec<SetupRequest>,
    /// For the built-in client: A table with the request that writes several keys at once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub write_many: Option<BatchRequest>,
    /// For the built-in client: A table with the request that writes several keys only if its conditions hold.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cas_many: Option<BatchRequest>,
    /// For the built-in client: A table with the request that reads several keys at once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read_many: Option<BatchRequest>,
    /// For the built-in client: A table with the request that returns all keys with their values.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read_all: Option<BatchRequest>,
    /// For the built-in client: A table with the request that returns the names of all keys.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub list_keys: Option<BatchRequest>,
    /// For all built-in clients: Headers for each HTTP request, such as `{ Authorization = "Bearer x" }`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
    /// For all built-in clients: The place of the value in a JSON reply, such as `"node.value"` or `"kvs.0.v"`.
    /// Default: the whole body.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub answer: Option<String>,
    /// For all built-in clients: Fields of a reply that become placeholders, such as `{ version = "item.index" }`. They
    /// pass from `read` to `cas` and `cas_many`, or from the `write` of a lock to `renew` and `release`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub capture: BTreeMap<String, String>,
    /// For all built-in clients: Statuses and texts of replies which mean that the key has no value.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<Setting>,
    /// For all built-in clients: Statuses and texts of replies which mean that a compare-and-set found another value.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub mismatch: Vec<Setting>,
    /// For all built-in clients: Statuses and texts of replies which mean that the operation certainly had no effect.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rejected: Vec<Setting>,
    /// For all built-in clients: Statuses and texts of replies which mean that the operation may have an effect, now or
    /// later.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unknown: Vec<Setting>,
    /// For all built-in clients: The most letters `x` that the client appends to a value, up to 256 KiB. Long values
    /// span several disk sectors and packets. Set `"0B"` if your servers store only numbers. The client omits the
    /// padding by itself if a request has no room for text, as in `PUT /kv/{value}` or `PUT /kv {"v": {value}}`.
    /// Default: `"2000B"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub padding: Option<Size>,
    /// For all built-in clients: The kind of data that the servers keep, such as `"set"` or `"lock"`. Default:
    /// `"register"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub workload: Option<Workload>,
    /// For all built-in clients: For the workload `"lock"`, the request by which the owner `{value}` releases the lock.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub release: Option<String>,
    /// For all built-in clients: For a lock that expires, the time for which `write` and `renew` grant it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lease: Option<Span>,
    /// For all built-in clients: For a lock with a `lease`, the request by which the owner `{value}` renews it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub renew: Option<String>,
    /// For all built-in clients: A request that returns the state of one replica, so that raftbox can check that all
    /// replicas catch up.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state: Option<String>,
    /// For all built-in clients: Requests that the client sends at random times during the faults, for example to force
    /// a snapshot.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub admin: Vec<Admin>,
    /// For all built-in clients: Whether a read may return an old state of a key, a set or a log. The protocol `"etcd"`
    /// does not allow this key.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub stale_reads: bool,
    /// For servers: The exits that you expect, each as its code or as a part of its last line, such as
    /// `[75, "lost the lease"]`. raftbox excuses them at any time, but no panic.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub exits: Vec<Setting>,
    /// For servers: Whether the server may replace the state of its Raft node by force, for example with
    /// `RecoverCluster`, or use one ID in several Raft groups. Both switch most rules of Raft off, so by default such a
    /// run has no result.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub rescue: bool,
    /// For all clients: The level that the transactions of the history must keep: `"strict-serializable"` (the
    /// default), `"serializable"` or `"snapshot-isolation"`. Only the default also demands linearizability.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub isolation: Option<Isolation>,
}

keywords! {
    /// The key that says where a program comes from.
    Source, "source" {
        /// A Go package with a program.
        Go = "go",
        /// The tests of a Go package.
        GoTest = "go_test",
        /// A Rust package.
        Rust = "rust",
        /// A module.
        Wasm = "wasm",
    }
}

/// Identifies the table of a program in its file. It prints as the path of that table, such as `program.other.0`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProgramKey {
    /// `[program]`.
    Server,
    /// `[client]`.
    Client,
    /// One of `[[program.other]]`, from 0.
    OtherServer(usize),
    /// One of `[[client.other]]`, from 0.
    OtherClient(usize),
    /// `[setup]`.
    Setup,
    /// `program` in `[operator]`.
    Operator,
}

impl ProgramKey {
    /// Returns `[program]` or `[client]` for one of their `other` tables, and the key itself for any other table.
    fn top_level(self) -> Self {
        match self {
            Self::OtherServer(_) => Self::Server,
            Self::OtherClient(_) => Self::Client,
            key => key,
        }
    }

    /// Whether it is one of `[[program.other]]` or `[[client.other]]`.
    pub(crate) fn is_other(self) -> bool {
        matches!(self, Self::OtherServer(_) | Self::OtherClient(_))
    }

    /// Whether servers run the program. All others, also the setup and the operator, run on the machines of clients.
    fn is_server(self) -> bool {
        self.top_level() == Self::Server
    }
}

impl fmt::Display for ProgramKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Server => f.write_str("program"),
            Self::Client => f.write_str("client"),
            Self::Setup => f.write_str("setup"),
            Self::Operator => f.write_str("operator.program"),
            Self::OtherServer(index) | Self::OtherClient(index) => write!(f, "{}.other.{index}", self.top_level()),
        }
    }
}

/// The key in `log` that switches the built-in rules off.
const BUILT_IN_RULES_KEY: &str = "built_in";

impl Program {
    /// The default of `disk.survive` for programs: the share of unsynced writes that survives a crash.
    pub const SURVIVE: Ratio = Ratio { times: 1, of: 2 };

    /// Returns the sources that the table names. A valid table has one, or none if it uses the built-in client
    /// without an adapter.
    pub fn sources(&self) -> impl Iterator<Item = (Source, &PathBuf)> {
        let paths = [
            (Source::Go, &self.go),
            (Source::GoTest, &self.go_test),
            (Source::Rust, &self.rust),
            (Source::Wasm, &self.wasm),
        ];
        paths.into_iter().filter_map(|(source, path)| Some((source, path.as_ref()?)))
    }

    /// Whether its source is an *adapter*: the user's functions through which the built-in client calls the servers.
    #[must_use]
    pub fn is_adapter(&self) -> bool {
        self.protocol == Some(Protocol::Adapter)
    }

    /// Completes each `other` table that names no program, so that it runs this one.
    ///
    /// `args` and `start` are not inherited. Such a table usually exists to change them, for example for the server
    /// that founds the cluster.
    pub(crate) fn pass_on_keys(&mut self) {
        for other in self.other.iter_mut().filter(|other| other.sources().next().is_none()) {
            other.go.clone_from(&self.go);
            other.go_test.clone_from(&self.go_test);
            other.rust.clone_from(&self.rust);
            other.wasm.clone_from(&self.wasm);

            // A value in the `other` table replaces the inherited one.
            for (own, inherited) in [(&mut other.flags, &self.flags), (&mut other.without, &self.without)] {
                if own.is_empty() {
                    own.clone_from(inherited);
                }
            }
            other.restart = other.restart.take().or_else(|| self.restart.clone());
            other.tap = other.tap.or(self.tap);
            other.syncs = other.syncs.or(self.syncs);
            other.rescue |= self.rescue;
            if other.exits.is_empty() {
                other.exits.clone_from(&self.exits);
            }

            // Its variables, files and folders add to the inherited ones. Its own `env` wins over the shell.
            let from_shell = self.pass_env.iter().filter(|name| !other.env.contains_key(*name));
            other.pass_env.splice(..0, from_shell.cloned());
            for (own, inherited) in [(&mut other.env, &self.env), (&mut other.files, &self.files)] {
                for (name, value) in inherited {
                    own.entry(name.clone()).or_insert_with(|| value.clone());
                }
            }
            other.folders.splice(..0, self.folders.iter().cloned());
        }
    }

    /// Replaces each path on the host, also in the `other` tables.
    fn map_host_paths(&mut self, new_path: &dyn Fn(&Path) -> PathBuf) {
        for path in [&mut self.go, &mut self.go_test, &mut self.rust, &mut self.wasm].into_iter().flatten() {
            *path = new_path(path);
        }
        for path in self.files.values_mut() {
            *path = new_path(Path::new(path)).to_string_lossy().into_owned();
        }
        for other in &mut self.other {
            other.map_host_paths(new_path);
        }
    }

    /// Removes the paths on the host. They do not change a run, so they must not change its digest.
    pub(super) fn remove_sources(&mut self) {
        self.go = None;
        self.go_test = None;
        self.rust = None;
        self.wasm = None;
        self.files.clear();
        self.other.iter_mut().for_each(Self::remove_sources);
    }
}

impl Scenario {
    /// Whether the nodes run programs instead of Raft guests.
    #[must_use]
    pub fn has_programs(&self) -> bool {
        self.program.is_some()
    }

    /// Whether the scenario asks to heal only a majority after the faults. In a cluster of programs, all nodes are
    /// healed.
    #[must_use]
    pub fn heals_a_majority(&self) -> bool {
        self.faults.core && !self.has_programs()
    }

    /// Returns all programs, each with its table. A *program index* is a position in this list.
    ///
    /// Run files have their modules in this order, so it must stay. `[program]` has index 0, and `[client]` index 1.
    pub fn programs(&self) -> impl Iterator<Item = (ProgramKey, &Program)> {
        let mut programs = Vec::new();
        let Some(server) = &self.program else { return programs.into_iter() };
        programs.push((ProgramKey::Server, server));

        // A run file stores the setup as the last client. Without other clients, it takes the index of `[client]`.
        let mut setup = self.setup.as_ref().map(|setup| (ProgramKey::Setup, setup));
        match &self.client {
            Some(client) => programs.push((ProgramKey::Client, client)),
            None => programs.extend(setup.take()),
        }

        for (index, other) in server.other.iter().enumerate() {
            programs.push((ProgramKey::OtherServer(index), other));
        }
        for (index, other) in self.client.iter().flat_map(|client| &client.other).enumerate() {
            programs.push((ProgramKey::OtherClient(index), other));
        }

        programs.extend(setup);
        if let Some(Operator { program: Some(program), .. }) = &self.operator {
            programs.push((ProgramKey::Operator, program));
        }
        programs.into_iter()
    }

    /// Returns the tables of the built-in client.
    pub fn built_in_clients(&self) -> impl Iterator<Item = &Program> {
        let clients = self.programs().filter(|(key, _)| key.top_level() == ProgramKey::Client);
        clients.map(|(_, client)| client).filter(|client| client.protocol.is_some())
    }

    /// The programs at the top level of the file. They contain the others.
    pub fn top_level_programs_mut(&mut self) -> impl Iterator<Item = &mut Program> {
        let operator = self.operator.as_mut().map(|operator| &mut operator.program);
        [&mut self.program, &mut self.client, &mut self.setup].into_iter().chain(operator).flatten()
    }

    /// Whether the setting `name` reaches a program: as `{name}` in its arguments, its variables or its files.
    #[must_use]
    pub fn has_placeholder_for(&self, name: &str) -> bool {
        // `{node}` is always the number of the machine.
        if name == "node" {
            return false;
        }

        let placeholder = format!("{{{name}}}");
        let program_texts = self.programs().map(|(_, program)| program).flat_map(|program| {
            program.args.iter().chain(program.env.values()).chain(program.files.values()).chain(&program.folders)
        });
        let join_args = self.operator.iter().flat_map(|operator| &operator.join);
        program_texts.chain(join_args).any(|text| text.contains(&placeholder))
    }

    /// Makes the paths of programs relative to the current folder. `folder` is that of the scenario file.
    pub fn locate_programs(&mut self, folder: &Path) {
        for program in self.top_level_programs_mut() {
            program.map_host_paths(&|path| if path.is_absolute() { path.into() } else { folder.join(path) });
        }
    }

    /// Makes the paths of programs relative to the folder of a new file, or absolute if they are elsewhere.
    ///
    /// # Errors
    /// If the current folder is not known.
    pub fn place_programs(&mut self, folder: &Path) -> std::io::Result<()> {
        // The parent of a bare file name is empty, which `absolute` refuses.
        let folder = if folder.as_os_str().is_empty() { Path::new(".") } else { folder };
        let folder = std::path::absolute(folder)?;
        for program in self.top_level_programs_mut() {
            program.map_host_paths(&|path| relative_if_inside(&folder, path));
        }
        Ok(())
    }
}

/// Returns `path` as `./…` if it lies in the absolute `folder`, and as an absolute path otherwise.
fn relative_if_inside(folder: &Path, path: &Path) -> PathBuf {
    let absolute = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    match absolute.strip_prefix(folder) {
        Ok(relative) => Path::new(".").join(relative),
        Err(_) => absolute,
    }
}
