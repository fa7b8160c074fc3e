//! The tables `[program]`, `[client]` and `[setup]`: the ordinary programs that machines run in place of Raft guests.

mod check;
mod client;
mod judging;
mod operator;
#[cfg(not(target_family = "wasm"))]
mod pace;
#[cfg(not(target_family = "wasm"))]
pub mod placeholder;
mod start;

pub use client::{Admin, Protocol, Workload};
pub use operator::{Operator, Replacement, TIMEOUT};
#[cfg(not(target_family = "wasm"))]
pub use pace::Pace;
pub use start::Restart;

use crate::keyword::keywords;
use crate::step::{Name, When};
use crate::{FaultKind, Scenario, Setting, Spelled};
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::units::{Ratio, Size, Span};
use raftbox_event::{Endpoint, NodeId, SERVERS_MAX, is_server};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

/// A program, with its arguments and environment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Program {
    /// The folder of a Go package with a program.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub go: Option<PathBuf>,
    /// The folder of a Go package whose tests are the program.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub go_test: Option<PathBuf>,
    /// A module for `wasm32-wasip1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wasm: Option<PathBuf>,
    /// The folder of a Rust package with a program.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rust: Option<PathBuf>,
    /// Flags of `go build` or `cargo build`, such as `["-tags=test"]`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub flags: Vec<String>,
    /// The arguments, with placeholders.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub args: Vec<String>,
    /// A table of environment variables, with placeholders.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, String>,
    /// More files and folders. Each absolute path in the program has its source: `{ "/etc/app.toml" = "conf/{node}.toml" }`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub files: BTreeMap<String, String>,
    /// For servers: The log rules.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub log: BTreeMap<String, String>,
    /// For servers: Random faults that never hit the machines of this program, such as `["crash", "full"]`. Network
    /// faults hit all servers.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub without: Vec<String>,
    /// `[client]` only: the number of clients, at most 64. Default: `1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub count: Option<u32>,
    /// For the built-in client: `"http"`, `"redis"` or `"etcd"`. For etcd, omit the requests: the client uses the JSON form of the v3 API,
    /// and also runs watches and transactions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protocol: Option<Protocol>,
    /// For the built-in client: The port of the servers. Default: 80; 6379 for Redis; 2379 for etcd.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<u32>,
    /// For the built-in client: The servers that it uses, such as `["S1", "S2"]`. Default: all.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub servers: Vec<Name>,
    /// For the built-in client: The request to read. Default: `"GET /{key}"`; `"GET {key}"` for Redis.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read: Option<String>,
    /// For the built-in client: The request to write. Default: `"PUT /{key} {value}"`; `"SET {key} {value}"` for Redis.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub write: Option<String>,
    /// For the built-in client: The request that writes `{value}` if the key has the value `{old}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cas: Option<String>,
    /// For the built-in client: The number of workers, at most 64. Each runs one operation at a time. With 1, the
    /// client also omits its extra reader for each server. Default: `4`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub workers: Option<u32>,
    /// For the built-in client: The number of registers, at most 32. With 1, requests need no `{key}`. Default: `3`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys: Option<u32>,
    /// For the built-in client: How long it waits for a reply. Default: `"1500ms"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Span>,
    /// Each `[[program.other]]` or `[[client.other]]` gives some machines another program. It inherits no key.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other: Vec<Self>,
    /// For other programs: The machines that run it, such as `["S3"]`. If several tables name one at the same `boot`, the last wins.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<Name>,
    /// For other programs: The first start that uses it. With 2, a server changes its program at its first restart. Default: `1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub boot: Option<u32>,
    /// A time or a fact for which the first start waits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start: Option<Spelled<When>>,
    /// For servers: The pause before a server starts again after an exit, at least 1 ms. Without it, the server stays down.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restart: Option<Spelled<Restart>>,
    /// For other programs: The name of a separate Raft group, such as `"proxy"`. Without it, all servers are one group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// For servers: The name of this version in the output. Default: the name of the program's folder; if that is the
    /// same for all versions, its table, such as `[program]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<Setting>,
    /// For other programs: Whether the fault `upgrade` gives servers this program. Only one table can have it, and needs no `nodes`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub upgrade: bool,
    /// For servers: `false` removes the tap from its Raft library, and ignores printed facts. `true` warns if a Go program has no tap.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tap: Option<bool>,
    /// For servers: `false` accepts that the program replies before it syncs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub syncs: Option<bool>,
    /// `[setup]` only: a request instead of a program, such as `"POST /init [1,2,3]"`. raftbox sends it once S1 listens, as `[client]`
    /// would. `servers`, `protocol` and `port` change that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub request: Option<String>,
    /// For the built-in client: The request to delete, such as `"DELETE /{key}"`. Each reply without an error is a success. If deleting an absent key returns `false`, list that text in `missing`. With `""`, the
    /// client never deletes. Default: none for HTTP; `"DEL {key}"` for Redis; built in for etcd.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub delete: Option<String>,
    /// For all built-in clients: More HTTP headers: `{ Authorization = "Bearer x" }`. `Content-Type` follows from the body.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
    /// For all built-in clients: The path of the value in the JSON of an HTTP reply: `"node.value"`, `"kvs.0.v"` or `"{key}"`. Default: the
    /// whole body.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub answer: Option<String>,
    /// For all built-in clients: Statuses, and texts in a reply, which mean that the key has no value.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<Setting>,
    /// For all built-in clients: Statuses and texts which mean that a compare-and-set found another value.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub mismatch: Vec<Setting>,
    /// For all built-in clients: Statuses and texts which mean that the operation had no effect.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rejected: Vec<Setting>,
    /// For all built-in clients: Statuses and texts which mean that the operation may have an effect, such as `[421, "MOVED"]`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unknown: Vec<Setting>,
    /// For all built-in clients: The client adds up to this many letters `x` to each number that it writes to a register, so that values
    /// span sectors and packets. At most 256 KiB. Set `"0B"` if your servers store only numbers. raftbox does so itself for requests that
    /// have no room for text, such as `PUT /kv/{value}` or `PUT /kv {"v": {value}}`. Default: `"2000B"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub padding: Option<Size>,
    /// For all built-in clients: The kind of data. Default: `"register"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub workload: Option<Workload>,
    /// For all built-in clients: The request that releases a lock.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub release: Option<String>,
    /// For all built-in clients: The request for the state of one replica.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state: Option<String>,
    /// For all built-in clients: Requests that administer the cluster during the faults.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub admin: Vec<Admin>,
    /// For all built-in clients: Whether a read of a register may return an old value. Not for etcd.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub stale_reads: bool,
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

/// The table of a program in its file.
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
    /// The table at the top level that contains this one.
    fn top(self) -> Self {
        match self {
            Self::OtherServer(_) => Self::Server,
            Self::OtherClient(_) => Self::Client,
            top => top,
        }
    }
}

impl fmt::Display for ProgramKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Server => f.write_str("program"),
            Self::Client => f.write_str("client"),
            Self::Setup => f.write_str("setup"),
            Self::Operator => f.write_str("operator.program"),
            Self::OtherServer(place) | Self::OtherClient(place) => write!(f, "{}.other.{place}", self.top()),
        }
    }
}

/// The key in `log` that switches the built-in rules off.
const BUILT_IN: &str = "built_in";

impl Program {
    /// The sources, each with its key.
    pub fn sources(&self) -> impl Iterator<Item = (Source, &PathBuf)> {
        let all = [
            (Source::Go, &self.go),
            (Source::GoTest, &self.go_test),
            (Source::Rust, &self.rust),
            (Source::Wasm, &self.wasm),
        ];
        all.into_iter().filter_map(|(key, path)| Some((key, path.as_ref()?)))
    }

    /// Changes the paths of the sources.
    fn change_paths(&mut self, new: &dyn Fn(&Path) -> PathBuf) {
        for path in [&mut self.go, &mut self.go_test, &mut self.rust, &mut self.wasm].into_iter().flatten() {
            *path = new(path);
        }
        self.files.values_mut().for_each(|path| *path = new(Path::new(path)).to_string_lossy().into_owned());
        self.other.iter_mut().for_each(|other| other.change_paths(new));
    }

    /// Removes the places of the sources, which do not change a run.
    pub(super) fn remove_sources(&mut self) {
        (self.go, self.go_test, self.rust, self.wasm) = (None, None, None, None);
        self.files.clear();
        self.other.iter_mut().for_each(Self::remove_sources);
    }

    /// The default of `disk.survive` for programs.
    pub const SURVIVE: Ratio = Ratio { times: 1, of: 2 };
}

impl Scenario {
    /// Whether the nodes run programs instead of Raft guests.
    #[must_use]
    pub fn has_programs(&self) -> bool {
        self.program.is_some()
    }

    /// Whether it asks that only a majority is healed after the faults. Programs are all healed.
    #[doc(hidden)]
    #[must_use]
    pub fn heals_a_majority(&self) -> bool {
        self.faults.core && !self.has_programs()
    }

    /// The number of clients that are programs.
    #[must_use]
    pub fn client_programs(&self) -> u32 {
        self.client.as_ref().map_or(0, |client| client.count.unwrap_or(1))
    }

    /// The number of machines besides the servers: one for each client program, one for `[setup]`, and one for the operator.
    #[must_use]
    pub fn client_machines(&self) -> u32 {
        self.client_programs().saturating_add(u32::from(self.setup.is_some()) + u32::from(self.operator.is_some()))
    }

    /// Returns the machine that runs `[setup]`. It follows those of the clients.
    #[must_use]
    pub fn setup_machine(&self) -> Option<NodeId> {
        self.setup.as_ref().map(|_| (SERVERS_MAX + 1).saturating_add(self.client_programs()))
    }

    /// Returns all machines, the servers first.
    pub fn machines(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.nodes).chain((1..=self.client_machines()).map(|client| SERVERS_MAX + client))
    }

    /// The number of clients that steps and links can name.
    pub fn client_count(&self) -> u32 {
        self.clients.count.max(self.client_machines())
    }

    /// All programs, each with its table. Run files have their modules in this order.
    pub fn programs(&self) -> impl Iterator<Item = (ProgramKey, &Program)> {
        let mut all = Vec::new();
        if let Some(server) = &self.program {
            let mut setup = self.setup.as_ref().map(|setup| (ProgramKey::Setup, setup));
            all.push((ProgramKey::Server, server));
            all.extend(self.client.as_ref().map(|client| (ProgramKey::Client, client)).or_else(|| setup.take()));
            all.extend((0..).map(ProgramKey::OtherServer).zip(&server.other));
            all.extend((0..).map(ProgramKey::OtherClient).zip(self.client.iter().flat_map(|client| &client.other)));
            all.extend(setup);
            all.extend(
                self.operator.iter().filter_map(|operator| Some((ProgramKey::Operator, operator.program.as_ref()?))),
            );
        }
        all.into_iter()
    }

    /// Returns the tables of the built-in client.
    pub fn built_in_clients(&self) -> impl Iterator<Item = &Program> {
        let clients = self.programs().filter(|(key, _)| key.top() == ProgramKey::Client);
        clients.map(|(_, client)| client).filter(|client| client.protocol.is_some())
    }

    /// The programs at the top level of the file. They contain the others.
    pub fn program_tables(&mut self) -> impl Iterator<Item = &mut Program> {
        let operator = self.operator.as_mut().map(|operator| &mut operator.program);
        [&mut self.program, &mut self.client, &mut self.setup].into_iter().chain(operator).flatten()
    }

    /// Which of the [programs](Self::programs) a server or client runs, each with its first boot, in order.
    #[must_use]
    pub fn programs_of(&self, node: NodeId) -> Vec<(u32, usize)> {
        let name = Endpoint::of_node(node);
        let mut boots = vec![(1, usize::from(matches!(name, Endpoint::Client(_))))];
        for (place, (key, other)) in self.programs().enumerate() {
            let own_machine = match key {
                ProgramKey::Setup => self.setup_machine(),
                ProgramKey::Operator => self.operator_machine(),
                _ => None,
            };
            if other.nodes.contains(&Name(name)) || own_machine == Some(node) {
                // If several apply, the last one in the file wins.
                let boot = other.boot.unwrap_or(1);
                boots.retain(|(known, _)| *known != boot);
                boots.push((boot, place));
            }
        }
        boots.shared_sort();
        boots
    }

    /// Returns the programs that a machine can run: its own in order, and then those that the operator can give it.
    fn run_by(&self, node: NodeId) -> impl Iterator<Item = &Program> {
        let program = |place| Some(self.programs().nth(place)?.1);
        let own = Vec::from_iter(self.programs_of(node).into_iter().filter_map(|(_, place)| program(place)));
        let is_operated = is_server(node) && own.iter().all(|program| program.group.is_none());
        let joining = self.operator.as_ref().filter(|operator| operator.adds()).map(|_| 0);
        let later = joining.into_iter().chain(self.upgrade_program()).filter(move |_| is_operated);
        own.into_iter().chain(later.filter_map(program))
    }

    /// Whether a server never has this kind of random fault, because of a program that it runs.
    pub fn spares(&self, node: NodeId, kind: FaultKind) -> bool {
        self.has_programs() && self.run_by(node).any(|program| program.without.iter().any(|one| one == kind.word()))
    }

    /// Whether a program has `{name}` in its arguments, variables or files.
    #[must_use]
    pub fn passes_on(&self, name: &str) -> bool {
        let texts =
            self.programs().flat_map(|(_, one)| one.args.iter().chain(one.env.values()).chain(one.files.values()));
        let texts = texts.chain(self.operator.iter().flat_map(|operator| &operator.join));
        let placeholder = format!("{{{name}}}");
        name != "node" && texts.into_iter().any(|text| text.contains(&placeholder))
    }

    /// Returns each text that a seed can make of one with placeholders for settings.
    #[cfg(not(target_family = "wasm"))]
    #[must_use]
    pub fn fillings(&self, text: &str) -> Vec<String> {
        let set = self.node.clone().into_iter().map(|(name, value)| (name, vec![value]));
        set.chain(self.draw.clone()).fold(vec![text.to_owned()], |texts, (name, values)| {
            let name = format!("{{{name}}}");
            let fill = |text: &String| match text.contains(&name) {
                true => values.iter().map(|value| placeholder::replace(text, &name, &value.to_string())).collect(),
                false => vec![text.clone()],
            };
            texts.iter().flat_map(fill).collect()
        })
    }

    /// Makes the paths of programs relative to the current folder. `folder` is that of the scenario file.
    pub fn locate_programs(&mut self, folder: &Path) {
        for program in self.program_tables() {
            program.change_paths(&|path| if path.is_absolute() { path.into() } else { folder.join(path) });
        }
    }

    /// Makes the paths of programs relative to the folder of a new file, or absolute if they are elsewhere.
    ///
    /// # Errors
    /// If the current folder is not known.
    pub fn place_programs(&mut self, folder: &Path) -> std::io::Result<()> {
        let folder = std::path::absolute(if folder.as_os_str().is_empty() { Path::new(".") } else { folder })?;
        for program in self.program_tables() {
            program.change_paths(&|path| {
                let whole = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
                whole.strip_prefix(&folder).map_or_else(|_| whole.clone(), |rest| Path::new(".").join(rest))
            });
        }
        Ok(())
    }
}
