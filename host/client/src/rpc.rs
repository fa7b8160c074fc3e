//! Sends one request to a server, on a TCP connection of its own, without blocking.
//!
//! The built-in client uses this for all requests that are no operations of its workload: administration, polling the
//! servers' states, and the watches and transactions of etcd. The caller starts an [`Rpc`], polls it in each turn of
//! the event loop, and closes it.

use crate::dialect::Envelope;
use crate::{Config, REPLY_BYTES_MAX, describe_errno};
use raftbox_programs::native::{Errno, Host, Nanos, NativeProcess, SocketId, SyscallError, SyscallResult};

pub(crate) struct Rpc {
    /// The number of the server.
    pub(crate) server: u32,
    /// The time at which it times out.
    pub(crate) deadline: Nanos,
    /// The bytes of the reply so far.
    pub(crate) received: Vec<u8>,
    /// Why the transfer has ended, or `None` while it goes on. Besides the errors of the socket, `Reset` stands for a
    /// normal close by the server or a reply above `REPLY_BYTES_MAX`, and `Again` for a passed deadline.
    pub(crate) end_reason: Option<Errno>,
    socket: SocketId,
    unsent: Vec<u8>,
}

impl Rpc {
    /// Begins to connect. `request` has the syntax of the user's cluster file, such as `POST /snapshot`.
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
        Ok(Self { server, deadline, received: Vec::new(), end_reason: None, socket, unsent })
    }

    /// Sends and receives as much as it can. Returns whether the connection has ended or timed out.
    pub(crate) fn advance(&mut self, process: &mut NativeProcess) -> SyscallResult<bool> {
        self.end_reason = match self.transfer(process) {
            // The server has closed the connection, or the reply is too long.
            Ok(()) => Some(Errno::Reset),
            Err(SyscallError::Failed(Errno::Again)) if process.now() < self.deadline => None,
            Err(SyscallError::Failed(errno)) => Some(errno),
            Err(fatal) => return Err(fatal),
        };
        Ok(self.end_reason.is_some())
    }

    /// Returns `Ok` once the server has closed the connection, or the reply is too long. `Again` means that it must
    /// wait.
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

        // An HTTP body without a length ends when the server closes the connection. Every end except a refusal or a
        // timeout counts as such a close. That includes a real reset and a reply that is too long, so such a body can
        // be incomplete.
        let is_closed = !matches!(self.end_reason, None | Some(Errno::Refused | Errno::Again | Errno::TimedOut));
        if let Some(reply) = config.protocol.decode(&self.received, is_closed) {
            return Ok(Some(reply));
        }
        let succeeds = false;
        Ok(self.end_reason.map(|errno| (succeeds, describe_errno(errno).to_owned())))
    }

    pub(crate) fn close(self, process: &mut NativeProcess) {
        process.close(self.socket);
    }
}
