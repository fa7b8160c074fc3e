//! The settings of the built-in client, which come from the user's cluster file.
//!
//! A run has one WebAssembly module for each program. The built-in client has no module, so its encoded [`Config`]
//! takes that place, also in a saved run. The names of the fields are therefore a stored format.
//!
//! An *adapter* is a program with the user's own functions, through which the client can reach servers with any API.

use crate::dialect::Dialect;
use crate::protocol::Protocol;
use crate::{REPLY_BYTES_MAX, adapter};
use raftbox_event::NodeId;
use raftbox_observe::client_line::UnsentOperations;
use raftbox_programs::native::Nanos;
use raftbox_scenario::{SetupRequest, Workload};
use serde::{Deserialize, Serialize};
use serde_json::json;

/// The start of an encoded client. Run files contain it. A new behaviour needs a field in [`crate::Quirks`].
const MAGIC: &[u8] = b"raftbox client 1\n";

/// The settings of a client.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Config {
    /// The form of requests and replies.
    pub protocol: Protocol,
    /// The port of the servers.
    pub port: u16,
    /// The port of each server from S1 on, if they differ.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ports: Vec<u16>,
    /// The numbers of the servers that it uses. It uses all if there are none.
    pub servers: Vec<u32>,
    /// The number of operations at a time.
    pub workers: u32,
    /// The number of keys.
    pub keys: u32,
    /// The time that it waits for a reply, in nanoseconds.
    pub timeout: u64,
    /// The most bytes that follow the number in a value.
    #[serde(default)]
    pub padding: u64,
    /// The ways in which the servers differ from the protocol.
    #[serde(default)]
    pub dialect: Dialect,
    /// The kind of data.
    #[serde(default)]
    pub kind: Workload,
    /// The requests that administer the servers, each with the mean time between two of them, in nanoseconds.
    #[serde(default)]
    pub admin: Vec<(String, u64)>,
    /// The request for the state of a server.
    #[serde(default)]
    pub state: Option<String>,
    /// The rule that finds the applied index in that state.
    #[serde(default)]
    pub applied: Option<String>,
    /// The request that lists the members. The *operator*, a simulated administrator, sends it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub list: Option<String>,
    /// The requests that form the cluster, instead of a workload.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "crate::compat::setup_requests")]
    pub setup: Vec<SetupRequest>,
    /// The settings of the setup, if some of its requests must follow each restart of a server.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after_restart: Option<Box<Self>>,
    /// The time for which the servers grant a lock that expires, in nanoseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lease: Option<u64>,
    /// Whether a read may return an old value.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stale_reads: bool,
}

impl Config {
    /// Returns bytes that take the place of a module.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        [MAGIC, json!(self).to_string().as_bytes()].concat()
    }

    /// Returns the settings with which the bytes of a program begin, and the module of the adapter after them.
    #[must_use]
    pub fn split(bytes: &[u8]) -> Option<(Self, &[u8])> {
        // JSON has no zero byte, and each module begins with one.
        let (encoded, module) = bytes.split_at(memchr::memchr(0, bytes).unwrap_or(bytes.len()));
        Some((Self::decode(encoded)?, module))
    }

    /// Reverses [`Self::encode`]. Returns `None` for other bytes, and for settings with which no client can run.
    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let config: Self = serde_json::from_slice(bytes.strip_prefix(MAGIC)?).ok()?;
        let has_too_many_keys = config.keys > u32::BITS && !config.dialect.batches.is_empty();
        if config.keys == 0 || has_too_many_keys || config.padding > REPLY_BYTES_MAX as u64 {
            return None;
        }
        Some(config)
    }

    /// Returns the port of a server.
    pub(crate) fn port_of(&self, server: NodeId) -> u16 {
        let index = (server as usize).saturating_sub(1);
        self.ports.get(index).copied().unwrap_or(self.port)
    }

    /// Returns the IP address and the port to which a worker connects, to reach a server with this address.
    pub(crate) fn destination(&self, server: NodeId, server_ip: u32) -> (u32, u16) {
        if self.protocol.is_adapter() { adapter::ADDRESS } else { (server_ip, self.port_of(server)) }
    }

    /// Returns the time for which a worker usually waits for a reply.
    pub(crate) fn worker_timeout(&self) -> Nanos {
        Nanos::new(self.timeout).saturating_add(self.grace())
    }

    /// Returns the time for which a worker still waits after the timeout of an operation.
    pub(crate) fn grace(&self) -> Nanos {
        if self.protocol.is_adapter() { adapter::GRACE } else { Nanos::ZERO }
    }

    /// Returns the number of keys that reads can return. A collection has only one.
    pub(crate) fn readable_keys(&self) -> u32 {
        if self.kind == Workload::Register { self.keys } else { 1 }
    }

    /// Whether the client tests if the servers know the protocol's default request to delete a key.
    pub(crate) fn tries_default_delete(&self) -> bool {
        let has_default = match &self.protocol {
            Protocol::Etcd => true,
            // Custom requests can rename a key, and the default delete would miss it.
            Protocol::Redis(read, write, _) => [read, write] == Protocol::REDIS,
            Protocol::Http(..) | Protocol::Adapter(_) => false,
        };
        let Dialect { delete, quirks, .. } = &self.dialect;
        has_default && delete.is_none() && self.kind == Workload::Register && !quirks.no_default_deletes
    }

    /// Returns the operations on registers that the client cannot send, if there are any.
    pub(crate) fn unsent_operations(&self) -> Option<UnsentOperations> {
        if self.kind != Workload::Register || self.workers == 0 || self.dialect.quirks.hides_unsent_operations {
            return None;
        }

        // If the servers refuse the default delete, the client reports that separately, so it is not listed here.
        let has_delete = self.dialect.delete.as_ref().is_some_and(|request| !request.is_empty());
        let unsent = UnsentOperations {
            cas: !self.protocol.has_cas(),
            delete: !has_delete && !self.tries_default_delete(),
            has_adapter: self.protocol.is_adapter(),
        };
        if unsent.cas || unsent.delete { Some(unsent) } else { None }
    }

    /// Whether each server gets a *reader*: an extra worker that only reads there, to catch stale reads.
    pub(crate) fn has_readers(&self, server_count: usize) -> bool {
        let has_reads = matches!(self.kind, Workload::Register | Workload::Set | Workload::Log);
        // A client with one worker never has two operations at a time.
        let allows_concurrency = self.workers > 1;
        has_reads && server_count > 1 && allows_concurrency && !self.dialect.quirks.no_readers
    }
}
