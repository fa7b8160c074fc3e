//! Tokio: subscribe after spawn.
//!
//! At startup, one task scans a folder and broadcasts the files. The loader subscribes after that task was spawned, so
//! it can miss the first files. The twin subscribes before the spawn.
//!
//! <https://github.com/scireum/jupiter/pull/20>

use crate::soon;
use tokio::sync::broadcast;

const FILES: [&str; 2] = ["a.yml", "b.yml"];

async fn boot(fixed: bool) {
    let events = broadcast::Sender::new(16);
    let early = fixed.then(|| events.subscribe());
    let scanner = events.clone();
    tokio::spawn(async move {
        for file in FILES {
            _ = scanner.send(file);
        }
    });
    let mut loader = early.unwrap_or_else(|| events.subscribe());
    drop(events);
    let mut loaded = Vec::new();
    while let Ok(file) = soon(loader.recv()).await {
        loaded.push(file);
    }
    assert_eq!(loaded, FILES, "the loader missed a file");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bug() {
    boot(false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn twin() {
    boot(true).await;
}
