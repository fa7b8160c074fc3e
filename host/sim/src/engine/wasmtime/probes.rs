//! Passes the calls of the debugger's probes in guests to the debugger. No other engine has that import.

use super::{Compiled, Serve, State, Wasmtime};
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
    /// The number of events that the turn has had so far, with its cause.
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
    /// If a module does not match the boundary.
    #[doc(hidden)]
    pub fn with_probes(compiled: &Compiled, take_probe: &TakeProbe) -> Result<Self, Abort> {
        Self::link(compiled, &[], |_: &mut Serve<'_, Turn>| (), &|guest, linker| define(guest, take_probe, linker))
    }
}

fn define(guest: usize, take_probe: &TakeProbe, linker: &mut Linker<State<Turn>>) -> wasmtime::Result<()> {
    let take_probe = Arc::clone(take_probe);

    // A guest has no fuel to give back.
    let probe = move |mut caller: Serve<'_, Turn>, number: u32, _fuel: u32, first: u64, second: u64, third: u64| {
        // The host also calls a guest outside its turns, for example to get a buffer.
        let (memory, Some(turn)) = caller.data_mut().parts() else { return Ok(0) };

        let event_count = turn.step.ends().len();
        let call = GuestProbe { guest, number, operands: [first, second, third], event_count, memory };
        take_probe(&call).map(u32::from).ok_or_else(|| wasmtime::Error::msg("the debugger has seen enough"))
    };
    linker.allow_shadowing(true).func_wrap(MODULE, PROBE_IMPORT, probe).map(drop)
}
