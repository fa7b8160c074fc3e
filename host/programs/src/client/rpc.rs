//! A request on a connection of its own, beside the operations of the history.

use super::{Config, REPLY_BYTES_MAX, describe};
use crate::client::dialect::Envelope;
use crate::errno::{Errno, SyscallError, SyscallResult};
use crate::net::Host;
use crate::net::tcp::{Address, SocketId};
use crate::process::Process;

pub(super) struct Rpc {
    /// The number of the server.
    pub(super) server: u32,
    /// The time at which it is given up.
    pub(super) until: u64,
    /// The bytes of the reply so far.
    pub(super) received: Vec<u8>,
    /// Why the connection has ended.
    pub(super) end: Option<Errno>,
    socket: SocketId,
    unsent: Vec<u8>,
}

impl Rpc {
    pub(super) fn start(
        process: &mut Process,
        config: &Config,
        Host { node: server, ip }: Host,
        request: &str,
    ) -> SyscallResult<Self> {
        let (network, clock) = process.kernel.network();
        let socket = network.dial(Address::default(), Address { ip, port: config.port }, clock.now)?;
        let host = &format!("s{server}:{}", config.port);
        let unsent = config.protocol.encode(request, Envelope { host, ids: None, dialect: &config.dialect });
        let until = clock.now.saturating_add(config.timeout);
        Ok(Self { server, until, received: Vec::new(), end: None, socket, unsent })
    }

    /// Sends and receives until the connection ends, or its time. Returns whether it has ended.
    pub(super) fn advance(&mut self, process: &mut Process) -> SyscallResult<bool> {
        self.end = match self.transfer(process) {
            Ok(()) => Some(Errno::Reset),
            Err(SyscallError::Failed(Errno::Again)) if process.kernel.clock.now < self.until => None,
            Err(SyscallError::Failed(errno)) => Some(errno),
            Err(stop) => return Err(stop),
        };
        Ok(self.end.is_some())
    }

    fn transfer(&mut self, process: &mut Process) -> SyscallResult {
        let (network, clock) = process.kernel.network();
        network.connected(self.socket)?;
        while !self.unsent.is_empty() {
            let sent = network.send(self.socket, &self.unsent, clock)?;
            self.unsent.drain(..sent);
        }
        while self.received.len() <= REPLY_BYTES_MAX {
            let bytes = network.receive(self.socket, REPLY_BYTES_MAX, clock.now)?;
            if bytes.is_empty() {
                break;
            }
            self.received.extend(bytes);
        }
        Ok(())
    }

    /// Returns whether the request has succeeded, and the reply or the error. Returns `None` if it must wait.
    pub(super) fn reply(&mut self, process: &mut Process, config: &Config) -> SyscallResult<Option<(bool, String)>> {
        self.advance(process)?;
        let is_closed = !matches!(self.end, None | Some(Errno::Refused | Errno::Again | Errno::TimedOut));
        let reply = config.protocol.decode(&self.received, is_closed);
        Ok(reply.or(self.end.map(|why| (false, describe(why).to_owned()))))
    }

    pub(super) fn close(self, process: &mut Process) {
        let (network, clock) = process.kernel.network();
        network.close(self.socket, clock.now);
    }
}
