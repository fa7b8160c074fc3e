//! The descriptors that goroutines wait for, as with `epoll`. A look costs time only for the connections that have changed.

use super::{RAFTBOX, finish, parts, sockets, wait_until};
use crate::errno::Errno;
use crate::files::Descriptor;
use crate::kernel::machine::SocketId;
use crate::kernel::process::Process;
use crate::net::udp::Udp;
use std::collections::{BTreeMap, BTreeSet};
use wasmtime::{Caller, Linker};

/// The number of the monotonic clock.
const MONOTONIC: u32 = 1;

/// A descriptor, and whether a goroutine wants to write to it.
type Interest = (u32, bool);

/// The interests of a program. Each is reported once.
#[derive(Default)]
pub(crate) struct Poller {
    /// Each interest, with the value that identifies it to the program.
    armed: BTreeMap<Interest, u32>,
    /// The descriptor of each TCP socket with an interest.
    descriptors: BTreeMap<SocketId, u32>,
    /// The interests that may be fulfilled. Those for pipes, syncs and UDP stay here, because nothing reports their changes.
    suspects: BTreeSet<Interest>,
}

impl Poller {
    /// Looks at each interest from now on, because another process can take the report of a change.
    pub(crate) fn suspect_all(&mut self) {
        self.suspects.extend(self.armed.keys());
    }
}

fn tcp_socket(process: &mut Process, fd: u32) -> Option<SocketId> {
    match process.descriptors.get(fd) {
        Ok(&mut Descriptor::Socket(socket)) if !Udp::owns(socket) => Some(socket),
        _ => None,
    }
}

fn arm(process: &mut Process, interest: Interest, value: u32) {
    let socket = tcp_socket(process, interest.0);
    let Poller { armed, descriptors, suspects } = &mut process.poller;
    descriptors.extend(socket.map(|socket| (socket, interest.0)));
    armed.insert(interest, value);
    suspects.insert(interest);
}

fn forget(process: &mut Process, fd: u32) {
    if let Some(socket) = tcp_socket(process, fd) {
        process.poller.descriptors.remove(&socket);
    }
    for writes in [false, true] {
        process.poller.armed.remove(&(fd, writes));
    }
}

/// Returns up to `most` interests that are fulfilled.
fn fulfilled(process: &mut Process, most: usize) -> Vec<Interest> {
    let (mut suspects, mut found) = (std::mem::take(&mut process.poller.suspects), Vec::new());
    for socket in process.network().0.take_changed() {
        suspects.extend(process.poller.descriptors.get(&socket).into_iter().flat_map(|fd| [(*fd, false), (*fd, true)]));
    }
    suspects.retain(|interest @ &(fd, writes)| {
        if found.len() == most || !process.poller.armed.contains_key(interest) {
            return found.len() == most;
        }
        let is_ready = sockets::is_ready(process, fd, writes);
        found.extend(is_ready.then_some(*interest));
        is_ready || process.family.has_begun() || tcp_socket(process, fd).is_none()
    });
    process.poller.suspects = suspects;
    found
}

/// Defines the functions of `netpoll.go`.
pub(super) fn define(linker: &mut Linker<Process>) -> wasmtime::Result<()> {
    type Call<'a> = Caller<'a, Process>;
    linker.func_wrap(RAFTBOX, "poll_arm", |mut caller: Call<'_>, fd: u32, writes: u32, value: u32| {
        arm(caller.data_mut(), (fd, writes != 0), value);
    })?;
    linker.func_wrap(RAFTBOX, "poll_forget", |mut caller: Call<'_>, fd: u32| forget(caller.data_mut(), fd))?;
    linker.func_wrap(RAFTBOX, "poll_peek", |mut caller: Call<'_>| {
        u32::from(!fulfilled(caller.data_mut(), 1).is_empty())
    })?;
    linker.func_wrap(RAFTBOX, "poll_take", |mut caller: Call<'_>, at: u32, most: u32| {
        let (mut memory, process) = parts(&mut caller);
        let mut count = 0;
        for interest in fulfilled(process, most as usize) {
            let value = process.poller.armed.remove(&interest).unwrap_or_default() | u32::from(interest.1);
            finish(memory.put_u32(at.wrapping_add(4 * count), value), process)?;
            count += 1;
        }
        Ok(count)
    })?;
    linker.func_wrap_async(RAFTBOX, "poll_wait", |mut caller: Call<'_>, (delay,): (i64,)| {
        Box::new(async move {
            let process = caller.data_mut();
            if process.is_ending {
                return Ok(Errno::Invalid as u32);
            }
            let until = u64::try_from(delay).map_or(u64::MAX, |delay| process.clock.alarm(MONOTONIC, delay, false));
            let is_over = |process: &mut Process| until <= process.clock.now || !fulfilled(process, 1).is_empty();
            let answer = wait_until(&mut caller, until, is_over).await?;
            finish(answer, caller.data_mut())
        })
    })?;
    Ok(())
}
