//! Recognises the storage libraries that do not verify a checksum when they read, for `raftbox init`.
//!
//! The fault `rot` changes a byte on a disk. Raft does not promise to survive that, and a server on such a store cannot
//! notice it. So the new cluster file switches the fault off, in a line that the user can remove.

use std::path::Path;

/// Each store, with its Go modules and its crates.
const WITHOUT_CHECKSUMS: [(&str, &[&str]); 5] = [
    ("bolt", &["go.etcd.io/bbolt", "github.com/boltdb/bolt", "github.com/coreos/bbolt"]),
    ("jammdb", &["jammdb"]),
    (
        "LMDB",
        &[
            "github.com/armon/gomdb",
            "github.com/PowerDNS/lmdb-go",
            "github.com/bmatsuo/lmdb-go",
            "heed",
            "lmdb",
            "lmdb-rkv",
        ],
    ),
    ("redb", &["redb"]),
    (
        "SQLite",
        &[
            "github.com/mattn/go-sqlite3",
            "github.com/ncruces/go-sqlite3",
            "modernc.org/sqlite",
            "libsqlite3-sys",
            "rusqlite",
        ],
    ),
];

/// Returns the name of such a store among the Go packages or the crates that a program uses.
pub(super) fn without_checksums(dependencies: &[&str]) -> Option<&'static str> {
    let is_used = |library: &&str| dependencies.iter().any(|dependency| Path::new(dependency).starts_with(library));
    WITHOUT_CHECKSUMS.iter().find(|(_, libraries)| libraries.iter().any(is_used)).map(|(name, _)| *name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_store_without_checksums_is_named() {
        assert_eq!(without_checksums(&["fmt", "go.etcd.io/bbolt/internal/common"]), Some("bolt"));
        assert_eq!(without_checksums(&["openraft", "rusqlite"]), Some("SQLite"));
        assert_eq!(without_checksums(&["github.com/cockroachdb/pebble", "go.etcd.io/raft/v3", "heedless"]), None);
    }
}
