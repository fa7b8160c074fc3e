//! Threads: spawn inside `get_or_init`.
//!
//! The initializer of a cell spawns a thread that reads the cell. If that thread runs before the initializer returns,
//! the cell is still empty. In the twin, the thread waits for the value.
//!
//! <https://github.com/matklad/once_cell/pull/92>

use std::sync::OnceLock;
use std::thread;

fn initialize(fixed: bool) {
    let service = OnceLock::new();
    thread::scope(|scope| {
        service.get_or_init(|| {
            scope.spawn(|| {
                let name = if fixed { Some(service.wait()) } else { service.get() };
                assert_eq!(name, Some(&"service"), "the cell is still empty");
            });
            "service"
        });
    });
}

#[test]
fn bug() {
    initialize(false);
}

#[test]
fn twin() {
    initialize(true);
}
