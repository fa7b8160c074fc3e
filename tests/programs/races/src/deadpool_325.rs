//! Tokio: two `spawn_blocking` calls out of order.
//!
//! A caller cancels a query and drops the connection. The query and the destructor both run on the blocking pool. If
//! the destructor gets the lock first, the query panics. The twin returns an error instead.
//!
//! <https://github.com/deadpool-rs/deadpool/issues/325>

use crate::soon;
use std::sync::{Arc, Mutex};
use tokio::task::{JoinHandle, spawn_blocking};

struct Connection(Arc<Mutex<Option<String>>>);

impl Connection {
    fn query(&self, fixed: bool) -> JoinHandle<Result<usize, &'static str>> {
        let shared = self.0.clone();
        spawn_blocking(move || {
            let guard = shared.lock().unwrap();
            let database =
                if fixed { guard.as_ref().ok_or("aborted")? } else { guard.as_ref().expect("the connection is gone") };
            Ok(database.len())
        })
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        let shared = self.0.clone();
        spawn_blocking(move || shared.lock().map(|mut guard| guard.take()).is_ok());
    }
}

async fn cancel_query(fixed: bool) {
    let connection = Connection(Arc::new(Mutex::new(Some("rows".into()))));
    let query = connection.query(fixed);
    drop(connection);
    // A caller that cancels would drop this handle. The test keeps it to see the panic.
    assert!(soon(query).await.is_ok(), "the query panicked");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bug() {
    cancel_query(false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn twin() {
    cancel_query(true).await;
}
