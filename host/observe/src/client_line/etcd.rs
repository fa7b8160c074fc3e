//! The properties that the built-in client checks for etcd.

/// No reply has a lower revision than an earlier one, and no two changes have the same revision.
///
/// - Servers need: `protocol = "etcd"`
pub const REVISIONS: &str = "etcd-revisions";
/// A watch delivers each change once, in order and unaltered, and invents none. It reports no progress past a change
/// that it has not delivered, and no compaction of a future revision.
///
/// - Servers need: `protocol = "etcd"`
pub const WATCH: &str = "etcd-watch";
/// Transactions and watches see all of a transaction or none of it. Each transaction sees the one before it.
///
/// - Servers need: `protocol = "etcd"`
pub const TRANSACTIONS: &str = "etcd-transactions";

/// The request that the client reports as failed if the servers have no watches.
pub const WATCH_REQUEST: &str = "POST /v3/watch";

pub(super) const CLAIMS: [(&str, &str); 3] = [
    (REVISIONS, "Each write has its own revision, and revisions never fall"),
    (WATCH, "A watch delivers each change once, in order"),
    (TRANSACTIONS, "Each transaction is atomic, and sees the one before it"),
];
