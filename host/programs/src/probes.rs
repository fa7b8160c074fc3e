//! *Probes*: calls of the host that a debugger adds to a program, to see where it is and to read its memory.
//!
//! A probe writes no memory. The host also gives back its *fuel*: wasmtime's count of instructions, which decides when
//! a busy loop pauses. So the program cannot notice a probe, and its run stays the same. [`insert`] adds the probes to
//! a module, and an [`Inspector`] receives their calls.

pub use crate::guide::{Guide, Preemptions, Role};
pub use crate::rewrite::lower::lower_for_debugger;
pub use crate::rewrite::origins::path_of;
pub use crate::rewrite::probes::{FunctionProbes, MORE_LOCALS, Operand, Probe, insert};

use crate::nanos::Nanos;
use raftbox_sim::stacks::SocketWrite;
use std::sync::Arc;

/// Receives the calls of the probes in all processes of one program.
pub trait Inspector: Send + Sync {
    /// Returns a number for a process that starts.
    fn start_process(&self) -> u32;

    /// Takes the call of a probe.
    fn probe(&self, call: &ProbeCall<'_>) -> Reply;

    /// Notes that a thread of a process writes to a socket.
    fn note_send(&self, process: u32, thread: u32, write: SocketWrite);
}

/// One call of a probe.
pub struct ProbeCall<'a> {
    /// The [number of the probe](Probe::number), or [`MORE_LOCALS`].
    pub number: u32,
    /// Its operands, or further locals.
    pub operands: [u64; 3],
    /// The number that the inspector has given to the process.
    pub process: u32,
    /// The running thread, in Rust.
    pub thread: u32,
    /// The time since the start of a test. In a cluster, use the simulator's time instead.
    pub elapsed: Nanos,
    /// The number of events so far in the simulator's current *step*: its handling of one input, such as a message.
    /// That input counts too. The number is 0 in a test.
    pub event_count: usize,
    /// The memory of the process.
    pub memory: &'a [u8],
}

/// The answer of an inspector.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reply {
    /// The program goes on.
    Continue,
    /// The probe first passes its [locals](Probe::locals).
    PassLocals,
    /// The process ends at once, without a meaningful result.
    End,
}

/// The inspector of a process.
pub(crate) struct Attached {
    pub(crate) inspector: Arc<dyn Inspector>,
    /// The number that it has given to the process.
    pub(crate) process: u32,
}
