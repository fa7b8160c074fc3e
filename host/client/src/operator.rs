//! The built-in client on the machine of the operator or of `[setup]`: it sends one request, prints the reply, and exits with 0 if that is a success.

use crate::rpc::Rpc;
use crate::{ClientConfig, Config, POLL_INTERVAL};
use raftbox_programs::native::{Errno, Host, NEVER, NativeProcess, SyscallError, SyscallResult};
use raftbox_scenario::placeholder::{PEER, replace, unescape};

/// Sends the request in the arguments, which follows the name of its machine. The scheduler ends the process if it takes too long.
pub(crate) async fn send(
    process: &mut NativeProcess,
    mut config: Config,
    plan: &ClientConfig,
    words: &[String],
) -> SyscallResult {
    let [server, request] = words else { return Err(SyscallError::Exit(2)) };
    let server = plan.servers.iter().find(|host| format!("S{}", host.node) == *server).ok_or(SyscallError::Exit(2))?;
    config.timeout = u64::MAX;
    let peer = plan.roster.server(server.node).number.to_string();
    let is_list = config.list.as_ref().is_some_and(|list| unescape(&replace(list, PEER, &peer)) == *request);
    let (_, succeeds) = ask(process, &config, *server, request, is_list).await?;
    if succeeds { Ok(()) } else { Err(SyscallError::Exit(1)) }
}

/// Sends the request of `[setup]` to the first server, and retries while the connection is refused. Any other failure is final,
/// because the request may not be safe to repeat.
pub(crate) async fn set_up(
    process: &mut NativeProcess,
    config: &Config,
    plan: &ClientConfig,
    request: &str,
) -> SyscallResult {
    let config = Config { timeout: u64::MAX, ..config.clone() };
    loop {
        match ask(process, &config, plan.servers[0], request, false).await? {
            (_, true) => return Ok(()),
            (call, _) if call.end == Some(Errno::Refused) => call.close(process),
            _ => return Err(SyscallError::Exit(1)),
        }
        process.yield_to_cluster(process.now() + POLL_INTERVAL).await?;
    }
}

/// Prints the reply to a request, and returns whether it is a success.
async fn ask(
    process: &mut NativeProcess,
    config: &Config,
    server: Host,
    request: &str,
    is_list: bool,
) -> SyscallResult<(Rpc, bool)> {
    let mut call = Rpc::start(process, config, server, request)?;
    loop {
        if let Some(usual) = call.poll_reply(process, config)? {
            let strict = usual.0.then(|| config.protocol.decode_for_operator(&call.received, &config.dialect, is_list));
            let (succeeds, reply) = strict.flatten().unwrap_or(usual);
            // Omit the usual hint about the port: the operator also asks servers that are still starting.
            let reply = if call.end == Some(Errno::Refused) { "connection refused" } else { &reply };
            process.print(format!("{}\n", reply.trim_end()).as_bytes())?;
            return Ok((call, succeeds));
        }
        process.yield_to_cluster(NEVER).await?;
    }
}
