//! The interface for *native programs*: Rust code of the host that runs as a node of a cluster, in place of a module.
//!
//! The built-in client (`raftbox-client`) is one. It uses the clock and the TCP of its machine, so faults hit it as
//! they hit any program. Its code takes no virtual time, and it runs until it calls
//! [`NativeProcess::yield_to_cluster`].
//!
//! A native program can have a *companion*: a module that runs beside it on the same machine.

mod companion;

pub(crate) use companion::CompanionProgram;

pub use crate::clock::{NEVER, START};
pub use crate::errno::{Errno, SyscallError, SyscallResult};
pub use crate::nanos::Nanos;
pub use crate::net::Host;
pub use crate::net::tcp::SocketId;
pub use crate::random::{Purpose, RandomStream};

use crate::compat::Version;
use crate::ending::Ending;
use crate::net::tcp::Address;
use crate::process::{Ended, Execution, Process};
use companion::Companion;
use raftbox_event::{NodeId, Order};
use raftbox_observe::host_line::MachineLimit;
use raftbox_observe::roster::Roster;
use raftbox_observe::setup_state::SetupState;
use raftbox_scenario::ProgramBoot;
use std::pin::Pin;
use std::sync::Arc;

/// A program that is Rust code of the host. It must take all its time and randomness from its process.
pub trait NativeProgram: Send + Sync {
    /// Runs the program from a boot of its machine to its end. A crash drops the future.
    fn run<'a>(&'a self, process: &'a mut NativeProcess, boot: NativeBoot) -> NativeExecution<'a>;
}

/// A running native program. The machine polls it once in each *turn*: from an input until the program waits again.
pub type NativeExecution<'a> = Pin<Box<dyn Future<Output = Ending> + Send + 'a>>;

/// The description of the run that a native program gets at a boot. A module gets arguments and files instead.
pub struct NativeBoot {
    /// The version of the machine. In a saved run, the program must behave as it did in that release.
    pub version: Version,
    /// The scenario's settings for all programs.
    pub scenario: ProgramBoot,
    /// The number of this machine among the servers or among the clients, from 1.
    pub number: u32,
    /// The servers and clients that the simulator names at the boot.
    pub nodes: Vec<NodeId>,
    /// The machines of the cluster, with their addresses.
    pub hosts: Vec<Host>,
    /// The membership of the servers at the boot.
    pub roster: Roster,
    /// The command to run, if this machine is the *operator*: the one that changes the membership.
    pub command: Option<Vec<String>>,
}

/// The system calls of a native program. No call on a socket blocks: it fails with [`Errno::Again`] instead.
pub struct NativeProcess {
    process: Process,
    companion: Option<Companion>,
}

impl NativeProcess {
    /// Returns the true time, and does not move the clock.
    pub fn now(&self) -> Nanos {
        self.process.kernel.clock.now
    }

    /// Ends the turn. The program continues at the time `until`, or at the next input of its machine.
    ///
    /// With a companion, the program also continues after the companion has run. The call fails if the companion ends.
    pub async fn yield_to_cluster(&mut self, until: Nanos) -> SyscallResult {
        match &mut self.companion {
            Some(companion) => companion.wait(&mut self.process, until).await,
            None => self.process.yield_to_cluster(until).await,
        }
    }

    /// Returns how the companion has ended, if it has, as in "ends with exit code 1".
    pub fn companion_end(&self) -> Option<&str> {
        self.companion.as_ref()?.end.as_ref()?.as_deref().ok()
    }

    /// Fills a buffer with random bytes.
    pub fn fill_random(&mut self, buffer: &mut [u8]) {
        self.process.choices.fill(buffer);
    }

    /// Returns the seed of the process. The cluster can replace it between two turns.
    pub fn seed(&self) -> u64 {
        self.process.choices.seed()
    }

    /// Returns the current membership of the servers.
    pub fn roster(&self) -> Option<&Roster> {
        self.process.kernel.machine.as_ref()?.roster()
    }

    /// Returns the state that the setup shares with the built-in clients.
    ///
    /// # Panics
    /// Outside a cluster, where no native program runs.
    pub fn setup_state(&mut self) -> &mut SetupState {
        let machine = self.process.kernel.machine.as_mut();
        machine.and_then(|machine| machine.setup_state()).expect("a native program runs in a cluster")
    }

    /// Returns the *orders* since the last call: client operations that the scenario's script asks this program for.
    pub fn take_orders(&mut self) -> Vec<Order> {
        self.process.kernel.machine.as_mut().map(|machine| machine.take_orders()).unwrap_or_default()
    }

    /// Ends the run without a result. The program must return the error.
    pub fn stop_at_limit(&mut self, limit: MachineLimit) -> SyscallError {
        SyscallError::Ended(self.process.kernel.stop_at_limit(limit))
    }

    /// Writes to the standard output.
    pub fn print(&mut self, bytes: &[u8]) -> SyscallResult {
        self.process.print(bytes)
    }

    /// Prints a line that is marked as a message of raftbox.
    pub fn print_host_message(&mut self, message: &str) {
        self.process.kernel.console.say(message);
    }

    /// Begins a TCP connection from a free port. [`Self::check_connected`] returns the result.
    pub fn connect(&mut self, ip: u32, port: u16) -> SyscallResult<SocketId> {
        let (network, clock) = self.process.kernel.network();
        network.dial(Address::default(), Address { ip, port }, clock.now)
    }

    /// Succeeds once the handshake of a connection is complete.
    pub fn check_connected(&mut self, socket: SocketId) -> SyscallResult {
        let (network, _) = self.process.kernel.network();
        network.connected(socket)
    }

    /// Whether [`Self::receive`] would return bytes, the end of the stream, or a failure of the connection.
    pub fn is_readable(&mut self, socket: SocketId) -> bool {
        let (network, _) = self.process.kernel.network();
        network.is_ready(socket, false)
    }

    /// Sends as many bytes as the buffer of the socket takes, and returns their number.
    pub fn send(&mut self, socket: SocketId, bytes: &[u8]) -> SyscallResult<usize> {
        let (network, clock) = self.process.kernel.network();
        network.send(socket, bytes, clock)
    }

    /// Takes up to `max_len` bytes that have arrived. An empty result is the end of the stream.
    pub fn receive(&mut self, socket: SocketId, max_len: usize) -> SyscallResult<Vec<u8>> {
        let (network, clock) = self.process.kernel.network();
        network.receive(socket, max_len, clock.now)
    }

    /// Closes a connection.
    pub fn close(&mut self, socket: SocketId) {
        let (network, clock) = self.process.kernel.network();
        network.close(socket, clock.now);
    }
}

/// Starts a native program in a process.
pub(crate) fn start(
    program: Arc<dyn NativeProgram>,
    companion: Option<CompanionProgram>,
    mut process: Process,
    boot: NativeBoot,
) -> Execution {
    Box::pin(async move {
        let companion = companion.map(|program| Companion::start(program, &mut process));
        let mut native = NativeProcess { process, companion };
        let ending = program.run(&mut native, boot).await;
        match native.companion.and_then(|companion| companion.end) {
            Some(Err(failure)) => Err(failure),
            _ => Ok(Ended::new(ending, native.process.kernel)),
        }
    })
}
