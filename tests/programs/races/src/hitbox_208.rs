//! Tokio: check and insert under separate locks.
//!
//! Two requests both find that no refresh runs for their key, and both start one. The twin checks and inserts under one
//! lock. A std `Mutex` stands in for the shard of a `DashMap`.
//!
//! <https://github.com/hit-box/hitbox/issues/208>

use crate::soon;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

/// Returns whether the caller has to refresh the key.
async fn claim(running: Arc<Mutex<BTreeSet<&str>>>, key: &'static str, fixed: bool) -> bool {
    if fixed {
        return running.lock().unwrap().insert(key);
    }
    if running.lock().unwrap().contains(key) {
        return false;
    }
    running.lock().unwrap().insert(key);
    true
}

async fn refresh(fixed: bool) {
    let running = Arc::new(Mutex::new(BTreeSet::new()));
    let mut refreshes = 0;
    for request in [running.clone(), running].map(|running| tokio::spawn(claim(running, "page", fixed))) {
        refreshes += u32::from(soon(request).await.unwrap());
    }
    assert_eq!(refreshes, 1, "the key is refreshed twice");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bug() {
    refresh(false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn twin() {
    refresh(true).await;
}
