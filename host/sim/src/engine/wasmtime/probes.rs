//! The engine for the debugger, which watches the source lines and variables of a Raft node.
//!
//! The debugger inserts *probes* into the node's WebAssembly module (the *guest*): calls of an extra import, each with
//! its own number and a few values. This engine defines that import, and passes each call to the debugger's callback.
//! No other engine has the import. A *turn* is one call into the guest, such as the delivery of a message.

use super::{Compiled, ImportCaller, State, Wasmtime};
use crate::engine::Abort;
use crate::world::turn::Turn;
use raftbox_abi::boundary::MODULE;
use std::sync::Arc;
use wasmtime::Linker;

/// The name of the import that probes call.
pub const PROBE_IMPORT: &str = "probe";

/// One call of a probe.
pub struct GuestProbe<'a> {
    /// The index of the guest.
    pub guest: usize,
    /// Identifies the probe.
    pub number: u32,
    /// The values that it passes.
    pub operands: [u64; 3],
    /// The number of events that the turn has had so far, including the input that began it.
    pub event_count: usize,
    /// The memory of the node.
    pub memory: &'a [u8],
}

/// Takes a call, and returns whether the probe must pass its locals too. `None` ends the turn.
pub type TakeProbe = Arc<dyn Fn(&GuestProbe<'_>) -> Option<bool> + Send + Sync>;

impl Wasmtime<Turn> {
    /// Creates an engine for guests with probes.
    ///
    /// # Errors
    /// If the imports of a module do not match those of the host.
    pub fn with_probes(compiled: &Compiled, take_probe: &TakeProbe) -> Result<Self, Abort> {
        let no_hook = |_: &mut ImportCaller<'_, Turn>| ();
        Self::link(compiled, &[], no_hook, &|guest, linker| define_import(guest, take_probe, linker))
    }
}

fn define_import(guest: usize, take_probe: &TakeProbe, linker: &mut Linker<State<Turn>>) -> wasmtime::Result<()> {
    let take_probe = Arc::clone(take_probe);

    // The probes of ordinary servers also pass an amount of fuel to refund. A guest runs without fuel.
    let probe =
        move |mut caller: ImportCaller<'_, Turn>, number: u32, _fuel: u32, first: u64, second: u64, third: u64| {
            // The host also calls a guest outside its turns, for example to get a buffer.
            let (memory, Some(turn)) = caller.data_mut().memory_and_host() else { return Ok(0) };

            let event_count = turn.step.ends().len();
            let call = GuestProbe { guest, number, operands: [first, second, third], event_count, memory };
            match take_probe(&call) {
                Some(wants_locals) => Ok(u32::from(wants_locals)),
                None => Err(wasmtime::Error::msg("the debugger has seen enough")),
            }
        };

    // All guests share the linker, so this replaces the import of the previous one.
    linker.allow_shadowing(true).func_wrap(MODULE, PROBE_IMPORT, probe).map(drop)
}
