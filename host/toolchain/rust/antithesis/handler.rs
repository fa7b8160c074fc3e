//! The library of Antithesis is never there, so the SDK writes to its file.

use crate::internal::noop_handler::NoOpHandler;

pub struct VoidstarHandler;

impl VoidstarHandler {
    pub fn try_load() -> Result<NoOpHandler, ()> {
        Err(())
    }
}
