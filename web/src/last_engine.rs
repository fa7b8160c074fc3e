//! Keeps the engine of the last run, so that the next run of the same guests reuses its instances.

use crate::engine::Browser;
use crate::guest::Admitted;
use std::cell::RefCell;
use std::rc::Rc;

struct CachedEngine {
    guest_hashes: Vec<String>,
    /// The memory of each node, in bytes.
    arena: u64,
    engine: Rc<Browser>,
}

thread_local! {
    static LAST: RefCell<Option<CachedEngine>> = const { RefCell::new(None) };
}

/// Returns an engine for the guests (Raft nodes as WebAssembly modules) with these hashes.
///
/// It calls `admit` for their modules only if it needs a new engine.
pub(crate) fn get(
    guests: &[String],
    arena: u64,
    admit: impl FnOnce() -> Result<Vec<Admitted>, String>,
) -> Result<Rc<Browser>, String> {
    let reusable = LAST.with_borrow(|last| match last {
        Some(last) if last.guest_hashes == guests && last.arena == arena => Some(Rc::clone(&last.engine)),
        _ => None,
    });
    if let Some(engine) = reusable {
        return Ok(engine);
    }

    let engine = Rc::new(Browser::new(admit()?).map_err(|abort| abort.to_string())?);
    LAST.set(Some(CachedEngine { guest_hashes: guests.to_vec(), arena, engine: Rc::clone(&engine) }));
    Ok(engine)
}
