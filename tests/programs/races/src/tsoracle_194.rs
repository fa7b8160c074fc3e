//! Tokio: `notify_waiters` while the task is busy.
//!
//! A task waits for entries or for a shutdown. `notify_waiters` stores no permit, so the task misses a shutdown that
//! arrives while it applies an entry. The twin calls `notify_one`.
//!
//! <https://github.com/prisma-risk/tsoracle/pull/194>

use crate::soon;
use std::sync::Arc;
use tokio::sync::Notify;

#[derive(Default)]
struct Host {
    decided: Notify,
    applied: Notify,
    shutdown: Notify,
}

async fn apply(host: Arc<Host>) {
    loop {
        tokio::select! {
            () = host.decided.notified() => host.applied.notify_one(),
            () = host.shutdown.notified() => return,
        }
    }
}

async fn stop_host(fixed: bool) {
    let host = Arc::new(Host::default());
    let task = tokio::spawn(apply(host.clone()));
    host.decided.notify_one();
    soon(host.applied.notified()).await;
    if fixed {
        host.shutdown.notify_one();
    } else {
        host.shutdown.notify_waiters();
    }
    soon(task).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bug() {
    stop_host(false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn twin() {
    stop_host(true).await;
}
