//! Tests on data that others made. The data is no part of this repository, so these tests run only with
//! `--include-ignored`.

mod etcd;
mod histories;

use std::path::PathBuf;

/// Returns a folder of the data, which must exist.
fn folder(name: &str) -> PathBuf {
    let folder = raftbox_test_support::in_checkout("../shared/data").join(name);
    assert!(folder.is_dir(), "this test needs the data in {}", folder.display());
    folder
}
