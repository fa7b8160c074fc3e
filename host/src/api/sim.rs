//! *For compatibility.* Runs a cluster: schedules its events, applies them, and records them.
//!
//! Earlier releases exported these names. They keep compiling, and none is added. New code starts with `Cluster` or
//! `Test` in the [crate] root.
//!
//! A *guest* is a Raft node written for raftbox, and a *program* is an ordinary server or client. A *cause* is an input
//! of a node, a *turn* is the call that handles it, and an *effect* is its response.

#[doc(no_inline)]
pub use crate::event::draw;

#[cfg(feature = "wasmtime")]
#[doc(hidden)]
pub mod cache {
    pub use raftbox_sim::cache::{Entry, Kind, entries, hold, mark_used, module, trim};
}

/// The engines that run guests and programs.
pub mod engine {
    pub use raftbox_sim::engine::{Abort, Call, Ended, Engine, Host, Node, PANIC, Stop};

    /// Runs a guest as native code, with the same turns as in wasm. Debuggers use this, and benchmarks that measure the
    /// cost of wasm.
    #[cfg(feature = "native")]
    pub mod native {
        pub use raftbox_sim::engine::native::{Native, NativeNode};
    }

    /// An `Engine` for users' programs: WASI commands, such as servers in Go.
    #[cfg(feature = "wasmtime")]
    pub mod programs {
        pub use raftbox_programs::engine::{Kind, ProgramNode, Programs, address};
    }

    /// wasmtime as an `Engine`.
    ///
    /// Details: [`raftbox_sim::engine::wasmtime`].
    #[cfg(feature = "wasmtime")]
    pub mod wasmtime {
        pub use raftbox_sim::engine::wasmtime::{Compiled, Image, Options, Wasmtime, WasmtimeNode};
    }
}

/// The gate checks whether a module can run as a guest.
///
/// Details: [`raftbox_gate`].
pub mod gate {
    pub use raftbox_gate::{
        Admitted, BROWSER_MODULE_BYTES_MAX, FINDINGS_MAX, Finding, Global, MEMORY_BYTES_MAX, MODULE_BYTES_MAX, Refusal,
        TABLE_ELEMENTS_MAX, admit, declaration, fits_browser, resize,
    };

    /// The budget of a turn: how much a guest may loop, call and recurse before it traps.
    pub mod budget {
        pub use raftbox_gate::budget::{LOOPS, LOOPS_MAX, STACK, STACK_MAX, TEXT_LOOPS_MAX, exceeded};
    }

    /// An admitted guest as bytes. In a browser, the gate is a separate module, and sends admitted guests to the page.
    pub mod portable {
        pub use raftbox_gate::portable::Admitted;
    }
}

/// The scheduler: picks the next event of a live run.
///
/// Details: [`raftbox_sim::scheduler`].
pub mod scheduler {
    #[doc(no_inline)]
    pub use self::{fault_schedule as faults, healed_majority as core};
    #[doc(no_inline)]
    pub use crate::scenario::swarm;
    pub use raftbox_sim::compat::Agenda;
    pub use raftbox_sim::scheduler::{Action, Scheduler};

    /// Chooses the unsynced writes that survive a crash: at random, or as a step says.
    pub mod disk {
        pub use raftbox_sim::compat::unsynced::Unsynced;
    }

    /// Random faults, as steps. They are drawn from the seed before the run, so each can be printed, kept or removed
    /// separately.
    pub mod fault_schedule {
        pub use raftbox_sim::compat::plans::{count, draw};
    }

    /// Chooses the nodes that may lose data permanently, and the nodes that stay broken when the fault window ends.
    ///
    /// Details: [`raftbox_sim::scheduler::healed_majority`].
    pub mod healed_majority {
        pub use raftbox_sim::compat::plans::{core, damaged, members_change};
        pub use raftbox_sim::scheduler::healed_majority::{Fate, fate};
    }

    /// Decides when a message arrives, how often, or that it is lost.
    pub mod network {
        pub use raftbox_sim::scheduler::network::Network;
    }

    /// Scheduled items, in order.
    pub mod queue {
        pub use raftbox_sim::scheduler::queue::{Due, Item, Queue};
    }

    /// The steps of a run, with remarks for their authors: which steps did nothing, and why.
    pub mod script {
        pub use raftbox_sim::scheduler::script::{Origin, Remark};
    }

    /// The clients: their operations, the nodes that they ask, and how they handle replies.
    ///
    /// Details: [`raftbox_sim::scheduler::workload`].
    pub mod workload {
        pub use raftbox_sim::scheduler::workload::Workload;
    }
}

/// The loop: the scheduler picks the next cause, the world applies it, and the checkers and the trace get the new
/// events.
pub mod simulation {
    pub use raftbox_sim::compat::Moment;
    pub use raftbox_sim::compat::plans::{replay, replay_with_identity, replay_with_log, world_after};
    pub use raftbox_sim::simulation::{Record, SavedState, Simulation};
}

/// The world: nodes with their disks and clocks, and the messages between them.
///
/// Details: [`raftbox_sim::world`].
pub mod world {
    #[doc(no_inline)]
    pub use self::{in_flight as mail, injector as decider};
    pub use raftbox_sim::world::{Boots, Image, Setup, State, World};

    /// The disk of a node. Writes are durable only after a sync; of the others, a crash leaves some sectors.
    ///
    /// Details: [`raftbox_sim::world::disk`].
    pub mod disk {
        pub use raftbox_sim::world::disk::{Disk, sectors_of};
    }

    /// The messages in flight, by name.
    pub mod in_flight {
        pub use raftbox_sim::compat::{Letter, Mail};
        pub use raftbox_sim::world::in_flight::{InFlight, Message};
    }

    /// Faults within a turn: crashes after an effect, failed writes, fault points of the guest.
    pub mod injector {
        pub use raftbox_event::crash_point::CrashPoint as Moment;
        pub use raftbox_sim::compat::{Decider, Order};
        pub use raftbox_sim::world::injector::{Injection, Injector, Site, Sites};
    }

    #[cfg(feature = "wasmtime")]
    #[doc(hidden)]
    pub mod program {
        pub use raftbox_sim::world::program::Written;
    }

    /// One turn of one node: the `Host` that serves the node's imports and records its effects.
    pub mod turn {
        pub use raftbox_sim::compat::Body;
        pub use raftbox_sim::world::turn::{EVENTS_MAX, LogLine, NodeContext, Turn};
    }
}
