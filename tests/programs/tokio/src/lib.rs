//! A library that takes WebAssembly for a browser.

/// Adds in another thread.
#[cfg(not(target_os = "wasi"))]
#[allow(clippy::disallowed_methods, reason = "raftbox orders these threads")]
pub fn add_elsewhere(left: u32, right: u32) -> u32 {
    std::thread::spawn(move || left + right).join().unwrap()
}
