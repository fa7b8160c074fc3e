//! What few need of the page, as a module of its own that is loaded when somebody does: the module gate, which is as large as
//! all the rest, `link`, for which TOML is read and written, `programs`, which judges runs of programs, `inquiry`,
//! which explains failures, and `challenge`, which judges attempts at a challenge.
//!
//! The built-in guest was proved when it was built; a guest that somebody brings to the page is proved here before it runs,
//! as the command does, and refused with the same words.
//!
//! The gate writes the size of a guest's memory into the module. So the page keeps a person's guest as it was, by its
//! hash, and asks the gate again when a scenario has another `arena`.

#[cfg(target_arch = "wasm32")]
pub mod challenge;
#[cfg(target_arch = "wasm32")]
pub mod inquiry;
#[cfg(target_arch = "wasm32")]
pub mod link;
#[cfg(target_arch = "wasm32")]
pub mod programs;
#[cfg(target_arch = "wasm32")]
pub mod scope;

use raftbox_sim::gate;
use raftbox_sim::gate::portable::Admitted;

/// Proves that a module may run as a guest, with so much memory, and returns it as the page's `Run` takes it: one that ends
/// each turn.
///
/// # Errors
/// All that keeps it out.
pub fn prove(guest: &[u8], arena: u64) -> Result<Vec<u8>, gate::Refusal> {
    let admitted = gate::admit(guest, Some(arena))?.metered();
    gate::fits_browser(&admitted.bytes)?;
    Ok(Admitted::of(guest, admitted).write())
}

/// The same for the page's script.
#[cfg(target_arch = "wasm32")]
pub mod export {
    use wasm_bindgen::JsError;
    use wasm_bindgen::prelude::wasm_bindgen;

    /// Proves that a module may run as a guest.
    ///
    /// # Errors
    /// All that keeps it out.
    #[wasm_bindgen]
    pub fn admit(guest: &[u8], arena: u64) -> Result<Vec<u8>, JsError> {
        Ok(super::prove(guest, arena)?)
    }
}
