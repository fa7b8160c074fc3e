//! Tokio: `Arc::strong_count` in a destructor.
//!
//! A handle stops the background task if the count shows that no other handle is left. Two handles that are dropped at
//! once can both see the other one, and the task never stops. In the twin, one guard owns the shutdown.
//!
//! <https://github.com/tokio-rs/mini-redis/issues/76>

use crate::soon;
use std::sync::Arc;
use tokio::sync::Notify;

#[derive(Clone)]
struct Handle {
    stop: Arc<Notify>,
    guard: Option<Arc<Guard>>,
}

impl Drop for Handle {
    fn drop(&mut self) {
        // The background task holds the other reference.
        if self.guard.is_none() && Arc::strong_count(&self.stop) == 2 {
            self.stop.notify_one();
        }
    }
}

struct Guard(Arc<Notify>);

impl Drop for Guard {
    fn drop(&mut self) {
        self.0.notify_one();
    }
}

async fn close_connections(fixed: bool) {
    let stop = Arc::new(Notify::new());
    let handle = Handle { stop: stop.clone(), guard: fixed.then(|| Arc::new(Guard(stop.clone()))) };
    let background = tokio::spawn(async move { stop.notified().await });
    for handle in [handle.clone(), handle] {
        tokio::spawn(async move { drop(handle) });
    }
    soon(background).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bug() {
    close_connections(false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn twin() {
    close_connections(true).await;
}
