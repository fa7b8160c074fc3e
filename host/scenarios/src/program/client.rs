//! The keys of the built-in client, and their mistakes.
//!
//! A table with a `protocol` runs raftbox's *built-in client* instead of a user's program. The file gives it templates
//! for its requests, and says what the replies mean:
//!
//! ```toml
//! [client]
//! protocol = "http"
//! read = "GET /kv/{key}"
//! write = "PUT /kv/{key} {value}"
//! missing = [404, "no such key"]   # reply markers: a status, or a part of the text
//! ```
//!
//! Each table `[[client.other]]` has its own protocol and requests. But the *shared keys*, such as `workload` and the
//! reply markers, are only in `[client]`, and apply to all built-in clients.
//!
//! `Scenario::check_programs` calls [`Program::check_client`] for each table, and [`Program::check_shared_keys`] once.
//! Each returns its first mistake, with the path of the key within the table.

use super::batch::mentions;
use super::check::{Machines, PORT_MAX, check_names, misplaced_key, refuse_keys_of};
use super::{Program, ProgramKey, Source};
use crate::Scenario;
use crate::keyword::keywords;
use crate::mistake::{Checked, wrong_key};
use Protocol::{Adapter, Etcd, Http, Redis};
use raftbox_event::units::Span;
use serde::{Deserialize, Serialize};

/// The largest `padding`, in bytes.
const PADDING_MAX: u64 = 256 << 10;
/// A lease must fit into `settle` this many times: a new leader can start it afresh, and the client needs it once more.
const LEASES_IN_SETTLE: u64 = 4;
/// The shortest `every` of an administrative request: 10 ms.
const ADMIN_INTERVAL_MIN: Span = Span(10_000);

keywords! {
    /// The protocol of the built-in client.
    Protocol, "protocol" {
        /// The JSON gateway of etcd.
        Etcd = "etcd",
        /// HTTP, with the requests of the file.
        Http = "http",
        /// The protocol of Redis.
        Redis = "redis",
        /// Any API, through the user's functions in Go or Rust.
        Adapter = "adapter",
    }
    /// The kind of data that the servers keep.
    #[derive(Default)]
    Workload, "workload" {
        /// A key-value store: `write` sets `{key}` to `{value}`, and `read` returns that value.
        #[default]
        Register = "register",
        /// `write` adds the element `{value}`, and `read` returns all elements in any order.
        Set = "set",
        /// `write` appends the element `{value}`, and `read` returns all elements in their order.
        Log = "log",
        /// `write` enqueues `{value}`, and `read` removes and returns one element, or none if the queue is empty.
        Queue = "queue",
        /// `write` acquires a lock for the owner `{value}`, and `release` releases it.
        Lock = "lock",
        /// The client sends only `admin` and `state`, beside a client program of your own.
        None = "none",
    }
}

impl Workload {
    /// Whether it has reads that change nothing, and so can return an old state.
    pub(super) fn may_have_stale_reads(self) -> bool {
        matches!(self, Self::Register | Self::Set | Self::Log)
    }
}

/// A request that the built-in client sends now and then, to one server after the other until one accepts it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Admin {
    /// The request to send, such as `"POST /snapshot"`.
    pub request: String,
    /// The average time between two such requests, at least 10 ms.
    pub every: Span,
}

impl Admin {
    /// Returns the name of a request in reports: its first two words, or all if another request begins with those.
    pub fn name<'a>(request: &str, mut all_requests: impl Iterator<Item = &'a str>) -> String {
        let short_name = first_words(request, 2);
        let is_ambiguous = all_requests.any(|other| other != request && first_words(other, 2) == short_name);
        if is_ambiguous { first_words(request, usize::MAX) } else { short_name }
    }
}

/// Returns at most `count` words of a text, with single spaces between them.
fn first_words(text: &str, count: usize) -> String {
    Vec::from_iter(text.split_whitespace().take(count)).join(" ")
}

/// Whether a request begins with a method and a path, as in `GET /kv`.
pub(super) fn has_path(request: &str) -> bool {
    request.split_whitespace().nth(1).is_some_and(|path| path.starts_with('/'))
}

#[cfg(not(target_family = "wasm"))]
impl Scenario {
    /// Checks the placeholders and the reply markers of all programs. Only new files get this check, because saved runs
    /// must still open.
    pub(crate) fn check_texts(&self) -> Checked {
        for (table, program) in self.programs() {
            program.check_placeholders(self).map_err(|mistake| mistake.in_table(table))?;
            program.check_reply_markers().map_err(|mistake| mistake.in_table(table))?;
        }
        Ok(())
    }
}

/// Whether a text looks like an attempt to match several HTTP statuses, such as `5xx`, `500-599` or `>= 500`.
#[cfg(not(target_family = "wasm"))]
fn is_status_pattern(text: &str) -> bool {
    let starts_like_status = text.trim_start_matches(['<', '>', '=', ' ']).starts_with(['1', '2', '3', '4', '5']);
    let has_only_pattern_chars = text.chars().all(|c| c.is_ascii_digit() || "xX*?.-+,|<>=[]\\d ".contains(c));
    let is_literal = text.parse::<u64>().is_ok() || text.parse::<std::net::Ipv4Addr>().is_ok();
    starts_like_status && has_only_pattern_chars && !is_literal
}

impl Program {
    /// Refuses reply markers that would match no reply or all replies, or that have two meanings.
    #[cfg(not(target_family = "wasm"))]
    fn check_reply_markers(&self) -> Checked {
        // A marker of the first two lists may be in no other list. The last two can share one.
        let exclusive_lists = [("unknown", &self.unknown), ("rejected", &self.rejected)];
        let other_lists = [("mismatch", &self.mismatch), ("missing", &self.missing)];

        for (key, markers) in exclusive_lists.into_iter().chain(other_lists) {
            for (index, marker) in markers.iter().enumerate() {
                let text = marker.to_string();
                let what = if text.trim().is_empty() {
                    "would match every reply; expected a status or a text".into()
                } else if is_status_pattern(&text) {
                    format!("is no status; list each one, for example {key} = [500, 503]")
                } else if ["{key}", "{value}", "{old}", "{node}", ".*"].iter().any(|part| text.contains(part)) {
                    "must be a literal part of the reply; there are no placeholders or patterns here".into()
                } else if let Some((first_key, _)) = exclusive_lists.iter().find(|(_, list)| list.contains(marker))
                    && *first_key != key
                {
                    format!("is also in `{first_key}`; a reply has one meaning")
                } else {
                    continue;
                };
                return wrong_key(format!("{key}.{index}"), format!("{text:?} {what}"));
            }
        }
        Ok(())
    }

    /// Checks the keys of the built-in client in one table. A table without that client must not have them.
    pub(super) fn check_client(&self, table: ProgramKey, scenario: &Scenario) -> Checked {
        if table != ProgramKey::Client
            && let Some((key, _)) = self.given_shared_keys().next()
        {
            return misplaced_key(key, "[client]");
        }

        if table != ProgramKey::Client && self.isolation.is_some() {
            return misplaced_key("isolation", "[client]");
        }

        // The built-in client and a user's program each have keys that the other cannot use.
        if self.protocol.is_none() {
            let keys = [
                ("port", self.port.is_some()),
                ("ports", !self.ports.is_empty()),
                ("servers", !self.servers.is_empty()),
                ("workers", self.workers.is_some()),
                ("keys", self.keys.is_some()),
                ("timeout", self.timeout.is_some()),
            ];
            refuse_keys_of("a client with a `protocol`", &keys)?;
        } else if !self.is_adapter() {
            let keys =
                [("args", !self.args.is_empty()), ("env", !self.env.is_empty()), ("files", !self.files.is_empty())];
            refuse_keys_of("a program of your own", &keys)?;
        }

        self.check_ports(scenario.nodes)?;
        check_names("servers", &self.servers, Machines::Servers(scenario.nodes))?;
        if self.timeout == Some(Span(0)) {
            return wrong_key("timeout", "timeout is 0s; expected a longer time");
        }
        if let Some(request) = &self.request
            && self.protocol != Some(Redis)
            && !has_path(request)
        {
            return wrong_key("request", "expected a method and a path, for example \"POST /init\"");
        }

        self.check_setup_requests(scenario)?;

        let shared = scenario.client.as_ref().unwrap_or(self);
        self.check_operations(shared)?;
        self.check_batches(shared)
    }

    fn check_ports(&self, nodes: u32) -> Checked {
        let count = self.ports.len();
        if count == 0 {
            Ok(())
        } else if self.port.is_some() {
            wrong_key("ports", "this table has both `port` and `ports`; remove one of them")
        } else if count < nodes as usize || self.ports.iter().any(|port| !(1..=PORT_MAX).contains(port)) {
            wrong_key("ports", format!("expected a port from 1 to {PORT_MAX} for each of the {nodes} servers"))
        } else {
            Ok(())
        }
    }

    /// Checks a table with the protocol `adapter`. An *adapter* is the user's code through which the built-in client
    /// calls the servers.
    pub(super) fn check_adapter(&self, table: ProgramKey) -> Checked {
        if table.top_level() != ProgramKey::Client {
            return wrong_key("protocol", "only a client can have an adapter; use a program of your own here");
        }
        if !matches!(Vec::from_iter(self.sources())[..], [(Source::Go | Source::Rust, _)]) {
            return wrong_key("protocol", "an adapter needs one of `go` and `rust`: the folder of its package");
        }
        if self.port.is_none() && self.ports.is_empty() {
            return wrong_key("protocol", "an adapter needs `port`: the port of the servers");
        }
        Ok(())
    }

    /// Checks the requests `read`, `write`, `cas` and `delete`. `shared` is the table `[client]`.
    fn check_operations(&self, shared: &Self) -> Checked {
        let workload = shared.workload.unwrap_or_default();
        if workload != Workload::Register {
            let keys = [("delete", self.delete.is_some()), ("isolation", self.isolation.is_some())];
            refuse_keys_of("a client for registers", &keys)?;
        }
        if !workload.may_have_stale_reads() {
            refuse_keys_of("a client for registers, a set or a log", &[("stale_reads", self.stale_reads)])?;
        }
        // A captured version takes the place of the old value, and a captured token that of the owner of a lock.
        let captures = !shared.capture.is_empty();
        let in_write: &[&str] = if captures && workload == Workload::Lock { &[] } else { &["value"] };
        let in_cas: &[&str] = if captures { &["value"] } else { &["value", "old"] };
        let has_several_registers = workload == Workload::Register && self.keys != Some(1);

        // `delete = ""` means that the client never deletes.
        let delete = self.delete.as_deref().filter(|request| !request.is_empty());
        let operations: [(&str, Option<&str>, &[&str]); 4] = [
            ("read", self.read.as_deref(), &[]),
            ("write", self.write.as_deref(), in_write),
            ("cas", self.cas.as_deref(), in_cas),
            ("delete", delete, &[]),
        ];
        for (key, request, needed_placeholders) in operations {
            let Some(request) = request else { continue };

            // The requests for etcd are built in, and an adapter has functions instead.
            if !matches!(self.protocol, Some(Http | Redis)) {
                return misplaced_key(key, "a client for http or redis");
            }
            if has_several_registers && !mentions(request, "key") {
                return wrong_key(key, format!("{key} lacks {{key}}; for a single value, set keys = 1"));
            }
            if let Some(name) = needed_placeholders.iter().find(|needed| !mentions(request, needed)) {
                return wrong_key(key, format!("{key} lacks {{{name}}}"));
            }
            if self.protocol == Some(Http) && !has_path(request) {
                return wrong_key(
                    key,
                    format!("{key} is {request:?}; expected a method and a path, for example \"GET /kv/{{key}}\""),
                );
            }
        }
        Ok(())
    }

    /// Returns the shared keys that this table has, each with the protocols that can use it.
    fn given_shared_keys(&self) -> impl Iterator<Item = (&'static str, &'static [Protocol])> {
        const ANY: &[Protocol] = &[Http, Redis, Etcd, Adapter];
        const WITH_REQUESTS: &[Protocol] = &[Http, Redis, Etcd];
        const USER_DEFINED: &[Protocol] = &[Http, Redis, Adapter];
        const OVER_HTTP: &[Protocol] = &[Http, Etcd];
        const WITH_TEMPLATES: &[Protocol] = &[Http, Redis];

        let keys = [
            ("headers", !self.headers.is_empty(), OVER_HTTP),
            ("answer", self.answer.is_some(), &[Http]),
            ("missing", !self.missing.is_empty(), USER_DEFINED),
            ("mismatch", !self.mismatch.is_empty(), USER_DEFINED),
            ("rejected", !self.rejected.is_empty(), USER_DEFINED),
            ("unknown", !self.unknown.is_empty(), USER_DEFINED),
            ("padding", self.padding.is_some(), ANY),
            ("workload", self.workload.is_some(), ANY),
            ("release", self.release.is_some(), WITH_TEMPLATES),
            ("lease", self.lease.is_some(), USER_DEFINED),
            ("renew", self.renew.is_some(), WITH_TEMPLATES),
            ("capture", !self.capture.is_empty(), WITH_TEMPLATES),
            ("stale_reads", self.stale_reads, USER_DEFINED),
            ("state", self.state.is_some(), WITH_REQUESTS),
            ("admin", !self.admin.is_empty(), WITH_REQUESTS),
        ];
        keys.into_iter().filter(|(_, is_given, _)| *is_given).map(|(key, _, protocols)| (key, protocols))
    }

    /// Checks the shared keys. `self` is the table `[client]`.
    pub(super) fn check_shared_keys(&self, scenario: &Scenario) -> Checked {
        let clients = || std::iter::once(self).chain(&self.other);

        // At least one client must be able to use each key.
        for (key, protocols) in self.given_shared_keys() {
            if !clients().filter_map(|client| client.protocol).any(|spoken| protocols.contains(&spoken)) {
                let names = Vec::from_iter(protocols.iter().map(Protocol::to_string)).join(" or ");
                return misplaced_key(key, &format!("a client for {names}"));
            }
        }

        // The shared keys apply to each built-in client, and an adapter has only the operations of a workload.
        if clients().any(Self::is_adapter) {
            let keys = [
                ("state", self.state.is_some()),
                ("admin", !self.admin.is_empty()),
                ("capture", !self.capture.is_empty()),
            ];
            refuse_keys_of("a cluster without an adapter", &keys)?;
            if self.workload == Some(Workload::None) {
                return wrong_key(
                    "workload",
                    "an adapter has no workload none; expected register, set, log, queue or lock",
                );
            }
        }

        // `[client]` itself can be a user's program, with the built-in client in an `other` table.
        if let Some(built_in) = clients().find(|client| client.protocol.is_some() && !client.is_adapter()) {
            self.check_workload(built_in)?;
            self.check_shared_requests(built_in)?;
            self.check_capture(built_in, scenario)?;
        }
        self.check_lease(scenario.settle)?;

        for (name, value) in &self.headers {
            let is_valid_name = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_graphic() && byte != b':');
            if !is_valid_name || value.contains(['\r', '\n']) {
                return wrong_key(
                    "headers",
                    format!("{name:?} = {value:?} is no header; expected a word and one line"),
                );
            }
        }
        if let Some(padding) = self.padding
            && padding.0 > PADDING_MAX
        {
            return wrong_key("padding", format!("padding is {padding}; expected at most 256KiB"));
        }
        Ok(())
    }

    fn check_lease(&self, settle: Span) -> Checked {
        let Some(lease) = self.lease else {
            return refuse_keys_of("a lock with a `lease`", &[("renew", self.renew.is_some())]);
        };
        if self.workload != Some(Workload::Lock) {
            return wrong_key("lease", "only a lock has a `lease`; add workload = \"lock\"");
        }
        if lease == Span(0) {
            return wrong_key("lease", "lease is 0s; expected the time for which the servers grant the lock");
        }

        let needed = Span(lease.0.saturating_mul(LEASES_IN_SETTLE));
        if needed > settle {
            let what = format!("leases of {lease} must expire after the faults; set settle = \"{needed}\" or more");
            return wrong_key("lease", what);
        }
        Ok(())
    }

    /// Checks that the workload has the requests that it needs. `built_in` is the first table with requests.
    fn check_workload(&self, built_in: &Self) -> Checked {
        let workload = self.workload.unwrap_or_default();
        if self.release.is_some() && workload != Workload::Lock {
            return wrong_key("release", "only a lock has `release`");
        }

        // Registers have default requests, and the workload `none` needs none.
        if matches!(workload, Workload::Register | Workload::None) {
            return Ok(());
        }
        if built_in.protocol == Some(Etcd) {
            return wrong_key("workload", "the client for etcd uses registers");
        }
        if built_in.cas.is_some() {
            return wrong_key("cas", "only registers have `cas`");
        }

        if workload == Workload::Lock {
            if built_in.write.is_none() || self.release.is_none() {
                return wrong_key("workload", "a lock needs the requests `write`, which acquires it, and `release`");
            }
        } else if built_in.write.is_none() || built_in.read.is_none() {
            return wrong_key(
                "workload",
                format!("a {workload} needs the requests `write`, which adds {{value}}, and `read`"),
            );
        }
        Ok(())
    }

    /// Checks the requests `admin`, `state`, `renew` and `release`. `built_in` is the first table with requests.
    fn check_shared_requests(&self, built_in: &Self) -> Checked {
        if let Some(Admin { every, .. }) = self.admin.iter().find(|admin| admin.every < ADMIN_INTERVAL_MIN) {
            return wrong_key("admin", format!("every is {every}; expected at least 10ms"));
        }

        let admin = self.admin.iter().map(|admin| ("admin", &admin.request));
        let state = self.state.iter().map(|request| ("state", request));
        let release = self.release.iter().map(|request| ("release", request));
        let renew = self.renew.iter().map(|request| ("renew", request));
        for (key, request) in admin.chain(state).chain(release).chain(renew) {
            let is_valid = match built_in.protocol {
                Some(Redis) => !request.trim().is_empty(),
                _ => has_path(request),
            };
            if !is_valid {
                return wrong_key(key, format!("{request:?} is no request; expected for example \"POST /compact\""));
            }
        }
        Ok(())
    }
}
