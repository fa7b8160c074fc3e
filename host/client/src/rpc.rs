//! A request on a connection of its own, beside the operations of the history.

use crate::dialect::Envelope;
use crate::{Config, REPLY_BYTES_MAX, describe_errno};
use raftbox_programs::native::{Errno, Host, Nanos, NativeProcess, SocketId, SyscallError, SyscallResult};

pub(crate) struct Rpc {
    /// The number of the server.
    pub(crate) server: u32,
    /// The time at which it is given up.
    pub(crate) deadline: Nanos,
    /// The bytes of the reply so far.
    pub(crate) received: Vec<u8>,
    /// Why the connection has ended.
    pub(crate) end: Option<Errno>,
    socket: SocketId,
    unsent: Vec<u8>,
}

impl Rpc {
    pub(crate) fn start(
        process: &mut NativeProcess,
        config: &Config,
        Host { node: server, ip }: Host,
        request: &str,
    ) -> SyscallResult<Self> {
        let port = config.port_of(server);
        let socket = process.connect(ip, port)?;
        let host = &format!("s{server}:{port}");
        let unsent = config.protocol.encode(request, Envelope { host, ids: None, dialect: &config.dialect });
        let deadline = process.now().saturating_add(Nanos::new(config.timeout));
        Ok(Self { server, deadline, received: Vec::new(), end: None, socket, unsent })
    }

    /// Sends and receives until the connection ends, or its time. Returns whether it has ended.
    pub(crate) fn advance(&mut self, process: &mut NativeProcess) -> SyscallResult<bool> {
        self.end = match self.transfer(process) {
            Ok(()) => Some(Errno::Reset),
            Err(SyscallError::Failed(Errno::Again)) if process.now() < self.deadline => None,
            Err(SyscallError::Failed(errno)) => Some(errno),
            Err(stop) => return Err(stop),
        };
        Ok(self.end.is_some())
    }

    fn transfer(&mut self, process: &mut NativeProcess) -> SyscallResult {
        process.check_connected(self.socket)?;
        while !self.unsent.is_empty() {
            let sent = process.send(self.socket, &self.unsent)?;
            self.unsent.drain(..sent);
        }
        while self.received.len() <= REPLY_BYTES_MAX {
            let bytes = process.receive(self.socket, REPLY_BYTES_MAX)?;
            if bytes.is_empty() {
                break;
            }
            self.received.extend(bytes);
        }
        Ok(())
    }

    /// Returns whether the request has succeeded, and the reply or the error. Returns `None` if it must wait.
    pub(crate) fn poll_reply(
        &mut self,
        process: &mut NativeProcess,
        config: &Config,
    ) -> SyscallResult<Option<(bool, String)>> {
        self.advance(process)?;
        let is_closed = !matches!(self.end, None | Some(Errno::Refused | Errno::Again | Errno::TimedOut));
        let reply = config.protocol.decode(&self.received, is_closed);
        Ok(reply.or(self.end.map(|why| (false, describe_errno(why).to_owned()))))
    }

    pub(crate) fn close(self, process: &mut NativeProcess) {
        process.close(self.socket);
    }
}
