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

async fn deposit(balance: Arc<Mutex<u32>>) {
    let before = *balance.lock().await;
    *balance.lock().await = before + 1;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_update_is_lost() {
    let balance = Arc::new(Mutex::new(0));
    for task in [(); 2].map(|()| tokio::spawn(deposit(Arc::clone(&balance)))) {
        task.await.unwrap();
    }
    assert_eq!(*balance.lock().await, 2);
}
