//! Runs the built-in client like `curl`: it sends one request, prints the reply, and exits with 0 if that is a success.
//!
//! The *operator*, a simulated administrator, adds and removes members in this way. The scheduler starts the client
//! with arguments such as `S2` and `POST /join?id=4`. It has no timeout here, because the scheduler ends the process if
//! it takes too long.

use crate::rpc::{Cut, Rpc};
use crate::{Config, RunInfo};
use raftbox_observe::host_line::MachineLimit;
use raftbox_programs::native::{NEVER, NativeProcess, SyscallError, SyscallResult};
use raftbox_scenario::placeholder::{PEER, replace, unescape};

pub(crate) const EXIT_REQUEST_FAILED: u32 = 1;
const EXIT_WRONG_ARGUMENTS: u32 = 2;

/// Sends a request of the operator. `arguments` has the name of a server, and the request.
pub(crate) async fn send(
    process: &mut NativeProcess,
    mut config: Config,
    run_info: &RunInfo,
    arguments: &[String],
) -> SyscallResult {
    let [server_name, request] = arguments else { return Err(SyscallError::Exit(EXIT_WRONG_ARGUMENTS)) };
    let Some(server) = run_info.servers.iter().find(|host| format!("S{}", host.node) == *server_name) else {
        return Err(SyscallError::Exit(EXIT_WRONG_ARGUMENTS));
    };
    config.timeout = u64::MAX;

    // The reply to the request that lists the members is data. So it is not searched for words of failure.
    let server_number = run_info.roster.server(server.node).number.to_string();
    let is_member_list =
        config.list.as_ref().is_some_and(|template| unescape(&replace(template, PEER, &server_number)) == *request);

    let mut call = Rpc::start(process, &config, *server, request)?;
    loop {
        if let Some((succeeds, text)) = poll_result(&mut call, process, &config, is_member_list)? {
            process.print(format!("{text}\n").as_bytes())?;
            return if succeeds { Ok(()) } else { Err(SyscallError::Exit(EXIT_REQUEST_FAILED)) };
        }
        process.yield_to_cluster(NEVER).await?;
    }
}

/// Returns whether a call has succeeded, and its reply or its error. Returns `None` if it must wait.
pub(crate) fn poll_result(
    call: &mut Rpc,
    process: &mut NativeProcess,
    config: &Config,
    is_member_list: bool,
) -> SyscallResult<Option<(bool, String)>> {
    let Some((mut succeeds, mut text)) = call.poll_reply(process, config)? else { return Ok(None) };
    if call.cut == Some(Cut::TooLong) {
        return Err(process.stop_at_limit(MachineLimit::Reply));
    }

    // A good status is not enough: the text can still report a failure.
    if succeeds
        && let Some(result) = config.protocol.decode_for_operator(&call.received, &config.dialect, is_member_list)
    {
        (succeeds, text) = result;
    }

    // Omit the usual hint about the port: the operator also asks servers that are still starting.
    if call.was_refused() {
        text = "connection refused".into();
    }
    Ok(Some((succeeds, text.trim_end().to_owned())))
}
