//! Waiting for sockets, for time, and for SIGTERM.

use crate::sockets;

pub(crate) const POLLIN: i16 = 1;
pub(crate) const POLLOUT: i16 = 2;
/// The peer has closed its end. WASI has no number for it.
const POLLRDHUP: i16 = 4;
const POLLERR: i16 = 0x1000;
/// A timeout that never ends.
pub(crate) const NEVER: u64 = u64::MAX;
/// The nanoseconds between two tries of a call that cannot wait for an event.
pub(crate) const RETRY: u64 = 1_000_000;

#[link(wasm_import_module = "raftbox")]
unsafe extern "C" {
    #[link_name = "pipe"]
    safe fn new_pipe() -> u64;
    safe fn has_hung_up(fd: i32) -> u32;
    safe fn on_sigterm(fd: i32);
}

unsafe extern "C" {
    fn __wasi_poll_oneoff(wanted: *const [u64; 6], events: *mut [u64; 4], count: usize, out: &mut usize) -> u16;
}

/// `pollfd`.
#[repr(C)]
struct Polled {
    fd: i32,
    wanted: i16,
    happened: i16,
}

/// Waits for at most `timeout` nanoseconds. Returns the places of the descriptors that are ready for their event.
pub(crate) fn wait(wanted: &[(i32, i16)], timeout: u64) -> Vec<usize> {
    let mut all: Vec<_> =
        (0..).zip(wanted).map(|(place, (fd, event))| [place, *event as u64, *fd as u64, 0, 0, 0]).collect();
    // The monotonic clock.
    all.push([wanted.len() as u64, 0, 1, timeout, 0, 0]);
    let (mut events, mut count) = (vec![[0; 4]; all.len()], 0);
    // SAFETY: There is room for an event for each subscription.
    let errno = unsafe { __wasi_poll_oneoff(all.as_ptr(), events.as_mut_ptr(), all.len(), &mut count) };
    assert!(errno == 0, "the clock fails");
    events[..count].iter().map(|event| event[0] as usize).filter(|place| *place < wanted.len()).collect()
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_poll(fds: *mut Polled, count: usize, milliseconds: i32) -> i32 {
    let fds = if count == 0 { &mut [] } else { std::slice::from_raw_parts_mut(fds, count) };
    let mut wanted = Vec::new();
    for (place, one) in fds.iter_mut().enumerate() {
        one.happened = if one.wanted & POLLIN != 0 && sockets::has_peeked(one.fd) { POLLIN } else { 0 };
        let events = [POLLIN, POLLOUT].into_iter().filter(|event| one.fd >= 0 && one.wanted & event != 0);
        wanted.extend(events.map(|event| (place, event)));
    }
    let timeout = u64::try_from(milliseconds).map_or(NEVER, |time| time * 1_000_000);
    let timeout = if fds.iter().any(|one| one.happened != 0) { 0 } else { timeout };
    if timeout == 0 {
        // A look at the clock lets time pass, and other machines run, while a program spins.
        #[allow(clippy::disallowed_methods, reason = "this is the virtual clock")]
        std::hint::black_box(std::time::Instant::now());
    }
    for ready in wait(&Vec::from_iter(wanted.iter().map(|(place, event)| (fds[*place].fd, *event))), timeout) {
        let (place, event) = wanted[ready];
        fds[place].happened |= event | if sockets::dial_result(fds[place].fd).is_err() { POLLERR } else { 0 };
    }
    // Such a socket is readable too, so a reader has been woken already.
    for one in fds.iter_mut().filter(|one| one.wanted & POLLRDHUP != 0 && (one.happened | !one.wanted) & POLLIN != 0) {
        one.happened |= if has_hung_up(one.fd) == 0 { 0 } else { POLLRDHUP };
    }
    fds.iter().filter(|one| one.happened != 0).count() as i32
}

/// Creates a pipe that never blocks.
#[unsafe(no_mangle)]
extern "C" fn raftbox_pipe(ends: &mut [i32; 2]) {
    let both = new_pipe();
    *ends = [both as i32, (both >> 32) as i32];
}

/// From now on a thread calls a function at each SIGTERM. tokio and signal-hook can each have one.
#[unsafe(no_mangle)]
extern "C" fn raftbox_handle_sigterm(handle: extern "C" fn()) {
    static HANDLERS: std::sync::Mutex<Vec<extern "C" fn()>> = std::sync::Mutex::new(Vec::new());
    let mut handlers = HANDLERS.lock().unwrap();
    handlers.push(handle);
    if handlers.len() > 1 {
        return;
    }
    drop(handlers);

    let mut ends = [0; 2];
    raftbox_pipe(&mut ends);
    on_sigterm(ends[1]);
    let listen = move || {
        loop {
            wait(&[(ends[0], POLLIN)], NEVER);
            // SAFETY: There is room for one byte.
            unsafe { sockets::__real_read(ends[0], &mut 0, 1) };
            let handlers = HANDLERS.lock().unwrap().clone();
            handlers.into_iter().for_each(|handle| handle());
        }
    };
    #[allow(clippy::disallowed_methods, reason = "the host schedules this thread")]
    std::thread::Builder::new().name("signals".into()).spawn(listen).expect("there is no memory for a thread");
}
