//! Tokio: `watch` value read after `changed`.
//!
//! A new value arrives between `changed` and `borrow`. The receiver reads that value without marking it as seen, and so
//! handles it twice. The twin calls `borrow_and_update`.
//!
//! <https://github.com/tokio-rs/tokio/pull/5954>

use crate::soon;
use tokio::sync::watch;

async fn follow(fixed: bool) {
    let (sender, mut receiver) = watch::channel(0);
    let follower = tokio::spawn(async move {
        let mut handled = Vec::new();
        while receiver.changed().await.is_ok() {
            handled.push(if fixed { *receiver.borrow_and_update() } else { *receiver.borrow() });
        }
        handled
    });
    sender.send(1).unwrap();
    sender.send(2).unwrap();
    drop(sender);
    let handled = soon(follower).await.unwrap();
    assert!(handled == [1, 2] || handled == [2], "a value is handled twice: {handled:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bug() {
    follow(false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn twin() {
    follow(true).await;
}
