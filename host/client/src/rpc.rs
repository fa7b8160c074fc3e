//! Sends one request to a server, on a TCP connection of its own, without blocking.
//!
//! The built-in client uses this for all requests that are no operations of its workload: administration, polling the
//! servers' states, and the watches and transactions of etcd. The caller starts an [`Rpc`], polls it in each turn of
//! the event loop, and closes it.

use crate::dialect::Envelope;
use crate::{Config, REPLY_BYTES_MAX, describe_errno};
use raftbox_programs::native::{Errno, Host, Nanos, NativeProcess, SocketId, SyscallError, SyscallResult};

/// The reason why a transfer has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum End {
    /// The server has closed the connection in the normal way.
    Closed,
    /// The reply has more than [`REPLY_BYTES_MAX`] bytes.
    TooLong,
    /// The socket has this error. `Again` stands for a passed deadline.
    Failed(Errno),
}

/// The reason why a server's reply is incomplete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cut {
    /// The client has stopped reading it.
    TooLong,
    /// The connection was reset, or has ended or timed out in the middle of it.
    Interrupted,
}

pub(crate) struct Rpc {
    /// The number of the server.
    pub(crate) server: u32,
    /// The time at which it times out.
    pub(crate) deadline: Nanos,
    /// The bytes of the reply so far.
    pub(crate) received: Vec<u8>,
    /// Set if [`Self::poll_reply`] has returned an error because the reply is incomplete.
    pub(crate) cut: Option<Cut>,
    /// `None` while the transfer goes on.
    end: Option<End>,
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
        let captured = &process.setup_state().captured_for(server);
        let unsent = config.protocol.encode(request, Envelope { host, ids: None, captured, dialect: &config.dialect });
        let deadline = process.now().saturating_add(Nanos::new(config.timeout));
        Ok(Self { server, deadline, received: Vec::new(), cut: None, end: None, socket, unsent })
    }

    /// Sends and receives as much as it can. Returns whether the connection has ended or timed out.
    pub(crate) fn advance(&mut self, process: &mut NativeProcess) -> SyscallResult<bool> {
        self.end = match self.transfer(process) {
            Ok(end) => Some(end),
            Err(SyscallError::Failed(Errno::Again)) if process.now() < self.deadline => None,
            Err(SyscallError::Failed(errno)) => Some(End::Failed(errno)),
            Err(fatal) => return Err(fatal),
        };
        Ok(self.end.is_some())
    }

    /// Transfers bytes until the reply ends. `Again` means that it must wait.
    fn transfer(&mut self, process: &mut NativeProcess) -> SyscallResult<End> {
        process.check_connected(self.socket)?;
        while !self.unsent.is_empty() {
            let sent = process.send(self.socket, &self.unsent)?;
            self.unsent.drain(..sent);
        }
        while self.received.len() <= REPLY_BYTES_MAX {
            let bytes = process.receive(self.socket, REPLY_BYTES_MAX)?;
            if bytes.is_empty() {
                return Ok(End::Closed);
            }
            self.received.extend(bytes);
        }
        Ok(End::TooLong)
    }

    /// Returns whether the request has succeeded, and the reply or the error. Returns `None` if it must wait.
    pub(crate) fn poll_reply(
        &mut self,
        process: &mut NativeProcess,
        config: &Config,
    ) -> SyscallResult<Option<(bool, String)>> {
        self.advance(process)?;

        // An HTTP body without a length is complete only if the server has closed the connection in the normal way.
        let accepts_cut_replies = config.dialect.quirks.accepts_cut_replies;
        let is_closed = match self.end {
            Some(End::Closed) => true,
            None | Some(End::Failed(Errno::Refused | Errno::Again | Errno::TimedOut)) => false,
            Some(End::TooLong | End::Failed(_)) => accepts_cut_replies,
        };
        if let Some(reply) = config.protocol.decode(&self.received, is_closed) {
            return Ok(Some(reply));
        }

        let Some(end) = self.end else { return Ok(None) };
        if !accepts_cut_replies {
            self.cut = classify_cut(end, !self.received.is_empty());
        }
        let error = match end {
            End::TooLong if !accepts_cut_replies => "the reply has more than 1 MiB, which is a limit of raftbox",
            End::TooLong | End::Closed => describe_errno(Errno::Reset),
            End::Failed(errno) => describe_errno(errno),
        };
        let succeeds = false;
        Ok(Some((succeeds, error.to_owned())))
    }

    /// Whether the server's machine has refused the connection.
    pub(crate) fn was_refused(&self) -> bool {
        self.end == Some(End::Failed(Errno::Refused))
    }

    pub(crate) fn close(self, process: &mut NativeProcess) {
        process.close(self.socket);
    }
}

/// Returns why a reply is incomplete, or `None` if the server has sent none.
fn classify_cut(end: End, has_bytes: bool) -> Option<Cut> {
    match end {
        End::TooLong => Some(Cut::TooLong),
        // A reset discards the bytes that are under way, so it can hide a whole reply.
        End::Failed(Errno::Reset) => Some(Cut::Interrupted),
        End::Closed | End::Failed(_) => has_bytes.then_some(Cut::Interrupted),
    }
}
