//! The connection between a running program and its cluster: its sockets, the faults of its machine, and the data that
//! both exchange while the program waits.

use super::sockets::{self, End, Packet, Sockets};
use crate::clock::Clock;
use crate::ending::Ending;
use crate::errno::{Errno, SyscallError, SyscallResult};
use crate::files::{Files, InodeId, SyncRequest};
use crate::kernel::machine::Machine;
use crate::nanos::Nanos;
use crate::net::Network;
use crate::net::tcp::{Address, SocketId};
use crate::random::{Purpose, RandomStream};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// An input from the cluster to a program or its machine.
#[derive(Debug)]
pub(crate) enum Input {
    Packet(Packet),
    /// The machine crashes: now, or right before the effect with this number.
    Crash(Option<u32>),
    /// The date jumps, and all clocks drift from now on.
    Clock {
        jump: i64,
        drift: i32,
    },
    Disk(DiskFault),
}

/// A disk fault that the program notices.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum DiskFault {
    /// The next `fsync` fails.
    Sync,
    /// The next write fails.
    Write,
    /// The disk is full.
    Full,
    /// The disk has space again.
    Room,
}

/// An effect of a program outside its memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Effect {
    Write,
    Sync,
    /// The program renames or removes a file, or sends a packet.
    Other,
}

/// The data that a program and its cluster exchange.
#[derive(Debug, Default)]
pub(crate) struct Exchange {
    /// The packets of the program, with their times.
    pub(crate) sent: Vec<(u64, Packet)>,
    /// The output of the program.
    pub(crate) printed: Vec<u8>,
    /// The current time: that of the program when it begins to wait, and that of the cluster when the program continues.
    pub(crate) now: u64,
    /// The time at which the program wants to continue.
    pub(crate) wakes_at: u64,
    /// The inputs since the program began to wait.
    pub(crate) inputs: Vec<Input>,
}

/// An [`Exchange`] that the cluster can access while the program waits.
#[derive(Clone, Debug, Default)]
pub(crate) struct SharedExchange(Arc<Mutex<Exchange>>);

impl SharedExchange {
    /// Locks the exchange. The program and the cluster never run at the same time, so this never blocks.
    pub(crate) fn lock(&self) -> MutexGuard<'_, Exchange> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A listener at a port, or a connection.
#[derive(Clone, Copy, Debug)]
enum Socket {
    Listener(u16),
    Stream(End),
}

/// The machine of a running program.
#[derive(Debug)]
pub(crate) struct Released {
    exchange: SharedExchange,
    pub(super) sockets: Sockets,
    /// The sockets by the numbers that the program has.
    numbers: Vec<Socket>,
    /// The addresses of all machines, as numbers.
    pub(crate) hosts: Arc<[u32]>,
    /// The number of effects until the machine crashes.
    crash_after: Option<u32>,
    sync_fails: bool,
    write_fails: bool,
    is_full: bool,
    /// The shortest and the longest time of an `fsync`.
    sync: (u64, u64),
    disk: RandomStream,
}

impl Released {
    pub(crate) fn new(
        exchange: SharedExchange,
        sockets: Sockets,
        hosts: Arc<[u32]>,
        sync: (u64, u64),
        seed: u64,
    ) -> Self {
        let disk = RandomStream::new(seed, Purpose::Disk);
        let (sync_fails, write_fails, is_full) = (false, false, false);
        let numbers = Vec::new();
        Self { exchange, sockets, numbers, hosts, crash_after: None, sync_fails, write_fails, is_full, sync, disk }
    }

    fn number(&mut self, socket: Socket) -> SyscallResult<SocketId> {
        self.numbers.push(socket);
        Ok(SocketId(u32::try_from(self.numbers.len() - 1).map_err(|_| Errno::Invalid)?))
    }

    fn socket(&self, number: SocketId) -> SyscallResult<Socket> {
        Ok(self.numbers.get(number.0 as usize).copied().ok_or(Errno::BadDescriptor)?)
    }

    fn end(&self, number: SocketId) -> SyscallResult<End> {
        match self.socket(number)? {
            Socket::Stream(end) => Ok(end),
            Socket::Listener(_) => Err(Errno::BadDescriptor.into()),
        }
    }

    /// Applies the faults of the machine to an effect that follows. An `fsync` takes time.
    fn before(&mut self, effect: Effect, clock: &mut Clock) -> SyscallResult {
        match &mut self.crash_after {
            Some(0) => return Err(SyscallError::Ended(Ending::Crash)),
            Some(left) => *left -= 1,
            None => {}
        }
        match effect {
            Effect::Write if std::mem::take(&mut self.write_fails) => Err(Errno::Io.into()),
            Effect::Write if self.is_full => Err(Errno::NoSpace.into()),
            Effect::Sync => {
                clock.now += Nanos::new(self.disk.within(self.sync));
                if std::mem::take(&mut self.sync_fails) { Err(Errno::Io.into()) } else { Ok(()) }
            }
            Effect::Write | Effect::Other => Ok(()),
        }
    }
}

/// The address that every program has for itself: 127.x.x.x, or 0.0.0.0.
fn is_own(ip: u32) -> bool {
    ip >> 24 == 127 || ip == 0
}

impl Machine for Released {
    /// Passes the packets and the output of the program to the cluster.
    fn suspend(&mut self, now: Nanos, wakes_at: Nanos, printed: Vec<u8>) -> SyscallResult {
        let sent = std::mem::take(&mut self.sockets.outbox);
        *self.exchange.lock() =
            Exchange { sent, printed, now: now.as_nanos(), wakes_at: wakes_at.as_nanos(), inputs: Vec::new() };
        Ok(())
    }

    /// Processes the inputs, and returns the current time.
    fn resume(&mut self, clock: &mut Clock) -> SyscallResult<Nanos> {
        let (now, inputs) = {
            let mut exchange = self.exchange.lock();
            (exchange.now, std::mem::take(&mut exchange.inputs))
        };
        for input in inputs {
            match input {
                Input::Packet(packet) => self.sockets.receive(packet, now),
                Input::Crash(None) => return Err(SyscallError::Ended(Ending::Crash)),
                Input::Crash(effect) => self.crash_after = effect,
                Input::Clock { jump, drift } => clock.skew.set(Nanos::new(now), jump, drift),
                Input::Disk(DiskFault::Sync) => self.sync_fails = true,
                Input::Disk(DiskFault::Write) => self.write_fails = true,
                Input::Disk(DiskFault::Full) => self.is_full = true,
                Input::Disk(DiskFault::Room) => self.is_full = false,
            }
        }
        Ok(Nanos::new(now))
    }

    fn write(&mut self, _: &mut Files, _: InodeId, _: u64, bytes: &[u8], clock: &mut Clock) -> SyscallResult<usize> {
        self.before(Effect::Write, clock).map(|()| bytes.len())
    }

    fn before_rename_or_unlink(&mut self, clock: &mut Clock) -> SyscallResult {
        self.before(Effect::Other, clock)
    }

    fn sync(
        &mut self,
        files: &mut Files,
        SyncRequest { inode, .. }: SyncRequest,
        clock: &mut Clock,
    ) -> SyscallResult<Option<u64>> {
        self.before(Effect::Sync, clock)?;
        files.sync(inode);
        Ok(None)
    }

    fn has_synchronous_writes(&self) -> bool {
        false
    }

    fn network(&mut self) -> &mut dyn Network {
        self
    }
}

impl Network for Released {
    fn listen(&mut self, at: Address) -> SyscallResult<SocketId> {
        let port = self.sockets.listen(at.port)?;
        self.number(Socket::Listener(port))
    }

    fn dial(&mut self, _: Address, to: Address, now: Nanos) -> SyscallResult<SocketId> {
        let own = self.sockets.id();
        let id = if is_own(to.ip) { Some(own) } else { self.hosts.iter().position(|host| *host == to.ip) };
        let to = sockets::Address { machine: id.ok_or(Errno::Unreachable)?, port: to.port };
        let end = self.sockets.dial(to, now.as_nanos());
        self.number(Socket::Stream(end))
    }

    fn connected(&mut self, socket: SocketId) -> SyscallResult {
        let end = self.end(socket)?;
        self.sockets.connected(end)
    }

    fn accept(&mut self, listener: SocketId) -> SyscallResult<SocketId> {
        let Socket::Listener(port) = self.socket(listener)? else { return Err(Errno::BadDescriptor.into()) };
        let end = self.sockets.accept(port)?;
        self.number(Socket::Stream(end))
    }

    fn address(&mut self, socket: SocketId, is_remote: bool) -> SyscallResult<Address> {
        let address = match self.socket(socket)? {
            Socket::Stream(end) => self.sockets.addresses(end)?[usize::from(is_remote)],
            Socket::Listener(_) if is_remote => return Ok(Address::default()),
            Socket::Listener(port) => sockets::Address { machine: self.sockets.id(), port },
        };
        let ip = self.hosts.get(address.machine).copied().unwrap_or_default();
        Ok(Address { ip, port: address.port })
    }

    fn is_ready(&self, socket: SocketId, writes: bool) -> bool {
        match self.socket(socket) {
            Ok(Socket::Listener(port)) => self.sockets.has_caller(port),
            Ok(Socket::Stream(end)) if writes => self.sockets.is_writable(end),
            Ok(Socket::Stream(end)) => self.sockets.is_readable(end),
            Err(_) => true,
        }
    }

    fn receive(&mut self, socket: SocketId, most: usize, _: Nanos) -> SyscallResult<Vec<u8>> {
        let end = self.end(socket)?;
        self.sockets.read(end, most)
    }

    fn send(&mut self, socket: SocketId, bytes: &[u8], clock: &mut Clock) -> SyscallResult<usize> {
        let end = self.end(socket)?;
        self.before(Effect::Other, clock)?;
        self.sockets.write(end, bytes, clock.now.as_nanos())
    }

    fn shut_down(&mut self, socket: SocketId, _: bool, writes: bool, now: Nanos) -> SyscallResult {
        let end = self.end(socket)?;
        if writes { self.sockets.finish(end, now.as_nanos()) } else { Ok(()) }
    }

    fn close(&mut self, socket: SocketId, now: Nanos) {
        match self.socket(socket) {
            Ok(Socket::Listener(port)) => self.sockets.close_listener(port, now.as_nanos()),
            Ok(Socket::Stream(end)) => self.sockets.close(end, now.as_nanos()),
            Err(_) => {}
        }
    }
}
