//! The traits through which the simulation runs a node's code. wasmtime, the native build and the browser implement
//! them.
//!
//! A *guest* is the WebAssembly module of a node, and a *turn* is one call into it, for example to deliver a message.
//! An [`Engine`] creates [`Node`]s. A node handles one [`Call`] in each turn, and a [`Host`] serves the guest's imports
//! meanwhile. The call takes the host by value and returns it, so no engine needs a borrow across its boundary. All
//! calls are synchronous. Each engine has its own way to load modules.
//!
//! [`Host`], [`raftbox_abi::boundary::IMPORTS`] and the guest's [`raftbox_abi::Imports`] list the same imports.
//!
//! A *program* is an ordinary server on a simulated machine. Its engine implements the same traits.

#[cfg(feature = "native")]
pub mod native;
#[cfg(feature = "wasmtime")]
pub mod wasmtime;

use raftbox_event::Signal;

/// Serves the imports of a guest during a turn. See [`raftbox_abi::Imports`] for what each means.
///
/// # Errors
/// Each method may end the turn with a [`Stop`]. The engine then returns and runs no more guest code.
#[allow(missing_docs, reason = "the meaning of each is in `raftbox_abi::Imports`")]
pub trait Host: 'static {
    fn now(&mut self) -> u64;
    fn random(&mut self) -> u64;
    fn send(&mut self, to: u32, datagram: &[u8]) -> Result<(), Stop>;
    fn wake_at(&mut self, at: u64) -> Result<(), Stop>;
    fn disk_len(&mut self, file: u32) -> Result<u64, Stop>;
    fn disk_read(&mut self, file: u32, offset: u64, into: &mut [u8]) -> Result<i32, Stop>;
    fn disk_write(&mut self, file: u32, offset: u64, bytes: &[u8]) -> Result<i32, Stop>;
    fn disk_truncate(&mut self, file: u32, len: u64) -> Result<i32, Stop>;
    fn disk_sync(&mut self, ticket: u64) -> Result<(), Stop>;
    fn reply(&mut self, client: u32, operation: u64, body: &[u8]) -> Result<(), Stop>;
    fn note(&mut self, kind: u32, body: &[u8]) -> Result<(), Stop>;
    fn chance(&mut self, site: u32) -> bool;
    fn halt(&mut self, code: u32, reason: &[u8]) -> Stop;
    fn log(&mut self, level: u32, line: &[u8]) -> Result<(), Stop>;
}

/// Why a host ends a turn.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stop {
    /// The node is down: it crashed after an effect, or stopped itself.
    Down,
    /// The guest made a forbidden request, which the text describes. This counts as a trap.
    Forbidden(String),
}

/// One turn of a guest: which export is called, and with what.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Call<'a> {
    /// `boot`, with its encoded argument.
    Boot(&'a [u8]),
    /// `deliver`, with sender and datagram.
    Deliver(u32, &'a [u8]),
    /// `wake`.
    Wake,
    /// `request`, with client, attempt and body.
    Request(u32, u64, &'a [u8]),
    /// `synced`, with ticket and status.
    Synced(u64, i32),
}

impl Call<'_> {
    /// The signal that asks a program to end. It is delivered as a message from node 0, which does not exist.
    pub const SIGTERM: Self = Self::Deliver(0, b"SIGTERM");
    /// The signal that ends a program at once.
    pub const SIGKILL: Self = Self::Deliver(0, b"SIGKILL");

    /// Returns the call that delivers a signal to a program.
    pub(crate) fn of_signal(signal: Signal) -> Self {
        match signal {
            Signal::Terminate => Self::SIGTERM,
            Signal::Kill => Self::SIGKILL,
        }
    }

    /// Returns the signal that the call delivers.
    #[must_use]
    pub fn signal(self) -> Option<Signal> {
        [Signal::Terminate, Signal::Kill].into_iter().find(|signal| self == Self::of_signal(*signal))
    }
}

/// How a turn ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ended {
    /// The export returned.
    Returned,
    /// The host ended it, by [`Stop::Down`].
    Down,
    /// The guest trapped. The text gives the reason, and differs between engines. A second line gives the location, if
    /// known.
    Trapped(String),
}

impl Ended {
    /// The guest trapped in these functions, the innermost first.
    pub fn trapped<'a>(reason: String, functions: impl IntoIterator<Item = &'a str>) -> Self {
        let functions: Vec<&str> = functions.into_iter().collect();
        let is_out_of_memory = functions.iter().any(|name| name.contains("handle_alloc_error"));
        let reason =
            if is_out_of_memory { "out of memory; a larger `arena` gives the node more".into() } else { reason };
        Self::Trapped(reason + "\n" + &describe_backtrace(functions))
    }
}

/// The prefix of the panic message that a guest logs before it traps.
pub const PANIC: &str = "panicked at ";

/// Runtime functions that surround the guest's own in the backtrace of every Rust panic.
const RUNTIME_PREFIXES: [&str; 5] =
    ["std::", "__rustc::", "core::panicking::panic_fmt", "core::ops::", "raftbox_abi::wasm::"];

/// The most functions that a trap names.
const CALLS_MAX: usize = 8;

/// Describes the functions in which a guest trapped, the innermost first. The text is empty if none has a name.
fn describe_backtrace<'a>(functions: impl IntoIterator<Item = &'a str>) -> String {
    let mut calls: Vec<&str> = functions.into_iter().collect();
    calls.retain(|name| !RUNTIME_PREFIXES.iter().any(|prefix| name.starts_with(prefix)));
    // An export only calls the method of the same name.
    calls.dedup_by(|caller, inner| inner == caller || inner.rsplit("::").next() == Some(caller));
    calls.truncate(CALLS_MAX);
    match calls.as_slice() {
        [] => String::new(),
        [inner] => format!("in {inner}"),
        [inner, callers @ ..] => format!("in {inner}, called by {}", callers.join(", ")),
    }
}

/// The engine itself failed: out of memory, a native stack overflow, or a turn that never ends. The run is aborted, and
/// says nothing about the guest.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the run was aborted: {0}")]
pub struct Abort(pub String);

/// Creates nodes.
pub trait Engine<H: Host> {
    /// The nodes it makes.
    type Node: Node<H>;

    /// Creates an unbooted node from the engine's module with the index `guest`, from 0.
    ///
    /// # Errors
    /// If the engine has no room for it.
    fn node(&self, guest: usize) -> Result<Self::Node, Abort>;

    /// Whether it runs programs that release 0.1.3 or an earlier one has saved.
    fn is_as_0_1_3(&self) -> bool {
        false
    }

    /// Whether it runs programs whose machines can report the resources in use at the end of a run (a *census*).
    fn takes_census(&self) -> bool {
        false
    }
}

/// A guest in an engine.
pub trait Node<H: Host>: Sized {
    /// All of its state, between two turns. Cheap to clone.
    type Image: Clone;

    /// Takes one turn. Unless it [returned](Ended::Returned), the node must be [reset](Self::reset) or
    /// [restored](Self::restore) before its next.
    fn call(&mut self, host: Box<H>, call: Call<'_>) -> (Box<H>, Result<Ended, Abort>);

    /// Resets the node to its state before boot.
    fn reset(&mut self);

    /// Saves the node's state.
    fn save(&mut self) -> Self::Image;

    /// Restores a saved state.
    fn restore(&mut self, image: &Self::Image);

    /// A hash of all of its state, if it has one that can be hashed.
    fn fingerprint(&mut self) -> Option<u64> {
        None
    }

    /// Copies the state of another node of the same guest into this node.
    fn copy(&mut self, other: &mut Self) {
        self.restore(&other.save());
    }

    /// The guest's description of its state, for people; `None` if it has none. The call does not change the state.
    fn inspect(&mut self) -> Option<String>;

    /// The guest's description of a datagram, for people, on one line. The call changes the node's state, so use a node
    /// that takes no turns. It need not be booted.
    fn describe(&mut self, datagram: &[u8]) -> Option<String>;
}
