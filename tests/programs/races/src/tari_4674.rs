//! Threads: recursive read of an `RwLock`.
//!
//! A reader takes the lock twice. A writer that arrives in between waits for the first guard, and blocks the second
//! read. The twin reuses the first guard.
//!
//! <https://github.com/tari-project/tari/pull/4674>

use std::sync::RwLock;
use std::thread;

fn root(blocks: &[u64]) -> u64 {
    blocks.iter().sum()
}

fn template(chain: &RwLock<Vec<u64>>, fixed: bool) -> (usize, u64) {
    let blocks = chain.read().unwrap();
    let height = blocks.len();
    (height, if fixed { root(&blocks) } else { root(&chain.read().unwrap()) })
}

fn mine(fixed: bool) {
    let chain = RwLock::new(vec![1]);
    thread::scope(|scope| {
        scope.spawn(|| assert!(matches!(template(&chain, fixed), (1, 1) | (2, 3))));
        scope.spawn(|| chain.write().unwrap().push(2));
    });
}

#[test]
fn bug() {
    mine(false);
}

#[test]
fn twin() {
    mine(true);
}
