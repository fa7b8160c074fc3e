//! The properties that the built-in client checks for etcd.

/// The property that the revisions follow the order of operations.
pub const REVISIONS: &str = "etcd-revisions";
/// The property that a watch delivers each change once, in order.
pub const WATCH: &str = "etcd-watch";
/// The property that transactions are atomic, and follow each other.
pub const TRANSACTIONS: &str = "etcd-transactions";

/// The request that the client reports as failed if the servers have no watches.
pub const WATCH_REQUEST: &str = "POST /v3/watch";

pub(super) const CLAIMS: [(&str, &str); 3] = [
    (REVISIONS, "Each write has its own revision, and revisions never fall"),
    (WATCH, "A watch delivers each change once, in order"),
    (TRANSACTIONS, "Each transaction is atomic, and sees the one before it"),
];
