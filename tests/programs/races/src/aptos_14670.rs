//! Threads: `Weak::upgrade` yields the last reference.
//!
//! The destructor of a key locks the registry, and upgrades the entry to see whether a new key has replaced it. If the
//! owner drops that new key just then, the destructor runs again under the lock. The twin reads the count instead.
//!
//! <https://github.com/aptos-labs/aptos-core/pull/14670>

use std::sync::{Arc, RwLock, Weak};
use std::thread;

struct Registry {
    entry: RwLock<Weak<Key>>,
    fixed: bool,
}

struct Key(Arc<Registry>);

impl Drop for Key {
    fn drop(&mut self) {
        let mut entry = self.0.entry.write().unwrap();
        let unused = if self.0.fixed { entry.strong_count() == 0 } else { entry.upgrade().is_none() };
        if unused {
            *entry = Weak::new();
        }
    }
}

fn intern(registry: &Arc<Registry>) -> Arc<Key> {
    let mut entry = registry.entry.write().unwrap();
    entry.upgrade().unwrap_or_else(|| {
        let key = Arc::new(Key(registry.clone()));
        *entry = Arc::downgrade(&key);
        key
    })
}

fn use_key(fixed: bool) {
    let registry = Arc::new(Registry { entry: RwLock::default(), fixed });
    thread::scope(|scope| {
        scope.spawn(|| drop(intern(&registry)));
        scope.spawn(|| drop(intern(&registry)));
    });
    assert_eq!(registry.entry.read().unwrap().strong_count(), 0);
}

#[test]
fn bug() {
    use_key(false);
}

#[test]
fn twin() {
    use_key(true);
}
