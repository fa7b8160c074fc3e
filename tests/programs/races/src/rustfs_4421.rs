//! Tokio: async locks in opposite order.
//!
//! A status request reads the workers and then locks the registry. A reload locks the registry and then writes the
//! workers. Each can get one lock and wait for the other. In the twin, both lock the registry first.
//!
//! <https://github.com/rustfs/rustfs/pull/4421>

use crate::soon;
use std::sync::Arc;
use tokio::sync::{Mutex, RwLock};

struct Audit {
    registry: Mutex<Vec<&'static str>>,
    workers: RwLock<usize>,
}

async fn status(audit: Arc<Audit>, fixed: bool) {
    let (registry, workers);
    if fixed {
        registry = audit.registry.lock().await;
        workers = audit.workers.read().await;
    } else {
        workers = audit.workers.read().await;
        registry = audit.registry.lock().await;
    }
    assert_eq!(registry.len(), *workers);
}

async fn clear(audit: Arc<Audit>) {
    let mut registry = audit.registry.lock().await;
    *audit.workers.write().await = 0;
    registry.clear();
}

async fn reload(fixed: bool) {
    let audit = Arc::new(Audit { registry: Mutex::new(vec!["webhook"]), workers: RwLock::new(1) });
    for task in [tokio::spawn(status(audit.clone(), fixed)), tokio::spawn(clear(audit))] {
        soon(task).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bug() {
    reload(false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn twin() {
    reload(true).await;
}
