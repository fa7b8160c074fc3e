//! Keeps the engine of the last run, so that the next run of the same guests reuses its instances.

use crate::engine::Browser;
use crate::guest::Admitted;
use std::cell::RefCell;
use std::rc::Rc;

/// The hashes of the guests, the memory of each node, and their engine.
type Last = (Vec<String>, u64, Rc<Browser>);

thread_local! {
    static LAST: RefCell<Option<Last>> = const { RefCell::new(None) };
}

/// Returns an engine for the guests with these hashes. It calls `admit` for their modules only if it needs a new engine.
pub(crate) fn get(
    guests: &[String],
    arena: u64,
    admit: impl FnOnce() -> Result<Vec<Admitted>, String>,
) -> Result<Rc<Browser>, String> {
    if let Some((of, size, engine)) = LAST.with_borrow(Clone::clone)
        && of == guests
        && size == arena
    {
        return Ok(engine);
    }
    let engine = Rc::new(Browser::new(admit()?).map_err(|abort| abort.to_string())?);
    LAST.set(Some((guests.to_vec(), arena, Rc::clone(&engine))));
    Ok(engine)
}
