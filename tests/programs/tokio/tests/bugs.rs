//! Planted bugs that depend on the order of tasks. Each passes with seed 0.

use std::sync::Arc;
use tokio::sync::Mutex;

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_needs_the_writer_first() {
    let value = Arc::new(Mutex::new(0));
    let copy = Arc::clone(&value);
    tokio::spawn(async move { *copy.lock().await = 1 });
    assert_eq!(tokio::spawn(async move { *value.lock().await }).await.unwrap(), 1);
}
