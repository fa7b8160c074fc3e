//! Turns the keys of a cluster file into the settings of the built-in client.

use crate::Error;
use raftbox_client::{Calls, Config, Dialect, Protocol};
use raftbox_observe::logs::progress::APPLIED;
use raftbox_scenario::{self as scenario, BatchKind, BatchRequest, Scenario, Setting, Workload};
use raftbox_toolchain::adapter::Operations;
use raftbox_tools::error::wrong;
use std::collections::BTreeMap;

// The defaults of the built-in client.
const ETCD_PORT: u16 = 2379;
const REDIS_PORT: u16 = 6379;
const HTTP_PORT: u16 = 80;
/// A request for several keys needs some to choose from.
const KEYS_FOR_BATCHES: u32 = 6;

/// A scenario counts in microseconds, and the built-in client in nanoseconds.
const NANOS_PER_MICRO: u64 = 1_000;

/// Returns the protocol of the built-in client with its request templates, and its default port.
fn client_protocol(source: &scenario::Program, client_table: &scenario::Program, adapter: Calls) -> (Protocol, u16) {
    let read_or = |default: &str| source.read.as_deref().unwrap_or(default).to_owned();
    let write_or = |default: &str| source.write.as_deref().unwrap_or(default).to_owned();
    // The request that releases a lock takes the slot of compare-and-set.
    let cas = client_table.release.clone().or_else(|| source.cas.clone());

    match source.protocol.expect("a program without a source has a protocol") {
        scenario::Protocol::Etcd => (Protocol::Etcd, ETCD_PORT),
        scenario::Protocol::Redis => {
            let [get, set, ..] = Protocol::REDIS;
            (Protocol::Redis(read_or(get), write_or(set), cas), REDIS_PORT)
        }
        scenario::Protocol::Http => {
            (Protocol::Http(read_or("GET /{key}"), write_or("PUT /{key} {value}"), cas), HTTP_PORT)
        }
        // An adapter has no default port, so its table must name one.
        scenario::Protocol::Adapter => (Protocol::Adapter(adapter), 0),
    }
}

/// Returns the settings for the table `source`. `operations` are those of its adapter, if it has one.
pub(super) fn config(source: &scenario::Program, scenario: &Scenario, operations: &Operations) -> Config {
    // The operator, which changes the members, sends its requests with this client too. It shares some keys of
    // `[client]`, but also works without that table.
    let client_table = scenario.client.as_ref().unwrap_or(source);
    let timeout = source.timeout.unwrap_or(scenario::DEFAULT_REPLY_TIMEOUT).0.saturating_mul(NANOS_PER_MICRO);
    let workload = client_table.workload.unwrap_or_default();
    let subscribes = workload == Workload::Log && operations.has("subscribe");
    let calls = Calls { has_cas: operations.has("cas"), timeout, subscribes };
    let (protocol, default_port) = client_protocol(source, client_table, calls);

    // The dialect says how to interpret the answers of these servers.
    let texts = |signs: &[Setting]| signs.iter().map(ToString::to_string).collect();
    let dialect = Dialect {
        headers: client_table.headers.clone(),
        answer: client_table.answer.clone(),
        mismatch: texts(&client_table.mismatch),
        rejected: texts(&client_table.rejected),
        unknown: texts(&client_table.unknown),
        missing: texts(&client_table.missing),
        delete: source.delete.clone().or_else(|| operations.has("delete").then(|| "delete".into())),
        renew: client_table.renew.clone().or_else(|| operations.has("renew").then(|| "renew".into())),
        batches: batches(source, workload, operations),
        capture: client_table.capture.clone(),
        setup_placeholders: scenario.setup_placeholders(),
        ..Dialect::default()
    };

    // Each client can repeat the requests of the setup after a restart.
    let setup = source.setup_requests();
    let repeats_setup =
        |table: &&scenario::Program| setup.is_empty() && table.requests.iter().any(|one| one.after_restart);
    let after_restart =
        scenario.setup.as_ref().filter(repeats_setup).map(|table| config(table, scenario, &Operations::default()));

    Config {
        padding: client_table.padding.map_or_else(|| protocol.padding(&dialect), |padding| padding.0),
        kind: workload,
        admin: client_table
            .admin
            .iter()
            .map(|admin| (admin.request.clone(), admin.every.0.saturating_mul(NANOS_PER_MICRO)))
            .collect(),
        state: client_table.state.clone(),
        applied: scenario.programs().find_map(|(_, program)| program.log.get(APPLIED).cloned()),
        list: scenario.operator.as_ref().and_then(|operator| operator.list.clone()),
        setup,
        after_restart: after_restart.map(Box::new),
        lease: client_table.lease.map(|lease| lease.0.saturating_mul(NANOS_PER_MICRO)),
        keys: source.keys.unwrap_or_else(|| default_keys(source, client_table, &dialect)),
        stale_reads: client_table.stale_reads,
        dialect,
        protocol,
        port: source.port.and_then(|port| port.try_into().ok()).unwrap_or(default_port),
        ports: source.ports.iter().map(|port| (*port).try_into().unwrap_or(default_port)).collect(),
        servers: source.servers.iter().map(|name| name.0.program()).collect(),
        workers: source.workers.unwrap_or(4),
        timeout,
    }
}

/// Returns the requests for several keys. For an adapter, only their kinds count.
fn batches(
    source: &scenario::Program,
    workload: Workload,
    operations: &Operations,
) -> BTreeMap<BatchKind, BatchRequest> {
    let mut batches: BTreeMap<_, _> = source.batches().map(|(kind, batch)| (kind, batch.clone())).collect();
    if workload == Workload::Register {
        let kinds = BatchKind::ALL.into_iter().filter(|kind| operations.has(&kind.to_string()));
        batches.extend(kinds.map(|kind| (kind, BatchRequest::default())));
    }
    batches
}

/// Returns the number of keys, unless the file has one.
fn default_keys(source: &scenario::Program, client_table: &scenario::Program, dialect: &Dialect) -> u32 {
    let has_one_lock =
        client_table.lease.is_some() && source.write.as_ref().is_some_and(|write| !write.contains("{key"));
    if has_one_lock {
        1
    } else if dialect.batches.is_empty() {
        scenario::DEFAULT_KEYS
    } else {
        KEYS_FOR_BATCHES
    }
}

/// Checks that an adapter has the functions for the workload of its cluster file.
pub(super) fn check_adapter(scenario: &Scenario, operations: &Operations) -> Result<(), Error> {
    let Some(client) = &scenario.client else { return Ok(()) };
    let workload = client.workload.unwrap_or_default();
    let subscribes = workload == Workload::Log && operations.has("subscribe");

    let needed: &[&str] = match workload {
        Workload::Lock => &["acquire"],
        _ if subscribes => &["write"],
        _ => &["read", "write"],
    };
    if let Some(function) = needed.iter().find(|function| !operations.has(function)) {
        return Err(wrong(format!("the workload {workload} needs a function to {function}, which the adapter lacks")));
    }
    if subscribes && !client.stale_reads {
        return Err(wrong("a subscription can lag behind its log; add `stale_reads = true` to [client]"));
    }
    if workload == Workload::Lock && operations.has("renew") && client.lease.is_none() {
        return Err(wrong("the adapter can renew a lock; say in [client] how long a `lease` lasts"));
    }
    Ok(())
}
