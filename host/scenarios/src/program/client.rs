//! The keys of the built-in client, and their mistakes.

use super::check::{exist, only};
use super::{Program, ProgramKey};
use crate::Scenario;
use crate::keyword::keywords;
use crate::mistake::{Checked, wrong};
use Protocol::{Etcd, Http, Redis};
use raftbox_event::units::Span;
use serde::{Deserialize, Serialize};

keywords! {
    /// The protocol of the built-in client.
    Protocol, "protocol" {
        /// The JSON gateway of etcd.
        Etcd = "etcd",
        /// HTTP, with the requests of the file.
        Http = "http",
        /// The protocol of Redis.
        Redis = "redis",
    }
    /// The kind of data that the servers keep.
    #[derive(Default)]
    Workload, "workload" {
        /// `write` sets `{key}` to `{value}`, and `read` returns it. Only registers have `cas` and default requests.
        #[default]
        Register = "register",
        /// `write` adds `{value}`, and `read` returns all elements.
        Set = "set",
        /// `write` appends `{value}`, and `read` returns all elements in their order.
        Log = "log",
        /// `write` enqueues `{value}`, and `read` removes and returns one element, or none. At the end, the client empties the queue.
        Queue = "queue",
        /// `write` acquires a lock for the owner `{value}`, and `release` releases it. A refusal is a `mismatch`. The lock must not expire.
        Lock = "lock",
        /// The client sends only `admin` and `state`. Use it beside a client of your own.
        None = "none",
    }
}

/// A request that the built-in client sends now and then, to one server after the other until one accepts it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Admin {
    /// The request. `{node}` is the number of a random server, `{node0}` that number minus 1, and `{revision}` a recent revision of etcd.
    pub request: String,
    /// The mean time between two such requests, at least 10 ms.
    pub every: Span,
}

impl Admin {
    /// Returns the name of a request in reports: its first two words, or all if another request begins with those.
    #[doc(hidden)]
    pub fn name<'a>(request: &str, mut all: impl Iterator<Item = &'a str>) -> String {
        let words = |request: &str, count| Vec::from_iter(request.split_whitespace().take(count)).join(" ");
        let is_ambiguous = all.any(|other| other != request && words(other, 2) == words(request, 2));
        words(request, if is_ambiguous { usize::MAX } else { 2 })
    }
}

/// Whether a request has a method and a path.
pub(super) fn has_path(request: &str) -> bool {
    request.split_whitespace().nth(1).is_some_and(|path| path.starts_with('/'))
}

#[cfg(not(target_family = "wasm"))]
impl Scenario {
    /// Checks the placeholders of all programs, and the texts that give replies a meaning.
    pub(crate) fn check_texts(&self) -> Checked {
        self.programs().try_for_each(|(key, program)| {
            program.check_placeholders(self).and_then(|()| program.check_signs()).map_err(|wrong| wrong.within(key))
        })
    }
}

impl Program {
    /// Refuses statuses and texts that would match no reply, or all.
    #[cfg(not(target_family = "wasm"))]
    fn check_signs(&self) -> Checked {
        let general = [("unknown", &self.unknown), ("rejected", &self.rejected)];
        for (key, signs) in general.into_iter().chain([("mismatch", &self.mismatch), ("missing", &self.missing)]) {
            for (place, sign) in signs.iter().enumerate() {
                let text = sign.to_string();
                let is_pattern = text.trim_start_matches(['<', '>', '=', ' ']).starts_with(['1', '2', '3', '4', '5'])
                    && text.chars().all(|one| one.is_ascii_digit() || "xX*?.-+,|<>=[]\\d ".contains(one))
                    && text.parse::<u64>().is_err()
                    && text.parse::<std::net::Ipv4Addr>().is_err();
                let what = match general.iter().find(|(_, signs)| signs.contains(sign)) {
                    _ if text.trim().is_empty() => "would match every reply; expected a status or a text".into(),
                    _ if is_pattern => format!("is no status; list each one, for example {key} = [500, 503]"),
                    _ if ["{key}", "{value}", "{old}", "{node}", ".*"].iter().any(|part| text.contains(part)) => {
                        "must be a literal part of the reply; there are no placeholders or patterns here".into()
                    }
                    Some((other, _)) if *other != key => format!("is also in `{other}`; a reply has one meaning"),
                    _ => continue,
                };
                return wrong(format!("{key}.{place}"), format!("{text:?} {what}"));
            }
        }
        Ok(())
    }

    /// Checks the keys of the built-in client.
    pub(super) fn check_client(&self, table: ProgramKey, scenario: &Scenario) -> Checked {
        let protocol = self.protocol;
        self.shared_keys().try_for_each(|(key, _)| only(table == ProgramKey::Client, "[client]", &[(key, true)]))?;
        let own = [
            ("port", self.port.is_some()),
            ("servers", !self.servers.is_empty()),
            ("workers", self.workers.is_some()),
            ("keys", self.keys.is_some()),
            ("timeout", self.timeout.is_some()),
        ];
        only(protocol.is_some(), "a client with a `protocol`", &own)?;
        let others =
            [("args", !self.args.is_empty()), ("env", !self.env.is_empty()), ("files", !self.files.is_empty())];
        only(protocol.is_none(), "a program of your own", &others)?;
        exist("servers", &self.servers, false, scenario.nodes)?;
        if self.timeout.is_some_and(|timeout| timeout.0 == 0) {
            return wrong("timeout", "timeout is 0s; expected a longer time");
        }
        if self.request.as_ref().is_some_and(|request| protocol != Some(Redis) && !has_path(request)) {
            return wrong("request", "expected a method and a path, for example \"POST /init\"");
        }
        let workload = scenario.client.as_ref().and_then(|client| client.workload);
        let is_collection = workload.is_some_and(|workload| workload != Workload::Register);
        only(
            !is_collection,
            "a client for registers",
            &[("delete", self.delete.is_some()), ("stale_reads", self.stale_reads)],
        )?;
        let requests =
            [("read", &self.read, 1), ("write", &self.write, 2), ("cas", &self.cas, 3), ("delete", &self.delete, 1)];
        for (key, request, count) in requests {
            let Some(request) = request.as_ref().filter(|request| key != "delete" || !request.is_empty()) else {
                continue;
            };
            only(matches!(protocol, Some(Http | Redis)), "a client for http or redis", &[(key, true)])?;
            let mut needed = ["{key}", "{value}", "{old}"]
                .into_iter()
                .take(count)
                .skip(usize::from(self.keys == Some(1) || is_collection));
            if let Some(field) = needed.find(|field| !request.contains(field)) {
                let hint = if field == "{key}" { "; for a single value, set keys = 1" } else { "" };
                return wrong(key, format!("{key} lacks {field}{hint}"));
            }
            if protocol == Some(Http) && !has_path(request) {
                return wrong(
                    key,
                    format!("{key} is {request:?}; expected a method and a path, for example \"GET /kv/{{key}}\""),
                );
            }
        }
        Ok(())
    }

    /// The given keys among those that apply to all built-in clients, each with the protocols that have it.
    fn shared_keys(&self) -> impl Iterator<Item = (&'static str, &'static [Protocol])> {
        let (any, own_requests): (&[_], &[_]) = (&[Http, Redis, Etcd], &[Http, Redis]);
        let keys = [
            ("headers", !self.headers.is_empty(), &[Http, Etcd][..]),
            ("answer", self.answer.is_some(), &[Http]),
            ("missing", !self.missing.is_empty(), own_requests),
            ("mismatch", !self.mismatch.is_empty(), own_requests),
            ("rejected", !self.rejected.is_empty(), own_requests),
            ("unknown", !self.unknown.is_empty(), own_requests),
            ("padding", self.padding.is_some(), any),
            ("workload", self.workload.is_some(), any),
            ("release", self.release.is_some(), own_requests),
            ("stale_reads", self.stale_reads, own_requests),
            ("state", self.state.is_some(), any),
            ("admin", !self.admin.is_empty(), any),
        ];
        keys.into_iter().filter_map(|(key, is_given, protocols)| is_given.then_some((key, protocols)))
    }

    /// Checks these keys of `[client]`.
    pub(super) fn check_shared_keys(&self) -> Checked {
        let clients = || std::iter::once(self).chain(&self.other);
        for (key, protocols) in self.shared_keys() {
            if !clients().filter_map(|client| client.protocol).any(|spoken| protocols.contains(&spoken)) {
                let names = Vec::from_iter(protocols.iter().map(Protocol::to_string)).join(" or ");
                return wrong(key, format!("only a client for {names} has `{key}`"));
            }
        }
        if let Some(built_in) = clients().find(|client| client.protocol.is_some()) {
            self.check_workload(built_in)?;
        }
        let is_name = |name: &str| !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_graphic() && byte != b':');
        if let Some((name, value)) =
            self.headers.iter().find(|(name, value)| !is_name(name) || value.contains(['\r', '\n']))
        {
            return wrong("headers", format!("{name:?} = {value:?} is no header; expected a word and one line"));
        }
        match self.padding.filter(|padding| padding.0 > 256 << 10) {
            Some(padding) => wrong("padding", format!("padding is {padding}; expected at most 256KiB")),
            None => Ok(()),
        }
    }

    fn check_workload(&self, built_in: &Self) -> Checked {
        let (workload, protocol) = (self.workload.unwrap_or_default(), built_in.protocol);
        let has_requests = built_in.write.is_some()
            && if workload == Workload::Lock { self.release.is_some() } else { built_in.read.is_some() };
        match workload {
            _ if self.release.is_some() && workload != Workload::Lock => {
                return wrong("release", "only a lock has `release`");
            }
            Workload::Register | Workload::None => {}
            _ if protocol == Some(Etcd) => return wrong("workload", "the client for etcd uses registers"),
            _ if built_in.cas.is_some() => return wrong("cas", "only registers have `cas`"),
            _ if has_requests => {}
            Workload::Lock => {
                return wrong("workload", "a lock needs the requests `write`, which acquires it, and `release`");
            }
            _ => {
                return wrong(
                    "workload",
                    format!("a {workload} needs the requests `write`, which adds {{value}}, and `read`"),
                );
            }
        }
        if let Some(Admin { every, .. }) = self.admin.iter().find(|admin| admin.every < Span(10_000)) {
            return wrong("admin", format!("every is {every}; expected at least 10ms"));
        }
        let admin = self.admin.iter().map(|admin| ("admin", &admin.request));
        let others =
            self.state.iter().map(|state| ("state", state)).chain(self.release.iter().map(|one| ("release", one)));
        let is_wrong = |request: &str| match protocol {
            Some(Redis) => request.trim().is_empty(),
            _ => !has_path(request),
        };
        match admin.chain(others).find(|(_, request)| is_wrong(request)) {
            Some((key, request)) => {
                wrong(key, format!("{request:?} is no request; expected for example \"POST /compact\""))
            }
            None => Ok(()),
        }
    }
}
