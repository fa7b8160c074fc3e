//! Runs the built-in client with an *adapter*: the user's functions that call the servers with their own SDK.
//!
//! raftbox adds a `main` to those functions, and the program runs beside the client, on its machine. A worker connects
//! to it instead of a server, and `protocol::adapter` has their messages. The client still decides all operations.
//!
//! A broken adapter proves nothing about the servers. So if it ends, does not start or hangs, the client reports a
//! mistake and exits with 0. The run then has no result.

use crate::operation::Reply;
use crate::{Config, POLL_INTERVAL, RunInfo, report};
use raftbox_observe::client_line::ClientLine;
use raftbox_programs::Ending;
use raftbox_programs::native::{
    Errno, Nanos, NativeBoot, NativeExecution, NativeProcess, NativeProgram, SyscallError, SyscallResult,
};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;

/// The word before each line that an adapter prints.
pub(crate) const NAME: &str = "adapter";

/// The address at which an adapter listens. `adapter.go` and `adapter.rs` in `host/toolchain` have it too.
pub(crate) const ADDRESS: (u32, u16) = (Ipv4Addr::LOCALHOST.to_bits(), 7);

/// The time for which a worker still waits after the deadline of a call, so that the adapter can report the timeout.
pub(crate) const GRACE: Nanos = Nanos::from_millis(500);

/// The time in which an adapter must begin to listen.
const START_TIMEOUT: Nanos = Nanos::from_secs(1);

/// The most characters of the reason why an adapter has ended.
const REASON_CHARS_MAX: usize = 400;

/// The client of a machine that also runs an adapter, as its second process or *companion*.
pub(crate) struct WithAdapter(pub(crate) Config);

impl NativeProgram for WithAdapter {
    fn run<'a>(&'a self, process: &'a mut NativeProcess, boot: NativeBoot) -> NativeExecution<'a> {
        Box::pin(async move {
            let ending = match wait_until_ready(process).await {
                Ok(()) => self.0.run(process, boot).await,
                Err(error) => crate::ending_of(error),
            };

            let Some(end) = process.companion_end() else { return ending };
            let mistake = format!("the adapter {}", raftbox_event::excerpt(end, REASON_CHARS_MAX));
            crate::ending_of(give_up(process, mistake))
        })
    }
}

/// Waits until the adapter accepts connections.
async fn wait_until_ready(process: &mut NativeProcess) -> SyscallResult {
    let (ip, port) = ADDRESS;
    let deadline = process.now() + START_TIMEOUT;
    while process.now() < deadline {
        process.yield_to_cluster(process.now() + POLL_INTERVAL).await?;

        let socket = process.connect(ip, port)?;
        let handshake = process.check_connected(socket);
        process.close(socket);
        match handshake {
            Err(SyscallError::Failed(Errno::Refused)) => {}
            result => return result,
        }
    }

    let advice = "its initialisation must not wait, so reach the servers in its function to connect";
    Err(give_up(process, format!("the adapter has not started after 1 s; {advice}")))
}

/// Leaves the run without a result. Returns the error that ends the client.
fn give_up(process: &mut NativeProcess, mistake: String) -> SyscallError {
    match report(process, &ClientLine::Mistake(mistake)) {
        Ok(()) => SyscallError::Ended(Ending::Exit(0)),
        Err(error) => error,
    }
}

/// Notices a function of the adapter that hangs, which would otherwise look like servers that do not answer.
///
/// Some SDKs now and then return more than [`GRACE`] after the deadline. After such an overdue call, the operation just
/// has an unknown result. The client gives up only if that function has not succeeded for half of `settle`, the time
/// after the faults, either. That is sooner than any checker demands a success.
pub(crate) struct Watchdog {
    started_at: Nanos,
    last_success_by_function: BTreeMap<String, Nanos>,
}

impl Watchdog {
    pub(crate) fn new(now: Nanos) -> Self {
        Self { started_at: now, last_success_by_function: BTreeMap::new() }
    }

    /// Checks the result of a worker's attempt to read its reply, for which it waits until `deadline`.
    pub(crate) fn observe(
        &mut self,
        process: &mut NativeProcess,
        run_info: &RunInfo,
        function: &str,
        result: &SyscallResult<(Reply, String)>,
        deadline: Nanos,
    ) -> SyscallResult {
        let now = process.now();
        let last_success = self.last_success_by_function.entry(function.to_owned()).or_insert(self.started_at);

        match result {
            Ok((Reply::Value(_) | Reply::Values(_) | Reply::Done | Reply::Mismatch, _)) => *last_success = now,
            Err(SyscallError::Failed(Errno::Again))
                if now >= deadline && now - *last_success >= run_info.settle / 2 =>
            {
                let advice = "each call must return by its deadline, even if no server answers";
                return Err(give_up(process, format!("the adapter hangs in a {function}; {advice}")));
            }
            _ => {}
        }
        Ok(())
    }
}
