//! A handler can be registered, and removed once.

#[test]
fn works() {
    const SIGTERM: i32 = 15;
    // SAFETY: The handler does nothing.
    let id = unsafe { signal_hook_registry::register(SIGTERM, || {}) }.unwrap();
    assert!(signal_hook_registry::unregister(id));
    assert!(!signal_hook_registry::unregister(id));
}
