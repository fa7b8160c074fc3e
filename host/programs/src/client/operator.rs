//! The built-in client on the operator's machine: it sends one request, prints the reply, and exits with 0 if that is a success.

use super::rpc::Rpc;
use super::{Config, Plan};
use crate::errno::{Answer, Errno, Stop};
use crate::process::Process;

/// Sends the request in the arguments, which follows the name of its machine. The scheduler ends the process if it takes too long.
pub(super) async fn send(process: &mut Process, mut config: Config, plan: &Plan, words: &[String]) -> Answer {
    let [server, request] = words else { return Err(Stop::Exit(2)) };
    let server = plan.servers.iter().find(|host| format!("S{}", host.node) == *server).ok_or(Stop::Exit(2))?;
    config.timeout = u64::MAX;
    let mut call = Rpc::start(process, &config, *server, request)?;
    loop {
        if let Some(usual) = call.reply(process, &config)? {
            let strict = usual.0.then(|| config.protocol.decode_strictly(&call.received, &config.dialect));
            let (succeeds, reply) = strict.flatten().unwrap_or(usual);
            // The advice of the client does not fit: the operator also asks servers that are still starting.
            let reply = if call.end == Some(Errno::Refused) { "connection refused" } else { &reply };
            process.print(format!("{}\n", reply.trim_end()).as_bytes())?;
            return if succeeds { Ok(()) } else { Err(Stop::Exit(1)) };
        }
        process.yield_to_cluster(u64::MAX).await?;
    }
}
